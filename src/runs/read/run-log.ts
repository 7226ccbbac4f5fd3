import type { Clock } from '#base/time/clock.ts';
import { present } from '#base/values/present.ts';
import type { TaskCommand, TaskSpec } from '#domain/commands/command.ts';
import type { QueueCommandFields, QueueFence } from '#domain/commands/queue-command.ts';
import type { ItemPull } from '#domain/item/pulls.ts';
import type { QueueRecord } from '#domain/queue/queue-record.ts';
import type { FollowRecord } from '#domain/run/follow.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { RunResult, TargetReading } from '#domain/run/run-result.ts';
import type { TaskDetail, TaskJson } from '#domain/task/task.ts';
import type { Usage } from '#domain/task/usage.ts';
import { queryRuns } from '#swarm/client/run-scope.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';
import type { ExecuteOptions } from '#swarm/port.ts';
import { withQueue } from '#work/merge-queue/hold.ts';
import { remoteQueueLog } from '#work/merge-queue/queue-log.ts';

type Fields<Kind extends keyof QueueCommandFields> = Omit<QueueCommandFields[Kind], keyof QueueFence>;

/** A decision that moves the head without merging a task. */
export type HeadChange = Omit<Fields<'decide-merge'>, 'tasks' | 'output'>;

/** The commands of the holder of a run's queue. They throw STALE_FENCE once it has lost the queue. */
export interface HeldQueue {
  readonly fence: number;
  /** Aborted when the lease is lost. */
  readonly signal: AbortSignal;
  confirm(): Promise<void>;
  decide(change: HeadChange): Promise<void>;
  record(fields: Fields<'record-merge'>): Promise<void>;
  decideLanding(fields: Fields<'decide-landing'>): Promise<void>;
}

/** Reads and writes the runs of a log, through a swarm or in an archive. Task ids in results are full ids. */
export interface RunLog {
  /** Reads the run `runId`, or by default all runs, newest first. */
  runs(runId?: string): Promise<readonly RunJson[]>;
  /** Reads the tasks of the run `runId`, or by default all tasks. */
  tasks(runId?: string): Promise<readonly TaskJson[]>;
  /**
   * Finds a task by its full or bare id; null if there is none.
   *
   * @throws SwarmError UNKNOWN_TASK if a bare id is ambiguous.
   */
  task(name: string): Promise<TaskDetail | null>;
  spec(id: string): Promise<TaskSpec | null>;
  /** The usage of tasks without a run, including those that the log no longer keeps. */
  defaultRunUsage(): Promise<Usage>;
  /**
   * Reads the merge queue of a run. Undefined if no task has started in a worktree, or an earlier release has merged
   * them all.
   */
  queue(runId: string): Promise<QueueRecord | undefined>;
  /** Creates the merge queue of a run at the commit `head`. Does nothing if the queue exists. */
  startQueue(runId: string, head: string): Promise<void>;
  /** Holds the merge queue of a run until `use` ends. @throws SwarmError RESERVED while a worker holds the queue. */
  hold<T>(runId: string, use: (queue: HeldQueue) => Promise<T>): Promise<T>;
  recordResult(runId: string, result: RunResult): Promise<void>;
  recordTarget(runId: string, reading: TargetReading): Promise<void>;
  recordPulls(runId: string, pulls: readonly ItemPull[]): Promise<void>;
  /** Counts a call of a model towards a task and its run. */
  addUsage(taskId: string, usage: Usage): Promise<void>;
  /**
   * Stores the state of following the run's pull request.
   *
   * @throws SwarmError STALE_VERSION unless the stored record has the version before that of `follow`.
   */
  recordFollow(runId: string, follow: FollowRecord): Promise<void>;
}

/** The part of `RunLog` that also works while the swarm is stopped. */
export type LogReader = Pick<RunLog, 'defaultRunUsage' | 'runs' | 'spec' | 'task' | 'tasks'>;

/**
 * The name under which `hold` takes a queue. The lock of a run admits one process, so a successor may take over under
 * the same name without waiting for the lease.
 */
const HOLDER = 'landing';

/** `clock` times the renewals of `hold`. Default: the system clock. */
export function liveLog(client: TaskClient, options?: ExecuteOptions, clock?: Clock): RunLog {
  const execute = async (command: TaskCommand): Promise<void> => void (await client.execute(command, options));
  return {
    runs: (runId) => (runId === undefined ? queryRuns(client) : client.query({ kind: 'runs', runId }, options)),
    tasks: (runId) => client.query({ kind: 'tasks', ...present({ runId }) }, options),
    task: (id) => client.query({ kind: 'task', id }, options),
    spec: (id) => client.query({ kind: 'spec', id }, options),
    defaultRunUsage: async () => (await client.query({ kind: 'overview' }, options)).defaultRunUsage,
    queue: async (name) => (await client.query({ kind: 'queue', name }, options)) ?? undefined,
    startQueue: (runId, head) => execute({ kind: 'start-queue', queue: runId, head }),
    hold: (runId, use) =>
      withQueue(
        remoteQueueLog(client, runId),
        { clock, holder: HOLDER, signal: new AbortController().signal },
        (hold) =>
          use({
            fence: hold.fence.fence,
            signal: hold.signal,
            confirm: () => hold.report({}),
            decide: (change) => execute({ kind: 'decide-merge', ...hold.fence, ...change, tasks: [] }),
            record: (fields) => execute({ kind: 'record-merge', ...hold.fence, ...fields }),
            decideLanding: (fields) => execute({ kind: 'decide-landing', ...hold.fence, ...fields }),
          }),
      ),
    recordResult: (runId, result) => execute({ kind: 'land-run', runId, result }),
    recordTarget: (runId, reading) => execute({ kind: 'record-target', runId, reading }),
    recordPulls: (runId, pulls) => execute({ kind: 'record-pulls', runId, pulls }),
    addUsage: (taskId, usage) => execute({ kind: 'add-usage', taskId, usage }),
    recordFollow: (runId, follow) => execute({ kind: 'follow-run', runId, follow }),
  };
}
