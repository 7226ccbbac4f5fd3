import type { Millis } from '../values/ids.ts';

/** Time, passed in so that a simulator can control it. */
export interface Clock {
  /** Monotonic. Stands still while the machine sleeps. */
  now(): Millis;
  /** How long the machine may have slept so far, in total. Absent: it never sleeps. */
  sleptMs?(): Millis;
  /** Calls back once at or after `at`, on the scale of `now`. Returns a function that cancels the timer. */
  setTimer(at: Millis, callback: () => void): () => void;
  /** Calls back at the end of the event loop turn, after all events that are ready now. */
  defer(callback: () => void): void;
  /** Wall clock in ms since 1970. It advances while the machine sleeps, and users can set it. Absent: the system's. */
  wall?(): Millis;
}

/** What the system says, in milliseconds. */
export interface SystemTime {
  /**
   * Reads the monotonic clock, as `performance.now()` does. libuv reads CLOCK_MONOTONIC on Linux, which stands still
   * while the machine sleeps, and mach_continuous_time on macOS, which does not.
   */
  monotonic(): Millis;
  /** Reads the wall clock, as `Date.now()` does. That clock counts the time asleep, and users can set it. */
  wall(): Millis;
}

/** How often the clocks are compared at least, so that a long gap between two looks means that the process did not run. */
const LOOK_EVERY_MS: Millis = 2_500;

/** A gap between two looks that is a sleep, or a stop of the process. No work of ours holds up the event loop for so long. */
const MIN_GAP_MS: Millis = 5_000;

/** How far the wall clock may jump ahead. The margin of a leader's lease is twice as long by default. */
const MAX_JUMP_MS: Millis = 50;

/**
 * A clock that stands still while the machine sleeps, whatever the system does, and says how long that was.
 *
 * A wall clock that is set forward looks like a sleep, which costs a leader one round of heartbeats and a worker one
 * renewal. One that is set back changes nothing.
 */
export function createClock({ monotonic, wall }: SystemTime): Pick<Required<Clock>, 'now' | 'sleptMs'> {
  let lastMonotonic = monotonic();
  let lastWall = wall();
  /** Time asleep that the monotonic clock has counted. */
  let countedMs = 0;
  let sleptMs = 0;
  const now = (): Millis => {
    const [atMonotonic, atWall] = [monotonic(), wall()];
    const passedMs = atMonotonic - lastMonotonic;
    const jumpMs = atWall - lastWall - passedMs;
    lastMonotonic = atMonotonic;
    lastWall = atWall;
    if (passedMs > MIN_GAP_MS) {
      countedMs += passedMs;
      sleptMs += passedMs;
    }
    if (jumpMs > MAX_JUMP_MS) sleptMs += jumpMs;
    return atMonotonic - countedMs;
  };
  return {
    now,
    sleptMs: () => {
      now();
      return sleptMs;
    },
  };
}

const { now, sleptMs } = createClock({ monotonic: () => performance.now(), wall: () => Date.now() });
setInterval(now, LOOK_EVERY_MS).unref();

/**
 * Time that goes on while the machine sleeps, as CLOCK_BOOTTIME does on Linux: what others measure of this machine's leases.
 * Ahead of it after the wall clock was set forward.
 */
export function bootTimeOf(clock: Clock): Millis {
  return clock.now() + (clock.sleptMs?.() ?? 0);
}

/** The wall clock of the machine, in ms since 1970. */
export function wallTimeOf(clock: Clock): Millis {
  return clock.wall?.() ?? Date.now();
}

/** Calls back every `ms`. Returns a function that ends it. */
export function every(clock: Clock, ms: Millis, callback: () => void): () => void {
  const wait = (): (() => void) =>
    clock.setTimer(clock.now() + ms, () => {
      cancel = wait();
      callback();
    });
  let cancel = wait();
  return () => cancel();
}

/** Resolves after `ms`, or as soon as `signal` is aborted. */
export function pause(clock: Clock, ms: Millis, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted) return resolve();
    const end = (): void => {
      cancel();
      signal?.removeEventListener('abort', end);
      resolve();
    };
    const cancel = clock.setTimer(clock.now() + ms, end);
    signal?.addEventListener('abort', end);
  });
}

/** The longest delay that `setTimeout` accepts, about 25 days. Node replaces a longer one with 1 ms. */
const MAX_TIMEOUT_MS: Millis = 2 ** 31 - 1;

/** The clock of a real process. A turn ends after the event loop has handled its I/O. */
export const systemClock: Required<Clock> = {
  now,
  sleptMs,
  setTimer(at, callback) {
    let timer: NodeJS.Timeout;
    const wait = (ms: Millis): void => {
      timer = ms > MAX_TIMEOUT_MS ? setTimeout(wait, MAX_TIMEOUT_MS, ms - MAX_TIMEOUT_MS) : setTimeout(callback, ms);
    };
    // Node drops fractions, and the callback would find nothing due.
    wait(Math.ceil(Math.max(0, at - now())));
    return () => clearTimeout(timer);
  },
  defer(callback) {
    setImmediate(callback);
  },
  wall: () => Date.now(),
};
