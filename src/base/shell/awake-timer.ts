import type { Millis } from '../values/ids.ts';

/** Timer step, and so the most that one suspension of the machine counts towards a timeout. */
const STEP_MS: Millis = 5_000;

/**
 * Calls back once the machine has been awake for `ms`, so that suspending it does not time out running work: timers on macOS
 * include that time, those on Linux do not. The returned function cancels.
 */
export function afterAwake(ms: Millis, callback: () => void): () => void {
  let remainingMs = ms;
  let timer: NodeJS.Timeout;
  const wait = (): void => {
    const startedAt = performance.now();
    const end = (): void => {
      remainingMs -= Math.min(performance.now() - startedAt, STEP_MS);
      if (remainingMs <= 0) callback();
      else wait();
    };
    timer = setTimeout(end, Math.min(remainingMs, STEP_MS));
  };
  wait();
  return () => clearTimeout(timer);
}
