import type { Millis } from '../protocol/ids.ts';

/** Maximum time that one sleep of the machine counts. */
const STEP_MS: Millis = 5_000;

/**
 * Calls back once the machine has been awake for `ms`, so that running work does not time out by a sleep: timers on macOS
 * include that time, those on Linux do not. The returned function cancels.
 */
export function afterAwake(ms: Millis, callback: () => void): () => void {
  let leftMs = ms;
  let timer: NodeJS.Timeout;
  const wait = (): void => {
    const begun = performance.now();
    const end = (): void => {
      leftMs -= Math.min(performance.now() - begun, STEP_MS);
      if (leftMs <= 0) callback();
      else wait();
    };
    timer = setTimeout(end, Math.min(leftMs, STEP_MS));
  };
  wait();
  return () => clearTimeout(timer);
}
