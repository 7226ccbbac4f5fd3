import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ifCode, ifMissing } from '#base/errors/errors.ts';
import { rename, rmdir } from '#base/shell/files.ts';
import { gitAt, type Worktree } from '../../git/place.ts';
import { grantTopAccess } from '../files/access.ts';
import { removeAll } from '../files/remove-all.ts';
import { releaseSharedState } from '../shared-state/guard.ts';

/**
 * Removes the directory of a worktree, its empty parents, and what git knows of it; the record stays. The directory is
 * renamed first, so that half of one is never taken for a whole one. Repeatable after a crash.
 *
 * @param recycle may move the renamed directory away before it is deleted.
 */
export async function removeCheckout(
  repository: string,
  { path, record }: Pick<Worktree, 'path' | 'record'>,
  recycle?: (trash: string) => Promise<void>,
): Promise<void> {
  await releaseSharedState(repository, record);
  await grantTopAccess({ path });
  const trash = await moveToTrash(path).catch(ifMissing);
  await gitAt({ repository }, ['worktree', 'remove', '--force', path], { exitCodes: [128] });
  if (trash !== undefined) await recycle?.(trash);
  await removeAll([trashOf(path)]);
  await removeEmptyParents(path);
}

/** Removes the directories of the run and of all worktrees around `path`, if they are empty. */
export async function removeEmptyParents(path: string): Promise<void> {
  for (const around of [dirname(path), dirname(dirname(path))]) {
    await rmdir(around).catch(ifCode('ENOENT', 'ENOTEMPTY', 'EEXIST'));
  }
}

/** Moves the directory of a worktree to where `removeCheckout` deletes it, and returns its new path. */
export async function moveToTrash(path: string): Promise<string> {
  const trash = trashOf(path);
  const moved = existsSync(trash) ? join(trash, randomUUID()) : trash;
  await rename(path, moved);
  return moved;
}

/** The path to which a worktree is moved for deletion. Anything there is deleted together with the worktree. */
export function trashOf(path: string): string {
  return `${path}=removed`;
}
