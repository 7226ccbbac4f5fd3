import { DEFAULT_LEASE_MS } from '#base/limits/tasks.ts';
import type { Clock } from '#base/time/clock.ts';
import { systemClock, wallTimeOf } from '#base/time/clock.ts';
import type { FullId, Millis } from '#base/values/ids.ts';
import type { TaskCommand } from '#domain/commands/command.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import type { TaskMachine } from '#domain/machine/machine.ts';
import type { RunRecord } from '#domain/run/run-record.ts';
import { helps, hostLeaseMs } from '#domain/run/sharing.ts';
import { ABANDONED, submissionOfGate } from '#domain/task/submission-gate.ts';
import { hasOpenTasks, leaseOf } from '#domain/task/task.ts';
import { hasLimits, limitsOf, type UsageLimits } from '#domain/task/usage.ts';

export interface CoordinatorOptions {
  readonly machine: TaskMachine;
  /** Proposes one command; false when that failed. Not repeated, because the next sweep decides again. */
  propose(command: TaskCommand): Promise<boolean>;
  /** Duration of leases according to the roster. */
  readonly leaseMs: Millis;
  /** Budget of all tasks according to the roster. */
  readonly budget: UsageLimits;
  /** How long each other node has been silent, as far as the leader knows. */
  silences(): readonly { readonly id: string; readonly silentMs: Millis }[];
  /** Whether the disk of this node's log is full. Default: never. */
  isLogFull?(): boolean;
  /** True for current members. */
  isMember(id: string): boolean;
  /** Default: that of the process. */
  readonly clock?: Clock | undefined;
}

/** Client sessions without a command for this long expire. */
const SESSION_IDLE_MS = 60 * 60 * 1000;
/** Long enough for the workers of a new run to join on a busy machine. */
const RUN_WITHOUT_WORKERS_MS = 5 * 60 * 1000;
const SWEEP_INTERVAL_MS = 500;
/** The same while no task and no reservation is open. */
const IDLE_SWEEP_INTERVAL_MS = 2_000;
/** Ten heartbeats. An instance without contact for this long gets no new tasks. */
const OUT_OF_REACH_MS = 1_000;
/** An instance without contact for this long is unregistered, and its tasks go to others. */
const INSTANCE_SILENCE_MS = 10_000;
/**
 * The length of a sleep of this machine after which all leases get their full time again, as the other machines may
 * have slept too.
 */
const LONG_SLEEP_MS = 10_000;
/** Pause before planning again after a failed proposal. */
const PAUSE_MS = 100;

/**
 * The duties of the leader beside replication: it assigns ready tasks to instances and ends leases that were not renewed.
 * Its proposals are checked again when they are applied, so a coordinator that was deposed without knowing it does no
 * harm.
 */
export class Coordinator {
  readonly #options: CoordinatorOptions;
  readonly #clock: Clock;
  #sleptMs: Millis = 0;
  #leadership: AbortController | undefined;
  #submissions: IncompleteSubmissions | undefined;
  #planning = false;
  #planAgain = false;
  #absent: ReadonlySet<string> = new Set();
  /** No task and no reservation was open at the last sweep. */
  #isIdle = false;
  #cancelWakeUp: (() => void) | undefined;

  constructor(options: CoordinatorOptions) {
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
  }

  /** Starts coordinating. Call it when this node leads a log that has the latest level. */
  begin(): void {
    this.end();
    this.#leadership = new AbortController();
    this.#submissions = new IncompleteSubmissions(this.#options.machine);
    this.#absent = new Set();
    const watch = new IdleWatch();
    this.#hasSlept();
    const sweep = (): void => {
      if (this.#hasSlept()) return this.begin();
      cancel = this.#sweepSoon(sweep);
      this.#configureLeases();
      this.#configureBudget();
      this.#expire(watch);
      this.#updateAbsent();
      this.#unregisterSilent();
      this.#unregisterRemoved();
    };
    let cancel = this.#sweepSoon(sweep);
    this.#leadership.signal.addEventListener('abort', () => cancel());
    this.#configureLeases();
    this.#configureBudget();
    this.plan();
  }

  #sweepSoon(sweep: () => void): () => void {
    const { counts, reservations } = this.#options.machine;
    this.#isIdle = !hasOpenTasks(counts) && reservations.size === 0;
    const intervalMs = this.#isIdle ? IDLE_SWEEP_INTERVAL_MS : SWEEP_INTERVAL_MS;
    return this.#clock.setTimer(this.#clock.now() + intervalMs, sweep);
  }

  /** True when the machine slept for long since the last call, so that no renewal could arrive. */
  #hasSlept(): boolean {
    const before = this.#sleptMs;
    this.#sleptMs = this.#clock.sleptMs?.() ?? 0;
    return this.#sleptMs - before >= LONG_SLEEP_MS;
  }

  end(): void {
    this.#leadership?.abort();
    this.#leadership = undefined;
    this.#submissions = undefined;
    this.#cancelWakeUp?.();
  }

  /** Plans again after events were applied, as they may have made a task ready or an instance free. */
  onApplied(events: readonly TaskEvent<FullId>[]): void {
    this.#submissions?.onApplied(events);
    if (events.length === 0) return;
    if (this.#isIdle && this.#leadership !== undefined) this.#updateAbsent();
    this.#isIdle = false;
    this.plan();
  }

  /** Assigns ready tasks, one command at a time. */
  plan(): void {
    if (this.#leadership === undefined) return;
    if (this.#planning) {
      this.#planAgain = true;
      return;
    }
    this.#cancelWakeUp?.();
    const { machine } = this.#options;
    const now = wallTimeOf(this.#clock);
    const assignments = machine.plan(now, this.#absent);
    if (assignments.length === 0) {
      const wakeUp = machine.nextWakeUp(now);
      if (wakeUp !== undefined) this.#planIn(Math.max(1, wakeUp - now));
      return;
    }
    this.#planning = true;
    void this.#assign({ kind: 'assign', assignments });
  }

  async #assign(command: TaskCommand): Promise<void> {
    const done = await this.#options.propose(command);
    this.#planning = false;
    const again = this.#planAgain;
    this.#planAgain = false;
    if (!done) this.#planIn(PAUSE_MS);
    else if (again) this.plan();
  }

  #planIn(ms: number): void {
    this.#cancelWakeUp?.();
    if (this.#leadership === undefined) return;
    this.#cancelWakeUp = this.#clock.setTimer(this.#clock.now() + ms, () => this.plan());
  }

  /** Copies the lease duration of the roster into the log, unless a command has set another one. */
  #configureLeases(): void {
    const { machine, propose, leaseMs } = this.#options;
    if (machine.settings.leaseMs !== DEFAULT_LEASE_MS || leaseMs === DEFAULT_LEASE_MS) return;
    void propose({ kind: 'configure', leaseMs });
  }

  /** Copies the budget of the roster into the log, unless a command has set or lifted a limit. */
  #configureBudget(): void {
    const { machine, propose, budget } = this.#options;
    const limits = limitsOf(budget);
    if (hasLimits(limits) && !hasLimits(limitsOf(machine.settings))) void propose({ kind: 'configure', ...limits });
  }

  /** Ends leases, reservations, sessions, pauses and abandoned submissions that are over on this clock. */
  #expire(watch: IdleWatch): void {
    // No renewal can be written to a full log, so everything gets its whole time again afterwards.
    const limited = this.#options.isLogFull?.() ? [] : [...this.#limited()];
    for (const { command } of watch.look(limited, this.#clock.now())) {
      const done = this.#options.propose(command);
      if (command.kind === 'retry') void done.then(() => this.plan());
    }
  }

  /** What the log keeps for a time only, each with the command that ends it. */
  *#limited(): Generator<Watched & { readonly command: TaskCommand }> {
    const { machine } = this.#options;
    for (const record of machine.leased()) {
      const lease = leaseOf(record);
      if (lease === undefined) continue;
      const { durationMs: allowedMs, fence, renewedAt } = lease;
      const command = { kind: 'expire', taskId: record.id, fence, renewedAt } as const;
      yield { key: `task ${record.id} ${fence}`, version: renewedAt, allowedMs, command };
    }
    for (const { id, fence, renewedAt, durationMs: allowedMs } of machine.reservations.values()) {
      const command = { kind: 'expire-reservation', reservationId: id, fence, renewedAt } as const;
      yield { key: `reservation ${id}`, version: renewedAt, allowedMs, command };
    }
    for (const { lease, name: queue } of machine.queues.values()) {
      if (lease === undefined) continue;
      const { durationMs: allowedMs, fence, renewedAt } = lease;
      const command = { kind: 'expire-queue', queue, fence, renewedAt } as const;
      yield { key: `queue ${queue} ${fence}`, version: renewedAt, allowedMs, command };
    }
    for (const { id, lastIndex } of machine.sessions.values()) {
      const command = { kind: 'session-expire', sessionId: id, lastIndex } as const;
      yield { key: `session ${id}`, version: lastIndex, allowedMs: SESSION_IDLE_MS, command };
    }
    yield* this.#runsWithoutWorkers();
    yield* this.#hostsOfSharedRuns();
    if (this.#submissions !== undefined) yield* this.#submissions.open();
    // The log has pauses after failures in the time of the worker that reported them, which may be hours ahead.
    for (const { id, notBefore, pauseMs: allowedMs } of machine.pausedTasks()) {
      const command = { kind: 'retry', taskId: id, pausedUntil: notBefore } as const;
      yield { key: `pause ${id}`, version: notBefore, allowedMs, command };
    }
  }

  *#hostsOfSharedRuns(): Generator<Watched & { readonly command: TaskCommand }> {
    for (const { fence, id, phase, plan, renewedAt } of this.#options.machine.runs.values()) {
      if (renewedAt === undefined || (phase !== 'running' && phase !== 'landing')) continue;
      const command = { kind: 'expire-run', runId: id, fence, renewedAt } as const;
      yield { key: `host ${id}`, version: renewedAt, allowedMs: hostLeaseMs(plan), command };
    }
  }

  /** Workers exit when the host of their run dies, so such a run is interrupted unless members help it. */
  *#runsWithoutWorkers(): Generator<Watched & { readonly command: TaskCommand }> {
    const { instances, runs } = this.#options.machine;
    const isStaffed = (run: RunRecord): boolean =>
      [...instances.values()].some((one) => one.runKey === run.key || (one.capacity > 0 && helps(one, run)));
    for (const run of runs.values()) {
      const { fence, id, phase } = run;
      if (phase !== 'running' || isStaffed(run)) continue;
      const command = { kind: 'stop-run', runId: id, fence } as const;
      yield { key: `run ${id}`, version: fence, allowedMs: RUN_WITHOUT_WORKERS_MS, command };
    }
  }

  /** Assigns again when an instance is back in contact, as waiting tasks may need its capabilities. */
  #updateAbsent(): void {
    const before = this.#absent;
    const silent = this.#options.silences().filter(({ silentMs }) => silentMs >= OUT_OF_REACH_MS);
    this.#absent = new Set(silent.map(({ id }) => id));
    if ([...before].some((id) => !this.#absent.has(id))) this.plan();
  }

  /** Releases the tasks of instances without contact. They register again when they return. */
  #unregisterSilent(): void {
    const { machine, propose, silences } = this.#options;
    for (const { id, silentMs } of silences()) {
      const instance = machine.instances.get(id);
      if (instance === undefined || silentMs < INSTANCE_SILENCE_MS) continue;
      void propose({ kind: 'unregister', instanceId: id, life: instance.life, cause: 'lost' });
    }
  }

  /** A removed member does not follow the log any more and must get no tasks. */
  #unregisterRemoved(): void {
    const { machine, propose, isMember } = this.#options;
    for (const { id, life } of [...machine.instances.values()]) {
      if (!isMember(id)) void propose({ kind: 'unregister', instanceId: id, life, cause: 'lost' });
    }
  }
}

interface Watched {
  readonly key: string;
  readonly version: number;
  readonly allowedMs: Millis;
}

/**
 * Finds items that have not changed for too long, measured on this process's clock. A new coordinator starts with an empty
 * watch, so that every item gets its full time again.
 */
export class IdleWatch {
  #watched = new Map<string, { readonly version: number; readonly since: Millis }>();

  /**
   * Must be called with all current items; others are forgotten.
   *
   * @returns those whose version has been the same for longer than their `allowedMs`.
   */
  look<Item extends Watched>(items: readonly Item[], now: Millis): readonly Item[] {
    const before = this.#watched;
    this.#watched = new Map(
      items.map(({ key, version }) => {
        const known = before.get(key);
        return [key, known?.version === version ? known : { version, since: now }];
      }),
    );
    return items.filter(({ key, allowedMs }) => now - (this.#watched.get(key)?.since ?? now) > allowedMs);
  }
}

/** The client of a large submission sends its next part within milliseconds, and tries again for some seconds. */
const SILENCE_MS: Millis = 60_000;

/**
 * Ends large submissions whose client is gone: with all tasks when their texts are in the log, otherwise with none.
 *
 * Follows the events of the log, so that no sweep has to look at all tasks.
 */
export class IncompleteSubmissions {
  readonly #machine: Pick<TaskMachine, 'tasks' | 'incompleteSubmission'>;
  readonly #keys = new Set<string>();

  constructor(machine: Pick<TaskMachine, 'tasks' | 'incompleteSubmission'>) {
    this.#machine = machine;
    for (const id of machine.tasks.keys()) this.#note(id);
  }

  onApplied(events: readonly TaskEvent<FullId>[]): void {
    for (const event of events) if (event.type === 'task' && event.to === 'parked') this.#note(event.taskId);
  }

  #note(id: string): void {
    const record = this.#machine.tasks.get(id);
    const key = record === undefined ? undefined : submissionOfGate(record);
    if (key !== undefined) this.#keys.add(key);
  }

  /** What is left of each, with the commands that end it when nothing changes for `allowedMs`. */
  *open(): Generator<{
    readonly key: string;
    readonly version: number;
    readonly allowedMs: Millis;
    readonly command: TaskCommand;
  }> {
    for (const key of this.#keys) {
      const submission = this.#machine.incompleteSubmission(key);
      if (submission === undefined) {
        this.#keys.delete(key);
        continue;
      }
      const { has, left: version, taskIds } = submission;
      for (const taskId of taskIds) {
        const command: TaskCommand =
          has === 'all'
            ? { kind: 'approve', taskId, by: 'the coordinator (submission complete)' }
            : { kind: 'cancel', taskId, reason: ABANDONED };
        yield { key: `submission ${taskId}`, version, allowedMs: SILENCE_MS, command };
      }
    }
  }
}
