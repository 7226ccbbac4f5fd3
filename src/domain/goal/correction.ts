/** Decides whether the planner may correct a repair that has broken something, before a user is asked. */

import { MAX_GOAL_ROUNDS } from '#base/limits/tasks.ts';
import { applies } from '../commands/level-rules.ts';
import type { TaskRecord } from '../task/task.ts';
import { bareId } from '../task/task-id.ts';
import type { CriterionVerdict, RunGoal } from './goal.ts';
import { measureRepair } from './repair-effect.ts';
import { type CheckRound, checkRounds, isCheck, roundOf } from './round.ts';
import { verdictsIn } from './status.ts';
import { verdictOf } from './verdict.ts';

/** The run of a check, and the level of its log. */
interface CheckedRun {
  readonly goal: RunGoal;
  readonly level: number;
  readonly tasks: readonly TaskRecord[];
}

/** Whether a repair of defects gets a correction, as a repair of criteria would. Under the rule `oneRepair`, it never does. */
export function isCorrectionOfDefectsDue(check: TaskRecord, run: CheckedRun): boolean {
  return !applies('oneRepair', run) && isCorrectionDue(check, run);
}

/** Whether the round of `check` has confirmed a repair and found that it broke something new, and a round is left. */
export function isCorrectionDue(check: TaskRecord, { goal, level, tasks }: CheckedRun): boolean {
  if (!applies('correctRepairs', { level })) return false;
  const round = roundOf(check, tasks);
  const earlier = checkRounds(tasks).filter(([first]) => first.id !== round[0].id);
  const previous = earlier.at(-1);
  const checks = new Set<string | undefined>(tasks.filter(isCheck).map(({ id }) => bareId(id)));
  const plans = tasks.filter(({ spec }) => checks.has(spec.role?.subject));
  if (!previous?.some(({ referral }) => referral) || plans.length >= MAX_GOAL_ROUNDS) return false;
  const having = (status: CriterionVerdict['status'], of: CheckRound): readonly string[] =>
    verdictsIn(goal, verdictOf(of, goal)).flatMap((one) =>
      one.status === status && one.outcome?.is !== 'open' ? one.id : [],
    );
  const { cured, damage } = measureRepair(tasks, { isOfRepair: (task) => round.includes(task), level });
  const isConfirmed = cured.length > 0 || having('unmet', previous).some((id) => having('met', round).includes(id));
  // A criterion that fails for the second time shows that the repairs undo each other.
  const isBroken = (id: string): boolean =>
    having('met', previous).includes(id) && !earlier.some((one) => having('unmet', one).includes(id));
  return isConfirmed && (damage.length > 0 || having('unmet', round).some(isBroken));
}
