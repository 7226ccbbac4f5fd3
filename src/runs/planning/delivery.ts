/** Whether the work for a goal will reach the user's branch. */
import { currentBranch } from '../../git/branches.ts';
import { uncommittedFiles } from '../../git/marks.ts';
import { ifSwarmError } from '../../protocol/errors.ts';
import { findRepository } from '../../worktree/open/check.ts';
import type { PlannedRun } from '../host/plan.ts';

const MAX_NAMED_FILES = 5;

/** The branch that is checked out around `cwd`; undefined if HEAD is detached. @throws SwarmError BAD_INPUT */
export async function defaultTarget(cwd: string): Promise<string | undefined> {
  return currentBranch({ repository: await findRepository(cwd) });
}

/** What would keep the run from delivering verified commits. */
export async function deliveryWarnings({
  into,
  settings: { worktrees },
  tasks,
}: PlannedRun): Promise<readonly string[]> {
  const warnings: string[] = [];
  if (tasks.some(({ worktree }) => worktree !== undefined && worktree.verify === undefined)) {
    warnings.push('without "verify", work is merged although no test has run; add the key to the plan');
  }
  if (into === undefined || into !== worktrees?.branch || worktrees.pullRequest !== undefined) return warnings;
  const files = (await uncommittedFiles(worktrees.repository).catch(ifSwarmError))?.edited ?? [];
  if (files.length === 0) return warnings;
  const names = [...files.slice(0, MAX_NAMED_FILES), ...(files.length > MAX_NAMED_FILES ? ['...'] : [])].join(', ');
  return [
    ...warnings,
    `the result cannot be merged into ${into} while tracked files have changes (${names}); commit or stash them before the run ends`,
  ];
}
