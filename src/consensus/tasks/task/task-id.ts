/** Task ids in the log: `RUN/TASK` for a task of a run, and the bare id for all others. */

/** A bare id, or `RUN/TASK`. */
export const TASK_ID_PATTERN = /^(?:[A-Za-z0-9._-]{1,64}\/)?[A-Za-z0-9._-]{1,64}$/;

/** `run` is undefined for a bare id. */
export function splitTaskId(id: string): { readonly run: string | undefined; readonly task: string } {
  const at = id.indexOf('/');
  return at === -1 ? { run: undefined, task: id } : { run: id.slice(0, at), task: id.slice(at + 1) };
}

/** The id without its run. */
export function bareId(id: string): string {
  return splitTaskId(id).task;
}

/** The id in the log of a task of `runId`. An id that already names a run is returned unchanged. */
export function qualifiedId(runId: string, id: string): string {
  return id.includes('/') ? id : `${runId}/${id}`;
}

/** As `qualifiedId`, but the id of a task without a run stays as it is. */
export function fullIdOf({ runId }: { readonly runId?: string | null }, id: string): string {
  return runId == null ? id : qualifiedId(runId, id);
}

/** `stem`, `stem-2`, …: the first that is not the bare id of one of `tasks`. */
export function unusedId(stem: string, tasks: readonly { readonly id: string }[]): string {
  const taken = new Set(tasks.map((task) => bareId(task.id)));
  let id = stem;
  for (let number = 2; taken.has(id); number++) id = `${stem}-${number}`;
  return id;
}
