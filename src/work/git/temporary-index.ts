import { join } from 'node:path';
import { cp, makeTemporaryFolder, mkdir, rm } from '#base/shell/files.ts';
import { type GitAnswer, type GitRun, gitFolderOf, runGit } from '#base/shell/git.ts';
import { type OmittedPaths, omittedPaths } from './omitted-paths.ts';
import { gitFolder, gitIn, type RunPlace, type Worktree } from './place.ts';

export type Git = (args: readonly string[], run?: Partial<GitRun>) => Promise<GitAnswer>;

/** Makes git quote paths, which preserves names that are not valid UTF-8. */
const QUOTING = { settings: ['core.quotePath=true'] };

/**
 * The non-zero exit codes of `git merge-file`. It exits with the number of conflicts, at most 127, and with 255 for
 * binary files.
 */
export const MERGE_FILE_EXIT_CODES = Array.from({ length: 255 }, (_, at) => at + 1);

/**
 * Fills the empty index of `git` with `tree`. Omitted paths get their skip-worktree bit, without which `read-tree`,
 * `write-tree` and merges download every file of the index.
 */
export async function loadIndex(git: Git, { repository }: Pick<RunPlace, 'repository'>, tree: string): Promise<void> {
  const omitted = await omittedPaths(repository);
  if (omitted.size === 0) {
    await git(['read-tree', tree]);
    return;
  }
  const { stdout } = await git(['ls-tree', '-r', '--full-tree', tree], QUOTING);
  await git(['update-index', '--index-info'], { input: stdout });
  await updateOmitted(git, omitted, '--skip-worktree');
}

/** Applies an option of `update-index` to the entries of the omitted paths. */
export async function updateOmitted(
  git: Git,
  omitted: OmittedPaths,
  option: '--skip-worktree' | '--force-remove',
): Promise<void> {
  if (omitted.size === 0) return;
  const { stdout } = await git(['--literal-pathspecs', 'ls-files', '--', ...omitted], QUOTING);
  await git(['update-index', option, '--stdin'], { input: stdout });
}

/** Calls `use` with a git whose index has the files of `commit` and whose working tree, `folder`, is empty. */
export async function withIndexOf<T>(
  repository: string,
  commit: string,
  use: (git: Git, folder: string) => Promise<T>,
): Promise<T> {
  const folder = await makeTemporaryFolder();
  const cwd = join(folder, 'files');
  const place = { GIT_DIR: gitFolder(repository), GIT_WORK_TREE: cwd, GIT_INDEX_FILE: join(folder, 'index') };
  const settings = ['core.sparseCheckout=false', 'core.splitIndex=false'];
  const git: Git = (args, run) =>
    runGit(args, { ...run, cwd, settings: [...settings, ...(run?.settings ?? [])], environment: place });
  try {
    await mkdir(cwd);
    await loadIndex(git, { repository }, commit);
    return await use(git, cwd);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** Calls `use` with a git that works in the worktree, on a copy of its index: the agent may be using the real one. */
export async function withIndexCopy<T>(
  worktree: Pick<Worktree, 'path' | 'record'>,
  use: (git: Git) => Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  const folder = await makeTemporaryFolder();
  const environment = { GIT_INDEX_FILE: join(folder, 'index') };
  const git: Git = (args, { settings = [], ...run } = {}) =>
    gitIn(worktree, args, { ...run, environment, settings: ['core.splitIndex=false', ...settings], signal });
  try {
    // Git needs the time of the index to notice a file that has changed just after it was staged.
    await cp(join(gitFolderOf(worktree.path) ?? '', 'index'), environment.GIT_INDEX_FILE, { preserveTimestamps: true });
    return await use(git);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}
