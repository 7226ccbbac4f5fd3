/** What the surfaces say about the result of a run. */

import { plain } from '#base/shell/plain-text.ts';
import { counted, joinWithAnd } from '#base/values/text.ts';
import { type GoalJson, ROLES } from '#domain/goal/goal.ts';
import { goalStanding } from '#domain/goal/standing.ts';
import { ownState } from '#domain/item/item-state.ts';
import { allCompleted } from '#domain/run/completion.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { StateCounts, TaskJson } from '#domain/task/task.ts';
import { splitTaskId } from '#domain/task/task-id.ts';
import type { RevertedTask } from '#domain/task/worktree.ts';
import { describePendingReverts, nameRevertedWork } from './pending-reverts.ts';

const MAX_NAMED = 3;

/**
 * Whether the tasks are completed, and neither the goal nor an item is open. The goal's status stands for the tester, the planner and a repair
 * of defects that was abandoned.
 */
export function isWorkDone({ goal }: Pick<RunJson, 'goal'>, tasks: readonly TaskJson[]): boolean {
  return (
    goalStanding(goal).isReached &&
    allCompleted(tasks.filter(({ abandoned, role }) => role === undefined && abandoned !== true))
  );
}

/** Whether the run has finished without changes, so that it has nothing to land. */
export function isResultEmpty(run: RunJson): boolean {
  const { base, goal, landedPart, queue, state } = run;
  const isUndone = goal?.isUndone === true && landedPart === undefined && !isDelivered(run);
  return state === 'finished' && queue != null && (queue.head === base || isUndone);
}

/** Whether the result of a run has landed, or is in a pull request. */
export function isDelivered({ result }: Pick<RunJson, 'result'>): boolean {
  return (result?.into ?? result?.pullRequest) != null;
}

/** What has landed of a run whose rest has not, as in `2 items landed on main`. Undefined for any other run. */
export function earlyLandingText({ goal, landedPart, result }: RunJson): string | undefined {
  if (landedPart === undefined || result?.into != null) return undefined;
  const landed = goal?.items?.map(ownState).filter((state) => state.is === 'done' && state.delivery === 'landed');
  return `${landed?.length ? counted(landed.length, 'item') : 'a part'} landed on ${landedPart.into}`;
}

/** The result branch; null once it is deleted, because it has landed or is empty. */
export function remainingBranch(run: RunJson): string | null {
  return run.result?.into != null || (run.follow?.state === 'merged' && !run.pulls) || isResultEmpty(run)
    ? null
    : run.branch;
}

/**
 * The reverted tasks of a run, as in `a reverted; b, c reverted in run R`, and whether the result with the later reverts is
 * still to land, followed by the pending reverts. Undefined if there are none.
 */
export function revertedText(run: RunJson): string | undefined {
  return [...[arrivedText(run) ?? []].flat(), ...describePendingReverts(run)].join('; ') || undefined;
}

function arrivedText({ goal, id, reverted, revertedTasks = [] }: RunJson): string | undefined {
  const runOf = ({ by }: RevertedTask) => splitTaskId(by).run;
  const runs = [...new Set(revertedTasks.map(runOf))];
  const parts = runs.map((run) => {
    const work = revertedTasks.filter((task) => runOf(task) === run);
    return `${nameRevertedWork(work, goal?.items, MAX_NAMED)} reverted${run === id ? '' : ` in run ${run}`}`;
  });
  const text = parts.join('; ') || undefined;
  if (reverted?.isDelivered !== false) return text;
  return runs.at(-1) === reverted.run ? `${text}, which has not landed` : `${text}; run ${reverted.run} has not landed`;
}

/** The status of a goal for the result as it is now, which no check has seen if a later run has changed it. */
export function currentGoalStatus(goal: GoalJson | undefined): GoalJson['status'] | undefined {
  return goal?.isOutdated && goal.status !== 'off' ? 'unchecked' : goal?.status;
}

/** Whether the verdicts of a goal are about a result that has changed since, and has work left. */
export function isCheckedEarlier(goal: GoalJson | undefined): boolean {
  return goal?.check != null && !goal.isUndone && (goal.isOutdated === true || goal.status === 'unchecked');
}

/** The tasks of the plan by state. Those of the tester and the planner are no part of it. */
export function workCountsOf({ counts, workCounts }: Pick<RunJson, 'counts' | 'workCounts'>): StateCounts {
  return workCounts ?? counts;
}

/** `, not counting the tester`: explains why a table of `tasks` has more rows than were counted. Empty if it has not. */
export function uncountedText(tasks: readonly TaskJson[]): string {
  const roles = ROLES.filter((name) => tasks.some(({ role }) => role === name));
  const names = [...roles, ...(tasks.some(({ takesOut }) => takesOut) ? ['removal of items'] : [])];
  return names.length === 0 ? '' : `, not counting ${joinWithAnd(names.map((name) => `the ${name}`))}`;
}

export function countReverted(tasks: readonly TaskJson[]): number {
  return tasks.filter(({ revertedBy }) => revertedBy !== undefined).length;
}

/** Asks the user to run `setup` after a landing that needs it; otherwise empty. */
export function setupLines(result: { readonly into: string | null; readonly setup?: string } | null): string[] {
  if (result?.setup === undefined) return [];
  const heading = `dependency files changed; run setup at the top of your checkout${result.into === null ? '' : ` of ${result.into}`}:`;
  return [heading, ...result.setup.split('\n').map((line) => `  ${line}`)].map(plain);
}
