/** Task ids in the log: `RUN/TASK` for a task of a run, and the bare id for all others. */

import type { BareId, FullId, TaskId } from '#base/values/ids.ts';

/** A bare id, or `RUN/TASK`. */
export const TASK_ID_PATTERN = /^(?:[A-Za-z0-9._-]{1,64}\/)?[A-Za-z0-9._-]{1,64}$/;

/** `run` is undefined for a bare id. */
export function splitTaskId(id: TaskId): { readonly run: string | undefined; readonly task: BareId } {
  const at = id.indexOf('/');
  return at === -1 ? { run: undefined, task: id as BareId } : { run: id.slice(0, at), task: id.slice(at + 1) };
}

/** The id without its run. */
export function bareId(id: TaskId): BareId {
  return splitTaskId(id).task;
}

/** The id in the log of a task of `runId`. An id that already names a run is returned unchanged. */
export function qualifiedId(runId: string, id: TaskId): FullId {
  return id.includes('/') ? (id as FullId) : `${runId}/${id}`;
}

/** Prefixes `id` with the run, as `qualifiedId` does. The id of a task without a run stays as it is. */
export function fullIdOf({ runId }: { readonly runId?: string | null }, id: TaskId): FullId {
  return runId == null ? (id as FullId) : qualifiedId(runId, id);
}

interface TaskIds<Id extends TaskId> {
  readonly id: Id;
  readonly dependsOn: readonly Id[];
}

/** Converts the ids in a `TaskSpec`, `TaskJson` or `TaskDetail`. */
export function renameTask<T extends TaskIds<TaskId>, Id extends TaskId>(
  task: T,
  rename: (id: TaskId) => Id,
): Omit<T, keyof TaskIds<Id>> & TaskIds<Id> {
  return { ...task, id: rename(task.id), dependsOn: task.dependsOn.map(rename) };
}

/** `stem`, `stem-2`, …: the first that is not the bare id of one of `tasks`. */
export function unusedId(stem: string, tasks: readonly { readonly id: TaskId }[]): BareId {
  const taken = new Set(tasks.map((task) => bareId(task.id)));
  let id = stem;
  for (let number = 2; taken.has(id); number++) id = `${stem}-${number}`;
  return id;
}
