import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { threadId } from 'node:worker_threads';
import { ifMissing, ifSystemError, isCode, orElse, SwarmError } from '#base/errors/errors.ts';
import { parseStored } from '#base/protocol/stored-format.ts';
import { linkSync, rmSync, truncateSync, utimesSync, writeFileSync } from '#base/shell/files.ts';
import { processStart } from '#base/shell/processes.ts';
import type { Millis } from '#base/values/ids.ts';

interface Holder {
  readonly pid: number;
  /** Start time of the process, so that a reused pid is not mistaken for the holder. */
  readonly begun: string;
  /** If set, the lock expires this long after the last modification of its file. */
  readonly ttlMs?: Millis;
}

/** Locks are numbered; only the highest one counts. */
const LOCK_NAME = /^lock-(\d{1,15})$/;

/**
 * Locks a folder for this process. A lock whose process has ended is taken over.
 *
 * A process locks the folder by creating the next number, which only one can. The highest lock file is never deleted,
 * so a process with an outdated view finds a higher number than its own, and fails. A released lock remains as an
 * empty file.
 *
 * @param ttlMs lets other processes take the lock over when this one has been paused for so long. The holder is not
 *   notified, so this suits only locks whose loss corrupts nothing.
 * @returns a function that releases the lock.
 * @throws SwarmError DATA_LOCKED naming the pid that holds it.
 */
export function lockFolder(folder: string, ttlMs?: Millis): () => void {
  const draft = join(folder, `lock-draft-${process.pid}-${threadId}`);
  const own: Holder = { pid: process.pid, begun: processStart(process.pid) ?? '', ...(ttlMs && { ttlMs }) };
  writeFileSync(draft, JSON.stringify(own), { mode: 0o600 });
  try {
    for (;;) {
      const highest = highestLock(folder);
      const holder = readHolder(folder, highest);
      if (holder !== undefined) throw locked(folder, holder.pid);
      const number = highest + 1;
      // Linking is atomic, so a lock file never exists without its content.
      if (!tryLink(draft, lockPath(folder, number))) continue;
      if (highestLock(folder) === number) {
        removeLocksBelow(folder, number);
        return hold(lockPath(folder, number), own);
      }
      rmSync(lockPath(folder, number), { force: true });
    }
  } finally {
    rmSync(draft, { force: true });
  }
}

/** Pid of the live process that holds the lock; undefined if there is none. */
export function holderOf(folder: string): number | undefined {
  return existsSync(folder) ? readHolder(folder, highestLock(folder))?.pid : undefined;
}

/** Pid of the process that ended without releasing the lock; undefined if there is none. */
export function abandonedBy(folder: string): number | undefined {
  if (holdOf(folder) !== 'abandoned') return undefined;
  return lastHolder(folder, highestLock(folder))?.pid;
}

/** Removes the locks that came with a copy of a folder; their holders use the original. */
export function forgetLocks(folder: string): void {
  if (existsSync(folder)) removeLocksBelow(folder, Number.POSITIVE_INFINITY);
}

/** Releases all locks below a folder that their holders have lost. The numbers stay, so that no copied lock is higher. */
export function releaseAllLocks(folder: string): void {
  for (const path of readdirSync(folder, { encoding: 'utf8', recursive: true }).map((name) => join(folder, name)))
    if (LOCK_NAME.test(basename(path)) && statSync(path).isFile()) truncateSync(path);
}

/** `abandoned`: the holder ended without releasing it; `given-back`: released, or never locked. */
export type Hold = 'held' | 'abandoned' | 'given-back';

/** The state of a folder's lock. */
export function holdOf(folder: string): Hold {
  if (holderOf(folder) !== undefined) return 'held';
  if (!existsSync(folder)) return 'given-back';
  const last = lockPath(folder, highestLock(folder));
  return existsSync(last) && statSync(last).size > 0 ? 'abandoned' : 'given-back';
}

function lockPath(folder: string, number: number): string {
  return join(folder, `lock-${number}`);
}

function lockNumbers(folder: string): readonly number[] {
  return readdirSync(folder).flatMap((name) => {
    const number = LOCK_NAME.exec(name)?.[1];
    return number === undefined ? [] : [Number(number)];
  });
}

/** 0 when there is none. */
function highestLock(folder: string): number {
  return Math.max(0, ...lockNumbers(folder));
}

function removeLocksBelow(folder: string, number: number): void {
  for (const older of lockNumbers(folder)) {
    if (older < number) rmSync(lockPath(folder, older), { force: true });
  }
}

/** Renews a lock that expires, until the returned function releases it. */
function hold(lock: string, holder: Holder): () => void {
  const { ttlMs } = holder;
  const heartbeat = ttlMs === undefined ? undefined : setInterval(() => renew(lock), ttlMs / 10).unref();
  return () => {
    clearInterval(heartbeat);
    giveBack(lock, holder);
  };
}

function renew(lock: string): void {
  // After an error, another process has taken the lock over, or will.
  orElse(() => utimesSync(lock, new Date(), new Date()), ifSystemError);
}

function giveBack(lock: string, holder: Holder): void {
  // The folder may have been deleted, and another process may have locked a new one in its place.
  if (existsSync(lock) && orElse(() => readFileSync(lock, 'utf8'), ifMissing) === JSON.stringify(holder))
    truncateSync(lock);
}

function tryLink(from: string, to: string): boolean {
  try {
    linkSync(from, to);
    return true;
  } catch (error) {
    if (isCode(error, 'EEXIST')) return false;
    throw error;
  }
}

/** The holder of lock `number` if its process is alive and the lock has not expired. */
function readHolder(folder: string, number: number): Holder | undefined {
  const holder = lastHolder(folder, number);
  if (holder === undefined || !isAlive(holder)) return undefined;
  if (holder.ttlMs === undefined) return holder;
  const renewedAt = statSync(lockPath(folder, number), { throwIfNoEntry: false })?.mtimeMs ?? 0;
  return Date.now() - renewedAt < holder.ttlMs ? holder : undefined;
}

/** The holder of lock `number`, alive or not, unless it was released. */
function lastHolder(folder: string, number: number): Holder | undefined {
  try {
    const path = lockPath(folder, number);
    return (parseStored(path, readFileSync(path, 'utf8')) as Holder | null) ?? undefined;
  } catch (error) {
    // Released, deleted by a later holder, or emptied by a power failure.
    if (error instanceof SyntaxError || isCode(error, 'ENOENT')) return undefined;
    throw error;
  }
}

function isAlive({ pid, begun }: Holder): boolean {
  try {
    process.kill(pid, 0);
  } catch (error) {
    // EPERM: the process exists and belongs to another user.
    if (!isCode(error, 'EPERM')) return false;
  }
  const start = processStart(pid);
  if (start === undefined || start === begun) return start === begun;
  // Only the pid can be compared: no start time is known, or release 0.1 took the lock on macOS, without one.
  return start === '' || (begun === '' && process.platform !== 'linux');
}

function locked(folder: string, pid: number): SwarmError {
  return new SwarmError(
    'DATA_LOCKED',
    `${folder} is in use by process ${pid}; stop it first, or use a different directory`,
    {
      folder,
      pid,
    },
  );
}
