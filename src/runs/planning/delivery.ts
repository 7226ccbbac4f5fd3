/** Whether the work for a goal will reach the user's branch. */
import type { RunGoal } from '#domain/goal/goal.ts';
import { currentBranch } from '#work/git/branches.ts';
import { findRepository } from '#work/worktree/checkout/check.ts';
import type { PlannedRun } from '../prepare/plan.ts';

/** The branch that is checked out around `cwd`; undefined if HEAD is detached. @throws SwarmError BAD_INPUT */
export async function defaultTarget(cwd: string): Promise<string | undefined> {
  return currentBranch({ repository: await findRepository(cwd) });
}

/** The `softBudgetWarnings` of a run, whose options may have another budget than its plan. */
export function deliveryWarnings({ goal, hardBudget, settings: { roster } }: PlannedRun): readonly string[] {
  return softBudgetWarnings(goal, { hardBudget, limit: roster.maxCostMicros ?? roster.maxTokens });
}

/** A warning if the tasks could spend a soft budget, and so leave the goal unchecked. `limit` is in dollars or tokens. */
export function softBudgetWarnings(
  goal: RunGoal | undefined,
  { hardBudget, limit }: { readonly hardBudget: boolean | undefined; readonly limit: number | undefined },
): readonly string[] {
  if (goal?.tester === undefined || limit === undefined || hardBudget !== false) return [];
  return [
    'the budget could be spent before any tester starts, because running tasks continue beyond it; the run then stops unchecked, and lands nothing until you resume it with a larger budget',
  ];
}
