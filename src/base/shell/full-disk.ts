/** Tells whether a program has failed because a disk is full. */
import { statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { isSystemError, SwarmError } from '../errors/errors.ts';

/** The texts of the C library, Node and git. Not `ENOSPC` alone, which also means too many file watchers. */
export const NO_SPACE = /no space left on device|dis[kc] quota exceeded|out of diskspace/i;

const MIN_FREE_BYTES = 2 ** 20;
/** A program that has run out of space may have deleted this much before it ended. */
const CLEANED_UP_BYTES = 2 ** 28;

/**
 * The error DISK_FULL if the disk of one of the directories, or of temporary files, is full. `output` is that of a program
 * that has failed. It does not decide alone, because a test may print anything.
 */
export function fullDiskError(directories: readonly string[], output = ''): SwarmError | undefined {
  const neededBytes = NO_SPACE.test(output) ? CLEANED_UP_BYTES : MIN_FREE_BYTES;
  const full = [...directories, tmpdir()].find((directory) => freeBytesIn(directory) < neededBytes);
  if (full === undefined) return undefined;
  return new SwarmError('DISK_FULL', `the disk containing ${full} is full; free disk space`);
}

/** Infinite if it is unknown, and 0 without a free inode. */
function freeBytesIn(directory: string): number {
  try {
    const { bavail, blocks, bsize, ffree, files } = statfsSync(directory);
    if (blocks === 0) return Infinity;
    return files > 0 && ffree === 0 ? 0 : bavail * bsize;
  } catch (error) {
    if (isSystemError(error)) return Infinity;
    throw error;
  }
}
