/** Keeps git from entering a repository that a confined process has created at the path of a submodule. */
import { randomBytes } from 'node:crypto';
import { lstatSync } from 'node:fs';
import { join } from 'node:path';
import { rename } from '#base/shell/files.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { hasDirectory } from '../files/directory.ts';
import { submoduleNames } from '../files/local-commits.ts';
import { findRepositories } from '../files/repository-scan.ts';

/**
 * Renames the `.git` of every submodule. `git add` and `git status` run git inside a submodule, which executes the filters
 * of its configuration. A confined process cannot check out a real submodule, because that writes to the git directory.
 */
export async function detachSubmodules(worktree: Pick<Worktree, 'path' | 'record'>): Promise<void> {
  const { stdout } = await gitIn(worktree, ['ls-files', '-z', '--stage']);
  const tracked = [...stdout.matchAll(/(?:^|\0)160000 \w+ \d\t([^\0]+)/g)].map(([, path = '']) => path);
  for (const path of new Set([...tracked, ...(await declaredIn(worktree))])) {
    const own = join(worktree.path, path, '.git');
    if (!hasDirectory(worktree, path) || lstatSync(own, { throwIfNoEntry: false }) === undefined) continue;
    await rename(own, `${own}.disabled-${randomBytes(4).toString('hex')}`);
  }
}

/** The repositories that staging would add as submodules. */
async function declaredIn(worktree: Pick<Worktree, 'path' | 'record'>): Promise<readonly string[]> {
  if (lstatSync(join(worktree.path, '.gitmodules'), { throwIfNoEntry: false }) === undefined) return [];
  const declared = await submoduleNames(worktree, '--file=.gitmodules');
  return (await findRepositories(worktree.path)).map(({ path }) => path).filter((path) => declared.has(path));
}
