/** Decides which commits of a backlog become one, and which cancel out. Whether git can do that is found out later. */

import { present } from '#base/values/present.ts';
import { isRevert, listRevertedItemIds } from '../task/reverts.ts';
import type { TaskJson } from '../task/task.ts';
import { bareId } from '../task/task-id.ts';
import { listKeptCommits } from './delivery.ts';
import type { MergedPart } from './division.ts';
import type { ItemJson } from './item.ts';
import { itemState } from './item-state.ts';
import { isGroundwork } from './needs.ts';

/** A commit of the result. `items` are those whose work it has, without any that were taken out or reverted. */
export interface WorkCommit extends Omit<MergedPart, 'isRemoved' | 'neededBy'> {
  /** The bare id of the task that has added it. */
  readonly task: string;
}

/**
 * A change to the history that leaves its last tree as it is.
 * - `join`: `commit` becomes a part of the nearest of the earlier commits `into`.
 * - `cancel`: the last of `commits` undo the others, so that none is needed.
 */
export type Fold =
  | { readonly kind: 'join'; readonly commit: string; readonly into: readonly string[] }
  | { readonly kind: 'cancel'; readonly commits: readonly string[] };

/** The items of a run, and its tasks with their reverts marked. */
export interface BacklogWork {
  readonly items: readonly ItemJson[];
  readonly tasks: readonly TaskJson[];
}

/** The commits of a merged task, each with the items that it was made for. */
export function listParts({ commit, id, parts }: TaskJson, items: readonly ItemJson[]): readonly MergedPart[] {
  if (parts !== undefined || commit === null) return parts ?? [];
  const own = items.filter(({ commits }) => commits?.some((one) => one.commit === commit));
  // An item that needs no work has no commit, although a task may have built it and another removed it.
  const served = own.length > 0 ? own : items.filter(({ tasks }) => tasks.includes(bareId(id)));
  return [{ commit, items: served.map((item) => item.id) }];
}

/** The commits of the result that have not landed, in the order in which their tasks have finished. */
export function listUnlandedCommits({ items, tasks }: BacklogWork): readonly WorkCommit[] {
  const undone = new Set(
    items.flatMap((item) => {
      const kept = listKeptCommits(item, tasks);
      return (item.commits ?? []).flatMap((one) => (kept.includes(one) ? [] : `${item.id} ${one.commit}`));
    }),
  );
  const found = new Map<string, WorkCommit>();
  const unlanded = tasks.filter(({ isLanded, merged }) => merged && !isLanded);
  for (const task of unlanded.toSorted((a, b) => (a.finishedIndex ?? Infinity) - (b.finishedIndex ?? Infinity))) {
    for (const { amended, commit, isRemoved, items: ids } of listParts(task, items)) {
      const kept = ids.filter((id) => !undone.has(`${id} ${commit}`));
      if (!isRemoved && !found.has(commit))
        found.set(commit, { commit, task: bareId(task.id), items: kept, ...present({ amended }) });
    }
  }
  return [...found.values()];
}

/** The folds that leave one commit for each item among `commits`, which are oldest first. No other commit takes part. */
export function planFolds(commits: readonly WorkCommit[], backlog: BacklogWork): readonly Fold[] {
  const ids = commits.map(({ commit }) => commit);
  const cancels = backlog.tasks.flatMap((task): readonly Fold[] => {
    const own = commits.flatMap((one) => (one.task === bareId(task.id) ? one.commit : []));
    const undone = own.length === 0 ? undefined : listUndoneBy(task, backlog);
    if (!undone?.every((commit) => ids.includes(commit))) return [];
    return [{ kind: 'cancel', commits: ids.filter((id) => own.includes(id) || undone.includes(id)) }];
  });
  const cancelled = listCancelled(cancels);
  const rest = commits.filter(({ commit, items }) => items.length > 0 && !cancelled.has(commit));
  const joins = rest.flatMap(({ commit, items, task }, at): readonly Fold[] => {
    const wider = rest.slice(0, at).filter((earlier) => items.every((id) => earlier.items.includes(id)));
    const same = wider.filter((earlier) => earlier.items.length === items.length);
    // Within a task, the division has already decided to keep the item apart from the others.
    const into = same.length > 0 ? same : wider.filter((earlier) => earlier.task !== task);
    return into.length === 0 ? [] : [{ kind: 'join', commit, into: into.map((earlier) => earlier.commit) }];
  });
  return [...cancels, ...joins];
}

function listCancelled(folds: readonly Fold[]): ReadonlySet<string> {
  return new Set(folds.flatMap((fold) => (fold.kind === 'cancel' ? fold.commits : [])));
}

/** The commits that `removal` has undone, except those that another item still needs. Undefined if it undoes nothing. */
function listUndoneBy(removal: TaskJson, { items, tasks }: BacklogWork): readonly string[] | undefined {
  if (removal.revertedBy !== undefined || !(isRevert(removal) || removal.takesOut)) return undefined;
  const isIt = (id: string | undefined): boolean => id !== undefined && bareId(id) === bareId(removal.id);
  const earlier = tasks.filter((task) => task.merged && (task.finishedIndex ?? Infinity) < removal.submittedIndex);
  /** Whether a part of `task` is groundwork whose last needing items are `undone`. */
  const goesWith = (undone: readonly string[], part: MergedPart, task: TaskJson): boolean => {
    const since = earlier.filter((one) => one.submittedIndex > (task.finishedIndex ?? 0) && !one.revertedBy);
    const gone = since.flatMap((one) => one.takesOut ?? listRevertedItemIds(one));
    const left = part.neededBy?.filter((id) => !gone.includes(id)) ?? [];
    return isGroundwork(part) && left.length > 0 && left.every((id) => undone.includes(id));
  };
  if (removal.takesOut === undefined) {
    const ids = tasks.flatMap(({ revertedItems = [] }) => revertedItems.flatMap(({ by, id }) => (isIt(by) ? id : [])));
    const commits = earlier.flatMap((task) =>
      listParts(task, items).filter(
        (part) => isIt(task.revertedBy) || part.items.some((id) => ids.includes(id)) || goesWith(ids, part, task),
      ),
    );
    return commits.length === 0 ? undefined : commits.map(({ commit }) => commit);
  }
  // An item that needs a removed one goes with it, and its own removal then finds nothing to do.
  const isIdle = (name: string | undefined): boolean => tasks.some(({ id, merged }) => bareId(id) === name && !merged);
  const ids = [...removal.takesOut, ...items.flatMap((item) => (isIdle(itemState(item).takenOutBy) ? item.id : []))];
  const isOnlyFor = (part: MergedPart): boolean => part.items.length > 0 && part.items.every((id) => ids.includes(id));
  return earlier
    .filter(({ isLanded }) => !isLanded)
    .flatMap((task) => listParts(task, items).filter((part) => isOnlyFor(part) || goesWith(ids, part, task)))
    .flatMap(({ commit, isRemoved }) => (isRemoved ? [] : commit));
}

/** Whether work was merged since the last landing, and all of it has been taken out or reverted. */
export function isAllUndone(backlog: BacklogWork): boolean {
  const removes = (task: TaskJson): boolean =>
    isRevert(task) || task.takesOut !== undefined || task.parts?.some(({ isRemoved }) => isRemoved) === true;
  if (!backlog.tasks.some((task) => task.merged && !task.isLanded && removes(task))) return false;
  const commits = listUnlandedCommits(backlog);
  const cancelled = listCancelled(planFolds(commits, backlog));
  return commits.every(({ commit }) => cancelled.has(commit));
}
