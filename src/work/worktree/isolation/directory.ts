/** The directory with the Python layer and the redirected programs of a worktree. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { rm } from '#base/shell/files.ts';
import type { Worktree } from '../../git/place.ts';
import { wrapperDirectory } from '../../git/wrapper-path.ts';
import { removeAll } from '../files/remove-all.ts';

/**
 * The isolation directory of a worktree. It is beside the git wrapper, where a sandbox can read it and the project's
 * tools do not find it.
 */
export function isolationDirectory({ slot }: Pick<Worktree, 'slot'>): string {
  return join(wrapperDirectory(slot), 'isolation');
}

/** Deletes the isolation directory of a worktree. Call it when the files of the worktree are replaced or removed. */
export async function discardIsolation(worktree: Pick<Worktree, 'slot'>): Promise<void> {
  const directory = isolationDirectory(worktree);
  // Only the layer can be large enough to be worth a process.
  if (existsSync(join(directory, 'python'))) await removeAll([directory]);
  else await rm(directory, { force: true, recursive: true });
}
