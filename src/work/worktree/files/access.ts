/**
 * Restores access to a worktree. Git skips a directory that it cannot read, so work in it would be neither committed
 * nor archived.
 */

import { grantAccess } from '#base/shell/files.ts';
import type { Worktree } from '../../git/place.ts';
import { isDependencyPath } from './dependency-folders.ts';

/** Applies `grantAccess` to a worktree, except inside installed packages. No command may be running in the worktree. */
export function grantWorktreeAccess({ path }: Pick<Worktree, 'path'>): Promise<() => void> {
  return grantAccess(path, isDependencyPath);
}

/** Applies `grantAccess` only to the top directory of a worktree, which git must enter and a removal must rename. */
export async function grantTopAccess({ path }: Pick<Worktree, 'path'>): Promise<void> {
  await grantAccess(path, () => true);
}
