/** Whether the work for a goal will reach the user's branch. */
import { currentBranch } from '#work/git/branches.ts';
import { findRepository } from '#work/worktree/checkout/check.ts';
import type { PlannedRun } from '../prepare/plan.ts';

/** The branch that is checked out around `cwd`; undefined if HEAD is detached. @throws SwarmError BAD_INPUT */
export async function defaultTarget(cwd: string): Promise<string | undefined> {
  return currentBranch({ repository: await findRepository(cwd) });
}

/** Warnings about what would keep the run from delivering verified commits. */
export function deliveryWarnings({ tasks }: PlannedRun): readonly string[] {
  const isUnverified = tasks.some(({ worktree }) => worktree !== undefined && worktree.verify === undefined);
  return isUnverified ? ['without "verify", work is merged although no test has run; add the key to the plan'] : [];
}
