/** An attempt's waits for the reservations of others. */

import { setTimeout as delay } from 'node:timers/promises';
import { hasCode } from '#base/errors/errors.ts';
import type { Millis } from '#base/values/ids.ts';
import { mayMean } from '#domain/machine/glob.ts';
import type { HeldPaths, SwarmTools } from '../../executors/port.ts';

/** The part of a task's lease that a wait needs. */
interface Waiter {
  readonly holder: string;
  readonly signal: AbortSignal;
  reservations(): Promise<readonly HeldPaths[]>;
}

/** Interval for polling the reservations. */
const POLL_INTERVAL_MS = 100;

/**
 * Waits until `path` is free, and reserves it until the task's lease ends. `onWait` is called if
 * another task holds it.
 *
 * @throws SwarmError STALE_FENCE; the reason of the lease's signal.
 */
export async function reserveWhenFree(
  lease: Waiter & { readonly tools: Pick<SwarmTools, 'reserve'> },
  { onWait, path }: { readonly path: string; onWait(): Promise<void> },
): Promise<void> {
  const { signal, tools } = lease;
  const isFree = async (): Promise<boolean> => !(await lease.reservations()).some(({ paths }) => paths.includes(path));
  for (;;) {
    if (!(await isFree())) await onWait();
    await waitUntil(isFree, signal);
    try {
      await tools.reserve([path], 'exclusive');
      return;
    } catch (error) {
      // RESERVED means that another task was first.
      if (!hasCode(error, 'RESERVED')) throw error;
      await delay(POLL_INTERVAL_MS, undefined, { signal });
    }
  }
}

/**
 * Waits until no other instance has reserved any of the listed files, for at most `timeoutMs`. Returns a conflicting
 * reservation if one remains.
 */
export async function waitForFiles(
  lease: Waiter,
  list: () => Promise<readonly string[]>,
  timeoutMs: Millis,
): Promise<HeldPaths | undefined> {
  const deadline = performance.now() + timeoutMs;
  let listed: Promise<readonly string[]> | undefined;
  const find = async (): Promise<HeldPaths | undefined> => {
    const others = (await lease.reservations()).filter(
      ({ holder, mode }) => holder !== lease.holder && mode !== 'shared',
    );
    if (others.length === 0) return undefined;
    listed ??= list();
    const files = await listed;
    return others.find(({ paths }) => paths.some((pattern) => files.some((file) => mayMean(pattern, file))));
  };
  await waitUntil(async () => (await find()) === undefined || performance.now() > deadline, lease.signal);
  return find();
}

async function waitUntil(isTrue: () => Promise<boolean>, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted();
  while (!(await isTrue())) await delay(POLL_INTERVAL_MS, undefined, { signal });
}
