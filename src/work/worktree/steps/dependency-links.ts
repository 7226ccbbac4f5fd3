/** Keeps `setup` from installing through a link that an agent has made to packages outside its worktree. */
import { lstatSync, readlinkSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { ifCode, orElse } from '#base/errors/errors.ts';
import { isWithin, rm } from '#base/shell/files.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { DEPENDENCY_PATTERNS, isDependencyPath } from '../files/dependency-folders.ts';

const ifBroken = ifCode('ENOENT', 'ENOTDIR', 'ELOOP', 'EACCES');

/**
 * Removes the untracked links that are named like a dependency directory and leave the worktree: `npm ci` would empty
 * their target. One that the user's checkout has too stays, because `.worktreeinclude` may have copied it.
 */
export async function removeDependencyLinks(worktree: Worktree): Promise<void> {
  // A pattern that ends with a slash matches directories, and not links to them.
  const excludes = DEPENDENCY_PATTERNS.map((pattern) => `--exclude=${pattern}/`);
  const { stdout } = await gitIn(worktree, ['ls-files', '-z', '--others', ...excludes]);
  const top = realpathSync.native(worktree.path);
  for (const path of stdout.split('\0').filter(isDependencyPath)) {
    const link = join(top, path);
    const target = targetOf(link);
    if (target === undefined || target === targetOf(join(worktree.place.repository, path))) continue;
    if (!isWithin(top, orElse(() => realpathSync.native(link), ifBroken) ?? top)) await rm(link);
  }
}

/** The target of a symbolic link; undefined if `path` is not one. */
function targetOf(path: string): string | undefined {
  return orElse(() => (lstatSync(path).isSymbolicLink() ? readlinkSync(path) : undefined), ifBroken);
}
