/** Reads and changes one run, wherever its log is. What hosts a run is loaded on demand, because reading must start fast. */

import { hasCode, reworded, SwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { BareId, FullId, TaskId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { TaskCommand, TaskSpec } from '#domain/commands/command.ts';
import type { ResultValues } from '#domain/commands/result.ts';
import { parseCommand } from '#domain/commands/schema.ts';
import { hasEnded, type RunJson, type RunState } from '#domain/run/run.ts';
import { markReverted } from '#domain/task/reverts.ts';
import type { TaskDetail, TaskJson } from '#domain/task/task.ts';
import { bareId, fullIdOf, renameTask } from '#domain/task/task-id.ts';
import { findRun } from '#swarm/client/run-scope.ts';
import { clientOfRun, type TaskClient } from '#swarm/client/run-view.ts';
import type { Answers, ExecuteOptions, Query, Swarm } from '#swarm/port.ts';
import type { StartContext } from '../host/detach.ts';
import type { UserDecisions } from '../host/start.ts';
import type { PlannedRun } from '../prepare/plan.ts';
import { withReverts } from '../read/later-reverts.ts';
import type { SwarmLog } from '../read/log-reader.ts';
import { withOwnPendingReverts } from '../read/pending-reverts.ts';
import { pollRun, type RunChange, type RunWaitOptions, subscribe, type WatchEnd, watchRun } from '../read/watch.ts';
import type { AddRequest, AddResult } from '../submit/add.ts';
import { targetOf } from '../submit/submit-target.ts';

/**
 * Whether a run that is stopped after a change is resumed. `always` is for a request to do work now, such as a retry or a
 * follow-up. `if-unblocked` resumes only a run that needed review, and to which the change has given a task that can start.
 */
export type ResumePolicy = 'never' | 'if-unblocked' | 'always';

export interface AppliedChange<T> {
  readonly result: T;
  /** The state of a run that had no workers and is still unfinished. Absent for other runs, and with the policy `never`. */
  readonly stopped?: { readonly runId: string; readonly resumed: boolean; readonly needsReview: boolean };
}

/** Commands and queries on the connection that delivers the changes of a run. */
export type Subscription = Pick<Swarm, 'close' | 'execute' | 'query'>;

/** Any run but the default run. */
export type NamedRun = Run<RunJson>;

/** A run that is live, stopped or archived, or the default run: the tasks that belong to no other. Task ids are bare. */
export class Run<RunRecord extends RunJson | undefined = RunJson | undefined> implements TaskClient {
  readonly context: StartContext;
  /** The log of the run's swarm, for the operations in `runs/`. It also has the swarm's other runs, and uses full ids. */
  readonly log: SwarmLog;
  /** The run's record as it was when the run was found. Undefined for the default run. */
  readonly record: RunRecord;

  constructor(context: StartContext, log: SwarmLog, record: RunRecord) {
    this.context = context;
    this.log = log;
    this.record = record;
  }

  /** The run's id, or null for the default run. */
  get id(): string | null {
    return this.record?.id ?? null;
  }

  /** The data directory of the run's swarm. */
  get folder(): SwarmFolder {
    return this.log.folder;
  }

  get kind(): SwarmLog['kind'] {
    return this.log.kind;
  }

  /** Whether the run was interrupted or needed review when it was found. */
  get isStopped(): boolean {
    return this.record !== undefined && isStopped(this.record.state);
  }

  /** The id that a task of this run has in the log. */
  fullId(id: TaskId): FullId {
    return fullIdOf({ runId: this.id }, id);
  }

  /** The current record. @throws SwarmError UNKNOWN_RUN if the run was deleted. */
  async refresh(): Promise<RunRecord> {
    const { log, record } = this;
    if (record === undefined) return record;
    const current = withReverts(findRun(await log.runs(record.id), record.key), record);
    if (!hasEnded(record.state)) return current as RunRecord;
    // Only later runs change the items of a run that has ended, and its own log does not know those.
    const { goal, pendingReverts } = record;
    return { ...current, ...present({ pendingReverts }), ...(goal?.items && { goal }) } as RunRecord;
  }

  /** The current record and tasks. @throws SwarmError UNKNOWN_RUN if the run was deleted. */
  async read(): Promise<{ readonly run: RunRecord; readonly tasks: readonly TaskJson<BareId>[] }> {
    const [run, tasks] = [await this.refresh(), await this.tasks()];
    return { run: (run && withOwnPendingReverts(run, tasks)) as RunRecord, tasks };
  }

  async tasks(): Promise<readonly TaskJson<BareId>[]> {
    const { id, log } = this;
    const tasks = id === null ? (await log.tasks()).filter(({ runId }) => runId == null) : await log.tasks(id);
    return markReverted(tasks, this.record?.reverted?.tasks).map((task) => renameTask(task, bareId));
  }

  /** Reads the details of a task. Returns null if this run has no such task. */
  async task(id: TaskId): Promise<TaskDetail<BareId> | null> {
    const task = await this.log.task(this.fullId(id));
    if (task === null || (task.runId ?? null) !== this.id) return null;
    return renameTask(task, bareId);
  }

  /** Sets `interrupted` in the result of a `query`, as `tasks` and `task` do. */
  markInterrupted<T extends TaskJson>(tasks: readonly T[]): Promise<readonly T[]> {
    return this.log.markInterrupted(tasks);
  }

  /** Reads the spec of a task as the log has it, and therefore with full ids. */
  spec(id: TaskId): Promise<TaskSpec | null> {
    return this.log.spec(this.fullId(id));
  }

  /** Lets all reads during `work` share one connection, however long it pauses between them. */
  keepOpen<T>(work: () => Promise<T>): Promise<T> {
    return this.log.keepOpen(work);
  }

  /**
   * Yields the changes of this run until `end` or an abort; those of the default run cover the whole swarm. Changes wait
   * while the caller is busy, so one may be older than what the caller has read after a `resync`.
   *
   * @throws SwarmError UNKNOWN_RUN if the run is deleted; NOT_RUNNING or NO_QUORUM if the swarm is lost.
   */
  watch(
    signal?: AbortSignal,
    end: WatchEnd = this.id === null ? 'swarm-silent' : 'run-stops',
  ): AsyncIterable<RunChange> {
    return watchRun(this, end, signal);
  }

  /**
   * Calls `listener` with each change of the run. Unlike `watch`, this has no queue and no end, for a caller that needs
   * the changes in order with its responses.
   */
  subscribe(listener: (change: RunChange) => void): Subscription {
    return subscribe({ ...this.context.identity, folder: this.folder, runId: this.record?.id }, listener);
  }

  /** Waits until the run is not running, or until an abort, without reporting changes. @throws as `watch` */
  wait(this: NamedRun, options: RunWaitOptions): Promise<void> {
    return pollRun(this, options);
  }

  /** Validates a command, and executes it on a client from `connect`. */
  async execute<C extends TaskCommand>(command: C, options?: ExecuteOptions): Promise<ResultValues[C['kind']]> {
    const valid = parseCommand(command) as C;
    return this.connect((client) => client.execute(valid, options));
  }

  /** Sends a query on a client from `connect`. */
  query<Q extends Query>(query: Q, options?: ExecuteOptions): Promise<Answers[Q['kind']]> {
    return this.connect((client) => client.query(query, options));
  }

  /**
   * Calls `use` with a client that sees only this run; that of the default run sees the whole swarm. The swarm of a named run
   * is started for the call if it is down, and takes no tasks.
   *
   * @throws SwarmError NOT_RUNNING for the default run of a stopped swarm; WRONG_STATE if only an archive is left.
   */
  async connect<T>(use: (client: TaskClient) => Promise<T>): Promise<T> {
    const { context, log, record } = this;
    if (record === undefined) return log.withClient(use);
    if (log.isLive) return log.withClient((client) => use(clientOfRun(client, record.id)));
    const { withRunClient } = await import('../host/connect.ts');
    return withRunClient(context, { log, run: record }, use);
  }

  /**
   * Calls `change` with a client from `connect`, and then resumes the run if it is stopped and the policy says so. The
   * run of `Project.current` is never resumed, because the caller may be one of its tasks.
   *
   * @throws SwarmError as `connect` and `resume`.
   */
  async apply<T>(
    change: (client: TaskClient) => Promise<T>,
    { resume }: { readonly resume: ResumePolicy },
  ): Promise<AppliedChange<T>> {
    const result = await this.connect(change);
    if (resume === 'never' || this.log.isLive) return { result };
    // A run that was running may have stopped just before the change.
    const after = this.isStopped || resume === 'always' ? await this.refresh() : undefined;
    if (after === undefined || !isStopped(after.state)) return { result };
    const needsReview = after.state === 'needs-review';
    const isUnblocked = this.record?.state === 'needs-review' && !needsReview;
    const resumed =
      (resume === 'always' || isUnblocked) &&
      (await this.resume().catch((error: unknown) => {
        if (!(error instanceof SwarmError)) throw error;
        // Repeating the command would be refused, or would make the change twice.
        const remedy = `correct the following, then run "raft-manager runs resume ${after.id}"`;
        throw reworded(error, `the change is recorded, but the run has not resumed; ${remedy}:\n${error.message}`);
      }));
    return { result, stopped: { runId: after.id, needsReview, resumed } };
  }

  /**
   * Adds all tasks or none, and resumes the run as `apply` does. A run that has ended takes no tasks, but accepts a
   * `continuation`: a new run that builds on its result.
   *
   * @throws SwarmError as `submitTasks` and `apply`; the errors of starting a run.
   */
  async add(
    request: AddRequest | { readonly continuation: PlannedRun },
    options: { readonly resume: ResumePolicy },
  ): Promise<AppliedChange<AddResult>> {
    if ('continuation' in request) {
      const { startUnattended } = await import('../host/detach.ts');
      const runId = await startUnattended(request.continuation, {}, this.context);
      const taskIds = request.continuation.tasks.map(({ id }) => fullIdOf({ runId }, id));
      return { result: { runId, taskIds, repeated: false, warnings: [] } };
    }
    const { addTasks } = await import('../submit/add.ts');
    return this.apply((client) => addTasks(targetOf(this, client), request, this.context), options);
  }

  /**
   * Resumes a stopped run with these decisions. Its other failed and parked tasks stay as they are. Returns false, and
   * applies nothing, if another process has resumed it first.
   *
   * @throws SwarmError as `planResume`; the errors of starting a run.
   */
  async resume(review: UserDecisions = { by: this.context.identity.name, decisions: new Map() }): Promise<boolean> {
    const { context, record } = this;
    if (record === undefined) return false;
    const [{ planResume }, { startUnattended }] = await Promise.all([
      import('../prepare/resume.ts'),
      import('../host/detach.ts'),
    ]);
    try {
      await startUnattended(await planResume({ run: record.key }, {}, context), { review }, context);
      return true;
    } catch (error) {
      if (!hasCode(error, 'ALREADY_RUNNING')) throw error;
      return false;
    }
  }
}

function isStopped(state: RunState): boolean {
  return state !== 'running' && !hasEnded(state);
}
