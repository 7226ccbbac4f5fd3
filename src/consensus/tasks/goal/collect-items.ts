/** Derives the items of a run from its goal, its tasks and its latest verdict. Prompts and views read nothing else. */

import { present } from '#base/values/present.ts';
import { allCompleted, isFinal } from '../run/completion.ts';
import { listMergedCommits } from '../task/division.ts';
import { isRevert, markReverted, revertedAmong } from '../task/reverts.ts';
import type { TaskJson, TaskRecord } from '../task/task.ts';
import { bareId } from '../task/task-id.ts';
import type { RevertedTask } from '../task/worktree.ts';
import type { CriterionVerdict, PlannedCriterion, RunGoal } from './goal.ts';
import { isPassing, LANDING_SOURCE } from './goal.ts';
import type { ItemCommit, ItemJson, ItemOutcome } from './item.ts';
import { formatAnswerSource, isItemAnswer, needsNoWork } from './item.ts';

/** The verdicts of a goal check, and the log index at which it began. */
export interface ItemVerdicts {
  readonly criteria: readonly CriterionVerdict[];
  readonly startedAt: number;
}

type Outcome = Pick<ItemJson, 'evidence' | 'of' | 'reason' | 'state'>;

/** The items of `goal`, in its order. Without `verdicts`, they have the claims of the planner and the coders. */
export function collectItems(goal: RunGoal, all: readonly TaskJson[], verdicts?: ItemVerdicts): readonly ItemJson[] {
  const work = markReverted(all).filter(({ abandoned, role }) => role === undefined && !abandoned);
  const items = goal.criteria.flatMap((criterion): ItemJson | readonly [] => {
    const { id, item, text: title } = criterion;
    if (item === undefined) return [];
    const answer = findAnswerTask(criterion, work);
    const since = answer === undefined ? work : work.slice(work.indexOf(answer));
    const own = answer === undefined ? coveringTasks(criterion, work) : [answer];
    const repairs = findRepairs(id, all);
    const tasks = work.filter((task) => own.includes(task) || repairs.has(bareId(task.id)));
    const isJudged = verdicts !== undefined && (answer === undefined || !isAnswerAfter(answer, verdicts.startedAt));
    const verdict = isJudged ? verdicts.criteria.find((one) => one.id === id && one.text === title) : undefined;
    const claim = findClaim(id, since) ?? (answer === undefined ? item.outcome : undefined);
    const outcome = verdict === undefined ? claimedOutcome(claim, { tasks, work }) : judgedOutcome(verdict);
    const commits = listCommits(id, { state: outcome.state, tasks, work });
    const ids = tasks.map((one) => bareId(one.id));
    return { id, title, ...present({ source: item.source }), ...outcome, tasks: ids, ...present({ commits }) };
  });
  return withRevertedItems(items, revertedAmong(work) ?? []);
}

/** The parts of the run's `work` that name an item, and the undivided commits of its `tasks`. Undefined if there are none. */
function listCommits(
  id: string,
  { state, tasks, work }: Pick<ItemJson, 'state'> & Record<'tasks' | 'work', readonly TaskJson[]>,
): readonly ItemCommit[] | undefined {
  const own = needsNoWork(state) ? [] : tasks;
  const merged = work
    .filter((task) => task.merged)
    .sort((one, other) => (one.finishedIndex ?? Infinity) - (other.finishedIndex ?? Infinity));
  const commits = merged.flatMap((task) => {
    const parts = task.parts?.flatMap(({ commit, items }) => (items.includes(id) ? commit : []));
    const ids = parts ?? (own.includes(task) ? listMergedCommits(task) : []);
    return ids.map((commit) => ({ commit, task: bareId(task.id) }));
  });
  return commits.length === 0 ? undefined : commits;
}

/** Whether a task continues an item, and had not ended when a check began at the log index `startedAt`. */
export function isAnswerAfter(task: TaskJson, startedAt: number): boolean {
  return isItemAnswer(task) && task.state !== 'cancelled' && (task.finishedIndex ?? Infinity) > startedAt;
}

/** The latest task with an answer to the item, or to the one that it repeats or waits for. */
function findAnswerTask({ id, item }: PlannedCriterion, work: readonly TaskJson[]): TaskJson | undefined {
  const sources = [id, item?.outcome?.of ?? []].flat().map(formatAnswerSource);
  return work.findLast(({ source, state }) => sources.includes(source ?? '') && state !== 'cancelled');
}

/** Like any criterion without `coveredBy`, an item concerns every task, unless the planner has found that it needs none. */
function coveringTasks({ coveredBy, item }: PlannedCriterion, work: readonly TaskJson[]): readonly TaskJson[] {
  if (coveredBy !== undefined) return work.filter(({ id }) => coveredBy.includes(bareId(id)));
  if (item?.outcome !== undefined) return [];
  return work.filter((task) => !isRevert(task) && !isItemAnswer(task) && task.source !== LANDING_SOURCE);
}

/** The ids of the tasks that the planner has added or changed after a tester found the item unmet. */
function findRepairs(id: string, tasks: readonly TaskJson[]): ReadonlySet<string> {
  const repairs = new Set<string>();
  let isUnmet = false;
  for (const { result } of tasks) {
    const verdict = result?.check?.criteria.find((one) => one.id === id);
    if (verdict !== undefined) isUnmet = !isPassing(verdict);
    if (isUnmet) for (const task of result?.proposed ?? []) repairs.add(task.id);
  }
  return repairs;
}

/** The last claim that an item is not simply done. One task's share of it being done says nothing about another's. */
function findClaim(id: string, tasks: readonly TaskJson[]): ItemOutcome | undefined {
  const claims = tasks.flatMap(({ result, state }) => (state === 'completed' && result?.items) || []);
  return claims.findLast((claim) => claim.id === id && claim.is !== 'done');
}

/** The outcome of an item with these `tasks`, of the run's `work`. A failed task can be resumed, unlike a dropped one. */
function claimedOutcome(
  claim: ItemOutcome | undefined,
  { tasks, work }: Record<'tasks' | 'work', readonly TaskJson[]>,
): Outcome {
  const dropped = tasks.find(({ state }) => state === 'cancelled' || (state === 'blocked' && isFinal(work)));
  if (dropped !== undefined) return { state: 'unmet', reason: `task ${bareId(dropped.id)} is ${dropped.state}` };
  if (!allCompleted(tasks)) return { state: 'pending' };
  if (claim !== undefined && claim.is !== 'done') return toOutcome(claim);
  if (tasks.length === 0) return { state: 'unmet', reason: 'no task covers it' };
  const isUnchanged = tasks.every(({ result }) => result?.status === 'no-change');
  return isUnchanged ? { state: 'no-change', ...present({ reason: tasks[0]?.result?.summary }) } : { state: 'done' };
}

function judgedOutcome({ evidence, outcome, status }: CriterionVerdict): Outcome {
  return { ...toOutcome(outcome ?? { is: status === 'met' ? 'done' : 'partial' }), evidence };
}

function toOutcome({ is, of, reason }: ItemOutcome): Outcome {
  return { state: is === 'partial' ? 'unmet' : is, ...present({ of, reason }) };
}

/** Marks the done items that are `reverted` or whose tasks are, and gives a duplicate the state of an original that is not achieved. */
export function withRevertedItems(
  items: readonly ItemJson[],
  reverted: readonly Pick<RevertedTask, 'id' | 'partOf'>[],
): readonly ItemJson[] {
  const marked = items.map((item): ItemJson => {
    const isReverted =
      item.run === undefined &&
      reverted.some(({ id, partOf }) => (partOf === undefined ? item.tasks.includes(id) : id === item.id));
    return isReverted && (item.state === 'done' || item.state === 'unmet') ? { ...item, state: 'reverted' } : item;
  });
  return marked.map((item) => {
    if (item.state !== 'duplicate') return item;
    const { state = 'unmet' } = findOriginal(item, marked) ?? {};
    if (state === 'done' || state === 'no-change') return item;
    return { ...item, state, reason: `It is a duplicate of ${item.of}, which is ${state}.` };
  });
}

/** The end of a chain of duplicates. Undefined if that leaves the items, or is a circle. */
function findOriginal(duplicate: ItemJson, items: readonly ItemJson[]): ItemJson | undefined {
  const seen = new Set<ItemJson>();
  let item: ItemJson | undefined = duplicate;
  while (item?.state === 'duplicate' && !seen.has(item)) {
    seen.add(item);
    const { of }: ItemJson = item;
    item = items.find(({ id }) => id === of);
  }
  return item?.state === 'duplicate' ? undefined : item;
}

/** The items of a run with what the follow-up `run` has made of them. One that it has no answer for is not opened again. */
export function withFollowUp(
  items: readonly ItemJson[],
  run: { readonly id: string; readonly items: readonly ItemJson[] },
): readonly ItemJson[] {
  return items.map((item) => {
    const later = run.items.find(({ id }) => id === item.id);
    return later === undefined || (later.tasks.length === 0 && item.state !== 'open')
      ? item
      : { ...later, run: run.id };
  });
}

/** The prompt of the task that has continued an item, which has the user's answer. Undefined if `tasks` have none. */
export function readFollowUp(item: ItemJson, tasks: readonly TaskRecord[]): string | undefined {
  return tasks.find(({ id, spec }) => isItemAnswer(spec) && item.tasks.includes(bareId(id)))?.spec.prompt;
}

/** The other items that have work in a commit of `item`. A duplicate has none of its own. */
export function listSharingItems(item: ItemJson, items: readonly ItemJson[]): readonly ItemJson[] {
  const own = new Set(item.commits?.map(({ commit }) => commit));
  return items.filter(
    ({ commits = [], id, of }) => id !== item.id && of !== item.id && commits.some(({ commit }) => own.has(commit)),
  );
}
