/** Tells from metadata alone whether a file has changed. A program can set the modification time, but not the change time. */
import { constants, lstatSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { chmodSync } from './files.ts';
import { statsOf } from './restricted-paths.ts';

/** Some file systems store whole seconds. */
const MAX_TICK_MS = 1100;
const POLL_MS = 2;

/**
 * A value that changes when a file or symbolic link is written, replaced, renamed or linked, or gets another mode, but not
 * when its directory is renamed. That of a directory covers only its mode and owner. Undefined if `path` is inaccessible.
 *
 * It is reliable only after `settleStamps`.
 */
export function stampOf(path: Buffer | string): string | undefined {
  const stats = statsOf(path);
  if (stats === undefined) return undefined;
  const { ctimeMs, gid, ino, mode, size, uid } = stats;
  return stats.isDirectory() ? `${mode}:${uid}:${gid}` : `${mode}:${ino}:${size}:${ctimeMs}`;
}

/**
 * Waits for the next tick of the clock of `directory`'s file system, because two changes in one tick get the same time.
 *
 * @returns false if the file system has no change times, so that stamps prove nothing.
 */
export async function settleStamps(directory: string): Promise<boolean> {
  const readClock = (): number => {
    // A file system may skip a chmod that changes nothing. A new file would not do: it has a time even without change times.
    const { mode } = lstatSync(directory);
    chmodSync(directory, mode ^ constants.S_IROTH);
    chmodSync(directory, mode);
    return lstatSync(directory).ctimeMs;
  };
  const start = readClock();
  for (let waitedMs = 0; waitedMs < MAX_TICK_MS; waitedMs += POLL_MS) {
    if (readClock() > start) return true;
    await sleep(POLL_MS);
  }
  return false;
}
