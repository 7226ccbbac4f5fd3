/** Finds the commits that an item needs, and what therefore leaves the result together with an item. */

import { present } from '#base/values/present.ts';
import type { TaskJson } from '../task/task.ts';
import { bareId } from '../task/task-id.ts';
import type { MergedPart } from './division.ts';
import type { ItemJson, NeededCommit } from './item.ts';

/** The commits of `tasks` that their divisions say the item `id` needs. */
export function listNeededCommits(id: string, tasks: readonly TaskJson[]): readonly NeededCommit[] {
  return tasks.flatMap(({ id: task, merged, parts = [] }) =>
    parts
      .filter(({ neededBy }) => merged && neededBy?.includes(id))
      .map(({ commit, items: [item] }) => ({ commit, task: bareId(task), ...present({ item }) })),
  );
}

/** Whether a part is groundwork: it belongs to no item, and items need it. */
export function isGroundwork({ items, neededBy }: Pick<MergedPart, 'items' | 'neededBy'>): boolean {
  return items.length === 0 && neededBy !== undefined;
}

/** Whether one of `items` needs `commit`. */
export function isNeeded(commit: string, items: readonly ItemJson[]): boolean {
  return items.some(({ needs }) => needs?.some((one) => one.commit === commit));
}

/**
 * What a revert or a removal of `chosen` takes out of a result that has the items `all`: these items, then those that need one
 * of them, and the commits of both, with the groundwork that no remaining item needs.
 */
export function withDependents(
  chosen: readonly ItemJson[],
  all: readonly ItemJson[],
): { readonly items: readonly ItemJson[]; readonly commits: ReadonlySet<string> } {
  const items = [...chosen];
  const listRemaining = (): readonly ItemJson[] => all.filter(({ id }) => !items.some((item) => item.id === id));
  // The loop also visits the items that it appends.
  for (const { commits = [] } of items)
    items.push(...listRemaining().filter((other) => commits.some(({ commit }) => isNeeded(commit, [other]))));
  const remaining = listRemaining();
  const commits = items.flatMap(({ commits: own = [], needs = [] }) => [
    ...own,
    ...needs.filter(({ commit, item }) => item === undefined && !isNeeded(commit, remaining)),
  ]);
  return { items, commits: new Set(commits.map(({ commit }) => commit)) };
}
