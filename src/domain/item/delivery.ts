/** Decides which items of a backlog land, which are skipped, and which must be taken out. Only for `unfinished: skip`. */

import { present } from '#base/values/present.ts';
import type { CriterionVerdict, RunGoal } from '../goal/goal.ts';
import type { TaskJson } from '../task/task.ts';
import { bareId } from '../task/task-id.ts';
import { NOT_PLANNED_REASON, NOT_PLANNED_SOURCE } from './issue-reading.ts';
import { type ItemCause, type ItemCommit, type ItemJson, isItemAnswer } from './item.ts';
import { itemState, withState } from './item-state.ts';
import { listNeededCommits } from './needs.ts';

/** What the log has about one item. */
export interface ItemHistory {
  readonly id: string;
  /** The tasks that are to do it or to repair it. */
  readonly tasks: readonly TaskJson[];
  /** All its merged commits. */
  readonly commits: readonly ItemCommit[];
  /** What the agents claim. */
  readonly claimed: ItemJson['state'];
  /** Whether an earlier run has left it unmet, and the user has not asked for another try. */
  readonly isCarriedOver: boolean;
  /** The latest verdict on it. */
  readonly verdict: CriterionVerdict | undefined;
}

/** The fields of an item that say where its work is. `cause` and `reason` are those of `findGivingUp`. */
type Delivery = Pick<ItemJson, 'cause' | 'delivery' | 'reason' | 'takenOutBy'> & { readonly isGivenUp: boolean };

/** Where the work on an item stands. `all` are the tasks of its run, with their reverts marked. */
export function findDelivery(item: ItemHistory, goal: RunGoal, all: readonly TaskJson[]): Delivery {
  const { claimed, id, tasks } = item;
  const { cause, index: givenUpAt, reason } = findGivingUp(id, all) ?? { index: 0 };
  const { removal, revert } = findRemovals(id, all);
  // Without a tester, nobody can find that an item works although a part of it was reverted.
  const isClaimedUnmet = claimed === 'unmet' || revert !== undefined || tasks.some(({ revertedBy }) => revertedBy);
  const isUnmet =
    item.isCarriedOver || givenUpAt > lastWorkedAt(tasks) || (goal.tester === undefined && isClaimedUnmet);
  const kept = listKeptCommits(item, all);
  const isMerged = kept.length > 0 && kept.every(({ task }) => findTask(task, all)?.mergedIn);
  // What the maintainer has merged stays, also if no tester has judged it, or has found it unmet.
  if (isMerged && !tasks.some((task) => task.state === 'completed' && !task.isLanded))
    return { isGivenUp: false, delivery: 'landed' };
  const isGivenUp = isUnmet && !isRemovalRefused(id, all);
  const delivery = chooseDelivery(item, { all, goal, isGivenUp });
  return {
    isGivenUp,
    ...present({ delivery, takenOutBy: removal && bareId(removal.id) }),
    ...(isGivenUp && present({ cause, reason })),
  };
}

function chooseDelivery(
  item: ItemHistory,
  { all, goal, isGivenUp }: { readonly all: readonly TaskJson[]; readonly goal: RunGoal; readonly isGivenUp: boolean },
): ItemJson['delivery'] {
  const { id, tasks, verdict } = item;
  const kept = listKeptCommits(item, all).map(({ task }) => findTask(task, all));
  if (kept.some((task) => !task?.isLanded)) return isGivenUp ? 'to-take-out' : undefined;
  const completed = tasks.filter(({ state }) => state === 'completed');
  const revertedAt = findRemovals(id, all).revert?.submittedIndex ?? 0;
  const isReverted = revertedAt > lastWorkedAt(tasks) || tasks.some(({ revertedBy }) => revertedBy);
  if (isGivenUp || (kept.length === 0 && (isReverted || completed.length < tasks.length))) return 'skipped';
  const isJudged = goal.tester === undefined || verdict !== undefined;
  return isJudged && completed.length > 0 && completed.every(({ isLanded }) => isLanded) ? 'landed' : undefined;
}

/** The log index at which one of its tasks last gave an item a new chance: by its completion, or as the user's answer. */
function lastWorkedAt(tasks: readonly TaskJson[]): number {
  const completed = tasks.flatMap(({ finishedIndex, state }) => (state === 'completed' && finishedIndex) || []);
  const answers = tasks.filter((task) => isItemAnswer(task) && task.state !== 'cancelled');
  return Math.max(0, ...completed, ...answers.map(({ submittedIndex }) => submittedIndex));
}

/** A cause, and its wording. */
interface Explanation {
  readonly cause: ItemCause;
  readonly reason: string;
}

/** When the run last gave up on an item: after a goal check, because its issue was closed, or because it needs another that was taken out. */
export function findGivingUp(
  id: string,
  all: readonly TaskJson[],
): (Partial<Explanation> & { readonly index: number }) | undefined {
  return all
    .flatMap((task) => {
      const { finishedIndex, givenUp, result, state, takesOut } = task;
      if (givenUp?.items.includes(id)) return { index: givenUp.index };
      if (takesOut?.includes(id)) {
        const why = explainRemoval(id, task, all);
        return why === undefined ? [] : { index: task.submittedIndex, ...why };
      }
      if (takesOut === undefined || state !== 'completed') return [];
      const claim = result?.items?.find((one) => one.id === id && (one.is === 'partial' || one.is === 'open'));
      if (claim === undefined) return [];
      return {
        index: finishedIndex ?? 0,
        ...explainNeed(claim.of === undefined ? takesOut : [claim.of], claim.reason),
      };
    })
    .at(-1);
}

/** Why `removal` takes out an item, if the cause is not that a check has found it unmet. */
function explainRemoval(id: string, removal: TaskJson, all: readonly TaskJson[]): Explanation | undefined {
  const needed = listNeededCommits(id, all).find(({ item = '' }) => removal.takesOut?.includes(item));
  if (needed?.item && removal.state !== 'cancelled') return explainNeed([needed.item]);
  if (removal.source === NOT_PLANNED_SOURCE) return { cause: { kind: 'dismissed' }, reason: NOT_PLANNED_REASON };
  return undefined;
}

function explainNeed(items: readonly string[], detail = ''): Explanation {
  const reason = `It needs ${items.join(', ')}, which was taken out. ${detail}`.trim();
  return { cause: { kind: 'needs', items }, reason };
}

/** Whether a user has dropped or reverted a task that was to take the item out. The run then leaves the item to them. */
export function isRemovalRefused(id: string, all: readonly TaskJson[]): boolean {
  // The log cancels a removal when one of its items is merged. The others then get a new one.
  const isDropped = ({ cancelledBy, state }: TaskJson): boolean => state === 'cancelled' && cancelledBy !== 'merge';
  return all.some((task) => task.takesOut?.includes(id) && (isDropped(task) || task.revertedBy));
}

/** The commits of an item that are still in the result: neither the run nor a user has taken them out. */
export function listKeptCommits<Commit extends ItemCommit>(
  { commits = [], id }: { readonly commits?: readonly Commit[]; readonly id: string },
  all: readonly TaskJson[],
): readonly Commit[] {
  const { removal, revert } = findRemovals(id, all);
  const [revertedAt, takenOutAt] = [revert?.submittedIndex ?? 0, removal?.submittedIndex ?? 0];
  return commits.filter((commit) => {
    const { finishedIndex, isLanded, revertedBy } = findTask(commit.task, all) ?? {};
    // The run never takes out what has landed, but work and its removal land together.
    const removedAt = Math.max(revertedAt, isLanded && !removal?.isLanded ? 0 : takenOutAt);
    return revertedBy === undefined && (finishedIndex ?? Infinity) > removedAt;
  });
}

/** Whether all work on an item has been removed with git from the branch that has received it. */
export function isGone(item: Pick<ItemJson, 'commits' | 'id'>, all: readonly TaskJson[]): boolean {
  const kept = all.some(({ goneItems }) => goneItems) ? listKeptCommits(item, all) : [];
  return kept.length > 0 && kept.every(({ task }) => findTask(task, all)?.goneItems?.includes(item.id));
}

/** Whether a task has taken an item out of the result before the maintainer merged a pull request with that item. */
export function undoesMergedWork(
  { isLanded, merged, revertedBy, takesOut }: TaskJson,
  items: readonly ItemJson[] = [],
): boolean {
  const isMerged = items.some((item) => itemState(item).delivery === 'landed' && takesOut?.includes(item.id));
  return isMerged && merged && !isLanded && revertedBy === undefined;
}

/** The record of an item that `isGone`. Its verdict no longer applies. */
export function asGone({ cause: _outdated, ...item }: ItemJson): ItemJson {
  const reason = 'Its changes were removed after their delivery.';
  return withState(
    { ...item, reason },
    { is: 'reverted', delivery: 'skipped', takenOutBy: itemState(item).takenOutBy },
  );
}

/** The latest completed tasks that have undone the work on an item: a user's revert, and the run's own removal. */
function findRemovals(id: string, all: readonly TaskJson[]): Record<'removal' | 'revert', TaskJson | undefined> {
  const reverted = all.flatMap(({ revertedItems = [] }) => revertedItems).findLast((one) => one.id === id);
  return {
    revert: reverted && findTask(bareId(reverted.by), all),
    removal: all.findLast((task) => task.takesOut?.includes(id) && task.state === 'completed' && !task.revertedBy),
  };
}

function findTask(name: string, all: readonly TaskJson[]): TaskJson | undefined {
  return all.find(({ id }) => bareId(id) === name);
}
