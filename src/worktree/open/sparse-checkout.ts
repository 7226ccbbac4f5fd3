/**
 * Gives worktrees all files. Git copies the user's sparse-checkout patterns to a new worktree, where they would hide tests
 * from `verify` and changes from `git add`. Only files of the worktree's own git directory are changed.
 */
import { realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gitFolder, gitIn, type Worktree } from '../../git/place.ts';
import { cp, makeTemporaryFolder, rm } from '../../shell/files.ts';
import { gitFolderOf, gitSettings } from '../../shell/git.ts';
import { isEnabled } from '../../shell/git-settings.ts';
import { readText, replaceFile } from '../shared-state/store.ts';

const ALL_FILES = '/*\n';

/** Whether the user's checkout is sparse. */
export async function isSparse(checkout: string): Promise<boolean> {
  const gitDir = gitFolderOf(checkout);
  if (gitDir === undefined || !hasPatterns(gitDir)) return false;
  return isEnabled(await gitSettings(checkout), 'core.sparsecheckout');
}

/**
 * Checks out the files that sparse-checkout patterns have left out of a worktree, and makes the patterns match everything.
 * Existing files and staged changes stay. Repeatable after a crash, and starts no process if there are no such patterns.
 *
 * Sparse checkout is not turned off: the setting may be shared with the user, and `git sparse-checkout add` would fail.
 */
export async function includeAllFiles(worktree: Worktree): Promise<void> {
  const gitDir = gitFolderOf(worktree.path);
  if (gitDir === undefined || !hasPatterns(gitDir)) return;
  // A command may have pointed `.git` at the user's checkout.
  if (dirname(realpathSync.native(gitDir)) !== join(gitFolder(worktree.place.repository), 'worktrees')) return;
  // In cone mode, `git sparse-checkout add` would drop all other directories.
  await gitIn(worktree, ['config', '--file', join(gitDir, 'config.worktree'), 'core.sparseCheckoutCone', 'false']);
  await restoreSkippedFiles(worktree, join(gitDir, 'index'));
  replaceFile(patternFile(gitDir), ALL_FILES);
}

function patternFile(gitDir: string): string {
  return join(gitDir, 'info', 'sparse-checkout');
}

function hasPatterns(gitDir: string): boolean {
  return (readText(patternFile(gitDir)) ?? ALL_FILES) !== ALL_FILES;
}

async function restoreSkippedFiles(worktree: Worktree, index: string): Promise<void> {
  // With sparse checkout on, git does not show the skip-worktree bit of a file that exists.
  const settings = ['core.sparseCheckout=false', 'core.quotePath=true'];
  const { stdout } = await gitIn(worktree, ['ls-files', '-t'], { settings });
  const skipped = [...stdout.matchAll(/^S (.+)$/gm)].map(([, quoted = '']) => quoted);
  if (skipped.length === 0) return;
  const clearBits = ['update-index', '--no-skip-worktree', '--stdin'];
  const input = `${skipped.join('\n')}\n`;
  const directory = await makeTemporaryFolder();
  try {
    // A missing file without its bit counts as deleted, so the real index changes last.
    const inCopy = { settings, environment: { GIT_INDEX_FILE: join(directory, 'index') } };
    await cp(index, inCopy.environment.GIT_INDEX_FILE);
    await gitIn(worktree, clearBits, { ...inCopy, input });
    // In a partial clone, a diff downloads the files at once, and `checkout-index` one by one.
    await gitIn(worktree, ['diff-files', '--shortstat', '--ignore-submodules'], inCopy);
    const deleted = new Set((await gitIn(worktree, ['ls-files', '--deleted'], inCopy)).stdout.split('\n'));
    const missing = skipped.filter((quoted) => deleted.has(quoted));
    await gitIn(worktree, ['checkout-index', '--stdin'], { ...inCopy, input: missing.join('\n') });
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
  await gitIn(worktree, clearBits, { settings, input });
  await gitIn(worktree, ['update-index', '-q', '--unmerged', '--refresh'], { settings, exitCodes: [1] });
}
