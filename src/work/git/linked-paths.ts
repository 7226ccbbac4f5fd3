/** Keeps this process from reading or writing outside a worktree through a symbolic link that a task has made. */
import { lstatSync } from 'node:fs';
import { join } from 'node:path';
import { ifCode, orElse } from '#base/errors/errors.ts';

const ifAbsent = ifCode('ENOENT', 'ENOTDIR', 'ENAMETOOLONG');

/** True if a parent directory of `path`, which is relative to `top`, is a symbolic link. For git, such a path is deleted. */
export function isBeyondLink(top: string, path: string): boolean {
  let parent = top;
  for (const name of path.split('/').slice(0, -1)) {
    const directory = join(parent, name);
    if (orElse(() => lstatSync(directory), ifAbsent)?.isSymbolicLink()) return true;
    parent = directory;
  }
  return false;
}
