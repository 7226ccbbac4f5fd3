import { lstat } from 'node:fs/promises';
import { join } from 'node:path';
import { ifCode, ifSystemError } from '#base/errors/errors.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { mkdir, rm, socketRoot } from '#base/shell/files.ts';

/**
 * Removes a directory in which confined commands have worked. What cannot be removed now is removed later, with the
 * temporary directories of dead processes.
 */
export async function removeTemporary(folder: string): Promise<void> {
  await rm(folder, { recursive: true, force: true, maxRetries: 3 }).catch(ifSystemError);
}

/** The path of a `TMPDIR` that outlasts a process, for the checkout whose record is in the directory `record`. */
export function checkoutTmpdirPath(record: string): string {
  return join(socketRoot(), `raft-manager-kept-${sha256Of(record).slice(0, 16)}`);
}

/** Creates `folder` if it is missing, and returns whether it is a directory of this user. Anyone may have taken its name. */
export async function ensureOwnDirectory(folder: string): Promise<boolean> {
  await mkdir(folder, { mode: 0o700 }).catch(ifCode('EEXIST'));
  const stats = await lstat(folder);
  return stats.isDirectory() && stats.uid === process.getuid?.();
}
