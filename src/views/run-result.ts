/** What the surfaces say about the result of a run. */

import { plain } from '#base/shell/plain-text.ts';
import { isGoalOpen } from '#consensus/tasks/goal/goal.ts';
import { allCompleted } from '#consensus/tasks/run/completion.ts';
import type { RunJson } from '#consensus/tasks/run/run.ts';
import type { TaskJson } from '#consensus/tasks/task/task.ts';

/**
 * Whether the tasks are completed and the goal is not open. The goal's status stands for the tester, the planner and a repair
 * of defects that was abandoned.
 */
export function isWorkDone({ goal }: Pick<RunJson, 'goal'>, tasks: readonly TaskJson[]): boolean {
  return (
    !isGoalOpen(goal) && allCompleted(tasks.filter(({ abandoned, role }) => role === undefined && abandoned !== true))
  );
}

/** Whether the run has finished without changes, so that it has nothing to land. */
export function isResultEmpty({ base, queue, state }: RunJson): boolean {
  return state === 'finished' && queue != null && queue.head === base;
}

/** The result branch; null once it is deleted, because it has landed or is empty. */
export function remainingBranch(run: RunJson): string | null {
  return run.result?.into != null || run.follow?.state === 'merged' || isResultEmpty(run) ? null : run.branch;
}

/** Asks the user to run `setup` after a landing that needs it; otherwise empty. */
export function setupLines(result: { readonly into: string | null; readonly setup?: string } | null): string[] {
  if (result?.setup === undefined) return [];
  const heading = `dependency files changed; run setup at the top of your checkout of ${result.into}:`;
  return [heading, ...result.setup.split('\n').map((line) => `  ${line}`)].map(plain);
}
