/** Divides the commits of a result into the groups that cannot be told apart, and decides which are to be proposed. Pure. */

import type { GoalJson } from '#domain/goal/goal.ts';
import { listKeptCommits } from '#domain/item/delivery.ts';
import type { MergedPart } from '#domain/item/division.ts';
import { isFixedItem } from '#domain/item/fixed.ts';
import { listParts } from '#domain/item/folds.ts';
import type { PastPullFacts } from '#domain/item/issue-record.ts';
import { hasState } from '#domain/item/item-state.ts';
import { isGroundwork, isNeeded } from '#domain/item/needs.ts';
import type { ItemPull } from '#domain/item/pulls.ts';
import { isRevert, listRevertedItemIds, revertSourceOf } from '#domain/task/reverts.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';

/** Commits that go into one pull request. */
export interface WorkGroup {
  /** What the commits are for: the ids of items, or else of their task, or the name of groundwork. */
  readonly names: readonly string[];
  /** The ids of the commits, oldest first. */
  readonly commits: readonly string[];
  /** The ids of the commits that its items are known to need. */
  readonly needs: readonly string[];
  readonly tasks: readonly TaskJson[];
  /** The open pull requests that have some of them. */
  readonly pulls: readonly ItemPull[];
  /** Why they must not be proposed, as in `is not done`. */
  readonly obstacle?: string | undefined;
  /** Whether they undo merged work. The branch of another pull request may lack that, and would then get nothing. */
  readonly undoesMerged?: boolean;
  /** Whether they have something to propose. Other commits are proposed only with those that need them. */
  readonly isDue: boolean;
}

type Standing = 'gone' | 'idle' | 'wanted' | 'withheld';

export interface ResultFacts {
  readonly runId: string;
  /** The goal and the tasks of the run, and of those that it continues. */
  readonly goal: GoalJson;
  readonly tasks: readonly TaskJson[];
  /** The commits of the result, oldest first. */
  readonly chain: readonly string[];
  readonly pulls: ReadonlyMap<ItemPull, PastPullFacts['state']>;
  /** Whether the run has ended, so that nothing more will be judged. */
  readonly isFinal: boolean;
  /** Why items must get no pull request for the sake of their issues, by their ids. */
  readonly heldBack: ReadonlyMap<string, string>;
}

/** The groups of the commits that are not merged, and the open pull requests whose work has all been undone. */
export function groupWork(facts: ResultFacts): {
  readonly groups: readonly WorkGroup[];
  readonly withdrawn: readonly ItemPull[];
} {
  const { chain, pulls, runId } = facts;
  const work = describeCommits(facts);
  const namesIn = (pull: ItemPull) => pull.commits.flatMap(({ from }) => work.get(from)?.names ?? []);
  const inState = (wanted: string) => [...pulls].flatMap(([pull, state]) => (state === wanted ? pull : []));
  const isGone = (name: string): boolean => findStanding(name, facts) === 'gone';
  const hasWork = ({ commits }: ItemPull): boolean =>
    commits.map(({ from }) => work.get(from)).some((one) => one !== undefined && !isRevert(one.task));
  const withdrawn = inState('OPEN').filter((pull) => hasWork(pull) && namesIn(pull).every(isGone));
  const open = inState('OPEN').filter((pull) => !withdrawn.includes(pull));
  const rejected = inState('CLOSED').filter(({ isWithdrawn }) => !isWithdrawn);
  const merged = inState('MERGED');
  const left = chain.flatMap((id) => (merged.some((pull) => hasCommit(pull, id)) ? [] : (work.get(id) ?? [])));
  const groups = joinOverlapping([...left.map(({ names }) => names), ...open.map(namesIn)]).map((names): WorkGroup => {
    const concerns = (others: readonly string[]): boolean => others.some((name) => names.includes(name));
    const own = left.filter((one) => concerns(one.names));
    const homes = open.filter((pull) => concerns(namesIn(pull)));
    const added = own.filter(({ id, task }) => task.runId === runId && !homes.some((pull) => hasCommit(pull, id)));
    const refusal = rejected.find((pull) => concerns(namesIn(pull)));
    const standings = names.map((name) => findStanding(name, facts));
    const undoesMerged = added.some(({ task }) => isRevert(task)) && merged.some((pull) => concerns(namesIn(pull)));
    const isNew = added.some(({ id }) => refusal === undefined || !hasCommit(refusal, id));
    const isWithheld = standings.includes('withheld');
    return {
      ...{ names, commits: own.map(({ id }) => id), tasks: own.map(({ task }) => task), pulls: homes, undoesMerged },
      needs:
        facts.goal.items
          ?.flatMap(({ id, needs = [] }) => (names.includes(id) ? needs : []))
          .map(({ commit }) => commit) ?? [],
      obstacle: refusal ? `was rejected in ${refusal.url}` : isWithheld ? 'is not done' : whyHeldBack(names, facts),
      isDue: isNew && !isWithheld && (standings.includes('wanted') || undoesMerged),
    };
  });
  return { groups: groups.filter(({ commits }) => commits.length > 0), withdrawn };
}

/** Why work for the items `names` is held back, as a clause. Undefined if it is not. */
export function whyHeldBack(names: readonly string[], { heldBack }: ResultFacts): string | undefined {
  const id = names.find((name) => heldBack.has(name));
  return id && `is held back, because ${id} ${heldBack.get(id)}`;
}

export function hasCommit({ commits }: ItemPull, id: string): boolean {
  return commits.some(({ from }) => from === id);
}

/** The commits that tasks have added, by their ids, each with what it is for. A revert or a removal is for what it undoes. */
function describeCommits({ goal: { items = [] }, tasks }: ResultFacts) {
  const namesOf = (task: TaskJson, part: MergedPart): readonly string[] => {
    if (isGroundwork(part)) return [nameGroundwork(part.commit)];
    if (!isRevert(task)) return task.takesOut ?? (part.items.length > 0 ? listDoneBy(part) : [bareId(task.id)]);
    const ids = listRevertedItemIds(task);
    const undone = tasks.filter((other) => revertSourceOf(other) === task.source && other !== task);
    if (undone.length === 0) return ids.length > 0 ? ids : [bareId(task.id)];
    return undone.flatMap((other) => listParts(other, items).flatMap((one) => namesOf(other, one)));
  };
  /** The items of a part, and the done ones whose work it does because they have no commit. */
  const listDoneBy = ({ items: own, neededBy }: MergedPart): readonly string[] => [
    ...own,
    ...items.flatMap((item) => (!item.commits && hasState(item, 'done') && neededBy?.includes(item.id) ? item.id : [])),
  ];
  const work = new Map<string, { readonly id: string; readonly names: readonly string[]; readonly task: TaskJson }>();
  for (const task of tasks.filter(({ merged }) => merged)) {
    for (const part of listParts(task, items).filter(({ isRemoved }) => !isRemoved)) {
      const id = part.commit;
      // After a fold, the commit of an item is also that of its repairs.
      const earlier = work.get(id);
      work.set(id, {
        id,
        names: earlier ? [...earlier.names, ...listDoneBy(part)] : namesOf(task, part),
        task: earlier?.task ?? task,
      });
    }
  }
  return work;
}

function nameGroundwork(commit: string): string {
  return `groundwork ${commit.slice(0, 8)}`;
}

/** Whether the work of an item or a task is to be proposed, is no longer in the result, or must wait. */
function findStanding(name: string, facts: ResultFacts): Standing {
  const { goal, isFinal, tasks } = facts;
  const item = goal.items?.find(({ id }) => id === name);
  if (item === undefined) return findOtherStanding(name, facts);
  if (hasState(item, 'reverted') || listKeptCommits(item, tasks).length === 0) return 'gone';
  return isFixedItem(item, goal) || (isFinal && hasState(item, 'done')) ? 'wanted' : 'withheld';
}

/** The standing of a task or of groundwork. Groundwork is proposed only with the items that need it. */
function findOtherStanding(name: string, facts: ResultFacts): Standing {
  const { goal, isFinal, tasks } = facts;
  const groundwork = tasks.flatMap(({ parts = [] }) => parts).find(({ commit }) => nameGroundwork(commit) === name);
  if (groundwork !== undefined) {
    const standing = goal.items?.filter(({ id }) => findStanding(id, facts) !== 'gone') ?? [];
    return isNeeded(groundwork.commit, standing) ? 'idle' : 'gone';
  }
  if (tasks.some(({ id, revertedBy }) => bareId(id) === name && revertedBy !== undefined)) return 'gone';
  return isFinal ? 'wanted' : 'idle';
}

/** The unions of the lists that have a name in common, directly or through others. */
function joinOverlapping(lists: readonly (readonly string[])[]): readonly (readonly string[])[] {
  let unions: (readonly string[])[] = [];
  for (const list of lists.filter(({ length }) => length > 0)) {
    const [first, ...others] = unions.filter((union) => union.some((name) => list.includes(name)));
    const joined = [...new Set([...(first ?? []), ...others.flat(), ...list])];
    unions = first
      ? unions.flatMap((one) => (others.includes(one) ? [] : [one === first ? joined : one]))
      : [...unions, joined];
  }
  return unions;
}
