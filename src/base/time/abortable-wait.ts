/** Waits that an `AbortSignal` ends. */
import type { Millis } from '../values/ids.ts';
import { pause, systemClock } from './clock.ts';

/** Resolves after `ms`, or as soon as `signal` is aborted. */
export function sleep(ms: Millis, signal?: AbortSignal): Promise<void> {
  return pause(systemClock, ms, signal);
}

/** Once `until` is aborted, this stops listening and never resolves. */
export function whenAborted(signal: AbortSignal, until?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener('abort', () => resolve(), { once: true, ...(until && { signal: until }) });
  });
}
