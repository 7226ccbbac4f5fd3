/** Finds out which merged tasks were reverted. The log records only the reverts, which may belong to other runs. */

import { present } from '#base/values/present.ts';
import type { TaskJson } from './task.ts';
import { bareId, fullIdOf } from './task-id.ts';
import type { RevertedTask, WorktreeSpec } from './worktree.ts';

type Task = Pick<TaskJson, 'id' | 'merged' | 'revertedBy' | 'revertedItems' | 'runId' | 'source' | 'submittedIndex'>;

/**
 * The `source` of the reverts of a task, or of `items` of which the first began in it. It has more than the id, which is free
 * again once the log has dropped the task.
 */
export function revertSourceOf(task: Task, ...items: readonly string[]): string {
  return [`revert:${fullIdOf(task, task.id)}@${task.submittedIndex}`, ...items].join('#');
}

/** The ids of the items that a task reverts. Empty if it reverts a whole task, or is no revert. */
export function listRevertedItemIds(task: Pick<Task, 'source'>): readonly string[] {
  return (isRevert(task) && task.source?.split('#').slice(1)) || [];
}

/** The settings of a task for another task that is no revert. */
export function withoutRevert({
  reverts: _reverts,
  revertsAlso: _also,
  takesOut: _items,
  ...worktree
}: WorktreeSpec): WorktreeSpec {
  return worktree;
}

/** The commits that a task reverts, newest first. Empty if it is no revert. */
export function listRevertedCommits({ reverts, revertsAlso = [] }: WorktreeSpec): readonly string[] {
  return reverts === undefined ? [] : [reverts, ...revertsAlso];
}

export function isRevert({ source }: { readonly source?: string | null }): boolean {
  return source?.startsWith('revert:') === true;
}

/**
 * Sets `revertedBy` and `revertedItems` from the merged reverts among `tasks`, except those that were reverted too. Ids may be
 * bare or full. `known`: what later runs have reverted, if `tasks` are those of one run.
 */
export function markReverted<T extends Task>(tasks: readonly T[], known: readonly RevertedTask[] = []): readonly T[] {
  const knownRevertOf = (task: T) =>
    task.revertedBy ?? known.find(({ id, partOf }) => partOf === undefined && id === bareId(task.id))?.by;
  const reverts = tasks.filter((task) => task.merged && isRevert(task) && !knownRevertOf(task));
  return tasks.map((task) => {
    // Any task can set a source, so the chain could lead back to its start.
    const find = (one: T): T | undefined =>
      reverts.find((other) => other.source === revertSourceOf(one) && other !== task && find(other) === undefined);
    const revert = find(task);
    const revertedBy = knownRevertOf(task) ?? (revert && fullIdOf(revert, revert.id));
    const [partOf, prefix] = [bareId(task.id), revertSourceOf(task, '')];
    const ofItems = reverts.filter((other) => other.source?.startsWith(prefix) && find(other) === undefined);
    const items = [
      ...ofItems.flatMap((one) => listRevertedItemIds(one).map((id) => ({ id, by: fullIdOf(one, one.id), partOf }))),
      ...known.filter((one) => one.partOf === partOf),
      ...(task.revertedItems ?? []),
    ];
    const revertedItems = items.length === 0 ? undefined : [...new Map(items.map((one) => [one.id, one])).values()];
    return (revertedBy ?? revertedItems) === undefined ? task : { ...task, ...present({ revertedBy, revertedItems }) };
  });
}

/** The reverted tasks and items among `tasks`. Undefined if there are none. */
export function revertedAmong(tasks: readonly Task[]): readonly RevertedTask[] | undefined {
  const reverted = tasks.flatMap(({ id, revertedBy: by, revertedItems = [] }) => [
    ...(by === undefined ? [] : [{ id: bareId(id), by }]),
    ...revertedItems,
  ]);
  return reverted.length === 0 ? undefined : reverted;
}
