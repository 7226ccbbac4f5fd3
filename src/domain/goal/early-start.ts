/** Decides which testers may start before the work of their run is merged. */

import { isActive } from '../run/completion.ts';
import { isMerging, type TaskJson } from '../task/task.ts';
import { bareId } from '../task/task-id.ts';
import { areasOf } from './areas.ts';
import type { RunGoal } from './goal.ts';
import { isCheck } from './round.ts';
import { isAtRest, type RestFacts } from './scope.ts';

/** The areas of a goal's testers. A single tester has the area undefined. */
export function listTesterAreas({ criteria }: RunGoal): readonly (string | undefined)[] {
  const areas = areasOf(criteria);
  return areas.length < 2 ? [undefined] : areas;
}

/** The tasks whose work the tester of `area` judges. The first tester also gets those that cover no criterion. */
export function listTasksOfArea(
  area: string | undefined,
  goal: RunGoal,
  tasks: readonly TaskJson[],
): readonly TaskJson[] {
  const work = tasks.filter(({ role }) => role === undefined);
  if (area === undefined) return work;
  const [first] = areasOf(goal.criteria);
  const own = goal.criteria.filter((one) => (one.area ?? first) === area);
  return work.filter(({ id }) => {
    const names = (criterion: RunGoal['criteria'][number]) => criterion.coveredBy?.includes(bareId(id));
    return own.some((one) => names(one) ?? !one.item?.outcome) || (area === first && !goal.criteria.some(names));
  });
}

/** Whether a task's work is merged, or on its way there and not known to need its coder again. */
export function isPastCoder(task: TaskJson): boolean {
  const { commit, evidence, phase, secondPass, state } = task;
  if (state === 'completed' || isMerging(task) || phase === 'review') return true;
  // A commit shows that an attempt has ended, or that the merge queue has returned the work.
  const isReturned = commit !== null || evidence?.reviews.at(-1)?.verdict === 'request-changes';
  return isActive(state) && secondPass?.state === 'done' && !isReturned;
}

/** The areas that have no early tester yet, and whose tasks are all past their coders. Empty once a round is due. */
export function listEarlyAreas(
  run: RestFacts,
  goal: RunGoal,
  tasks: readonly TaskJson[],
): readonly (string | undefined)[] {
  if (goal.tester === undefined || goal.criteria.length === 0 || run.budget.exhausted !== null) return [];
  if (tasks.some(isCheck) || isAtRest(run, tasks)) return [];
  return listTesterAreas(goal).filter((area) => {
    const own = listTasksOfArea(area, goal, tasks);
    return own.length > 0 && own.every(isPastCoder) && !tasks.some((one) => one.isEarly && one.area === area);
  });
}
