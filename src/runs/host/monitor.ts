import { hasCode } from '#base/errors/errors.ts';
import { type Clock, pause, wallTimeOf } from '#base/time/clock.ts';
import { present } from '#base/values/present.ts';
import type { RunFence } from '#domain/commands/command.ts';
import { isPastCoder } from '#domain/goal/early-start.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import type { QueueJson } from '#domain/queue/queue-view.ts';
import { type BudgetedTask, type BudgetStage, canProgressAt, isActive } from '#domain/run/completion.ts';
import { isMerging, type TaskJson } from '#domain/task/task.ts';
import type { Notifier } from '#integrations/notifications/notify.ts';
import type { ClusterClient } from '#swarm/client/client.ts';
import type { Notice } from '#swarm/port.ts';
import { type Leadership, NO_LEADERSHIP, observeLeader } from '../read/leadership.ts';
import type { RunListener } from '../record/events.ts';
import { LONG_TIMEOUT } from '../record/host-wait.ts';

interface MonitorOptions {
  /** The client, which must be scoped to the run before `begin` is called. */
  readonly client: Pick<ClusterClient, 'execute' | 'query'>;
  readonly clock: Clock;
  /** The key of the run. */
  readonly key: string;
  readonly onEvent: RunListener;
  readonly notifier?: Pick<Notifier, 'onAccount' | 'onBaseFailure' | 'onTasks'> | undefined;
  /** Whether a user can log in while the run waits. Otherwise the run ends when an expired login blocks all tasks. */
  readonly isAttended?: boolean;
  /**
   * Called when no task can progress. It may add a task, which keeps the run open. `signal` is aborted when the run has
   * settled.
   */
  beforeClose?(signal: AbortSignal): Promise<void>;
  /** Called when the work of a task may have become ready for a tester. */
  onPassedWork?(): void;
  /** Called when another host has resumed the run, possibly after the run has settled. */
  onReplaced?(): void;
}

/** How long running tasks may continue after an interrupt before they are released. */
const DRAIN_TIMEOUT_MS = 5_000;
/** How long other accounts have to start a task after a login has expired. */
const LOGIN_TIMEOUT_MS = 10_000;

function stageOf(budget: {
  readonly exhausted: string | null | undefined;
  readonly hasReserve?: boolean;
}): BudgetStage {
  if (budget.exhausted == null) return 'open';
  return budget.hasReserve ? 'reserve' : 'spent';
}

/** Follows the tasks of a run, and closes the run when none can progress. */
export class RunMonitor {
  /** Resolves when the run is closed, stopped or cancelled, or cannot continue without a login. */
  readonly settled: Promise<void>;
  readonly #options: MonitorOptions;
  readonly #tasks = new Map<string, BudgetedTask & Pick<TaskJson, 'code'>>();
  /** When the usage limit of each account ends, as wall clock in ms. */
  readonly #limits = new Map<string, number>();
  /** Workers that were reported as registered. */
  readonly #workers = new Set<string>();
  /** Task updates received while the latest query of the task list is pending. */
  #received: TaskJson[] | undefined;
  /** The notices of the merge queue that were reported, or that precede this host. */
  readonly #queueNotices = new Set<string>();
  #hasReadQueue = false;
  readonly #settling = new AbortController();
  /** Aborted by `close`, which cancels the timers. */
  readonly #closed = new AbortController();
  #held: RunFence | undefined;
  #phase: 'queueing' | 'following' | 'closing' | 'settled' = 'queueing';
  readonly #settlement = Promise.withResolvers<void>();
  /** Aborted to end the grace period of `drain` early. */
  #grace: AbortController | undefined;
  /**
   * The stage of the run's budget. Undefined while the budget is being read, unless a notice arrives, which is
   * newer than that reading.
   */
  #budget: BudgetStage | undefined;
  #leadership = NO_LEADERSHIP;
  #isStoppedByOther = false;

  constructor(options: MonitorOptions) {
    this.#options = options;
    this.settled = this.#settlement.promise;
    // Until the caller awaits it, a rejection must not count as unhandled.
    this.settled.catch(() => undefined);
  }

  /** Starts to report the events of the run. Earlier entries, which a starting swarm replays, are not reported. */
  async begin(held: RunFence): Promise<void> {
    this.#held = held;
    const { client, key: runKey } = this.#options;
    const { appliedIndex: index, instances } = await client.query({ kind: 'overview' }, LONG_TIMEOUT);
    const events = instances.map(
      ({ id }) => ({ type: 'instance', instanceId: id, change: 'registered', runKey }) as const,
    );
    this.onNotice({ type: 'applied', index: Math.max(index, held.fence + 1), events, tasks: [] });
  }

  /**
   * Reads the tasks, and from then on closes the run when none can progress. Call it once the tasks are queued: until
   * its failures are retried, all tasks of a resumed run may be settled.
   */
  follow(): Promise<void> {
    if (this.#phase === 'queueing') this.#phase = 'following';
    return this.#catchUp();
  }

  onNotice(notice: Notice): void {
    const { onEvent } = this.#options;
    if (notice.type === 'role') this.#leadership = observeLeader(this.#leadership, notice.status);
    if (notice.type !== 'applied') return onEvent({ type: 'notice', notice });
    if (this.#held === undefined || notice.index <= this.#held.fence) return;
    const events = notice.events.filter((event) => this.#isNews(event));
    onEvent({ type: 'notice', notice: { ...notice, events } });
    for (const event of events) this.#onEvent(event);
    this.#received?.push(...notice.tasks);
    this.#update(notice.tasks);
  }

  /** Reads the state of the run again, because notices may have been missed while the connection was down. */
  onReconnected(): void {
    if (this.#phase === 'following') this.#catchUp().catch((error: unknown) => this.fail(error));
  }

  /** Cancels the timers of the monitor. */
  close(): void {
    this.#closed.abort();
    this.#grace?.abort();
  }

  /** Rejects `settled`. */
  fail(error: unknown): void {
    this.#settling.abort();
    this.#settlement.reject(error);
  }

  /**
   * The coordinator, its term and the number of elections. They come from notices rather than status requests, because
   * a node that responds slowly may still be the coordinator.
   */
  get leadership(): Leadership {
    return this.#leadership;
  }

  /** Whether the run has stopped although this host was not closing it. */
  get isStoppedByOther(): boolean {
    return this.#isStoppedByOther;
  }

  /** Pauses the run, and waits up to `graceMs` for running tasks to finish. */
  async drain(graceMs: number = DRAIN_TIMEOUT_MS): Promise<void> {
    if (this.#phase === 'settled') return;
    const { client, clock, onEvent } = this.#options;
    onEvent({ type: 'draining' });
    await client.execute({ kind: 'pause', reason: 'the run was interrupted' });
    if (this.#isIdle()) return;
    this.#grace = new AbortController();
    await pause(clock, graceMs, this.#grace.signal);
  }

  /**
   * Whether an event is to be reported. False for instances of other runs, for a worker that is already known, and for
   * workers that leave at the end.
   */
  #isNews(event: TaskEvent): boolean {
    if (event.type !== 'instance') return true;
    if (event.runKey !== this.#options.key || this.#phase === 'settled') return false;
    if (event.change === 'gone') return this.#workers.delete(event.instanceId);
    return !this.#workers.has(event.instanceId) && this.#workers.add(event.instanceId).size > 0;
  }

  #onEvent(event: TaskEvent): void {
    if (event.type === 'budget') this.#budget = stageOf(event);
    if (event.type === 'run') this.#onRun(event.change);
    if (event.type === 'queue' && event.notice !== undefined) this.#queueNotices.add(event.notice);
    if (event.type === 'queue' && event.baseFailure !== undefined)
      this.#options.notifier?.onBaseFailure(event.baseFailure);
    if (event.type !== 'account') return;
    this.#options.notifier?.onAccount(event.account, event.hold);
    this.#limits.set(event.account, event.hold?.code === 'USAGE_LIMIT' ? event.hold.until : 0);
    if (event.hold?.code !== 'LOGIN' || this.#options.isAttended === true) return;
    const { signal } = this.#closed;
    void pause(this.#options.clock, LOGIN_TIMEOUT_MS, signal).then(() => {
      if (!signal.aborted && this.#needsLogin()) this.#settle();
    });
  }

  /** True if no other account has continued the task that met the expired login, and none will after its usage limit. */
  #needsLogin(): boolean {
    const isWaiting = [...this.#tasks.values()].some(({ code, state }) => state === 'queued' && code === 'LOGIN');
    const now = wallTimeOf(this.#options.clock);
    return isWaiting && this.#isIdle() && [...this.#limits.values()].every((until) => until <= now);
  }

  #onRun(change: Extract<TaskEvent, { readonly type: 'run' }>['change']): void {
    if (change === 'running') this.#options.onReplaced?.();
    else if (change !== 'landed' && change !== 'reported') this.#onEnded();
  }

  #onEnded(): void {
    this.#isStoppedByOther ||= this.#phase === 'queueing' || this.#phase === 'following';
    this.#settle();
  }

  #settle(): void {
    this.#phase = 'settled';
    this.#settling.abort();
    this.#settlement.resolve();
  }

  async #catchUp(): Promise<void> {
    const { client, onEvent } = this.#options;
    const received: TaskJson[] = [];
    this.#received = received;
    this.#budget = undefined;
    const { holds } = await client.query({ kind: 'overview' }, LONG_TIMEOUT);
    const [run] = await client.query({ kind: 'runs', runId: this.#held?.runId ?? '' }, LONG_TIMEOUT);
    const listed = await client.query({ kind: 'tasks' }, LONG_TIMEOUT);
    // A later query supersedes this one: after a reconnection, `received` has a gap and may be older than the list.
    if (this.#received !== received) return;
    this.#received = undefined;
    this.#budget ??= stageOf({ exhausted: run?.budget.exhausted, hasReserve: run?.budget.reserve?.isSpent === false });
    // Notices that arrive before the list are newer than it.
    const tasks = [...listed, ...received];
    onEvent({ type: 'tasks', tasks, holds });
    this.#catchUpWithQueue(run?.queue);
    if (run !== undefined && run.fence !== this.#held?.fence) this.#options.onReplaced?.();
    if (run?.state !== 'running') this.#onEnded();
    this.#update(tasks);
  }

  /** Reports the notices that were missed while the connection was down. */
  #catchUpWithQueue(queue: QueueJson | null | undefined): void {
    const missed = (queue?.notices ?? []).filter((notice) => !this.#queueNotices.has(notice));
    for (const notice of missed) this.#queueNotices.add(notice);
    const isFirst = !this.#hasReadQueue;
    this.#hasReadQueue = true;
    if (isFirst || queue == null || missed.length === 0) return;
    const events = missed.map((notice) => ({ type: 'queue', queue: queue.name, notice }) as const);
    this.#options.onEvent({ type: 'notice', notice: { type: 'applied', index: 0, events, tasks: [] } });
    if (queue.baseFailure !== null) this.#options.notifier?.onBaseFailure(queue.baseFailure);
  }

  #update(tasks: readonly TaskJson[]): void {
    this.#options.notifier?.onTasks(tasks);
    for (const { code, dependsOn, id, isEarly, phase, reason, role, source, state, takesOut } of tasks) {
      const marks = present({ isEarly, phase, role, takesOut });
      this.#tasks.set(id, { code, dependsOn, id, reason, source, state, ...marks });
    }
    if (this.#phase === 'following' && tasks.some(isPastCoder)) this.#options.onPassedWork?.();
    if (!this.#isIdle()) return;
    this.#grace?.abort();
    if (this.#phase !== 'following' || this.#received !== undefined) return;
    const known = [...this.#tasks.values()];
    // The merge queue needs no budget, and keeps the work of a task that has lost its agent.
    if (known.some((task) => task.state === 'queued' && isMerging(task))) return;
    if (!canProgressAt(this.#budget ?? 'open', known)) this.#closeRun().catch((error) => this.fail(error));
  }

  /** Tries to close the run. The log decides, because a task may have been added or retried since the last notice. */
  async #closeRun(): Promise<void> {
    if (this.#held === undefined) return;
    this.#phase = 'closing';
    await this.#options.beforeClose?.(this.#settling.signal);
    if (this.#settling.signal.aborted) return;
    try {
      await this.#options.client.execute({ kind: 'close-run', ...this.#held }, LONG_TIMEOUT);
    } catch (error) {
      if (hasCode(error, 'WRONG_STATE')) {
        if (this.#settling.signal.aborted) return;
        this.#phase = 'following';
        return this.#catchUp();
      }
      if (!hasCode(error, 'STALE_FENCE', 'UNKNOWN_RUN')) throw error;
    }
    this.#settle();
  }

  #isIdle(): boolean {
    return !this.#tasks.values().some(({ isEarly, state }) => isActive(state) && !isEarly);
  }
}
