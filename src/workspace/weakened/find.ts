import type { WorktreeSpec } from '../../tasks/command.ts';
import { readChanges } from '../changes.ts';
import type { Worktree } from '../place.ts';
import { changedStart } from '../verify-start.ts';
import { weakenedTests } from '../weakened-tests.ts';

export interface Weakening {
  /** `testChanges: allow` waives findings about tests, and `checkChanges: allow` those about checks. */
  readonly about: 'tests' | 'checks';
  /** One line that starts with the file. */
  readonly text: string;
}

/** Finds changes up to `commit` that weaken how the task is verified. */
export async function findWeakenedChecks(
  worktree: Worktree,
  { commit, spec }: { readonly commit: string; readonly spec: Pick<WorktreeSpec, 'verify' | 'directory'> },
): Promise<readonly Weakening[]> {
  const { verify, directory } = spec;
  const changes = await readChanges(worktree, commit, directory);
  const tests = await weakenedTests({ verify: undefined, changes });
  const checks = verify === undefined ? [] : changedStart(verify, changes, directory);
  return [
    ...tests.map((text) => ({ about: 'tests' as const, text })),
    ...checks.map((text) => ({ about: 'checks' as const, text })),
  ];
}
