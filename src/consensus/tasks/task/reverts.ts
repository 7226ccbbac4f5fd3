/** Finds out which merged tasks were reverted. The log records only the reverts, which may belong to other runs. */
import type { TaskJson } from './task.ts';
import { bareId, fullIdOf } from './task-id.ts';

type Task = Pick<TaskJson, 'id' | 'merged' | 'revertedBy' | 'runId' | 'source' | 'submittedIndex'>;

/** A merged task whose changes a later one has undone. */
export interface RevertedTask {
  /** Its bare id. */
  readonly id: string;
  /** The full id of the revert. */
  readonly by: string;
}

/** The `source` of the reverts of a task. It has more than the id, which is free again once the log has dropped the task. */
export function revertSourceOf(task: Task): string {
  return `revert:${fullIdOf(task, task.id)}@${task.submittedIndex}`;
}

export function isRevert({ source }: { readonly source?: string | null }): boolean {
  return source?.startsWith('revert:') === true;
}

/**
 * Sets `revertedBy` in each task that has a merged revert among `tasks`, unless that was reverted too. Ids may be bare or full.
 * `known`: what later runs have reverted, if `tasks` are those of one run.
 */
export function markReverted<T extends Task>(tasks: readonly T[], known: readonly RevertedTask[] = []): readonly T[] {
  const knownRevertOf = (task: T) => task.revertedBy ?? known.find(({ id }) => id === bareId(task.id))?.by;
  const reverts = tasks.filter((task) => task.merged && isRevert(task) && !knownRevertOf(task));
  return tasks.map((task) => {
    // Any task can set a source, so the chain could lead back to its start.
    const find = (one: T): T | undefined =>
      reverts.find((other) => other.source === revertSourceOf(one) && other !== task && find(other) === undefined);
    const revert = find(task);
    const revertedBy = knownRevertOf(task) ?? (revert && fullIdOf(revert, revert.id));
    return revertedBy === undefined ? task : { ...task, revertedBy };
  });
}

/** The reverted tasks among `tasks`. Undefined if there are none. */
export function revertedAmong(tasks: readonly Task[]): readonly RevertedTask[] | undefined {
  const reverted = tasks.flatMap(({ id, revertedBy: by }) => (by === undefined ? [] : { id: bareId(id), by }));
  return reverted.length === 0 ? undefined : reverted;
}
