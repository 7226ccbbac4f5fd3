import { randomUUID } from 'node:crypto';
import { ifCode, SwarmError } from '#base/errors/errors.ts';
import { newId } from '#base/shell/random-id.ts';
import { NO_TASK_NOW } from '#base/time/request-retry.ts';
import { isId, type Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { keptMessage } from '#definitions/agents/long-message.ts';
import type { TaskCommand, TaskFence } from '#domain/commands/command.ts';
import type { ResultValues } from '#domain/commands/result.ts';
import { isSettled, type TaskDetail, type TaskJson } from '#domain/task/task.ts';
import { completeClaim, openClaim } from '#runs/act/claim.ts';
import type { ClaimContext } from '#runs/act/claim-worktree.ts';
import { renewClaim } from '#runs/act/leases.ts';
import type { Told } from '#runs/act/tell.ts';
import { Project } from '#runs/project/project.ts';
import type { Run } from '#runs/project/run.ts';
import { fetchClusterStatus } from '#swarm/client/fetch-status.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import type { Answers, ExecuteOptions, Query, Swarm } from '#swarm/port.ts';
import type {
  Claim,
  ClaimedTask,
  ClientOptions,
  Ending,
  Failure,
  NewTask,
  Reservation,
  ReserveOptions,
  SubmitOptions,
  SwarmStatus,
  WorkOutcome,
} from './client-port.ts';
import { type Connection, openConnection } from './connect.ts';
import { LeaseKeeper } from './lease-keeper.ts';
import { Notices, type SwarmEvent } from './notices.ts';
import type { TellOptions } from './run-port.ts';
import { submitThrough } from './submit.ts';
import { type Work, workOn } from './work.ts';

const STATUS_TIMEOUT_MS = 1_000;
/** Polling interval of `next`. A task whose delay expires becomes ready without an event. */
const POLL_INTERVAL_MS = 1_000;

/**
 * A client of a swarm: submits, claims and executes tasks, and watches events.
 *
 * Every command is applied exactly once, even if a node fails. A call that does not complete within ten seconds fails
 * with `NO_QUORUM`, `NOT_RUNNING` or `OUTCOME_UNKNOWN`. An invalid command fails with `BAD_INPUT`.
 */
export class SwarmClient implements Swarm {
  /** The name under which this client claims tasks and reserves paths. */
  readonly name: string;
  readonly #swarm: Swarm;
  readonly #run: Run;
  readonly #connection: Connection;
  readonly #capabilities: readonly string[];
  readonly #notices: Notices;
  readonly #keeper: LeaseKeeper;
  /** Ends the renewals of a reservation, by its id. */
  readonly #reserved = new Map<string, () => void>();
  readonly #closing = new AbortController();

  private constructor(name: string, connection: Connection, capabilities: readonly string[]) {
    const { reopen, run, swarm } = connection;
    this.name = name;
    this.#swarm = swarm;
    this.#run = run;
    this.#connection = connection;
    this.#capabilities = capabilities;
    this.#notices = new Notices(reopen);
    this.#keeper = new LeaseKeeper(run, this.#notices);
  }

  /** @throws SwarmError NOT_RUNNING if the swarm is not running; UNKNOWN_RUN; BAD_INPUT if the name is invalid. */
  static async connect(options: ClientOptions = {}): Promise<SwarmClient> {
    const { capabilities = [], dir, name = `program-${process.pid}`, run } = options;
    if (!isId(name)) {
      throw new SwarmError('BAD_INPUT', `invalid name "${name}": expected 1 to 64 characters from A-Z a-z 0-9 . _ -`);
    }
    const connection = await openConnection(openProject({ dir }), { name, ...present({ run }) });
    return new SwarmClient(name, connection, capabilities);
  }

  /**
   * Submits tasks atomically and returns their ids in the same order. Tasks in worktrees start at the HEAD of the swarm's
   * repository, and are merged into `raft/tasks/result`, or into the result of their run.
   *
   * @throws SwarmError DUPLICATE_TASK, UNKNOWN_DEPENDENCY, CYCLIC_DEPENDENCY, LIMIT_EXCEEDED; WRONG_STATE if the run has
   *   ended.
   */
  async submit<const T extends readonly NewTask[]>(
    tasks: T,
    options: SubmitOptions = {},
  ): Promise<{ readonly [K in keyof T]: string }> {
    const taskIds = await submitThrough(this.#connection, tasks, options);
    return taskIds as { readonly [K in keyof T]: string };
  }

  /**
   * Claims the task `taskId`, or the highest-priority ready task that matches this client's capabilities. Returns undefined if
   * no task is ready. Only one client can hold a claim. It expires after `leaseMs` (default: the swarm's setting, five
   * minutes) unless it is renewed; `work` renews it automatically.
   *
   * A task that runs in a worktree comes with it, after `setup`: see `Claim.worktree`. Without `taskId`, such a task is
   * claimed only by a client with the capability `worktree-work`.
   *
   * @throws SwarmError NOT_CLAIMABLE or UNKNOWN_TASK if `taskId` is given; PAUSED, LIMIT_EXCEEDED; SETUP_FAILED, which
   *   counts as a failed attempt; BAD_INPUT if the worktree cannot be created on this machine.
   */
  async claim(options: { readonly taskId?: string; readonly leaseMs?: Millis } = {}): Promise<Claim | undefined> {
    const claimant = { id: this.name, capabilities: this.#capabilities };
    const claiming = this.execute({ kind: 'claim', requestId: randomUUID(), claimant, ...options });
    const claimed = await claiming.catch(ifCode('NOTHING_READY'));
    if (claimed === undefined) return undefined;
    const task = await this.task(claimed.taskId);
    return { ...claimed, task, ...(await openClaim(this.#claimContext, fenceOf(claimed), task)) };
  }

  get #claimContext(): ClaimContext {
    return { swarm: this.#run, folder: this.#run.folder, environment: process.env, signal: this.#closing.signal };
  }

  /**
   * Waits until a task is ready and claims it. Keeps waiting while the swarm is paused or its budget is exhausted.
   *
   * @throws the abort reason of `signal`; SwarmError NO_QUORUM or NOT_RUNNING if the swarm is unavailable.
   */
  async next(options: { readonly leaseMs?: Millis; readonly signal?: AbortSignal } = {}): Promise<Claim> {
    const { signal, ...wanted } = options;
    const { queue, leave } = await this.#notices.follow(signal);
    try {
      for (;;) {
        this.#throwIfOver(signal);
        queue.clear();
        const claim = await this.#claimIfReady(wanted);
        if (claim !== undefined) return claim;
        await queue.take(POLL_INTERVAL_MS);
      }
    } finally {
      leave();
    }
  }

  /** A query is cheap. A claim is an entry of the log even if it gets no task. */
  async #claimIfReady(wanted: { readonly leaseMs?: Millis }): Promise<Claim | undefined> {
    const { counts, paused } = await this.query({ kind: 'overview' });
    if (counts.queued === 0 || paused !== null) return undefined;
    return this.claim(wanted).catch(ifCode(...NO_TASK_NOW, 'SETUP_FAILED'));
  }

  /**
   * Runs `work` for a claimed task and records the result. Renews the lease while `work` runs, and aborts its signal if the
   * lease is lost. If `work` fails, the failure is returned as an outcome and not thrown.
   *
   * In a worktree, the changes are verified and merged. As on an instance, `work` is called again with `followUp` if that
   * fails, and the task is parked for review if it keeps failing.
   *
   * @throws SwarmError NO_QUORUM or OUTCOME_UNKNOWN if the result could not be recorded.
   */
  async work(claim: ClaimedTask, work: Work): Promise<WorkOutcome> {
    const { fence, leaseMs, taskId } = claim;
    const { end, lost } = await this.#keeper.keep({ kind: 'task', id: taskId, fence, durationMs: leaseMs });
    return workOn(this, { claim, lost, work, context: this.#claimContext }).finally(end);
  }

  /**
   * Completes a claimed task. The changes in its worktree, if it has one, are committed, verified and merged first, while
   * the claim is renewed.
   *
   * @throws SwarmError STALE_FENCE if the claim is no longer valid. VERIFY_FAILED, MERGE_CONFLICT, NO_CHANGES,
   *   COMMIT_REFUSED, SETUP_FAILED, RESERVED or NEW_COMMENTS: the task stays claimed, and the message says what to fix.
   *   NEEDS_APPROVAL: the changes weaken tests or are held back, and the task was parked for review.
   */
  async complete(claim: TaskFence & { readonly task?: ClaimedTask['task'] }, ending: Ending = {}): Promise<void> {
    const result = { ...ending, output: keptMessage(ending.output ?? '') };
    if (claim.task?.worktree !== null) return completeClaim(this.#claimContext, claim, result);
    await this.execute({ kind: 'complete', ...fenceOf(claim), hooks: [], ...result });
  }

  /** Fails the attempt with a one-line reason, and returns the task's new state. @throws SwarmError STALE_FENCE */
  async fail(claim: TaskFence, reason: string, failure: Failure = {}): Promise<ResultValues['fail']['state']> {
    const failed = { hooks: [], next: 'retry', ...failure, output: keptMessage(failure.output ?? '') } as const;
    const { state } = await this.execute({ kind: 'fail', ...fenceOf(claim), reason, ...failed });
    return state;
  }

  /** Returns an unfinished task to the queue without counting a failure. @throws SwarmError STALE_FENCE */
  async handBack(claim: TaskFence, reason = ''): Promise<void> {
    await this.execute({ kind: 'release', ...fenceOf(claim), reason });
  }

  /** Extends a claim by one lease period. `work` does this automatically. @throws SwarmError STALE_FENCE */
  async renew(claim: TaskFence): Promise<void> {
    await renewClaim(this.#run, claim);
  }

  /** Adds a note of up to 4 KiB to a task, and renews the claim. @throws SwarmError STALE_FENCE */
  async note(claim: TaskFence, text: string): Promise<void> {
    await this.execute({ kind: 'note', ...fenceOf(claim), text });
  }

  /** Cancels a task, and stops the worker that is running it. @throws SwarmError UNKNOWN_TASK, WRONG_STATE */
  async cancel(taskId: string, reason = ''): Promise<void> {
    await this.execute({ kind: 'cancel', taskId, reason });
  }

  /**
   * Sends a message of 1 to 4,096 characters to the agent of an unfinished task, under this client's name. Resolves once it is
   * in the log, with when the agent receives it.
   *
   * @throws SwarmError as `Run.tell`.
   */
  async tell(taskId: string, text: string, options: TellOptions = {}): Promise<Told> {
    this.#throwIfOver(undefined);
    const { tellInRun } = await import('./tell.ts');
    return tellInRun(new Project(this.#run.context), this.#run.id, { taskId, text, options });
  }

  /**
   * Atomically reserves paths or globs, relative to the repository root, until `release` is called. The special path `merge`
   * is the merge lock.
   *
   * @throws SwarmError RESERVED, which names the holder; STALE_FENCE if the claim on `task` is no longer valid; LIMIT_EXCEEDED
   */
  async reserve(paths: readonly string[], options: ReserveOptions = {}): Promise<Reservation> {
    const { mode = 'exclusive', leaseMs: asked, task } = options;
    const terms = present({ mode, task: task && fenceOf(task), leaseMs: asked });
    const wanted = { kind: 'reserve', reservationId: newId('r'), holder: this.name, paths, ...terms } as const;
    const { reservationId, fence, leaseMs } = await this.execute(wanted);
    const { end, lost } = await this.#keeper.keep({
      kind: 'reservation',
      id: reservationId,
      fence,
      durationMs: leaseMs,
    });
    this.#reserved.set(reservationId, end);
    return { reservationId, fence, paths, lost };
  }

  /** Releases a reservation. @throws SwarmError STALE_FENCE or UNKNOWN_RESERVATION if it was already lost. */
  async release({ fence, reservationId }: Pick<Reservation, 'reservationId' | 'fence'>): Promise<void> {
    this.#reserved.get(reservationId)?.();
    this.#reserved.delete(reservationId);
    await this.execute({ kind: 'release-reservation', reservationId, fence });
  }

  /** Returns one task with its details. @throws SwarmError UNKNOWN_TASK */
  async task(taskId: string): Promise<TaskDetail> {
    const task = await this.query({ kind: 'task', id: taskId });
    if (task === null) throw new SwarmError('UNKNOWN_TASK', `task ${taskId} does not exist`);
    return task;
  }

  /** Returns all tasks in submission order. */
  tasks(): Promise<readonly TaskJson[]> {
    return this.query({ kind: 'tasks' });
  }

  /**
   * Waits until each task has finished (completed, failed or cancelled) or cannot continue without intervention (blocked or
   * parked). Returns the tasks in the order of `taskIds`.
   *
   * @throws SwarmError UNKNOWN_TASK; the abort reason of `signal`.
   */
  async settled(taskIds: readonly string[], options: WatchOptions = {}): Promise<readonly TaskDetail[]> {
    const waiting = new Set(taskIds);
    for await (const event of this.watch(options)) {
      const applied = event.type === 'applied' ? event.tasks : [];
      const news = event.type === 'resync' ? await this.#lookAt(waiting) : applied;
      for (const { id, state } of news) if (isSettled(state)) waiting.delete(id);
      if (waiting.size === 0) return this.#lookAt(taskIds);
    }
    this.#throwIfOver(options.signal);
    throw new SwarmError('STOPPED', 'the watch was closed');
  }

  #lookAt(taskIds: Iterable<string>): Promise<readonly TaskDetail[]> {
    return Promise.all([...taskIds].map((id) => this.task(id)));
  }

  /**
   * Yields events in log order until the loop exits, `signal` is aborted, or the client is closed. The first event is a
   * `resync`.
   */
  async *watch({ signal }: WatchOptions = {}): AsyncGenerator<SwarmEvent, void, undefined> {
    this.#throwIfOver(undefined);
    const { queue, leave } = await this.#notices.follow(signal);
    try {
      for (let event = await queue.take(); event !== undefined; event = await queue.take()) yield event;
    } finally {
      leave();
    }
  }

  /** Returns the nodes, the leader and the log state, like `raft-manager status --json`. Does not require a quorum. */
  async status(): Promise<SwarmStatus> {
    const status = await fetchClusterStatus(this.#run.folder, 'library', STATUS_TIMEOUT_MS);
    return { ...status, overview: status.quorum ? await this.query({ kind: 'overview' }) : null };
  }

  /** Executes any task log command. Use it for commands that have no dedicated method. */
  execute<C extends TaskCommand>(command: C, options?: ExecuteOptions): Promise<ResultValues[C['kind']]> {
    return this.#swarm.execute(command, options);
  }

  /** Runs any query. */
  query<Q extends Query>(query: Q, options?: ExecuteOptions): Promise<Answers[Q['kind']]> {
    return this.#swarm.query(query, options);
  }

  /** Sends a request to the instance plugin that handles `kind`. Used by `quorumManager(client)`. */
  ask(kind: number, body: Uint8Array, timeoutMs?: number): Promise<Uint8Array> {
    return this.#swarm.ask(kind, body, timeoutMs);
  }

  /** Ends all watches and aborts the signals of running work. Leases that were not released expire. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#keeper.stop();
    await this.#notices.close();
    await this.#swarm.close();
  }

  #throwIfOver(signal: AbortSignal | undefined): void {
    signal?.throwIfAborted();
    if (this.#closing.signal.aborted) throw new SwarmError('STOPPED', 'the client is closed');
  }
}

interface WatchOptions {
  readonly signal?: AbortSignal;
}

/** Copies only the task id and the fence, because commands do not accept the other fields of a `Claim`. */
function fenceOf({ taskId, fence }: TaskFence): TaskFence {
  return { taskId, fence };
}
