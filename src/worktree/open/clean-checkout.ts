import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { type AbortOptions, gitIn, type Worktree } from '../../git/place.ts';
import { mkdir, rename, rm } from '../../shell/files.ts';
import { gitFolderOf } from '../../shell/git.ts';
import { isUndeletable, removeAll } from '../cleanup/remove-all.ts';
import { moveToTrash } from '../cleanup/remove-checkout.ts';
import { changeRecord } from '../record.ts';
import { endDaemons } from '../steps/daemons.ts';
import { populate, writeExcludes } from '../worktree.ts';

/**
 * Deletes everything in a worktree, then checks out `commit` and copies the files of `.worktreeinclude`. The next
 * `runSetup` runs again, because its output may depend on any file, and `verify` may have changed it.
 *
 * `git clean` is not enough: it skips submodules, and fails on read-only folders.
 */
export async function makeClean(worktree: Worktree, commit: string, { signal }: AbortOptions = {}): Promise<void> {
  const { path, place, record } = worktree;
  await endDaemons(worktree);
  await changeRecord(record, { prepared: undefined });
  await emptyCheckout(path);
  // The index can mark files as not to be checked out.
  await rm(join(gitFolderOf(path) ?? path, 'index'), { force: true });
  await writeExcludes(place, record);
  await gitIn(worktree, ['update-ref', '--no-deref', 'HEAD', commit], { signal });
  await populate(worktree, signal);
}

async function emptyCheckout(path: string): Promise<void> {
  try {
    await removeAll((await readdir(path)).filter((name) => name !== '.git').map((name) => join(path, name)));
  } catch (error) {
    if (!isUndeletable(error)) throw error;
    // A directory of another user, such as a container's volume, can only be moved together with its parent.
    const moved = await moveToTrash(path);
    await mkdir(path);
    await rename(join(moved, '.git'), join(path, '.git'));
  }
}
