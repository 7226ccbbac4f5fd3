/** Notices that an open file is no longer the one at its path. Writes to such a file succeed, but nothing can read them. */
import { closeSync, statSync } from 'node:fs';
import { hasCode, ifCode, ifSystemError, orElse, SwarmError } from '../errors/errors.ts';
import type { Millis } from '../values/ids.ts';
import { openSync } from './files.ts';

const WATCH_INTERVAL_MS: Millis = 500;

/** The device and inode at `path`; undefined if it is missing. Unique only while the file is open, as inodes are reused. */
export function fileIdentity(path: string): string | undefined {
  const stats = orElse(() => statSync(path, { bigint: true }), ifCode('ENOENT', 'ENOTDIR'));
  return stats && `${stats.dev}:${stats.ino}`;
}

/** Returns the reason why a file must not be used any more, or null while it is in place. Costs one system call. */
export type PlaceCheck = () => SwarmError | null;

/** Creates the check for the file or directory at `path`, which the caller has just opened and keeps open. */
export function placeCheckOf(path: string): PlaceCheck {
  const opened = fileIdentity(path);
  return () => {
    // An error such as a missing permission does not show that the file has gone.
    if (opened !== undefined && !orElse(() => fileIdentity(path) !== opened, ifSystemError)) return null;
    const message = `${path} was deleted or replaced while it was in use; restart the instance`;
    return new SwarmError('DISK_FAILED', message, { path, isReplaced: true });
  };
}

/** Whether `error` comes from a `PlaceCheck`. */
export function isReplacedFile(error: unknown): boolean {
  return hasCode(error, 'DISK_FAILED') && error.details.isReplaced === true;
}

export interface DirectoryWatch {
  readonly check: PlaceCheck;
  /** Ends the watch. Idempotent. */
  close(): void;
}

/** Calls `onReplaced` once, within half a second after the directory was deleted, moved or replaced. */
export function watchDirectory(path: string, onReplaced: (error: SwarmError) => void): DirectoryWatch {
  let descriptor: number | undefined = openSync(path, 'r');
  const check = placeCheckOf(path);
  // `fs.watch` would miss the move of a parent directory.
  const timer = setInterval(() => {
    const error = check();
    if (error === null) return;
    clearInterval(timer);
    onReplaced(error);
  }, WATCH_INTERVAL_MS).unref();
  const close = (): void => {
    clearInterval(timer);
    if (descriptor !== undefined) closeSync(descriptor);
    descriptor = undefined;
  };
  return { check, close };
}
