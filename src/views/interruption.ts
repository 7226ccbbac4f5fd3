/** How all surfaces say that a run is interrupted, and how it is resumed. */

import type { RunJson } from '#domain/run/run.ts';
import { countsText } from '#domain/task/task.ts';
import { workCountsOf } from './run-result.ts';

/** `id` may also be the key of the run. */
type StoppedRun = Pick<RunJson, 'id'> & Partial<Pick<RunJson, 'budget'>>;

/** The arguments of the command that resumes a run. They have a placeholder for a new limit if its budget is exhausted. */
export function resumeArguments({ budget, id }: StoppedRun): string {
  if (budget?.exhausted == null) return `runs resume ${id}`;
  const isTokens = budget.maxCostUsd === null || budget.reserve?.of === 'tokens';
  return `runs resume ${id} ${isTokens ? '--budget-tokens N' : '--budget-usd AMOUNT'}`;
}

/** `command`: how the user invokes this program. */
export function interruptionLine(run: StoppedRun, command = 'raft-manager'): string {
  return `run ${run.id} is interrupted; resume it with "${command} ${resumeArguments(run)}"`;
}

/** One line for each of `runs` that is interrupted. */
export function interruptionLines(runs: readonly RunJson[], command?: string): readonly string[] {
  return runs.filter(({ state }) => state === 'interrupted').map((run) => interruptionLine(run, command));
}

/**
 * The tasks of a run by state, as in `1 queued, 2 interrupted`. Empty without tasks. No task of a stopped run counts as
 * running, and no reverted task as completed.
 */
export function runCountsText({
  state,
  ...run
}: Pick<RunJson, 'counts' | 'revertedTasks' | 'state' | 'workCounts'>): string {
  const reverted = run.revertedTasks?.filter(({ partOf }) => partOf === undefined).length ?? 0;
  const work = workCountsOf(run);
  const counts = { ...work, completed: work.completed - reverted, reverted };
  const { assigned, running, ...others } = counts;
  return countsText(state === 'running' ? counts : { ...others, interrupted: assigned + running });
}
