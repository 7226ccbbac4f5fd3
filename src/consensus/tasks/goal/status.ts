/** How far the goal of a run was shown to work, and whether it needs a check. Derived from the run's tasks. */

import { present } from '#base/values/present.ts';
import { isFinal } from '../run/completion.ts';
import { waitsForPerson } from '../task/decision.ts';
import type { TaskJson, TaskRecord } from '../task/task.ts';
import { bareId, qualifiedId } from '../task/task-id.ts';
import { toJson } from '../task/task-json.ts';
import { collectItems, isAnswerAfter } from './collect-items.ts';
import { type GoalCheck, type GoalJson, hasItems, isPassing, LANDING_SOURCE, type RunGoal } from './goal.ts';
import { checkRounds, isCheck, latestCheck, representativeOf } from './round.ts';
import { isExcerpt } from './specification.ts';
import { goalStanding } from './standing.ts';
import { latestReportedRound, unbuiltParts, verdictOf } from './verdict.ts';

/** The most rounds in a row without new work. A target that moves during each of them could keep a run going forever. */
const MAX_REPEATED_CHECKS = 4;

/** Each criterion with its verdict in `check`, then the unbuilt parts. A criterion that was edited since has none. */
export function verdictsIn(goal: RunGoal, check: GoalCheck | undefined): GoalJson['criteria'] {
  const planned: GoalJson['criteria'] = goal.criteria.map(({ id, text }) => {
    const [verdict, other] = check?.criteria.filter((one) => one.id === id && one.text === text) ?? [];
    return verdict === undefined || other !== undefined ? { id, text, status: 'unchecked', evidence: '' } : verdict;
  });
  return [...planned, ...unbuiltParts(check)];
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
  const criteria = verdictsIn(goal, check);
  const acceptedBy = whoAccepted(tasks);
  const backlog = describeBacklog(goal, { check, round, tasks });
  const seen = check?.commit === head ? statusOf(criteria, backlog) : 'unchecked';
  // Removing the unmet criteria from the task file must not make a dropped check land.
  const found = criteria.every(isPassing) && latestCheck(tasks)?.phase.state === 'cancelled' ? 'unchecked' : seen;
  const isOff = goal.tester === undefined || goal.criteria.length === 0;
  const status = isOff ? 'off' : acceptedBy === undefined ? found : 'accepted';
  return {
    text: goal.text ?? null,
    title: goal.title ?? null,
    status,
    criteria,
    ...present({ items: backlog.items }),
    assumptions: goal.assumptions,
    check: round && check ? { task: bareId(representativeOf(round).id), ...withoutVerdicts(check) } : null,
    rounds: roundsIn(tasks),
    acceptedBy: isOff ? null : (acceptedBy ?? null),
    ...(goal.specification === undefined && isExcerpt(goal.text) && { lacksSpecification: true }),
  };
}

/** The items of a goal, if any, and whether the check has seen every answer to one. An answer may have changed no file. */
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
): Pick<GoalJson, 'items'> & { readonly isJudged: boolean } {
  if (!hasItems(goal)) return { isJudged: true };
  const all = tasks.map(toJson);
  const startedAt = Math.min(...round.map(({ last }) => last?.fence ?? 0));
  const items = collectItems(goal, all, check && { criteria: check.criteria, startedAt });
  return { items, isJudged: !all.some((task) => isAnswerAfter(task, startedAt)) };
}

function withoutVerdicts({ criteria: _criteria, ...check }: GoalCheck): Omit<GoalCheck, 'criteria'> {
  return check;
}

function statusOf(criteria: GoalJson['criteria'], { isJudged }: { readonly isJudged: boolean }): GoalJson['status'] {
  if (!isJudged || criteria.some(({ status }) => status === 'unchecked')) return 'unchecked';
  return criteria.every(({ status }) => status === 'met') ? 'met' : 'unmet';
}

/** An acceptance is a request to land, so it outlasts updates from the target, but not further work. */
function whoAccepted(tasks: readonly TaskRecord[]): string | undefined {
  const { acceptedBy, changedIndex: acceptedAt = 0 } = latestCheck(tasks) ?? {};
  const isLaterWork = ({ changedIndex = 0, last, spec }: TaskRecord): boolean =>
    changedIndex > acceptedAt && last?.work?.merged === true && spec.source !== LANDING_SOURCE;
  return tasks.some(isLaterWork) ? undefined : acceptedBy;
}

/** What the host must do before it may close the run. */
export type DueCheck = { readonly kind: 'add' } | { readonly kind: 'repeat'; readonly taskId: string };

/** Undefined while other tasks are left, and if the goal is settled or waits for a user. */
export function dueCheck(goal: GoalJson | undefined, tasks: readonly TaskJson[]): DueCheck | undefined {
  if (goalStanding(goal).mayLand) return undefined;
  const checks = checkRounds(tasks).map(representativeOf);
  const latest = checks.at(-1);
  if (!isFinal(tasks.filter((task) => task !== latest))) return undefined;
  const workedAt = tasks
    .filter(({ role, state }) => role === undefined && state === 'completed')
    // Only the user's own work revives a dropped check.
    .filter(({ source }) => latest?.state !== 'cancelled' || source !== LANDING_SOURCE)
    .reduce((last, { changedIndex = 0 }) => Math.max(last, changedIndex), 0);
  const since = checks.filter(({ changedIndex = 0 }) => changedIndex > workedAt);
  if (latest === undefined) return { kind: 'add' };
  if (latest.state === 'completed') return since.length < MAX_REPEATED_CHECKS ? { kind: 'add' } : undefined;
  if (latest.state === 'cancelled') return since.includes(latest) ? undefined : { kind: 'add' };
  return waitsForPerson(latest, 'run') && (latest.fence ?? workedAt) < workedAt
    ? { kind: 'repeat', taskId: latest.id }
    : undefined;
}
