/** Whether the work for a goal will reach the user's branch. */
import type { RunGoal } from '#domain/goal/goal.ts';
import { currentBranch } from '#work/git/branches.ts';
import { findRepository } from '#work/worktree/checkout/check.ts';
import type { PlannedRun } from '../prepare/plan.ts';

/** The branch that is checked out around `cwd`; undefined if HEAD is detached. @throws SwarmError BAD_INPUT */
export async function defaultTarget(cwd: string): Promise<string | undefined> {
  return currentBranch({ repository: await findRepository(cwd) });
}

/** Warnings about what would keep the run from delivering verified commits. */
export function deliveryWarnings({ goal, hardBudget, settings: { roster }, tasks }: PlannedRun): readonly string[] {
  const isUnverified = tasks.some(({ worktree }) => worktree !== undefined && worktree.verify === undefined);
  return [
    ...(isUnverified ? ['without "verify", work is merged although no test has run; add the key to the plan'] : []),
    ...softBudgetWarnings(goal, { hardBudget, limit: roster.maxCostMicros ?? roster.maxTokens }),
  ];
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
