/** Waits that an `AbortSignal` ends. */
import { setTimeout as delay } from 'node:timers/promises';
import { ifCode } from '../errors/errors.ts';
import type { Millis } from '../values/ids.ts';

/** Resolves after `ms`, or as soon as `signal` is aborted. */
export async function sleep(ms: Millis, signal?: AbortSignal): Promise<void> {
  await delay(ms, undefined, { signal }).catch(ifCode('ABORT_ERR'));
}

/** Once `until` is aborted, this stops listening and never resolves. */
export function whenAborted(signal: AbortSignal, until?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener('abort', () => resolve(), { once: true, ...(until && { signal: until }) });
  });
}
