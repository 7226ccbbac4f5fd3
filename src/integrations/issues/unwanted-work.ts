/** Decides whose work is no longer wanted after issues were closed. Pure. */

import type { ItemJson } from '#domain/item/item.ts';
import { hasState, itemState } from '#domain/item/item-state.ts';

interface Duplicate {
  readonly as: 'duplicate';
  /** The source of the issue that it duplicates. Undefined if GitHub does not name it. */
  readonly original: string | undefined;
}

/** How an issue was closed without being completed. */
export type Dismissal = Duplicate | { readonly as: 'not-planned' };

/** The items of a run, and for each of its tasks the bare ids of those on which it depends. */
export interface BacklogWork {
  readonly items: readonly ItemJson[];
  readonly dependencies?: ReadonlyMap<string, readonly string[]>;
}

/**
 * Finds the items that were closed as duplicates, but whose work must stay because another item needs it.
 *
 * @param dismissals How the issues were closed, by the id of their item.
 * @returns A map from the id of each such item to the id of an item that needs it.
 */
export function findNeededDuplicates(
  dismissals: ReadonlyMap<string, Dismissal>,
  work: BacklogWork,
): ReadonlyMap<string, string> {
  const needed = new Map<string, string>();
  const staying = work.items.filter((item) => !dismissals.has(item.id) && isSettled(item));
  // The loop also visits the duplicates that it appends, because their work may need that of others.
  for (const other of staying) {
    const awaited = findAwaitedItems(other, work);
    for (const item of work.items) {
      const dismissal = dismissals.get(item.id);
      if (dismissal?.as !== 'duplicate' || needed.has(item.id)) continue;
      if (other.of !== item.id && !awaited.has(item.id) && !isDoneThrough(other, { ...item, ...dismissal })) continue;
      needed.set(item.id, other.id);
      staying.push(item);
    }
  }
  return needed;
}

function isSettled(item: ItemJson): boolean {
  const { delivery, is } = itemState(item);
  return is === 'duplicate' || is === 'no-change' || (is === 'done' && delivery !== 'skipped');
}

/** The items that `item` needs, and those on whose tasks its own depend. A task with several items does not show which of them is needed. */
function findAwaitedItems(item: ItemJson, { dependencies, items }: BacklogWork): ReadonlySet<string> {
  const earlier = new Set(item.tasks);
  for (const task of earlier) for (const before of dependencies?.get(task) ?? []) earlier.add(before);
  const owners = [...earlier].map((task) => items.filter(({ tasks }) => tasks.includes(task)).map(({ id }) => id));
  return new Set([
    ...owners.filter((ids) => ids.length === 1).flat(),
    ...(item.needs ?? []).flatMap((one) => one.item ?? []),
  ]);
}

/** Whether `item` may be the original of `duplicate`, and has no commit of its own or shares one with it. */
function isDoneThrough(item: ItemJson, duplicate: Pick<ItemJson, 'commits'> & Duplicate): boolean {
  const { commits = [], source } = item;
  const isOriginal =
    duplicate.original === undefined
      ? hasState(item, 'done')
      : duplicate.original.toLowerCase() === source?.toLowerCase();
  const isShared = commits.some(({ commit }) => duplicate.commits?.some((one) => one.commit === commit));
  return isOriginal && !hasState(item, 'duplicate') && (commits.length === 0 || isShared);
}
