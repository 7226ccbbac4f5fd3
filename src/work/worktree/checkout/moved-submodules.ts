/** Repairs the submodules of a worktree after a move. Each names its git directory by a path through the repository. */
import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { gitFolderOf, isGitFolder } from '#base/shell/git.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { archiveWork } from '../files/archive.ts';
import { hasDirectory } from '../files/directory.ts';
import { submoduleNames } from '../files/local-commits.ts';
import { filesIn } from '../files/nested-repositories.ts';
import { removeAll } from '../files/remove-all.ts';
import { changeRecord } from '../record/record.ts';
import { replaceFile } from '../shared-state/store.ts';

type Folder = Pick<Worktree, 'path' | 'record'>;

/** Links each submodule to its git directory again. Returns the paths of those whose git directory no longer exists. */
export async function linkSubmodules(worktree: Folder, parent = ''): Promise<readonly string[]> {
  const declaration = join(parent, '.gitmodules');
  if (!existsSync(join(worktree.path, declaration))) return [];
  const declared = [...(await submoduleNames(worktree, `--file=${declaration}`)).keys()];
  const lost: string[] = [];
  // An agent may have written the declaration, so it counts only for paths below it.
  const below = declared.filter((path) => path.split('/').every((part) => !['', '.', '..'].includes(part)));
  for (const path of below.map((one) => join(parent, one)).filter((one) => hasDirectory(worktree, one))) {
    lost.push(...((await link(worktree, path)) ? await linkSubmodules(worktree, path) : [path]));
  }
  return lost;
}

/**
 * Links the submodules again, and empties those that have lost their git directory, as `git worktree prune` after a
 * move causes. Git cannot check out a submodule over its files, so these go to the archive, and `setup` runs again.
 */
export async function recoverSubmodules(worktree: Folder): Promise<void> {
  for (const path of await linkSubmodules(worktree)) {
    const folder = join(worktree.path, path);
    await archiveWork(worktree, await filesIn(worktree.path, `${path}/`));
    await changeRecord(worktree.record, { prepared: undefined });
    // `.git` goes last, so that a crash leaves the submodule to the next call.
    const names = (await readdir(folder)).filter((name) => name !== '.git');
    await removeAll([...names, '.git'].map((name) => join(folder, name)));
  }
}

/** Links the submodule at `path` to its git directory. Returns false if that directory is lost. */
async function link(worktree: Folder, path: string): Promise<boolean> {
  const folder = join(worktree.path, path);
  const former = gitFolderOf(folder) ?? '';
  const [, name] = /\/worktrees\/[^/]+\/(modules\/.+)$/.exec(former) ?? [];
  if (name === undefined) return true;
  const gitDir = join(gitFolderOf(worktree.path) ?? '', name);
  if (!isGitFolder(gitDir)) return isGitFolder(former);
  if (former === gitDir) return true;
  await gitIn(worktree, ['config', `--file=${join(gitDir, 'config')}`, 'core.worktree', relative(gitDir, folder)]);
  replaceFile(join(folder, '.git'), `gitdir: ${relative(folder, gitDir)}\n`, { mode: 0o644 });
  return true;
}
