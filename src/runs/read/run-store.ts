import type { Clock } from '#base/time/clock.ts';
import type { BareId, TaskId } from '#base/values/ids.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { ItemPull } from '#domain/item/pulls.ts';
import type { QueueRecord } from '#domain/queue/queue-record.ts';
import type { FollowRecord } from '#domain/run/follow.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { RunResult, TargetReading } from '#domain/run/run-result.ts';
import { markReverted } from '#domain/task/reverts.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { bareId, qualifiedId, renameTask } from '#domain/task/task-id.ts';
import type { Usage } from '#domain/task/usage.ts';
import { findRun } from '#swarm/client/run-scope.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';
import { LONG_TIMEOUT } from '../record/host-wait.ts';
import { type HeldQueue, type LogReader, liveLog, type RunLog } from './run-log.ts';

/** A `RunLog` that is bound to one run. Task ids are bare, except in `QueueRecord`. */
export type RunStore = ReturnType<typeof storeOf>;

export function storeOf(log: RunLog, runId: string) {
  const { spec, specification, tasks } = readerOf(log, runId);
  return {
    run: async (): Promise<RunJson> => findRun(await log.runs(runId), runId),
    tasks: async () => markReverted(await tasks()),
    spec,
    specification,
    queue: (): Promise<QueueRecord | undefined> => log.queue(runId),
    startQueue: (head: string): Promise<void> => log.startQueue(runId, head),
    hold: <T>(use: (queue: HeldQueue) => Promise<T>): Promise<T> => log.hold(runId, use),
    recordResult: (result: RunResult): Promise<void> => log.recordResult(runId, result),
    recordTarget: (reading: TargetReading): Promise<void> => log.recordTarget(runId, reading),
    recordPulls: (pulls: readonly ItemPull[]): Promise<void> => log.recordPulls(runId, pulls),
    addUsage: (id: TaskId, usage: Usage): Promise<void> => log.addUsage(qualifiedId(runId, id), usage),
    recordFollow: (follow: FollowRecord): Promise<void> => log.recordFollow(runId, follow),
  };
}

/** Reads the tasks of one run with bare ids. It does not mark reverted tasks, because a later run may have undone a revert. */
export function readerOf(log: LogReader, runId: string) {
  return {
    tasks: async (): Promise<readonly TaskJson<BareId>[]> =>
      (await log.tasks(runId)).map((task) => renameTask(task, bareId)),
    async spec(id: TaskId): Promise<TaskSpec | null> {
      const spec = await log.spec(qualifiedId(runId, id));
      return spec && renameTask(spec, bareId);
    },
    /** The specification of the run's goal. The record of an ended run lacks it, but its tasks have it. */
    async specification(): Promise<string | undefined> {
      const task = (await log.tasks(runId)).find(({ isPrompt }) => isPrompt);
      return task && (await log.task(task.id))?.specification;
    },
  };
}

/** The store of a run in a running swarm. Its requests have a long timeout, because the swarm may just have started. */
export function logStore(client: TaskClient, runId: string, clock?: Clock): RunStore {
  return storeOf(liveLog(client, LONG_TIMEOUT, clock), runId);
}

/** The specs of the merged tasks, in the order in which they finished. */
export async function mergedSpecs(store: Pick<RunStore, 'spec' | 'tasks'>): Promise<readonly TaskSpec[]> {
  const specs: TaskSpec[] = [];
  for (const { id } of await mergedTasks(store)) specs.push(...[(await store.spec(id)) ?? []].flat());
  return specs;
}

/** The spec of the merged task that finished last. */
export async function lastMerged(store: RunStore): Promise<TaskSpec | undefined> {
  const last = (await mergedTasks(store)).at(-1);
  return (last && (await store.spec(last.id))) ?? undefined;
}

/** The merged tasks, in the order in which they finished. */
export async function mergedTasks(store: Pick<RunStore, 'tasks'>): Promise<readonly TaskJson<BareId>[]> {
  const merged = (await store.tasks()).filter((task) => task.merged);
  return merged.toSorted((a, b) => (a.finishedIndex ?? 0) - (b.finishedIndex ?? 0));
}
