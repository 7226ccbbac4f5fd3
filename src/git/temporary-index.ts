import { join } from 'node:path';
import { makeTemporaryFolder, mkdir, rm } from '../shell/files.ts';
import { type GitAnswer, type GitRun, runGit } from '../shell/git.ts';
import { gitFolder } from './place.ts';

export type Git = (args: readonly string[], run?: Partial<GitRun>) => Promise<GitAnswer>;

/** `git merge-file` exits with the number of conflicts, at most 127, and with 255 for binary files. */
export const MERGE_FILE_EXIT_CODES = Array.from({ length: 255 }, (_, at) => at + 1);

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
  const git: Git = (args, run) => runGit(args, { ...run, cwd, settings, environment: place });
  try {
    await mkdir(cwd);
    await git(['read-tree', commit]);
    return await use(git, cwd);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}
