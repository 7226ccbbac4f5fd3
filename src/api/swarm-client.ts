import { randomBytes, randomUUID } from 'node:crypto';
import { ifCode, SwarmError } from '../protocol/errors.ts';
import { isId, type Millis } from '../protocol/ids.ts';
import { present } from '../protocol/present.ts';
import { NO_TASK_NOW } from '../swarm/client/retry.ts';
import { fetchClusterStatus } from '../swarm/cluster/fetch-status.ts';
import { findSwarmOrJoined } from '../swarm/data-dir/discovery.ts';
import type { SwarmFolder } from '../swarm/data-dir/layout.ts';
import { openProject } from '../swarm/data-dir/state-folder.ts';
import type { Answers, ExecuteOptions, Query, Swarm } from '../swarm/port.ts';
import type { ResultValues, TaskCommand, TaskFence, TaskSpec } from '../tasks/command.ts';
import { isSettled, type TaskDetail, type TaskJson } from '../tasks/task.ts';
import type {
  Claim,
  ClaimedTask,
  ClientOptions,
  Ending,
  Failure,
  NewTask,
  Reservation,
  ReserveOptions,
  SwarmStatus,
  WorkOutcome,
} from './client-port.ts';
import { connectSwarm } from './connect.ts';
import { LeaseKeeper } from './lease-keeper.ts';
import { Notices, type SwarmEvent } from './notices.ts';
import { type Work, workOn } from './work.ts';

const STATUS_TIMEOUT_MS = 1_000;
/** Between two queries for work without an event: a task may become ready by time alone. */
const LOOK_AGAIN_MS = 1_000;

/**
 * One program's view of a swarm: submits tasks, takes and does them, follows what happens.
 *
 * Every command is applied exactly once, whichever node dies on the way. A call that cannot be settled within ten
 * seconds fails with `NO_QUORUM`, `NOT_RUNNING` or `OUTCOME_UNKNOWN`; input that is no command with `BAD_INPUT`.
 */
export class SwarmClient implements Swarm {
  /** The name under which this client claims tasks and reserves paths. */
  readonly name: string;
  readonly #swarm: Swarm;
  readonly #folder: SwarmFolder;
  readonly #capabilities: readonly string[];
  readonly #notices: Notices;
  readonly #keeper: LeaseKeeper;
  /** Ends the renewals of a reservation, by its id. */
  readonly #reserved = new Map<string, () => void>();
  #isClosed = false;

  private constructor(name: string, folder: SwarmFolder, swarm: Swarm, capabilities: readonly string[]) {
    this.name = name;
    this.#swarm = swarm;
    this.#folder = folder;
    this.#capabilities = capabilities;
    this.#notices = new Notices((handlers) => connectSwarm({ dir: folder.root, name, ...handlers }));
    this.#keeper = new LeaseKeeper(swarm, this.#notices);
  }

  /** @throws SwarmError NOT_RUNNING when no swarm is up there; BAD_INPUT when the name cannot be one. */
  static async connect(options: ClientOptions = {}): Promise<SwarmClient> {
    const { capabilities = [], dir, name = `program-${process.pid}` } = options;
    if (!isId(name)) {
      throw new SwarmError('BAD_INPUT', `"${name}" cannot be a name: expected 1 to 64 of A-Z a-z 0-9 . _ -`);
    }
    const folder = findSwarmOrJoined(openProject({ dir }));
    return new SwarmClient(name, folder, await connectSwarm({ dir: folder.root, name }), capabilities);
  }

  /**
   * Submits tasks, all or none, and returns their ids in the same order. Submitting again under the same `key` changes
   * nothing and returns the first submission's ids.
   *
   * @throws SwarmError DUPLICATE_TASK, UNKNOWN_DEPENDENCY, CYCLIC_DEPENDENCY, LIMIT_EXCEEDED
   */
  async submit<const T extends readonly NewTask[]>(
    tasks: T,
    { key = randomUUID() }: { readonly key?: string } = {},
  ): Promise<{ readonly [K in keyof T]: string }> {
    const specs = tasks.map((task) => {
      if (task.run !== undefined || task.prompt !== undefined) return { id: newId('task'), ...task };
      throw new SwarmError('BAD_INPUT', `task ${task.id ?? task.title ?? ''} needs work: a prompt or a run`);
    });
    // Checked, and its defaults filled in, on the way out.
    const { taskIds } = await this.execute({ kind: 'submit', key, tasks: specs as readonly TaskSpec[] });
    return taskIds as { readonly [K in keyof T]: string };
  }

  /**
   * Takes a task: the one named, or the best that is ready and within our capabilities; undefined when there is none. Of
   * several clients one gets it. The claim lasts for `leaseMs` (default: the swarm's, five minutes) unless it is renewed, as
   * `work` does.
   *
   * @throws SwarmError NOT_CLAIMABLE, UNKNOWN_TASK of the one named; PAUSED, LIMIT_EXCEEDED
   */
  async claim(options: { readonly taskId?: string; readonly leaseMs?: Millis } = {}): Promise<Claim | undefined> {
    const claimant = { id: this.name, capabilities: this.#capabilities };
    const claiming = this.execute({ kind: 'claim', requestId: randomUUID(), claimant, ...options });
    const claimed = await claiming.catch(ifCode('NOTHING_READY'));
    return claimed && { ...claimed, task: await this.task(claimed.taskId) };
  }

  /**
   * Waits for a task to take, as `claim` does without an id; also while the swarm is paused or its budget is used up.
   *
   * @throws the reason of `signal`, once that is given; SwarmError NO_QUORUM, NOT_RUNNING when the swarm cannot be reached.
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
        await queue.take(LOOK_AGAIN_MS);
      }
    } finally {
      leave();
    }
  }

  /** A query is cheap. A claim is an entry of the log even if it gets no task. */
  async #claimIfReady(wanted: { readonly leaseMs?: Millis }): Promise<Claim | undefined> {
    const { counts, paused } = await this.query({ kind: 'overview' });
    if (counts.queued === 0 || paused !== null) return undefined;
    return this.claim(wanted).catch(ifCode(...NO_TASK_NOW));
  }

  /**
   * Does the work of a claimed task: renews its lease for as long as `work` goes on, tells it through its signal when the
   * lease is lost, and records how it ended. A failure of the work is an outcome, not an error.
   *
   * @throws SwarmError NO_QUORUM, OUTCOME_UNKNOWN when the end could not be recorded.
   */
  async work(claim: ClaimedTask, work: Work): Promise<WorkOutcome> {
    const { fence, leaseMs, taskId } = claim;
    const { end, lost } = await this.#keeper.keep({ kind: 'task', id: taskId, fence, durationMs: leaseMs });
    return workOn(this, { claim, lost, work }).finally(end);
  }

  /** @throws SwarmError STALE_FENCE when the task is not ours any more. */
  async complete(claim: TaskFence, ending: Ending = {}): Promise<void> {
    await this.execute({ kind: 'complete', ...fenceOf(claim), output: '', hooks: [], ...ending });
  }

  /** Says why an attempt failed, in one line; returns what became of the task. @throws SwarmError STALE_FENCE */
  async fail(claim: TaskFence, reason: string, failure: Failure = {}): Promise<ResultValues['fail']['state']> {
    const failed = { output: '', hooks: [], next: 'retry', ...failure } as const;
    const { state } = await this.execute({ kind: 'fail', ...fenceOf(claim), reason, ...failed });
    return state;
  }

  /** Returns an unfinished task to the queue without counting a failure. @throws SwarmError STALE_FENCE */
  async handBack(claim: TaskFence, reason = ''): Promise<void> {
    await this.execute({ kind: 'release', ...fenceOf(claim), reason });
  }

  /** Keeps a claim for another lease. `work` does so by itself. @throws SwarmError STALE_FENCE */
  async renew(claim: TaskFence): Promise<void> {
    const { stale } = await this.execute({ kind: 'renew', tasks: [fenceOf(claim)], reservations: [] });
    for (const { why } of stale) throw new SwarmError('STALE_FENCE', why);
  }

  /** Leaves a note with a task, up to 4 KiB, which keeps the claim as `renew` does. @throws SwarmError STALE_FENCE */
  async note(claim: TaskFence, text: string): Promise<void> {
    await this.execute({ kind: 'note', ...fenceOf(claim), text });
  }

  /** Ends a task. A worker that has it is told to stop. @throws SwarmError UNKNOWN_TASK, WRONG_STATE */
  async cancel(taskId: string, reason = ''): Promise<void> {
    await this.execute({ kind: 'cancel', taskId, reason });
  }

  /**
   * Reserves paths or globs relative to the repository, all or none, and keeps them until `release`. The path `merge` is the
   * one right to merge.
   *
   * @throws SwarmError RESERVED, naming who has them; STALE_FENCE of `task`; LIMIT_EXCEEDED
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

  /** @throws SwarmError STALE_FENCE, UNKNOWN_RESERVATION when it was lost before. */
  async release({ fence, reservationId }: Pick<Reservation, 'reservationId' | 'fence'>): Promise<void> {
    this.#reserved.get(reservationId)?.();
    this.#reserved.delete(reservationId);
    await this.execute({ kind: 'release-reservation', reservationId, fence });
  }

  /** @throws SwarmError UNKNOWN_TASK */
  async task(taskId: string): Promise<TaskDetail> {
    const task = await this.query({ kind: 'task', id: taskId });
    if (task === null) throw new SwarmError('UNKNOWN_TASK', `there is no task ${taskId}`);
    return task;
  }

  /** All tasks that the log holds, in the order of their submission. */
  tasks(): Promise<readonly TaskJson[]> {
    return this.query({ kind: 'tasks' });
  }

  /**
   * Waits until each of these tasks has come to an end, good or bad: completed, failed or cancelled; or cannot go on by
   * itself: blocked or parked. Returns them in the same order.
   *
   * @throws SwarmError UNKNOWN_TASK; the reason of `signal`, once that is given.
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
    throw new SwarmError('STOPPED', 'the watch has ended');
  }

  #lookAt(taskIds: Iterable<string>): Promise<readonly TaskDetail[]> {
    return Promise.all([...taskIds].map((id) => this.task(id)));
  }

  /**
   * Everything that happens from now on, in log order, until the loop is left, `signal` is given, or the client is closed.
   * It begins with a `resync`.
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

  /** Every node, the leader, and the state of the log, as `raft-manager status --json` prints them. Needs no quorum. */
  async status(): Promise<SwarmStatus> {
    const status = await fetchClusterStatus(this.#folder, 'library', STATUS_TIMEOUT_MS);
    return { ...status, overview: status.quorum ? await this.query({ kind: 'overview' }) : null };
  }

  /** Executes any command of the task log, for those that have no method of their own. */
  execute<C extends TaskCommand>(command: C, options?: ExecuteOptions): Promise<ResultValues[C['kind']]> {
    return this.#swarm.execute(command, options);
  }

  /** Runs any query. */
  query<Q extends Query>(query: Q, options?: ExecuteOptions): Promise<Answers[Q['kind']]> {
    return this.#swarm.query(query, options);
  }

  /** Sends a request to a plugin of the instances, by kind; `quorumManager(client)` uses it. */
  ask(kind: number, body: Uint8Array, timeoutMs?: number): Promise<Uint8Array> {
    return this.#swarm.ask(kind, body, timeoutMs);
  }

  /** Ends all watches and aborts the signals of running work. Leases that were not given back expire. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#keeper.stop();
    await this.#notices.close();
    await this.#swarm.close();
  }

  #throwIfOver(signal: AbortSignal | undefined): void {
    signal?.throwIfAborted();
    if (this.#isClosed) throw new SwarmError('STOPPED', 'this client is closed');
  }
}

interface WatchOptions {
  readonly signal?: AbortSignal;
}

/** Without the other fields of a `Claim`, which commands do not accept. */
function fenceOf({ taskId, fence }: TaskFence): TaskFence {
  return { taskId, fence };
}

function newId(stem: string): string {
  return `${stem}-${randomBytes(4).toString('hex')}`;
}
