/**
 * Gives worktrees all files. Git copies the user's sparse-checkout patterns to a new worktree, where they would hide tests
 * from `verify` and changes from `git add`. Only files of the worktree's own git directory are changed.
 *
 * A partial clone would have to download all files, so its worktrees lack the omitted paths that no work has touched.
 */
import { existsSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { cp, makeTemporaryFolder, rm } from '#base/shell/files.ts';
import { gitFolderOf, gitSettings, runGit } from '#base/shell/git.ts';
import { isEnabled } from '#base/shell/git-settings.ts';
import { Objects } from '../../git/objects.ts';
import {
  isOmitted,
  listIndex,
  type OmittedPaths,
  omittedPaths,
  outermostSkipped,
  withoutChanged,
} from '../../git/omitted-paths.ts';
import { commitOf, EXCLUDE_PREFIXED, gitFolder, gitIn, type RunPlace, type Worktree } from '../../git/place.ts';
import { loadIndex } from '../../git/temporary-index.ts';
import { unquote } from '../files/path-scan.ts';
import { readText, replaceFile } from '../shared-state/store.ts';

/** The sparse-checkout patterns of a complete worktree. */
export const ALL_FILES = '/*\n';

/** Whether the user's checkout is sparse. */
export async function isSparse(checkout: string): Promise<boolean> {
  const gitDir = gitFolderOf(checkout);
  if (gitDir === undefined || !hasPatterns(gitDir)) return false;
  return isEnabled(await gitSettings(checkout), 'core.sparsecheckout');
}

/**
 * Checks out the files that sparse-checkout patterns have left out of a worktree, and makes the patterns match everything
 * but the omitted paths that it does not need.
 * Existing files and staged changes stay. Repeatable after a crash, and starts no process if there are no such patterns.
 *
 * Sparse checkout is not turned off: the setting may be shared with the user, and `git sparse-checkout add` would fail.
 */
export async function widenCheckout(worktree: Worktree): Promise<void> {
  const gitDir = gitFolderOf(worktree.path);
  const omitted = await omittedPaths(worktree.place.repository);
  if (gitDir === undefined || (omitted.size === 0 && !hasPatterns(gitDir))) return;
  // A command may have pointed `.git` at the user's checkout.
  if (dirname(realpathSync.native(gitDir)) !== join(gitFolder(worktree.place.repository), 'worktrees')) return;
  const configure = ['config', '--file', join(gitDir, 'config.worktree')];
  // In cone mode, `git sparse-checkout add` would drop all other directories.
  await gitIn(worktree, [...configure, 'core.sparseCheckoutCone', 'false']);
  const unneeded = await unneededPaths(worktree, omitted);
  // Before 2.36, git does not copy this setting to a new worktree.
  if (unneeded.size > 0) await gitIn(worktree, [...configure, 'core.sparseCheckout', 'true']);
  await restoreSkippedFiles(worktree, join(gitDir, 'index'), unneeded);
  const exclusions = [...unneeded].map((path) => `!/${path.replace(/[\\*?[ ]/g, '\\$&').replace(/[\r\n]/g, '?')}\n`);
  replaceFile(patternFile(gitDir), ALL_FILES + exclusions.join(''));
}

/** The `omitted` paths that none of `commitsToVerify` changes, and that no command has checked out or written to. */
async function unneededPaths(worktree: Worktree, omitted: OmittedPaths): Promise<OmittedPaths> {
  if (omitted.size === 0) return omitted;
  const changes = await new Objects(worktree.place, undefined).changesOf(await commitsToVerify(worktree));
  const unchanged = withoutChanged(omitted, [...changes.values()].flat());
  const entries = await listIndex(worktree.path);
  if (entries.length === 0) return unchanged;
  return outermostSkipped(entries, (path) => isOmitted(unchanged, path) && !existsSync(join(worktree.path, path)));
}

/** The unpushed commits of `HEAD`, and the pushed ones that they merge, unless the user's or a default branch has them. */
async function commitsToVerify(worktree: Worktree): Promise<readonly string[]> {
  const list = async (...selection: readonly string[]): Promise<readonly string[]> =>
    (await gitIn(worktree, ['rev-list', '--ignore-missing', 'HEAD', ...selection, '--'])).stdout.match(/\w+/g) ?? [];
  const unpushed = ['--not', '--exclude=*/raft/*', EXCLUDE_PREFIXED, '--remotes'];
  const oldest = (await list('--first-parent', ...unpushed)).at(-1);
  if (oldest === undefined) return [];
  const userHead = (await commitOf(worktree.place, 'HEAD')) ?? `${oldest}^`;
  return [...(await list(...unpushed)), ...(await list('--not', `${oldest}^`, userHead, '--remotes=*/HEAD'))];
}

/** Rebuilds the lost index of a worktree from `HEAD`. Omitted files that it lacks do not count as deleted. */
export async function rebuildIndex(place: RunPlace, path: string, signal: AbortSignal | undefined): Promise<void> {
  const environment = { GIT_CEILING_DIRECTORIES: dirname(path) };
  await loadIndex((args, run) => runGit(args, { ...run, cwd: path, signal, environment }), place, 'HEAD');
  await runGit(['reset', '--quiet'], { cwd: path, signal, environment });
}

function patternFile(gitDir: string): string {
  return join(gitDir, 'info', 'sparse-checkout');
}

function hasPatterns(gitDir: string): boolean {
  return (readText(patternFile(gitDir)) ?? ALL_FILES) !== ALL_FILES;
}

async function restoreSkippedFiles(worktree: Worktree, index: string, unneeded: OmittedPaths): Promise<void> {
  // With sparse checkout on, git does not show the skip-worktree bit of a file that exists.
  const settings = ['core.sparseCheckout=false', 'core.quotePath=true'];
  const { stdout } = await gitIn(worktree, ['ls-files', '-t'], { settings });
  const skipped = [...stdout.matchAll(/^S (.+)$/gm)]
    .map(([, quoted = '']) => quoted)
    .filter((quoted) => !isOmitted(unneeded, unquote(quoted)));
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
