import type { SwarmError } from '#base/errors/errors.ts';
import type { Clock } from '#base/time/clock.ts';
import { bootTimeOf, pause, systemClock } from '#base/time/clock.ts';
import { retry, tolerate } from '#base/time/request-retry.ts';
import type { FullId, Millis, TaskId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { AttemptResult, CommandOf, CompleteCommand, FailCommand, TaskFence } from '#domain/commands/command.ts';
import type { ResultValues } from '#domain/commands/result.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import type { TaskMachine } from '#domain/machine/machine.ts';
import type { Reservation } from '#domain/machine/state.ts';
import { type Lease, leaseOf, type TaskRecord } from '#domain/task/task.ts';
import { withUnpriced } from '#domain/task/usage.ts';
import type { QueueKeeper } from '../../merge-queue/keeper.ts';
import type { CommandLog } from '../../merge-queue/port.ts';
import { concernsQueues, LocalQueues } from '../../merge-queue/queue-log.ts';
import { type HeldLease, LeaseRenewer } from '../lease/lease-renewer.ts';
import { type AttemptOutcome, type CompletedAttempt, completeCommand, failCommand } from '../outcome.ts';
import type { SpareSupply } from './spare-supply.ts';
import type { AttemptCleanup, AttemptRunner } from './worker-attempt.ts';

export interface WorkerOptions {
  readonly instanceId: string;
  readonly agent: string;
  readonly capabilities: readonly string[];
  /** How many tasks may be assigned to the worker at once. With 0 it is assigned none, and claims tasks by itself. */
  readonly capacity: number;
  /** Whether the disk with the log of the worker's node is full. Default: never. */
  readonly isLogFull?: (() => boolean) | undefined;
  /** An id that is unique to this start of the process. */
  readonly life: string;
  /** The name of the account that the worker's executor works with. */
  readonly account?: string | undefined;
  /** Set if the worker's executor passes users' messages to the model during a turn. */
  readonly steering?: true | undefined;
  /** The key of the run whose tasks the worker takes. Default: it takes the tasks without a run. */
  readonly runKey?: string | undefined;
  readonly machineName?: string | undefined;
  /** A short name of the worker's executor, for the command `register`. */
  readonly executorName?: string | undefined;
  /** The path of the worker's clone, if it has joined: a machine may have several. */
  readonly clone?: string | undefined;
  /** Set if the worker has joined from another clone than the one that founded the swarm. */
  readonly isJoined?: true | undefined;
  /**
   * The fence of the run's dead host. The worker registers only once its run has a later fence, because until then the
   * log has the run as that host left it.
   */
  readonly staleFence?: number | undefined;
  readonly machine: TaskMachine;
  readonly session: CommandLog<FullId>;
  readonly runAttempt: AttemptRunner;
  /** The supply of spare checkouts that `runAttempt` uses. It stops with the worker. */
  readonly spares?: SpareSupply;
  /** Creates the keeper that holds merge queues for the worker. If absent, the worker never holds one. */
  createKeeper?(worker: { readonly queues: LocalQueues; isWorking(): boolean }): QueueKeeper | undefined;
  /** Writes to the operator's log. */
  onTrouble(error: unknown): void;
  /** The clock for timers. Default: the system clock. */
  readonly clock?: Clock | undefined;
  /** Returns a random number in [0, 1). Default: `Math.random`. */
  readonly random?: (() => number) | undefined;
}

/** An attempt that is running here. */
interface RunningAttempt extends TaskFence<FullId> {
  readonly abort: AbortController;
  /** Dispatches `note` when the task's notes may have changed, and `budget` when a budget may have. */
  readonly changes: EventTarget;
  readonly finished: Promise<void>;
  readonly durationMs: Millis;
}

/** Time for one report of the end of an attempt. */
const REPORT_TIMEOUT_MS = 60_000;
/** The age from which a requested lease may be over, so that the log must confirm it before the work begins. */
const FRESH_LEASE_MS: Millis = 1_000;
/** Pause before a registration that was refused is repeated. */
const PAUSE_MS: Millis = 100;
/** The timeout for requests while leaving. It is short: all instances may be stopping, and then there is no quorum. */
const LEAVE_TIMEOUT_MS = 2_000;

/**
 * The worker of one instance. It starts tasks that the log assigns to it, stops those that the log takes away, and renews
 * its leases. It follows the log of its own node and never asks the coordinator.
 */
export class Worker {
  readonly #options: WorkerOptions;
  readonly #clock: Clock;
  readonly #leases: LeaseRenewer;
  readonly #queues: LocalQueues;
  readonly #keeper: QueueKeeper | undefined;
  readonly #running = new Set<RunningAttempt>();
  /** The stage of the worker's life. A `withdrawn` worker starts nothing, and keeps the attempts that run. */
  #phase: 'joining' | 'working' | 'withdrawn' | 'leaving' = 'joining';
  /** The state of the request to register. A `deferred` one is sent once the log no longer has the run of a dead host. */
  #request: 'none' | 'deferred' | 'sent' = 'none';
  #withdrawal: Promise<void> | undefined;
  #unregistration: Promise<boolean> | undefined;

  constructor(options: WorkerOptions) {
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    this.#leases = new LeaseRenewer({
      clock: this.#clock,
      isLogFull: options.isLogFull,
      held: () => this.#heldLeases(),
      renew: (command, limits) => options.session.execute(command, limits),
      onLost: ({ kind, id, fence }) => {
        if (kind === 'task') this.#find({ taskId: id, fence })?.abort.abort('lost');
      },
      onTrouble: (error) => this.#onRefused(error),
    });
    this.#queues = new LocalQueues(options.machine, options.session);
    this.#keeper = options.createKeeper?.({ queues: this.#queues, isWorking: () => this.#phase === 'working' });
  }

  /** Registers this instance, which releases what its earlier process held. Also ends when the node stops. */
  async join(): Promise<void> {
    const { session } = this.#options;
    const command = this.#registration();
    this.#request = this.#isRunStale() ? 'deferred' : 'sent';
    if (this.#request === 'deferred') return;
    while (this.#phase === 'joining' && !(await this.#settle(() => session.execute(command)))) {
      // The request is repeated until there is a quorum. The pause keeps quick failures from blocking the event loop.
      await pause(this.#clock, PAUSE_MS);
    }
  }

  #isRunStale(): boolean {
    const { machine, runKey, staleFence } = this.#options;
    if (staleFence === undefined) return false;
    return ![...machine.runs.values()].some(({ fence, key }) => key === runKey && fence > staleFence);
  }

  #joinIfDeferred(): void {
    if (this.#phase === 'joining' && this.#request === 'deferred') this.join().catch(this.#options.onTrouble);
  }

  #registration(): CommandOf<'register'> {
    const { instanceId, agent, capabilities, capacity, life, account, runKey, steering } = this.#options;
    const { clone, executorName: executor, isJoined, machineName: machine } = this.#options;
    const optional = present({ account, runKey, steering, machine, isJoined, executor, clone });
    return { kind: 'register', instanceId, agent, capabilities, capacity, life, ...optional };
  }

  onApplied(events: readonly TaskEvent<FullId>[]): void {
    const isQueueChanged = concernsQueues(events);
    if (isQueueChanged) this.#queues.onChanged();
    for (const event of events) this.#onEvent(event);
    if (isQueueChanged || events.some(({ type }) => type === 'instance')) this.#keeper?.look();
  }

  #onEvent(event: TaskEvent<FullId>): void {
    if (event.type === 'instance') this.#onInstance(event.instanceId);
    if (event.type === 'run') this.#onRun();
    if (event.type === 'task') this.#onTask(event.taskId);
    if (event.type === 'note') this.#onNote(event.taskId);
    // A hard budget may run out after another one, which is no `budget` event.
    if (event.type === 'budget' || event.type === 'configured' || event.type === 'turn') this.#onBudget();
    if (this.#isGrant(event)) this.#leases.schedule();
  }

  /** Reacts to a change of a run. Its host stops its own workers; helpers learn here that the run has stopped. */
  #onRun(): void {
    const { machine, runKey } = this.#options;
    this.#joinIfDeferred();
    for (const { abort, taskId } of runKey === undefined ? this.#running : []) {
      if (machine.runs.get(machine.tasks.get(taskId)?.runId ?? '')?.phase === 'stopped') abort.abort('stopping');
    }
    this.#keeper?.look();
  }

  #onNote(taskId: FullId): void {
    for (const attempt of this.#running) {
      if (attempt.taskId === taskId) attempt.changes.dispatchEvent(new Event('note'));
    }
  }

  #onBudget(): void {
    for (const { changes } of this.#running) changes.dispatchEvent(new Event('budget'));
  }

  #isGrant(event: TaskEvent<FullId>): boolean {
    const { instanceId } = this.#options;
    if (event.type === 'reservation') return event.change === 'granted' && event.holder === instanceId;
    return event.type === 'task' && event.agent === instanceId && (event.to === 'assigned' || event.to === 'running');
  }

  /** Catches up after a snapshot has replaced the state, which skips the events of the assignments in between. */
  onRestored(): void {
    const { machine, instanceId } = this.#options;
    this.#queues.onChanged();
    // The snapshot may hide both the registration that this worker is waiting for and a later removal.
    if (this.#request === 'sent') this.#request = 'deferred';
    this.#onInstance(instanceId);
    const touched = [...this.#running].map(({ taskId }) => taskId);
    for (const taskId of [...touched, ...machine.heldBy(instanceId)]) this.#onTask(taskId);
    for (const taskId of touched) this.#onNote(taskId);
    this.#onRun();
    this.#onBudget();
    this.#leases.schedule();
  }

  /**
   * Stops the assignment of tasks to this instance; running attempts continue. Otherwise the coordinator would assign a
   * task that is handed back to a stopping instance, which counts as an attempt.
   */
  withdraw(): Promise<void> {
    this.#withdrawal ??= this.#withdraw();
    return this.#withdrawal;
  }

  async #withdraw(): Promise<void> {
    const { session } = this.#options;
    if (this.#running.size === 0) return this.#stopAndUnregister();
    const isWorking = this.#phase === 'working';
    if (this.#phase !== 'leaving') this.#phase = 'withdrawn';
    if (!isWorking) return;
    const command = { ...this.#registration(), capacity: 0 };
    await this.#settle(() => session.execute(command, { timeoutMs: LEAVE_TIMEOUT_MS }));
  }

  /** Hands unfinished tasks back and unregisters. */
  async leave(): Promise<void> {
    await this.withdraw();
    await this.#stopAndUnregister();
  }

  async #stopAndUnregister(): Promise<void> {
    await this.abandon('stopping');
    const { instanceId, life, session } = this.#options;
    const command = { kind: 'unregister', instanceId, life, cause: 'stopped' } as const;
    this.#unregistration ??= this.#settle(() => session.execute(command, { timeoutMs: LEAVE_TIMEOUT_MS }));
    await this.#unregistration;
  }

  /** Ends all attempts. `lost`: without a report, as the instance was removed and its tasks went to others. */
  async abandon(reason: 'lost' | 'stopping'): Promise<void> {
    this.#phase = 'leaving';
    this.#leases.stop();
    const running = [...this.#running];
    for (const { abort } of running) abort.abort(reason);
    const attempts = Promise.all(running.map(({ finished }) => finished));
    await Promise.all([attempts, this.#keeper?.stop(), this.#options.spares?.stop(attempts)]);
  }

  /**
   * Reacts to a change of this instance's registration. Once that is in the log, assignments are for this process. If
   * it is gone, the instance was out of contact for too long: its tasks went to others, and it registers again.
   */
  #onInstance(instanceId: string): void {
    const { machine, life } = this.#options;
    if (instanceId !== this.#options.instanceId) return;
    const isRegistered = machine.instances.get(instanceId)?.life === life;
    if (isRegistered && this.#phase === 'joining') this.#phase = 'working';
    if (isRegistered || this.#phase !== 'working') return;
    this.#phase = 'joining';
    for (const { abort } of this.#running) abort.abort('lost');
    this.join().catch(this.#options.onTrouble);
  }

  #onTask(taskId: FullId): void {
    const { machine, instanceId } = this.#options;
    const record = machine.tasks.get(taskId);
    const lease = record === undefined ? undefined : leaseOf(record);
    for (const attempt of this.#running) {
      if (attempt.taskId === taskId && attempt.fence !== lease?.fence) attempt.abort.abort('lost');
    }
    if (record === undefined || lease?.holder !== instanceId || this.#phase !== 'working') return;
    if (record.phase.state !== 'assigned' || this.#find({ taskId, fence: lease.fence }) !== undefined) return;
    this.#begin(record, lease, 'unconfirmed');
  }

  /** Begins the task that the log gave in answer to the end of another one, which was reported at `askedAt`. */
  #beginNext({ fence, taskId }: TaskFence<FullId>, askedAt: Millis): void {
    const record = this.#options.machine.tasks.get(taskId);
    const lease = record === undefined ? undefined : leaseOf(record);
    // The task was cancelled since, or this instance is leaving, which hands the task back.
    if (record === undefined || lease?.fence !== fence || this.#phase !== 'working') return;
    const isFresh = bootTimeOf(this.#clock) - askedAt < FRESH_LEASE_MS;
    this.#begin(record, lease, isFresh ? 'confirmed' : 'unconfirmed');
    this.#leases.schedule();
  }

  #begin(record: TaskRecord, { fence, durationMs }: Lease, state: 'confirmed' | 'unconfirmed'): void {
    const abort = new AbortController();
    const changes = new EventTarget();
    const finished = this.#work(record, fence, { signal: abort.signal, changes, state }).catch(this.#options.onTrouble);
    const attempt = { taskId: record.id, fence, abort, changes, finished, durationMs };
    this.#running.add(attempt);
    void finished.finally(() => this.#running.delete(attempt));
  }

  /** Finds a running attempt by task and fence, because tasks that one command assigned have the same fence. */
  #find({ taskId, fence }: TaskFence): RunningAttempt | undefined {
    return [...this.#running].find((attempt) => attempt.taskId === taskId && attempt.fence === fence);
  }

  async #work(
    record: TaskRecord,
    fence: number,
    { changes, signal, state }: { changes: EventTarget; signal: AbortSignal; state: 'confirmed' | 'unconfirmed' },
  ): Promise<void> {
    const { session, runAttempt } = this.#options;
    const held = { taskId: record.id, fence };
    if (state === 'unconfirmed') await session.execute({ kind: 'start', ...held });
    await this.#report(held, await runAttempt({ record, fence, signal, changes, queues: this.#queues }), signal);
  }

  async #report(task: TaskFence, outcome: AttemptOutcome & AttemptCleanup, signal: AbortSignal): Promise<void> {
    const { session } = this.#options;
    switch (outcome.kind) {
      case 'completed':
        return this.#complete(task, outcome, signal);
      case 'failed':
        await this.#send(failCommand(task, withUnpricedUsage(outcome)), signal);
        return;
      case 'handed-back': {
        const { hold, reason, usage } = outcome;
        const release = { kind: 'release', ...task, reason, ...withUnpricedUsage(present({ usage, hold })) } as const;
        if (hold === undefined && signal.aborted) await session.execute(release, { timeoutMs: LEAVE_TIMEOUT_MS });
        else await this.#send(release, signal);
        return;
      }
      case 'lost':
        // Without the lease nothing can be recorded.
        return;
    }
  }

  async #complete(
    task: TaskFence,
    { afterReport, commentsUpTo, ...outcome }: CompletedAttempt & AttemptCleanup,
    signal: AbortSignal,
  ): Promise<void> {
    let report: 'recorded' | 'lost' = 'lost';
    const askedAt = bootTimeOf(this.#clock);
    const more = this.#phase === 'working' ? { claimNext: {} } : {};
    try {
      const command = { ...completeCommand(task, withUnpricedUsage(outcome)), ...present({ commentsUpTo }), ...more };
      const { next } = await this.#send(command, signal);
      report = 'recorded';
      if (next !== undefined) this.#beginNext(next, askedAt);
    } finally {
      await afterReport?.(report);
    }
  }

  /**
   * Reports the end of an attempt, and retries while the lease is held: the temporary lack of a majority must not cause
   * finished work to be done again.
   */
  #send<C extends CompleteCommand | FailCommand | CommandOf<'release', TaskId>>(
    command: C,
    signal: AbortSignal,
  ): Promise<ResultValues<FullId>[C['kind']]> {
    const { onTrouble, random, session } = this.#options;
    return retry(() => session.execute(command, { timeoutMs: REPORT_TIMEOUT_MS }), {
      signal,
      random,
      clock: this.#clock,
      onRetry: onTrouble,
    });
  }

  /**
   * The leases to renew: those of the running attempts and their reservations, or all that the instance holds if it
   * claims tasks by itself.
   */
  #heldLeases(): readonly HeldLease[] {
    if (this.#phase === 'leaving') return [];
    const { capacity, instanceId, machine } = this.#options;
    const tasks = capacity === 0 ? this.#claimed() : [...this.#running];
    const isOurs = ({ holder, task }: Reservation): boolean =>
      capacity === 0 ? holder === instanceId : task !== undefined && this.#find(task) !== undefined;
    return [
      ...tasks.map(({ taskId, fence, durationMs }) => ({ kind: 'task', id: taskId, fence, durationMs }) as const),
      ...[...machine.reservations.values()]
        .filter(isOurs)
        .map(({ id, fence, durationMs }) => ({ kind: 'reservation', id, fence, durationMs }) as const),
    ];
  }

  #claimed(): readonly (TaskFence & Pick<Lease, 'durationMs'>)[] {
    const { instanceId, machine } = this.#options;
    return [...machine.heldBy(instanceId)].flatMap((taskId) => {
      const record = machine.tasks.get(taskId);
      const lease = record === undefined ? undefined : leaseOf(record);
      return lease === undefined ? [] : [{ taskId, fence: lease.fence, durationMs: lease.durationMs }];
    });
  }

  /** Sends a command, and returns whether it was carried out. */
  async #settle(work: () => Promise<object>): Promise<boolean> {
    return (await tolerate(work, (error) => this.#onRefused(error))) !== undefined;
  }

  #onRefused(error: SwarmError): void {
    // This process's own node has stopped, so that nothing can be reported any more.
    if (error.code === 'STOPPED') this.#phase = 'leaving';
    this.#options.onTrouble(error);
  }
}

/** Applies `withUnpriced` to the usage in the report of an attempt. */
function withUnpricedUsage<T extends Pick<AttemptResult, 'usage'>>(report: T): T {
  return report.usage === undefined ? report : { ...report, usage: withUnpriced(report.usage) };
}
