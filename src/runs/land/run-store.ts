import { findRun } from '../../swarm/client/run-scope.ts';
import { type TaskClient, withBareIds } from '../../swarm/client/run-view.ts';
import type { RunResult, TaskSpec } from '../../tasks/commands/command.ts';
import type { QueueRecord } from '../../tasks/queue/queue-record.ts';
import type { RunJson } from '../../tasks/run/run.ts';
import type { TaskJson } from '../../tasks/task/task.ts';
import { qualifiedId } from '../../tasks/task/task-id.ts';
import { PATIENT } from '../host/start.ts';
import { type HeldQueue, liveLog, type RunLog } from '../read/run-log.ts';

/** A `RunLog` that is bound to one run. Task ids are bare, except in `QueueRecord`. */
export type RunStore = ReturnType<typeof storeOf>;

export function storeOf(log: RunLog, runId: string) {
  return {
    run: async (): Promise<RunJson> => findRun(await log.runs(runId), runId),
    tasks: async (): Promise<readonly TaskJson[]> => withBareIds(runId, await log.tasks(runId)),
    spec: async (id: string): Promise<TaskSpec | null> => withBareIds(runId, await log.spec(qualifiedId(runId, id))),
    queue: (): Promise<QueueRecord | undefined> => log.queue(runId),
    startQueue: (head: string): Promise<void> => log.startQueue(runId, head),
    hold: <T>(use: (queue: HeldQueue) => Promise<T>): Promise<T> => log.hold(runId, use),
    recordResult: (result: RunResult): Promise<void> => log.recordResult(runId, result),
  };
}

/** For a swarm that may just have started. */
export function logStore(client: TaskClient, runId: string): RunStore {
  return storeOf(liveLog(client, PATIENT), runId);
}

/** The spec of the merged task that finished last among those that match. */
export async function lastMerged(store: RunStore, matches: (spec: TaskSpec) => boolean): Promise<TaskSpec | undefined> {
  const merged = (await store.tasks()).filter((task) => task.merged);
  for (const { id } of merged.toSorted((a, b) => (b.finishedIndex ?? 0) - (a.finishedIndex ?? 0))) {
    const spec = await store.spec(id);
    if (spec !== null && matches(spec)) return spec;
  }
  return undefined;
}
