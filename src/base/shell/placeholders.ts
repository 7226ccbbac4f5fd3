/** A sandbox mounts over the paths that it protects. For one that does not exist, it leaves an empty, read-only file. */
import { lstatSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ifCode, orElse } from '../errors/errors.ts';
import { rmSync } from './files.ts';
import { listPids } from './processes.ts';

const ifUnreadable = ifCode('ENOENT', 'ENOTDIR', 'ESRCH', 'EINVAL', 'EACCES', 'EPERM');

/** A sandbox creates a placeholder just before it mounts over it. */
const MOUNT_DELAY_MS = 2_000;

/** Whether `path` is an empty, read-only file. */
export function isPlaceholder(path: string): boolean {
  const stat = lstatSync(path, { throwIfNoEntry: false });
  return stat?.isFile() === true && stat.size === 0 && (stat.mode & 0o222) === 0;
}

/** True if a running sandbox, which may be the user's, has a mount there. Removing the file would undo that mount. */
export function isMountPoint(path: string): boolean {
  // See proc_pid_mountinfo(5).
  const field = ` ${path.replace(/[ \t\n\\]/g, (character) => `\\${character.charCodeAt(0).toString(8).padStart(3, '0')}`)} `;
  return listPids().some((pid) =>
    orElse(() => readFileSync(`/proc/${pid}/mountinfo`, 'utf8'), ifUnreadable)?.includes(field),
  );
}

/** Removes those of `names` in the canonical `directory` that a killed sandbox has left. Other sandboxes may be running. */
export function removeStalePlaceholders(directory: string, names: readonly string[]): void {
  for (const path of names.map((name) => join(directory, name))) {
    const isStale = (): boolean => isPlaceholder(path) && Date.now() - lstatSync(path).mtimeMs > MOUNT_DELAY_MS;
    if (orElse(() => isStale() && !isMountPoint(path) && isStale(), ifUnreadable)) rmSync(path, { force: true });
  }
}
