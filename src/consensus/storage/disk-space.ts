import { statfs } from 'node:fs/promises';
import { isCode, messageOf, SwarmError } from '#base/errors/errors.ts';
import { BUSY_RETRY_AFTER_MS, DISK_RESERVE_BYTES } from '#base/limits/log.ts';
import { present } from '#base/values/present.ts';
import type { OpenWalFile, WalFile } from './wal-file.ts';

/** Space on the file system of a folder. */
export interface Space {
  /** Available to this user. */
  readonly freeBytes: number;
  /** 0 if the file system does not report it. */
  readonly totalBytes: number;
}

export interface SpaceOptions {
  /** Default: statfs(2). */
  readonly measure?: (folder: string) => Promise<Space>;
  /** Interval of checks while space is short, and the minimum interval otherwise. Default 500 ms. */
  readonly intervalMs?: number;
}

/** A small disk gets a smaller reserve, or it could not be used at all. */
const RESERVE_SHARE = 1 / 20;
/** Free space, relative to the reserve, from which commands are accepted again. Prevents switching back and forth. */
const RECOVERY_FACTOR = 1.25;
/** Number of checks while one reserve's worth of data is written. */
const CHECKS_PER_RESERVE = 4;

/**
 * Watches the free space on the disk of a log. Space counts as short while a reserve is left, which votes, elections
 * and pending commands still need.
 *
 * Each check is a system call, so it runs in parallel with writing, after a number of bytes or milliseconds. An idle
 * log is not checked.
 */
export class DiskSpace {
  readonly #folder: string;
  readonly #measure: (folder: string) => Promise<Space>;
  readonly #intervalMs: number;
  #waiting: (() => void)[] = [];
  #reserve = DISK_RESERVE_BYTES;
  #isShort = false;
  #state: 'unused' | 'resting' | 'looking' | 'stopped' = 'unused';
  #checkedAt = 0;
  #writtenBytes = 0;
  #timer: NodeJS.Timeout | undefined;
  #onChanged: (state: 'short' | 'ample') => void = () => undefined;

  constructor({ folder, measure = measureSpace, intervalMs = 500 }: SpaceOptions & { readonly folder: string }) {
    this.#folder = folder;
    this.#measure = measure;
    this.#intervalMs = intervalMs;
  }

  /** Less than the reserve is free. */
  get isShort(): boolean {
    return this.#isShort;
  }

  /** Whether a write may wait for space. False while the log is being opened or closed. */
  get isWatched(): boolean {
    return this.#state === 'resting' || this.#state === 'looking';
  }

  /** Starts watching. Resolves after the first check. */
  async begin(onChanged: (state: 'short' | 'ample') => void): Promise<void> {
    this.#onChanged = onChanged;
    this.#state = 'resting';
    await this.#check();
  }

  /** Counts written data. */
  recordWritten(bytes: number): void {
    this.#writtenBytes += bytes;
    const isDue =
      this.#writtenBytes >= this.#reserve / CHECKS_PER_RESERVE ||
      performance.now() - this.#checkedAt >= this.#intervalMs;
    if (isDue && this.#timer === undefined) void this.#check();
  }

  /** A write failed for lack of space. `tryAgain` is called after the next check, or when watching stops. */
  retryLater(tryAgain: () => void): void {
    this.#waiting.push(tryAgain);
    this.#set('short');
    this.#scheduleCheck();
  }

  /** Stops watching, and releases all waiting writes. */
  stop(): void {
    this.#state = 'stopped';
    clearTimeout(this.#timer);
    this.#tryAgain();
  }

  async #check(): Promise<void> {
    if (this.#state !== 'resting') return;
    this.#state = 'looking';
    // If the check fails, space is assumed to be sufficient; the next write will show.
    const space = await this.#measure(this.#folder).catch(() => undefined);
    if (this.#state !== 'looking') return;
    this.#state = 'resting';
    this.#checkedAt = performance.now();
    this.#writtenBytes = 0;
    // Waiting writes know better than the file system, since this user's quota may be exhausted.
    if (this.#waiting.length === 0) this.#evaluate(space);
    this.#tryAgain();
    this.#scheduleCheck();
  }

  #tryAgain(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const tryAgain of waiting) tryAgain();
  }

  #evaluate(space: Space | undefined): void {
    if (space === undefined || space.totalBytes === 0) return;
    this.#reserve = reserveOf(space);
    const least = this.#reserve * (this.#isShort ? RECOVERY_FACTOR : 1);
    this.#set(space.freeBytes < least ? 'short' : 'ample');
  }

  #set(state: 'short' | 'ample'): void {
    const isShort = state === 'short';
    if (isShort === this.#isShort) return;
    this.#isShort = isShort;
    this.#onChanged(state);
  }

  #scheduleCheck(): void {
    if (!this.#isShort || this.#timer !== undefined || this.#state === 'stopped') return;
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      void this.#check();
    }, this.#intervalMs);
  }
}

/** Free space below which commands are refused. */
export function reserveOf({ totalBytes }: Space): number {
  return Math.min(DISK_RESERVE_BYTES, totalBytes * RESERVE_SHARE);
}

/** statfs(2). @throws errors of the file system. */
export async function measureSpace(folder: string): Promise<Space> {
  const { bavail, blocks, bsize } = await statfs(folder);
  return { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
}

/**
 * Files whose writes wait when the disk is full. A failed write has lost nothing: it was not acknowledged, and the
 * same bytes are written again at the same position. A failed sync is never repeated (ATC'20).
 */
export function retryWhenFull(space: DiskSpace, openFile: OpenWalFile): OpenWalFile {
  const mayWait = (error: unknown): boolean => isDiskFull(error) && space.isWatched;
  return async function openPatiently(path) {
    const file = await openFile(path).catch((error: unknown) => {
      if (mayWait(error)) return undefined;
      throw error;
    });
    if (file === undefined) {
      await new Promise<void>((resolve) => space.retryLater(resolve));
      return openPatiently(path);
    }
    const write: WalFile['write'] = (bytes, position, done) => {
      file.write(bytes, position, (error) => {
        if (mayWait(error)) space.retryLater(() => write(bytes, position, done));
        else done(error);
      });
    };
    const { overwrite } = file;
    if (overwrite === undefined) return { ...file, write };
    return {
      ...file,
      write,
      // Some file systems write replaced bytes to a new place, which may be missing. The group is then written again,
      // and synced through the other descriptor, which reports pages that the failed call has lost.
      overwrite: (bytes, position, done) => {
        overwrite(bytes, position, (error) => {
          if (!mayWait(error)) return done(error);
          write(bytes, position, (again) => (again === null ? file.sync(done) : done(again)));
        });
      },
    };
  };
}

/** No space left on the device, or in this user's quota. */
function isDiskFull(error: unknown): boolean {
  return isCode(error, 'ENOSPC', 'EDQUOT');
}

/** What the user can do about a file system error. */
const ADVICE: Readonly<Record<string, string>> = {
  EACCES: 'Permission denied: change the owner of the directory (chown -R), or run as its owner',
  EDQUOT: 'Disk quota exceeded: free disk space, then restart',
  EIO: 'The disk failed. Check the kernel log and replace the disk; the other members have a copy of the data',
  EMFILE: 'The process has too many open files: raise the limit (ulimit -n)',
  ENFILE: 'The system has too many open files: close some, then restart',
  ENOENT:
    'The directory or one of its files is missing and may have been deleted while the node was running: restore it, or rejoin the swarm',
  ENOSPC: 'The disk is full: free disk space, then restart',
  ENOTDIR: 'A component of the path is not a directory: specify a different directory',
  EPERM: 'Operation not permitted: check the owner, attributes (lsattr) and security policy of the directory',
  EROFS: 'The file system is read-only: remount it read-write (after an error it may need a file system check first)',
  ETIMEDOUT: 'The disk is not responding. Check the kernel log; the other members have a copy of the data',
  ESTALE: 'The file system is no longer available, for example a stale network mount: remount it, then restart',
};

/** A file system error with advice for the user. */
export function diskFailed(folder: string, cause: unknown): SwarmError {
  const errno = cause instanceof Error && 'code' in cause ? String(cause.code) : undefined;
  const advice = ADVICE[errno ?? ''] ?? 'Check the disk (space, permissions, health), then restart';
  const message = `cannot access the data in ${folder}: ${messageOf(cause)}. ${advice}`;
  return new SwarmError(isDiskFull(cause) ? 'DISK_FULL' : 'DISK_FAILED', message, { folder, ...present({ errno }) });
}

/** The error while less than the reserve is free. */
export function diskNearlyFull(folder: string): SwarmError {
  return new SwarmError(
    'DISK_FULL',
    `the disk containing ${folder} is nearly full: new writes are rejected until space is available. Free disk space; no restart is required`,
    { folder, retryAfterMs: BUSY_RETRY_AFTER_MS },
  );
}
