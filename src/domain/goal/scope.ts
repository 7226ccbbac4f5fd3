/** The part of a goal that a check covers, and when the work on that part is over. */

import { collectItems } from '../item/collect.ts';
import { isInHistory } from '../item/division.ts';
import type { ItemJson } from '../item/item.ts';
import { landsWithRun } from '../item/item-state.ts';
import { canProgress, hasActiveTask, isFinal } from '../run/completion.ts';
import { markReverted } from '../task/reverts.ts';
import type { TaskJson } from '../task/task.ts';
import { bareId } from '../task/task-id.ts';
import { type GoalJson, LANDING_SOURCE, type RunGoal } from './goal.ts';

/** The facts about a run that decide whether it waits for its unfinished tasks. `RunJson` has them. */
export interface RestFacts {
  readonly goal?: Pick<GoalJson, 'unfinished'> | undefined;
  readonly budget: { readonly exhausted: string | null };
}

/**
 * Whether the result is as complete as it gets without the user, so that it is checked and landed: no task is left, or the
 * run skips unfinished items and none can progress. It never skips a task that the landing itself needs.
 */
export function isAtRest({ budget, goal }: RestFacts, tasks: readonly TaskJson[]): boolean {
  if (isFinal(tasks)) return true;
  if (goal?.unfinished === undefined || hasActiveTask(tasks)) return false;
  const needed = tasks.filter(
    ({ role, source, takesOut }) => role === 'tester' || source === LANDING_SOURCE || takesOut,
  );
  return isFinal(needed) && (budget.exhausted !== null || !canProgress(tasks));
}

/** Whether a task has merged work that no early landing has delivered. */
export function hasWorkToLand(tasks: readonly Pick<TaskJson, 'isLanded' | 'merged' | 'parts'>[]): boolean {
  return tasks.some((task) => isInHistory(task) && !task.isLanded);
}

/** `goal` with only the criteria that its tester judges now. `tasks` are those of its run. */
export function narrowGoal(goal: RunGoal, tasks: readonly TaskJson[]): RunGoal {
  if (goal.unfinished === undefined) return goal;
  const exempt = listExemptCriteria(goal, { items: collectItems(goal, tasks), tasks });
  return { ...goal, criteria: goal.criteria.filter(({ id }) => !exempt.has(id)) };
}

/** The ids of the items that do not land with the run, and of the other criteria none of whose tasks has work in the result. */
export function listExemptCriteria(
  { criteria, unfinished }: RunGoal,
  { items = [], tasks }: { readonly items?: readonly ItemJson[] | undefined; readonly tasks: readonly TaskJson[] },
): ReadonlySet<string> {
  if (unfinished === undefined) return new Set();
  const absent = markReverted(tasks).filter(
    ({ merged, revertedBy, state }) => revertedBy || !(merged || state === 'completed'),
  );
  const names = new Set(absent.map(({ id }) => bareId(id)));
  const unbuilt = criteria.filter(
    ({ coveredBy, item }) => !item && coveredBy?.length && coveredBy.every((id) => names.has(id)),
  );
  const apart = items.filter((item) => !landsWithRun(item));
  return new Set([...apart, ...unbuilt].map(({ id }) => id));
}
