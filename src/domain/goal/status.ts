/** How far the goal of a run was shown to work. Derived from the run's tasks. */

import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import { shortened } from '#base/values/text.ts';
import { collectFindings } from '../findings/collect.ts';
import { collectItems, findLatestVerdict, isAnswerAfter } from '../item/collect.ts';
import { isAllUndone } from '../item/folds.ts';
import type { ItemJson } from '../item/item.ts';
import { hasState, isClaimed, itemState } from '../item/item-state.ts';
import { markReverted } from '../task/reverts.ts';
import type { TaskJson, TaskRecord } from '../task/task.ts';
import { bareId, qualifiedId } from '../task/task-id.ts';
import { toJson } from '../task/task-json.ts';
import { damageVerdicts, NO_DAMAGE } from './damage.ts';
import { listDueTasks } from './due-tests.ts';
import {
  type Criterion,
  type GoalCheck,
  type GoalJson,
  hasItems,
  hasTester,
  isPassing,
  LANDING_SOURCE,
  type RunGoal,
} from './goal.ts';
import { type CheckRound, isCheck, latestCheck, representativeOf } from './round.ts';
import { hasWorkToLand, listExemptCriteria } from './scope.ts';
import { isExcerpt } from './specification.ts';
import { latestReportedRound, reportOf, unbuiltCriteria, verdictOf } from './verdict.ts';

/** Each criterion with its verdict in `check`, then the unbuilt criteria and `NO_DAMAGE`. A criterion that was edited since has none. */
export function verdictsIn(goal: RunGoal, check: GoalCheck | undefined): GoalJson['criteria'] {
  const planned: GoalJson['criteria'] = goal.criteria.map(({ id, text }) => {
    const [verdict, other] = check?.criteria.filter((one) => one.id === id && one.text === text) ?? [];
    return verdict === undefined || other !== undefined ? { id, text, status: 'unchecked', evidence: '' } : verdict;
  });
  return [...planned, ...unbuiltCriteria(check), ...damageVerdicts(check).filter(({ id }) => id === NO_DAMAGE.id)];
}

/** The number of criteria that `check` shows to be neither met nor open items. */
export function countNotMet(goal: RunGoal, check: GoalCheck | undefined): number {
  return verdictsIn(goal, check).filter((verdict) => !isPassing(verdict)).length;
}

/** See `GoalJson.rounds`. */
export function roundsIn(tasks: readonly TaskRecord[]): number {
  const checks = new Set(tasks.filter(isCheck).map(({ id }) => id));
  return tasks
    .filter(({ replannedFor }) => replannedFor !== 'defects')
    .filter(({ runId = '', spec }) => checks.has(qualifiedId(runId, spec.role?.subject ?? ''))).length;
}

/** `tasks`: those of the run, in order of submission. `head`: its result. */
export function toGoalJson(goal: RunGoal, tasks: readonly TaskRecord[], head: string | undefined): GoalJson {
  const round = latestReportedRound(tasks, goal);
  const check = round && verdictOf(round, goal);
  const { criteria, isJudged, isUndone, items, landedCommit } = describeBacklog(goal, { check, round, tasks });
  // Removing the unmet criteria from the task file must not make a dropped check land.
  const isDropped = criteria.every(isPassing) && latestCheck(tasks)?.phase.state === 'cancelled';
  const found = statusOf(criteria, { isJudged: check?.commit === (landedCommit ?? head) && isJudged && !isDropped });
  const isOff = !hasTester(goal);
  const acceptedBy = isOff ? undefined : whoAccepted(tasks);
  const status = isOff ? 'off' : acceptedBy === undefined ? found : 'accepted';
  return {
    text: goal.text ?? null,
    title: goal.title ?? null,
    status,
    criteria,
    ...present({ items, isUndone, unfinished: goal.unfinished, uncheckedCi: goal.uncheckedCi }),
    assumptions: goal.assumptions,
    check: round && check ? { task: bareId(representativeOf(round).id), ...describeCheck(check, tasks) } : null,
    rounds: roundsIn(tasks),
    acceptedBy: acceptedBy ?? null,
    ...markDueTests(goal, tasks, { commit: landedCommit ?? head, items, round }),
    ...(goal.specification === undefined && isExcerpt(goal.text) && { lacksSpecification: true }),
  };
}

/** No tests are due once the first tester of `round` has reported on `commit`, because its verdicts have their failures. */
function markDueTests(
  goal: RunGoal,
  tasks: readonly TaskRecord[],
  { commit, items, round }: { commit: string | undefined; items: GoalJson['items']; round: CheckRound | undefined },
): Pick<GoalJson, 'hasDueTests'> {
  const isJudged = hasTester(goal) && round !== undefined && reportOf(round[0])?.commit === commit;
  return isJudged || listDueTasks(tasks.map(toJson), items).length === 0 ? {} : { hasDueTests: true };
}

interface Backlog extends Pick<GoalJson, 'criteria' | 'isUndone' | 'items'> {
  /** Whether the check has seen every answer to an item. An answer may have changed no file. */
  readonly isJudged: boolean;
  /** The checked commit, if all merged work has landed with it. Only the target's commits can have changed the result since. */
  readonly landedCommit?: string | undefined;
}

/** The criteria of a goal with their verdicts, and its items if it has any. */
function describeBacklog(
  goal: RunGoal,
  {
    check,
    round = [],
    tasks,
  }: {
    readonly check: GoalCheck | undefined;
    readonly round: readonly TaskRecord[] | undefined;
    readonly tasks: readonly TaskRecord[];
  },
): Backlog {
  const verdicts = verdictsIn(goal, check);
  if (!hasItems(goal)) return { criteria: verdicts, isJudged: true };
  const all = tasks.map(toJson);
  const startedAt = Math.min(...round.map(({ last }) => last?.fence ?? 0));
  const items = withProofs(collectItems(goal, all, check && { criteria: check.criteria, startedAt }), all);
  const exempt = listExemptCriteria(goal, { items, tasks: all });
  const criteria = verdicts.map((one) => (exempt.has(one.id) ? exemptVerdict(one, { all, items }) : one));
  // With `unfinished: skip`, an answer that waits is skipped like any other task.
  const answers = goal.unfinished === undefined ? all : all.filter(({ state }) => state === 'completed');
  const isJudged = !answers.some((task) => isAnswerAfter(task, startedAt));
  return {
    criteria,
    items,
    isJudged,
    ...(isAllUndone({ items, tasks: markReverted(all) }) && { isUndone: true }),
    landedCommit: round[0]?.isLanded && !hasWorkToLand(all) ? check?.commit : undefined,
  };
}

/** The items with the latest proof of each that is done. One that has landed keeps that of an earlier check. */
function withProofs(items: readonly ItemJson[], all: readonly TaskJson[]): readonly ItemJson[] {
  const proofs = all.flatMap(({ abandoned, result }) => (!abandoned && result?.check?.proofs) || []);
  const latest = new Map(proofs.map(({ item, ...proof }) => [item, proof]));
  return items.map((item) => {
    const tests = hasState(item, 'done') && !isClaimed(item) ? latest.get(item.id) : undefined;
    return tests === undefined ? item : { ...item, tests };
  });
}

/** A criterion that the check leaves out, with the verdict that its item has kept. */
function exemptVerdict(
  { id, text }: Criterion,
  { all, items }: { readonly all: readonly TaskJson[]; readonly items: readonly ItemJson[] },
): GoalJson['criteria'][number] {
  const states = items.filter((item) => item.id === id).map(itemState);
  const hasVerdict = states.some(({ evidence, is }) => evidence !== undefined && is !== 'reverted');
  const kept = hasVerdict ? findLatestVerdict({ id, text }, { all, tasks: [] }) : undefined;
  return { ...(kept ?? { id, text, status: 'unchecked', evidence: '' }), isExempt: true };
}

/** The check without the defects that a planner has since found to be changes of behavior. */
function describeCheck(
  { commit, defects: reported, tree }: GoalCheck,
  tasks: readonly TaskRecord[],
): Pick<GoalCheck, 'commit' | 'defects' | 'tree'> {
  const hasNotes = tasks.some(({ findingReports, spec }) => spec.role?.name === 'planner' && findingReports);
  const notes = (hasNotes ? collectFindings(tasks.map(toJson)) : []).filter(({ kind }) => kind === 'behavior-change');
  const defects = reported
    ?.filter(({ summary }) => !notes.some((note) => shortened(note.summary, MAX_LINE_CHARS) === summary))
    .map(({ evidence, summary }) => ({ summary, evidence }));
  return { commit, tree, ...present({ defects }) };
}

function statusOf(criteria: GoalJson['criteria'], { isJudged }: { readonly isJudged: boolean }): GoalJson['status'] {
  if (!isJudged || criteria.some(({ isExempt, status }) => status === 'unchecked' && !isExempt)) return 'unchecked';
  return criteria.every(({ status }) => status === 'met') ? 'met' : 'unmet';
}

/** An acceptance is a request to land, so it outlasts updates from the target, but not further work. */
function whoAccepted(tasks: readonly TaskRecord[]): string | undefined {
  const { acceptedBy, changedIndex: acceptedAt = 0 } = latestCheck(tasks) ?? {};
  const isLaterWork = ({ changedIndex = 0, last, spec }: TaskRecord): boolean =>
    changedIndex > acceptedAt && last?.work?.merged === true && spec.source !== LANDING_SOURCE;
  return tasks.some(isLaterWork) ? undefined : acceptedBy;
}
