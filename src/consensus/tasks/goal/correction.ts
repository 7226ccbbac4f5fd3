/** Judges a repair that has broken something. The planner may correct it before a user is asked. */
import { MAX_GOAL_ROUNDS } from '#base/limits/tasks.ts';
import { collectFindings } from '../findings/collect.ts';
import { type Finding, needsRepair } from '../findings/finding.ts';
import type { TaskRecord } from '../task/task.ts';
import { bareId } from '../task/task-id.ts';
import { toJson } from '../task/task-json.ts';
import type { CriterionVerdict, RunGoal } from './goal.ts';
import { type CheckRound, checkRounds, isCheck, roundOf } from './round.ts';
import { verdictsIn } from './status.ts';
import { verdictOf } from './verdict.ts';

/** First level at which a repair that breaks something is corrected, or else removed. */
export const CORRECTION_LEVEL = 11;

/** Whether the round of `check` has confirmed a repair and found that it broke something new, and a round is left. */
export function isCorrectionDue(check: TaskRecord, goal: RunGoal, tasks: readonly TaskRecord[]): boolean {
  const round = roundOf(check, tasks);
  const earlier = checkRounds(tasks).filter(([first]) => first.id !== round[0].id);
  const previous = earlier.at(-1);
  const checks = new Set<string | undefined>(tasks.filter(isCheck).map(({ id }) => bareId(id)));
  const plans = tasks.filter(({ spec }) => checks.has(spec.role?.subject));
  if (!previous?.some(({ referral }) => referral) || plans.length >= MAX_GOAL_ROUNDS) return false;
  const having = (status: CriterionVerdict['status'], of: CheckRound): readonly string[] =>
    verdictsIn(goal, verdictOf(of, goal)).flatMap((one) => (one.status === status ? one.id : []));
  const changed = changedFindings(tasks, (task) => round.includes(task));
  const isConfirmed =
    changed.some(({ state }) => state.is === 'repaired') ||
    having('unmet', previous).some((id) => having('met', round).includes(id));
  // A criterion that fails for the second time shows that the repairs undo each other.
  const isBroken = (id: string): boolean =>
    having('met', previous).includes(id) && !earlier.some((one) => having('unmet', one).includes(id));
  return isConfirmed && (changed.some(isDamage) || having('unmet', round).some(isBroken));
}

/** A finding that the repair has caused and that remains. `isOfRepair` selects its tasks, with their checks. */
export function findDamage(
  tasks: readonly TaskRecord[],
  isOfRepair: (task: TaskRecord) => boolean,
): Finding | undefined {
  return changedFindings(tasks, isOfRepair).find(isDamage);
}

function isDamage(finding: Finding): boolean {
  return finding.isFromRepair === true && needsRepair(finding);
}

/** The findings that the tasks for which `isLater` holds have raised, or have moved to another state. */
function changedFindings(tasks: readonly TaskRecord[], isLater: (task: TaskRecord) => boolean): readonly Finding[] {
  const before = collectFindings(tasks.filter((task) => !isLater(task)).map(toJson));
  const states = new Map(before.map(({ id, state }) => [id, state.is]));
  return collectFindings(tasks.map(toJson)).filter(({ id, state }) => states.get(id) !== state.is);
}
