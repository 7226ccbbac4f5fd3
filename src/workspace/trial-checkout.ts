import { readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { ifMissing } from '../protocol/errors.ts';
import { makeTemporaryFolder, mkdir, rm, writeFile } from '../shell/files.ts';
import { gitFolderOf, runGit } from '../shell/git.ts';
import { linkFilterKeys } from './filter-keys.ts';
import { gitFolder } from './place.ts';
import type { Git } from './temporary-index.ts';

/** Enough to check out a very large repository on a slow disk. */
const TIMEOUT_MS = 30 * 60_000;

/**
 * Calls `use` with a temporary worktree, in which filters run as they do in that of a task. Its index has the files of
 * `commit`, and none is checked out. Git does not list it. `head` is a commit or `ref: REF`.
 */
export async function withTrialCheckout<T>(
  repository: string,
  { commit, head = commit }: { readonly commit: string; readonly head?: string },
  use: (git: Git, path: string) => Promise<T>,
): Promise<T> {
  const shared = gitFolder(repository);
  const path = await makeTemporaryFolder();
  // Not in the temporary directory, where `includeIf "gitdir:…"` would select another configuration.
  const gitDir = join(shared, basename(path));
  const git: Git = (args, run) => runGit(args, { cwd: path, timeoutMs: TIMEOUT_MS, ...run });
  try {
    await mkdir(join(gitDir, 'info'), { recursive: true });
    await writeFile(join(gitDir, 'commondir'), `${shared}\n`);
    await writeFile(join(gitDir, 'HEAD'), `${head}\n`);
    await writeFile(join(path, '.git'), `gitdir: ${gitDir}\n`);
    await copySparseCheckout(gitFolderOf(repository), gitDir);
    await linkFilterKeys(repository, path);
    await git(['read-tree', commit]);
    return await use(git, path);
  } finally {
    await Promise.all([path, gitDir].map((directory) => rm(directory, { recursive: true, force: true })));
  }
}

/** As `git worktree add` does. */
async function copySparseCheckout(from: string | undefined, to: string): Promise<void> {
  const patterns = from && (await readFile(join(from, 'info', 'sparse-checkout')).catch(ifMissing));
  if (from === undefined || patterns === undefined) return;
  await writeFile(join(to, 'info', 'sparse-checkout'), patterns);
  const args = ['config', '--type=bool', '--get', 'core.sparseCheckout'];
  const { stdout } = await runGit([`--git-dir=${from}`, ...args], { cwd: from, exitCodes: [1] });
  if (stdout === 'true\n') await writeFile(join(to, 'config.worktree'), '[core]\n\tsparseCheckout = true\n');
}
