import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { omittedPaths } from '../../git/omitted-paths.ts';
import type { RunPlace, Worktree } from '../../git/place.ts';
import { baselineOf } from '../../worktree/commit/baseline.ts';
import type { Verification, Weakening } from './compare.ts';
import { compareLinkedTrees, compareTrees } from './trees.ts';

/**
 * Finds changes up to `commit` that weaken how the task is verified: its scripts, the settings of its tools, file-wide
 * suppressions, and skipped tests. With `repairsCi`, also those that weaken CI. Changes to the guards of clients come first.
 * Nothing from the repository is executed.
 *
 * @throws SwarmError BAD_INPUT if git cannot read the commit.
 */
export async function findWeakenedChecks(
  worktree: Worktree,
  { commit, repairsCi, spec }: { readonly commit: string; readonly repairsCi?: boolean; readonly spec: Verification },
): Promise<readonly Weakening[]> {
  const omitted = await omittedPaths(worktree.place.repository);
  // `verify` can use the paths that `setup` has checked out.
  const absent = new Set([...omitted].filter((path) => !existsSync(join(worktree.path, path))));
  const range = { from: await baselineOf(worktree, commit), to: commit };
  const comparison = await compareTrees(worktree.place, range, absent);
  // The parsers are loaded on demand, because they would slow down the start of every instance.
  const { compareChecks } = await import('./compare.ts');
  const { findChangedGuards } = await import('./guards.ts');
  const findings = [
    ...(await findChangedGuards(await compareLinkedTrees(worktree.place, range, omitted))),
    ...(await compareChecks(comparison, spec, omitted)),
  ];
  if (!repairsCi) return findings;
  const inCi = await (await import('./ci.ts')).findWeakenedCi(comparison);
  return [...new Map([...findings, ...inCi].map((one) => [one.text, one])).values()];
}

/** Whether the files of `commit` tell a task runner to hide the output of the tests, which then cannot be counted. */
export async function hidesTestOutput(place: RunPlace, commit: string, spec: Verification): Promise<boolean> {
  const { before } = await compareTrees(place, { from: commit, to: commit }, await omittedPaths(place.repository));
  const { expectsHiddenOutput } = await import('./compare.ts');
  return expectsHiddenOutput(before, spec);
}
