/** Derives the items of a run from its goal, its tasks and its latest verdict. Prompts and views read nothing else. */

import { present } from '#base/values/present.ts';
import type { Criterion, CriterionVerdict, PlannedCriterion, RunGoal } from '../goal/goal.ts';
import { isPassing, LANDING_SOURCE } from '../goal/goal.ts';
import { allCompleted, isFinal } from '../run/completion.ts';
import { isRevert, markReverted, revertedAmong } from '../task/reverts.ts';
import type { TaskJson, TaskRecord } from '../task/task.ts';
import { bareId } from '../task/task-id.ts';
import type { RevertedTask } from '../task/worktree.ts';
import { asGone, findDelivery, findGivingUp, isGone, listKeptCommits } from './delivery.ts';
import { listMergedCommits } from './division.ts';
import type { ItemCommit, ItemJson, ItemOutcome } from './item.ts';
import { formatAnswerSource, isItemAnswer, needsNoWork } from './item.ts';
import { deriveState, hasState, itemState, ownState, withState } from './item-state.ts';
import { listNeededCommits } from './needs.ts';
import { findItemRepairs } from './repairs.ts';

/** The verdicts of a goal check, and the log index at which it began. */
export interface ItemVerdicts {
  readonly criteria: readonly CriterionVerdict[];
  readonly startedAt: number;
}

type Outcome = Pick<ItemJson, 'brokenTests' | 'cause' | 'damage' | 'evidence' | 'of' | 'reason' | 'state' | 'triedIn'>;

interface RunFacts {
  readonly goal: RunGoal;
  /** The tasks of the run with their reverts marked, and those among them that do its work. */
  readonly all: readonly TaskJson[];
  readonly work: readonly TaskJson[];
  /** The bare ids of the tasks that repair each item. */
  readonly repairs: ReadonlyMap<string, ReadonlySet<string>>;
  readonly verdicts: ItemVerdicts | undefined;
}

/** The items of `goal`, in its order. Without `verdicts`, they have the claims of the planner and the coders. */
export function collectItems(goal: RunGoal, tasks: readonly TaskJson[], verdicts?: ItemVerdicts): readonly ItemJson[] {
  const all = markReverted(tasks);
  const work = all.filter(({ abandoned, role }) => role === undefined && !abandoned);
  const run = { all, goal, repairs: findItemRepairs(goal, all), verdicts, work };
  const items = goal.criteria.flatMap((one) => (one.item ? markIfGone(describeItem(one, run), all) : []));
  return withRevertedItems(items, revertedAmong(work) ?? []);
}

function describeItem(criterion: PlannedCriterion, { all, goal, repairs, verdicts, work }: RunFacts): ItemJson {
  const { id, item, text: title } = criterion;
  const answers = listAnswerTasks(criterion, work);
  const answer = answers.at(-1);
  const since = answer === undefined ? work : work.slice(work.indexOf(answer));
  const covering = coveringTasks(criterion, work);
  const withRepairs = (own: readonly TaskJson[]): readonly TaskJson[] =>
    work.filter((task) => own.includes(task) || repairs.get(id)?.has(bareId(task.id)));
  // Another try of an unmet item does not depend on the repairs of the last one, which may wait or be dropped.
  const tasks = withRepairs(answer === undefined ? covering : [answer]).filter(
    (task) => goal.unfinished === undefined || since.includes(task),
  );
  const isJudged = verdicts !== undefined && (answer === undefined || !isAnswerAfter(answer, verdicts.startedAt));
  const verdict = isJudged ? verdicts.criteria.find((one) => one.id === id && one.text === title) : undefined;
  const claimed = claimedOutcome(findClaim(id, since) ?? (answer === undefined ? item?.outcome : undefined), {
    tasks,
    work,
  });
  const outcome = verdict === undefined ? claimed : judgedOutcome(verdict);
  const named = { id, title, ...present({ source: item?.source, needs: listNeeds(id, all) }) };
  const ids = tasks.map((one) => bareId(one.id));
  if (goal.unfinished === undefined) {
    const commits = listItemCommits(id, { state: outcome.state, tasks, work });
    return withState(
      { ...named, ...outcome, tasks: ids, ...present({ commits }) },
      deriveState(outcome.state, outcome),
    );
  }
  // The log and the tester must find the same delivery, so it does not depend on `verdicts`.
  const latest = findLatestVerdict(criterion, { all, tasks });
  const { state } = latest === undefined ? claimed : judgedOutcome(latest);
  // An answer replaces the tasks of an open item, but must not hide the work on an unmet one.
  const wasGivenUp = findGivingUp(id, all) !== undefined;
  const hasWorked = (task: TaskJson): boolean => wasGivenUp || !needsNoWork(findClaim(id, [task])?.is ?? 'done');
  const authors = answer === undefined ? tasks : withRepairs([...[...covering, ...answers].filter(hasWorked), answer]);
  const commits = listItemCommits(id, { state: wasGivenUp ? 'unmet' : state, tasks: authors, work });
  const history = { id, tasks, commits: commits ?? [], claimed: claimed.state, verdict: latest };
  const isCarriedOver = item?.outcome?.is === 'partial' && tasks.length === 0;
  const { isGivenUp, delivery, takenOutBy, ...cause } = findDelivery({ ...history, isCarriedOver }, goal, all);
  const shown = delivery === undefined ? outcome : exemptOutcome({ delivery, isGivenUp }, { claimed, latest });
  return withState(
    { ...named, ...shown, tasks: ids, ...present({ commits }), ...cause },
    deriveState(shown.state, { delivery, evidence: shown.evidence, takenOutBy }),
  );
}

/** The commits that the work on an item needs, unless that work has been undone. Undefined if there are none. */
function listNeeds(id: string, all: readonly TaskJson[]): ItemJson['needs'] {
  const needed = listNeededCommits(
    id,
    all.filter(({ abandoned }) => !abandoned),
  );
  const kept = needed.length === 0 ? [] : listKeptCommits({ id, commits: needed }, all);
  return kept.length === 0 ? undefined : kept;
}

function markIfGone(item: ItemJson, all: readonly TaskJson[]): ItemJson {
  return isGone(item, all) ? asGone(item) : item;
}

/** The outcome of an item that the next check leaves out. */
function exemptOutcome(
  { delivery, isGivenUp }: Pick<ItemJson, 'delivery'> & { readonly isGivenUp: boolean },
  { claimed, latest }: { readonly claimed: Outcome; readonly latest: CriterionVerdict | undefined },
): Outcome {
  if (delivery === 'landed') return latest === undefined ? claimed : judgedOutcome(latest);
  if (!isGivenUp) return claimed;
  const evidence = latest === undefined || isPassing(latest) ? undefined : latest.evidence;
  const reason = claimed.state === 'unmet' ? claimed.reason : undefined;
  return { state: 'unmet', ...present({ reason, evidence, damage: latest?.damage, brokenTests: latest?.brokenTests }) };
}

/** The latest verdict on a criterion, unless one of its `tasks` has been completed since that check began. */
export function findLatestVerdict(
  { id, text }: Criterion,
  { all, tasks }: Record<'all' | 'tasks', readonly TaskJson[]>,
): CriterionVerdict | undefined {
  const verdictBy = ({ abandoned, result }: TaskJson): CriterionVerdict | undefined =>
    abandoned ? undefined : result?.check?.criteria.find((one) => one.id === id && one.text === text);
  const tester = all.findLast(verdictBy);
  const isLater = ({ finishedIndex, state }: TaskJson): boolean =>
    state === 'completed' && (finishedIndex ?? 0) > (tester?.fence ?? 0);
  if (tester === undefined || tasks.some(isLater)) return undefined;
  // Damage counts whichever tester of the round has found it.
  const round = all.filter((task) => task.round !== undefined && task.round === tester.round);
  return round.map(verdictBy).findLast((verdict) => verdict?.damage) ?? verdictBy(tester);
}

/** The parts of the run's `work` that name an item, and the undivided commits of its `tasks`. Undefined if there are none. */
export function listItemCommits(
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
  // A repair that is folded has the commit of an earlier task.
  const distinct = commits.filter(({ commit }, at) => commits.findIndex((one) => one.commit === commit) === at);
  return distinct.length === 0 ? undefined : distinct;
}

/** Whether a task continues an item, and had not ended when a check began at the log index `startedAt`. */
export function isAnswerAfter(task: TaskJson, startedAt: number): boolean {
  return isItemAnswer(task) && task.state !== 'cancelled' && (task.finishedIndex ?? Infinity) > startedAt;
}

/** The tasks with an answer to the item, or to the one that it repeats or waits for. */
function listAnswerTasks({ id, item }: PlannedCriterion, work: readonly TaskJson[]): readonly TaskJson[] {
  const sources = [id, item?.outcome?.of ?? []].flat().map(formatAnswerSource);
  return work.filter(({ source, state }) => sources.includes(source ?? '') && state !== 'cancelled');
}

/** Like any criterion without `coveredBy`, an item concerns every task, unless the planner has found that it needs none. */
function coveringTasks({ coveredBy, item }: PlannedCriterion, work: readonly TaskJson[]): readonly TaskJson[] {
  if (coveredBy !== undefined) return work.filter(({ id }) => coveredBy.includes(bareId(id)));
  if (item?.outcome !== undefined) return [];
  return work.filter(
    (task) => !isRevert(task) && !task.takesOut && !isItemAnswer(task) && task.source !== LANDING_SOURCE,
  );
}

/**
 * The latest claim of `tasks` with another outcome than `done` for an item. Several tasks may work on one item, so a claim of
 * `done` by one does not cancel what another has reported.
 */
function findClaim(id: string, tasks: readonly TaskJson[]): ItemOutcome | undefined {
  const claims = tasks.flatMap(
    ({ result, state, takesOut }) => (state === 'completed' && !takesOut && result?.items) || [],
  );
  return claims.findLast((claim) => claim.id === id && claim.is !== 'done');
}

/** The outcome of an item with these `tasks`, of the run's `work`. A failed task can be resumed, unlike a dropped one. */
function claimedOutcome(
  claim: ItemOutcome | undefined,
  { tasks, work }: Record<'tasks' | 'work', readonly TaskJson[]>,
): Outcome {
  if (tasks.some(({ cancelledBy }) => cancelledBy === 'time-limit'))
    return {
      state: 'unmet',
      cause: { kind: 'time-limit' },
      reason: 'the time limit was reached before it was finished',
    };
  const dropped = tasks.find(({ state }) => state === 'cancelled' || (state === 'blocked' && isFinal(work)));
  if (dropped !== undefined) return { state: 'unmet', reason: `task ${bareId(dropped.id)} is ${dropped.state}` };
  if (!allCompleted(tasks)) return { state: 'pending' };
  if (claim !== undefined && claim.is !== 'done') return toOutcome(claim);
  if (tasks.length === 0) return { state: 'unmet', reason: 'no task covers it' };
  const isUnchanged = tasks.every(({ result }) => result?.status === 'no-change');
  return isUnchanged ? { state: 'no-change', ...present({ reason: tasks[0]?.result?.summary }) } : { state: 'done' };
}

function judgedOutcome({ brokenTests, damage, evidence, outcome, status, triedIn }: CriterionVerdict): Outcome {
  const judged = toOutcome(outcome ?? { is: status === 'met' ? 'done' : 'partial' });
  return { ...judged, evidence, ...present({ damage, brokenTests, triedIn }) };
}

function toOutcome({ is, of, reason }: ItemOutcome): Outcome {
  return { state: is === 'partial' ? 'unmet' : is, ...present({ of, reason }) };
}

/**
 * Marks the done items that are `reverted` or whose tasks are. An item without a commit is reverted with the one that does its
 * work, and a duplicate gets the state of an original that is not achieved.
 */
export function withRevertedItems(
  items: readonly ItemJson[],
  reverted: readonly Pick<RevertedTask, 'id' | 'partOf'>[],
): readonly ItemJson[] {
  const marked = items.map((item): ItemJson => {
    const { is } = ownState(item);
    const isReverted = reverted.some(({ id, partOf }) =>
      partOf === undefined ? item.tasks.includes(id) : id === item.id,
    );
    // A user cannot revert what the run has taken out, or has left out without a commit.
    const hasWork = is === 'done' || is === 'unmet' || is === 'to-take-out' || (is === 'left-out' && item.commits);
    return isReverted && hasWork ? withState(item, { ...itemState(item), is: 'reverted' }) : item;
  });
  const isUndone = (id: string | undefined): boolean =>
    marked.some((one) => one.id === id && hasState(one, 'reverted'));
  return marked.map((item) => {
    const own = itemState(item);
    if (own.is === 'done' && item.commits === undefined && item.needs?.some((one) => isUndone(one.item)))
      return asGone(item);
    if (own.is !== 'duplicate') return item;
    const original = findOriginal(item, marked);
    const [state, delivery] = [original?.state ?? 'unmet', original && itemState(original).delivery];
    if (state === 'done' || state === 'no-change') return item;
    const isSkipped = item.commits === undefined && (delivery === 'skipped' || delivery === 'to-take-out');
    const reason = `It is a duplicate of ${item.of}, which is ${state}.`;
    return withState({ ...item, reason }, deriveState(state, isSkipped ? { ...own, delivery: 'skipped' } : own));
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
