/** Combines the reports of a round's testers into one verdict. */
import type { TaskRecord } from '../task/task.ts';
import type { GoalCheck, RunGoal } from './goal.ts';
import { type CheckRound, checkRounds } from './round.ts';

/** The report of the tester's latest attempt; undefined if that ended without one. */
export function reportOf({ last }: TaskRecord): GoalCheck | undefined {
  return last?.result?.check;
}

/** What a round has found; undefined while it is open. */
export function verdictOf(round: CheckRound, _goal: RunGoal): GoalCheck | undefined {
  return reportOf(round[0]);
}

/** The latest round that has a verdict, except on a repair that is no longer in the result. */
export function latestReportedRound(tasks: readonly TaskRecord[], goal: RunGoal): CheckRound | undefined {
  return checkRounds(tasks).findLast(
    (round) => !round.some(({ abandoned }) => abandoned) && verdictOf(round, goal) !== undefined,
  );
}
