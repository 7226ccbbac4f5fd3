/** Merges encrypted files, which are binary to git and therefore conflict whenever both sides have changed them. */
import { lstat, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ifMissing } from '#base/errors/errors.ts';
import { inTemporaryFolder, writeFile } from '#base/shell/files.ts';
import { gitFolderOf } from '#base/shell/git.ts';
import { filtersOf, isGitCrypt } from '../../git/attributes.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { type Git, MERGE_FILE_EXIT_CODES } from '../../git/temporary-index.ts';

/** The highest exit code of `git merge-file` that counts conflicts. Higher ones are errors. */
const MAX_CONFLICTS = 127;

/**
 * After a merge has stopped at conflicts, merges the plaintext of the conflicting git-crypt files. A file that merges
 * cleanly is staged. Another text file gets conflict markers, and stays unmerged in the index.
 */
export async function mergeEncryptedFiles(worktree: Worktree, signal: AbortSignal | undefined): Promise<void> {
  const git: Git = (args, run) => gitIn(worktree, args, { signal, ...run });
  const modes = new Map<string, string[]>();
  const { stdout } = await git(['ls-files', '--unmerged', '-z']);
  for (const [, mode = '', path = ''] of stdout.matchAll(/(100\d+) \w+ [123]\t([^\0]+)\0/g)) {
    modes.set(path, [...(modes.get(path) ?? []), mode]);
  }
  // Other kinds of conflict lack a stage or change the mode.
  const paths = [...modes].flatMap(([path, all]) => (all.length === 3 && new Set(all).size === 1 ? [path] : []));
  for (const [path, filter] of await filtersOf(git, paths)) {
    if (isGitCrypt(filter)) await mergePlaintext(git, worktree, path);
  }
}

async function mergePlaintext(git: Git, worktree: Worktree, path: string): Promise<void> {
  const file = join(worktree.path, path);
  if (!(await lstat(file).catch(ifMissing))?.isFile()) return;
  return inTemporaryFolder(async (cwd) => {
    const outside = { cwd, environment: { GIT_DIR: gitFolderOf(worktree.path) ?? worktree.path, GIT_WORK_TREE: cwd } };
    const { stdout } = await git(['checkout-index', '--stage=all', '--temp', '-z', '--', path], outside);
    const [base = '', ours = '', theirs = ''] = stdout.slice(0, stdout.indexOf('\t')).split(' ');
    const merge = ['merge-file', '--diff3', '-L', 'HEAD', '-L', 'base', '-L', 'MERGE_HEAD', ours, base, theirs];
    const { exitCode } = await git(merge, { ...outside, exitCodes: MERGE_FILE_EXIT_CODES });
    if (exitCode > MAX_CONFLICTS) return;
    await writeFile(file, await readFile(join(cwd, ours)));
    if (exitCode === 0) await git(['--literal-pathspecs', 'add', '--', path]);
  });
}
