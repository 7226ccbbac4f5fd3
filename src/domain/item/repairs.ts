/** Finds out for which items the planner of a running run has written its tasks. */

import { isPassing, type RunGoal } from '../goal/goal.ts';
import { type CheckRound, checkRounds } from '../goal/round.ts';
import { itemsOfProposal } from '../old-records/texts.ts';
import type { TaskJson } from '../task/task.ts';

/**
 * The bare ids of the tasks that the planner has added or changed for each item. A task counts for the unmet items that it
 * names. One that names no item counts for those that no task of its proposal names.
 */
export function findItemRepairs(goal: RunGoal, tasks: readonly TaskJson[]): ReadonlyMap<string, ReadonlySet<string>> {
  const repairs = new Map(goal.criteria.flatMap(({ id, item }) => (item ? [[id, new Set<string>()] as const] : [])));
  const rounds = checkRounds(tasks);
  for (const { result, submittedIndex } of tasks.filter((task) => task.result?.proposed)) {
    const proposed = (result?.proposed ?? []).map((task) => ({
      id: task.id,
      named: itemsOfProposal(task).filter((id) => repairs.has(id)),
    }));
    const round = rounds.findLast(([first]) => first.submittedIndex < submittedIndex);
    // Before any check, the planner may have moved an item out of a task that has failed.
    const moved = goal.unfinished === undefined ? [] : proposed.flatMap(({ named }) => named);
    for (const item of round === undefined ? moved : listUnmet(round, submittedIndex)) {
      const naming = proposed.filter(({ named }) => named.includes(item));
      const own = naming.length > 0 ? naming : proposed.filter(({ named }) => named.length === 0);
      for (const { id } of own) repairs.get(item)?.add(id);
    }
  }
  return repairs;
}

/** The criteria that have not passed in `round`, except the items that the run had given up on before the log index `at`. */
function listUnmet(round: CheckRound<TaskJson>, at: number): readonly string[] {
  const givenUp = round.flatMap((tester) => (tester.givenUp && tester.givenUp.index < at ? tester.givenUp.items : []));
  const verdicts = round.flatMap(({ result }) => result?.check?.criteria ?? []);
  return verdicts.filter((verdict) => !isPassing(verdict) && !givenUp.includes(verdict.id)).map(({ id }) => id);
}
