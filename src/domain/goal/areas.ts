/** Divides a goal among the testers of a round. The first area owns whatever no other area has. */

import type { Witness } from '../findings/finding.ts';
import type { TaskRecord } from '../task/task.ts';
import type { PlannedCriterion, RunGoal } from './goal.ts';
import type { CheckRound } from './round.ts';

/** The areas that the criteria name, in order of appearance. */
export function areasOf(criteria: readonly PlannedCriterion[] = []): readonly string[] {
  return [...new Set(criteria.flatMap(({ area }) => area ?? []))];
}

/** The tester of `area`, or else the first. A user may have edited the areas since the round began. */
export function ownerOf(area: string | undefined, round: CheckRound): TaskRecord {
  return round.find(({ spec }) => spec.role?.area === area) ?? round[0];
}

/** The goal with only the criteria that `tester` checks. */
export function shareOf(tester: TaskRecord, round: CheckRound, goal: RunGoal): RunGoal {
  return { ...goal, criteria: goal.criteria.filter(({ area }) => ownerOf(area, round).id === tester.id) };
}

/** The testers that receive the findings of a task: those with a criterion that it covers, or else the first. */
export function recipientsOf({ task }: Pick<Witness, 'task'>, round: CheckRound, goal: RunGoal): readonly TaskRecord[] {
  const covered = goal.criteria.filter(({ coveredBy }) => coveredBy?.includes(task));
  return covered.length === 0 ? [round[0]] : [...new Set(covered.map(({ area }) => ownerOf(area, round)))];
}
