/** Carries the cost of planning to `cost`, and to the run that executes the plan. Failing at that only gives a warning. */
import { isSystemError, messageOf, SwarmError } from '#base/errors/errors.ts';
import { isNothing, type Usage } from '#domain/task/usage.ts';
import { readPlanningCosts, savePlanningCost, unclaimedPlanningFiles } from '#swarm/data-dir/planning-costs.ts';
import { sumOf } from '#views/whole-cost.ts';
import type { RunContext } from '../record/context.ts';

type Context = Pick<RunContext, 'project' | 'warn'>;

/** Records what one conversation with a planner has used, whether or not it has led to a plan. */
export function recordPlanning({ project, warn }: Context, usage: Usage, goal?: string): void {
  if (isNothing(usage)) return;
  try {
    savePlanningCost(project, usage, goal);
  } catch (error) {
    if (!(error instanceof SwarmError || isSystemError(error))) throw error;
    warn(`cannot record the cost of planning: ${messageOf(error)}`);
  }
}

/** The planning for `goal` that no run has counted yet, and the files that have it. Undefined if there is none. */
export function unclaimedPlanning(
  { project, warn }: Context,
  goal: string | undefined,
): { readonly usage: Usage; readonly files: readonly string[] } | undefined {
  try {
    const files = goal === undefined ? [] : unclaimedPlanningFiles(project, goal);
    if (files.length === 0) return undefined;
    return { usage: sumOf(readPlanningCosts(project, files).map(({ usage }) => usage)), files };
  } catch (error) {
    if (!(error instanceof SwarmError || isSystemError(error))) throw error;
    warn(`the cost of the run leaves out its planning: ${messageOf(error)}`);
    return undefined;
  }
}
