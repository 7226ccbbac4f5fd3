/** Finds the tracked files that a command has changed. */
import { lstatSync } from 'node:fs';
import { join } from 'node:path';
import { ifCode, orElse } from '#base/errors/errors.ts';
import { gitIn, type Worktree } from '../../git/place.ts';

/**
 * The tracked files that differ from HEAD, and were deleted, or written since `time` of the wall clock. The time excludes
 * files that differ in every checkout, such as those with line endings that git would convert.
 */
export async function filesChangedSince(worktree: Worktree, time: number): Promise<readonly string[]> {
  const diff = ['diff', '--name-only', '-z', '--no-renames', '--ignore-submodules', 'HEAD', '--'];
  const paths = (await gitIn(worktree, diff)).stdout.split('\0').slice(0, -1);
  const changedAt = (path: string): number | undefined =>
    orElse(() => lstatSync(join(worktree.path, path)).ctimeMs, ifCode('ENOENT', 'ENOTDIR', 'EACCES'));
  return paths.filter((path) => (changedAt(path) ?? time) >= time);
}
