/** What the host must do about the goal of a run before it may close the run. */

import { applies } from '../commands/level-rules.ts';
import { isRemovalRefused, listKeptCommits } from '../item/delivery.ts';
import type { ItemJson } from '../item/item.ts';
import { itemState } from '../item/item-state.ts';
import { isFinal } from '../run/completion.ts';
import { waitsForPerson } from '../task/decision.ts';
import type { TaskJson } from '../task/task.ts';
import { bareId } from '../task/task-id.ts';
import { type GoalJson, LANDING_SOURCE } from './goal.ts';
import { checkRounds, isCheck, representativeOf } from './round.ts';
import { hasWorkToLand, isAtRest, type RestFacts } from './scope.ts';
import { goalStanding } from './standing.ts';

/** The most rounds in a row without new work. A target that moves during each of them could keep a run going forever. */
const MAX_REPEATED_CHECKS = 4;

type RunWithGoal = RestFacts & { readonly goal?: GoalJson | undefined };

/** The items to take out now. Empty until the run is at rest. */
export function listDueRemovals(run: RunWithGoal, tasks: readonly TaskJson[]): readonly ItemJson[] {
  const items = run.goal?.items?.filter((item) => itemState(item).delivery === 'to-take-out') ?? [];
  const others = tasks.filter((task) => !isCheck(task));
  return items.length > 0 && isAtRest(run, others) ? items : [];
}

/** The items to take out now because their issues were closed as not planned. Empty until the run is at rest. */
export function listNotPlanned(run: RunWithGoal, tasks: readonly TaskJson[]): readonly ItemJson[] {
  const { isInRepair, issues, items = [], unfinished } = run.goal ?? {};
  const others = tasks.filter((task) => !isCheck(task));
  // An abandoned repair would take the removal with it.
  if (unfinished === undefined || isInRepair || !isAtRest(run, others)) return [];
  const closed = issues?.changes.flatMap(({ isNotPlanned, item }) => (isNotPlanned ? item : [])) ?? [];
  const unlanded = tasks.filter(({ isLanded }) => !isLanded).map(({ id }) => bareId(id));
  return items.filter(
    (item) =>
      closed.includes(item.id) &&
      !isRemovalRefused(item.id, tasks) &&
      listKeptCommits(item, tasks).some(({ task }) => unlanded.includes(task)),
  );
}

/** A new round of testers, or the repetition of the one that waits. */
export type DueCheck = { readonly kind: 'add' } | { readonly kind: 'repeat'; readonly taskId: string };

/** Undefined until the run is at rest, and if the goal is settled or waits for a user. */
export function dueCheck(run: RunWithGoal, tasks: readonly TaskJson[], level?: number): DueCheck | undefined {
  const { goal } = run;
  if (goal === undefined || goal.status === 'off' || goalStanding(goal).mayLand) return undefined;
  const checks = checkRounds(tasks).map(representativeOf);
  const latest = checks.at(-1);
  const others = tasks.filter((task) => task !== latest);
  if (!isAtRest(run, others) || isCheckInVain(goal, others, level)) return undefined;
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

/** Whether a verdict on a backlog would neither let anything land, nor end the run with the outcome of an item. */
function isCheckInVain(goal: GoalJson, tasks: readonly TaskJson[], level: number | undefined): boolean {
  const { criteria, isUndone, items = [], unfinished } = goal;
  if (unfinished === undefined) return false;
  if (items.some((item) => itemState(item).delivery === 'to-take-out')) return true;
  const isEmpty = !hasWorkToLand(tasks) || (isUndone === true && applies('noCheckOfUndoneWork', { level }));
  return isEmpty && (!isFinal(tasks) || criteria.every(({ isExempt }) => isExempt));
}
