import type { Worktree } from '../../git/place.ts';
import { baselineOf } from '../../worktree/commit/baseline.ts';
import type { Verification, Weakening } from './compare.ts';
import { compareTrees } from './trees.ts';

/**
 * Finds changes up to `commit` that weaken how the task is verified: its scripts, the settings of its tools, file-wide
 * suppressions, and skipped tests. Nothing from the repository is executed.
 *
 * @throws SwarmError BAD_INPUT if git cannot read the commit.
 */
export async function findWeakenedChecks(
  worktree: Worktree,
  { commit, spec }: { readonly commit: string; readonly spec: Verification },
): Promise<readonly Weakening[]> {
  const comparison = await compareTrees(worktree.place, { from: await baselineOf(worktree, commit), to: commit });
  // The parsers would slow down the start of every instance.
  const { compareChecks } = await import('./compare.ts');
  return compareChecks(comparison, spec);
}
