import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { gitAt, type Worktree } from '../../git/place.ts';
import { ifCode, ifMissing } from '../../protocol/errors.ts';
import { rename, rmdir } from '../../shell/files.ts';
import { releaseSharedState } from '../shared-state/guard.ts';
import { removeAll } from './remove-all.ts';

/**
 * Removes the directory of a worktree, its empty parents, and what git knows of it; the record stays. The directory is
 * renamed first, so that half of one is never taken for a whole one. Repeatable after a crash.
 */
export async function removeCheckout(
  repository: string,
  { path, record }: Pick<Worktree, 'path' | 'record'>,
): Promise<void> {
  await releaseSharedState(repository, record);
  const doomed = `${path}=removed`;
  if (existsSync(doomed)) await removeAll([doomed]);
  await rename(path, doomed).catch(ifMissing);
  await gitAt({ repository }, ['worktree', 'remove', '--force', path], { exitCodes: [128] });
  await removeAll([doomed]);
  for (const around of [dirname(path), dirname(dirname(path))]) {
    await rmdir(around).catch(ifCode('ENOENT', 'ENOTEMPTY', 'EEXIST'));
  }
}
