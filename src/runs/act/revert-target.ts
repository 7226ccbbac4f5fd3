/** Decides which commits the revert of a task or an item takes out. */

import { SwarmError } from '#base/errors/errors.ts';
import { listIssueSources } from '#base/values/issue-source.ts';
import { formatFollowUpSource } from '#domain/item/action-tasks.ts';
import { collectItems, listSharingItems } from '#domain/item/collect.ts';
import { listKeptCommits, undoesMergedWork } from '#domain/item/delivery.ts';
import { listMergedCommits } from '#domain/item/division.ts';
import type { ItemCommit, ItemJson } from '#domain/item/item.ts';
import { hasState, itemState, listItemActions, takesFollowUp } from '#domain/item/item-state.ts';
import { isGroundwork, isNeeded, withDependents } from '#domain/item/needs.ts';
import { isRevert } from '#domain/task/reverts.ts';
import { isFinished, type TaskJson } from '#domain/task/task.ts';
import { bareId, qualifiedId } from '#domain/task/task-id.ts';
import type { RevertedTask } from '#domain/task/worktree.ts';
import { namesText } from '#views/evidence-text.ts';
import { formatItemArgument, nameItem, nameItemInRun } from '#views/item-names.ts';
import { whyNoCommit } from '#views/item-report.ts';
import type { FoundItem } from '../project/items.ts';
import type { FoundTask } from '../project/project.ts';

/** What a revert undoes. Tasks have full ids. */
export interface RevertTarget {
  /** The task, or for an item the one with its first commit. The revert gets its settings. */
  readonly task: TaskJson;
  /** The bare ids of the named item and of those that need it. Empty if a whole task is reverted. */
  readonly items: readonly string[];
  /** The full id of the task, or `RUN/ITEM`. */
  readonly id: string;
  /** The same for people, as in `RUN/#12`. */
  readonly name: string;
  /** The tasks that depend on a task, or that follow up the items in later runs. */
  readonly dependents: readonly TaskJson[];
  /** The commits, oldest first, each with the task that has added it. */
  readonly commits: readonly { readonly commit: string; readonly task: TaskJson }[];
  /** The sources of the issues that this work may have closed. */
  readonly sources: readonly string[];
}

/** The work of a task or an item. `tasks` are all of the project. @throws SwarmError WRONG_STATE if none can be taken out. */
export function selectWork(named: FoundItem | FoundTask, tasks: readonly TaskJson[]): RevertTarget {
  return 'item' in named ? selectItem(named, tasks) : selectTask(named, tasks);
}

/** The commits of a task, except those of items that are reverted or taken out already, and of their groundwork. */
function selectTask({ run: { record }, task }: FoundTask, tasks: readonly TaskJson[]): RevertTarget {
  const items = record?.goal?.items ?? [];
  if (task.takesOut !== undefined && task.merged && !undoesMergedWork(task, items)) {
    const remedy = anotherTry(formatItemArgument(task.runId ?? '', task.takesOut[0] ?? '', items));
    throw new SwarmError(
      'WRONG_STATE',
      `cannot revert ${task.id}: that would deliver the unmet ${namesText(task.takesOut.map((id) => nameItem(id, items)))}; ${remedy}`,
    );
  }
  // In `items`, a follow-up may have replaced an item with its own.
  const ofRun = tasks.filter(({ runId }) => runId === task.runId);
  const merged = record?.plannedGoal === undefined ? [] : collectItems(record.plannedGoal, ofRun);
  const inResult = withoutTakenOut(merged, ofRun);
  const hasCommit = (commit: string, some: readonly ItemJson[]): boolean =>
    some.some((item) => item.commits?.some((one) => one.commit === commit));
  const reverted = new Set(listRevertedItems(task.runId, tasks).map(({ id }) => id));
  const undone = items.flatMap((item) => (reverted.has(item.id) && item.commits?.map(({ commit }) => commit)) || []);
  checkNotFolded(task, merged);
  // The revert of a revert restores the work, also if a fold has dropped both.
  const dropped = isRevert(task) || task.revertedBy ? [] : (task.parts ?? []).filter(({ isRemoved }) => isRemoved);
  const standing = merged.filter(({ id }) => !reverted.has(id));
  const unneeded = (task.parts ?? []).filter((part) => isGroundwork(part) && !isNeeded(part.commit, standing));
  undone.push(...[...dropped, ...(task.revertedBy ? [] : unneeded)].map(({ commit }) => commit));
  const commits = listMergedCommits(task).filter(
    (commit) => !undone.includes(commit) && (hasCommit(commit, inResult) || !hasCommit(commit, merged)),
  );
  if (commits.length === 0 && task.commit !== null && task.merged)
    throw new SwarmError('WRONG_STATE', `cannot revert ${task.id}: each of its items is reverted or taken out already`);
  const own = items.filter(
    (item) => item.tasks.includes(bareId(task.id)) && !takesFollowUp(item) && !reverted.has(item.id),
  );
  return {
    task,
    items: [],
    id: task.id,
    name: task.id,
    dependents: dependentsOf(task.id, tasks),
    commits: commits.map((commit) => ({ commit, task })),
    sources: listIssueSources([task, ...own]),
  };
}

/** Refuses a repair that is folded, because its commit also has the work that it has repaired. */
function checkNotFolded(task: TaskJson, items: readonly ItemJson[]): void {
  const own = listMergedCommits(task);
  const isFolded = (one: ItemCommit): boolean => own.includes(one.commit) && one.task !== bareId(task.id);
  const item = items.find(({ commits }) => commits?.some(isFolded));
  if (item === undefined) return;
  const remedy = `to revert all of that item, run: raft-manager task revert ${formatItemArgument(task.runId ?? '', item.id, items)}`;
  throw new SwarmError(
    'WRONG_STATE',
    `cannot revert ${task.id}: it is folded into the commit of ${nameItem(item.id, items)}; ${remedy}`,
  );
}

/**
 * The commits that the result still has of an item, of the items that need it, and of their groundwork. It is refused if another
 * item has work in one of them.
 */
function selectItem({ item: named, run: { record } }: FoundItem, tasks: readonly TaskJson[]): RevertTarget {
  const ofRun = tasks.filter(({ runId }) => runId === record.id);
  const items = withoutTakenOut(record.goal?.items ?? [], ofRun);
  const item = items.find(({ id }) => id === named.id) ?? named;
  const name = nameItemInRun(record.id, item.id, items);
  checkNotSkipped(item, { name, argument: formatItemArgument(record.id, item.id, items), tasks: ofRun });
  const all = (item.commits ?? []).flatMap(({ commit, task: id }) => {
    const task = tasks.find((one) => one.id === qualifiedId(record.id, id));
    return task === undefined ? [] : { commit, task };
  });
  const first = all.find(({ task }) => task.revertedBy === undefined);
  const reverted = listRevertedItems(record.id, tasks);
  const by = reverted.find(({ id }) => id === item.id)?.by ?? (first ? undefined : all[0]?.task.revertedBy);
  if (by !== undefined) throw alreadyReverted(name, by);
  if (first === undefined) {
    const doer = item.needs?.findLast((one) => one.item)?.item;
    const remedy = doer
      ? `; to revert both, run: raft-manager task revert ${formatItemArgument(record.id, doer, items)}`
      : '';
    throw new SwarmError('WRONG_STATE', `cannot revert ${name}: ${whyNoCommit(item, items)}${remedy}`);
  }
  const standing = items.filter((one) => !hasState(one, 'reverted') && !reverted.some(({ id }) => id === one.id));
  const leaving = withDependents([item], standing);
  const ids = leaving.items.map(({ id }) => id);
  const commits = ofRun
    .filter(({ merged, revertedBy }) => merged && revertedBy === undefined)
    .toSorted((one, other) => (one.finishedIndex ?? Infinity) - (other.finishedIndex ?? Infinity))
    .flatMap((task) => listMergedCommits(task).map((commit) => ({ commit, task })))
    // A repair that is folded has the commit of an earlier task.
    .filter(
      ({ commit }, at, list) => leaving.commits.has(commit) && list.findIndex((one) => one.commit === commit) === at,
    );
  const staying = items.filter(({ id }) => !ids.includes(id));
  for (const { commit, task } of commits) {
    const others = listSharingItems({ ...item, commits: [{ commit, task: task.id }] }, staying);
    if (others.length === 0) continue;
    const cause = `it shares commit ${commit.slice(0, 12)} with ${namesText(others.map(({ id }) => nameItem(id, items)))}`;
    const remedy = `to revert all of its task, run: raft-manager task revert ${task.id}`;
    throw new SwarmError('WRONG_STATE', `cannot revert ${name}: ${cause}; ${remedy}`);
  }
  const sources = ids.map((id) => formatFollowUpSource(qualifiedId(record.id, id)));
  const dependents = tasks.filter(
    ({ revertedBy, source, state }) => sources.includes(source ?? '') && state !== 'cancelled' && !revertedBy,
  );
  return {
    task: first.task,
    items: ids,
    id: qualifiedId(record.id, item.id),
    name,
    dependents,
    commits,
    sources: listIssueSources(leaving.items),
  };
}

/** The `items` of a run with `tasks`, without the commits whose work on them the run has taken out. */
function withoutTakenOut(items: readonly ItemJson[], tasks: readonly TaskJson[]): readonly ItemJson[] {
  return items.map((item) =>
    itemState(item).takenOutBy === undefined ? item : { ...item, commits: listKeptCommits(item, tasks) },
  );
}

/** Refuses an item that its run, which has `tasks`, has skipped or is taking out. */
function checkNotSkipped(
  item: ItemJson,
  { argument, name, tasks }: Readonly<{ argument: string; name: string; tasks: readonly TaskJson[] }>,
): void {
  const removal = tasks.find(
    ({ state, takesOut }) => takesOut?.includes(item.id) && (!isFinished(state) || state === 'failed'),
  );
  if (removal !== undefined) {
    const message = `${name} is already being taken out by ${removal.id}, which is ${removal.state}; see "raft-manager task show ${removal.id}"`;
    throw new SwarmError('WRONG_STATE', message);
  }
  if (listItemActions(item).includes('try-again') && !item.commits?.length)
    throw new SwarmError(
      'WRONG_STATE',
      `cannot revert ${name}: the result has none of its work; ${anotherTry(argument)}`,
    );
}

function anotherTry(item: string): string {
  return `for another try, run: raft-manager task follow-up ${item} TEXT`;
}

function listRevertedItems(runId: TaskJson['runId'], tasks: readonly TaskJson[]): readonly RevertedTask[] {
  return tasks.flatMap((task) => (task.runId === runId && task.revertedItems) || []);
}

/** The error for the task or item `name`, which the task `by` has reverted. */
export function alreadyReverted(name: string, by: string): SwarmError {
  return new SwarmError(
    'WRONG_STATE',
    `${name} is already reverted by ${by}; to restore it, run: raft-manager task revert ${by}`,
  );
}

/** The tasks that depend on `id`, directly or not, in the order of `tasks`. Cancelled and reverted ones are left out. */
export function dependentsOf(id: string, tasks: readonly TaskJson[]): readonly TaskJson[] {
  const direct = new Map<string, string[]>();
  for (const task of tasks) {
    for (const dependency of task.dependsOn) {
      if (direct.get(dependency)?.push(task.id) === undefined) direct.set(dependency, [task.id]);
    }
  }
  const found = new Set(direct.get(id));
  // Iteration also visits the ids that are added meanwhile.
  for (const one of found) for (const next of direct.get(one) ?? []) found.add(next);
  return tasks.filter(
    ({ id: one, revertedBy, state }) => found.has(one) && state !== 'cancelled' && revertedBy === undefined,
  );
}
