import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { hasCode, SwarmError } from '#base/errors/errors.ts';
import { mkdirSync } from '#base/shell/files.ts';
import { trustFolder } from '#base/state/user-folder.ts';
import type { Millis } from '#base/values/ids.ts';
import { lockFolder } from '#consensus/storage/folder-lock.ts';

const FIRST_WAIT_MS = 20;
const MAX_WAIT_MS = 250;
/** How long a lock stays valid without a heartbeat: long enough for a busy event loop, and shorter than the default lease. */
const HEARTBEAT_TTL_MS = 10_000;

interface LockOptions {
  readonly signal?: AbortSignal | undefined;
  /** Default: no timeout. */
  readonly timeoutMs?: Millis;
  /** If true, others take the lock over when this process has been paused for `HEARTBEAT_TTL_MS`. */
  readonly hasHeartbeat?: boolean;
  /** The longest pause between two tries. Default: `MAX_WAIT_MS`. */
  readonly maxPauseMs?: Millis;
  /** Called once if no directory is free. */
  onWait?(): void;
  /** Called after each try that finds no free directory, with the time since the first one. */
  onRetry?(waitedMs: Millis): Promise<void>;
  /** Whether a directory may be locked now. Asked before each try. Default: always. */
  isAllowed?(folder: string): boolean;
}

/**
 * Locks the first free directory in `folders`, waiting until one is free. A lock held by a dead process counts as
 * free.
 *
 * @returns a function that releases the lock.
 * @throws SwarmError STOPPED after `signal`; DATA_LOCKED with the pid of the other process after `timeoutMs`.
 */
export async function lockOneOf(folders: readonly string[], options: LockOptions = {}): Promise<() => void> {
  const { isAllowed = () => true, maxPauseMs = MAX_WAIT_MS, signal, timeoutMs = Number.POSITIVE_INFINITY } = options;
  const startedAt = performance.now();
  for (let waitMs = FIRST_WAIT_MS; ; waitMs = Math.min(waitMs * 2, maxPauseMs)) {
    if (signal?.aborted)
      throw new SwarmError('STOPPED', 'interrupted while waiting for a lock held by another process');
    const isTimedOut = performance.now() - startedAt >= timeoutMs;
    const release = lockFirst(
      folders.filter(isAllowed),
      isTimedOut,
      options.hasHeartbeat ? HEARTBEAT_TTL_MS : undefined,
    );
    if (release !== undefined) return release;
    if (waitMs === FIRST_WAIT_MS) options.onWait?.();
    await options.onRetry?.(performance.now() - startedAt);
    // An aborted wait ends at the check above.
    await delay(waitMs, undefined, signal === undefined ? {} : { signal }).catch(() => undefined);
  }
}

/**
 * Tries once to lock the first free directory, and returns the function that releases it. If all are in use, returns
 * undefined, or throws with `isLast`.
 */
function lockFirst(folders: readonly string[], isLast: boolean, ttlMs: Millis | undefined): (() => void) | undefined {
  for (const [at, folder] of folders.entries()) {
    try {
      mkdirSync(folder, { recursive: true, mode: 0o700 });
      return lockFolder(folder, ttlMs);
    } catch (error) {
      if (!hasCode(error, 'DATA_LOCKED') || (isLast && at === folders.length - 1)) throw error;
    }
  }
  return undefined;
}

/** A directory that all processes of this user on this machine share. */
export function machineFolder(name: string): string {
  return join(trustFolder(process.env), 'worktrees', name);
}
