/**
 * The time by which a command must have ended, and when each part of its work stops.
 *
 * ```
 * start ── planning, coders ──┬── goal check, delivery ──┬── shutdown ── end
 *                        reserve time                stop time
 * ```
 */

import { durationText } from '#base/values/duration.ts';
import type { Millis } from '#base/values/ids.ts';

/** It is plain data, so that it can be passed to a detached process. */
export interface TimeLimit {
  /** When the command started, as wall clock in ms. */
  readonly startedAt: number;
  readonly durationMs: Millis;
}

/** The reserve is the share that a budget usually keeps. A short limit keeps more, because checks take their time regardless. */
const RESERVED_SHARE = 1 / 4;
const MIN_RESERVE_MS: Millis = 10 * 60_000;
const MAX_RESERVED_SHARE = 1 / 2;
/** The time for the stop of the workers, the report and the notification. */
const SHUTDOWN_MS: Millis = 60_000;
const MAX_SHUTDOWN_SHARE = 1 / 6;
/** The longest delay of a timer, about 25 days. */
const MAX_DELAY_MS: Millis = 2 ** 31 - 1;

/** How long before the end the coders of a backlog stop. */
export function reservedMsOf({ durationMs }: TimeLimit): Millis {
  return Math.ceil(Math.max(durationMs * RESERVED_SHARE, Math.min(MIN_RESERVE_MS, durationMs * MAX_RESERVED_SHARE)));
}

/** When the command must have ended, as wall clock in ms. */
export function endTimeOf({ durationMs, startedAt }: TimeLimit): number {
  return startedAt + durationMs;
}

/** When the coders of a backlog stop, as wall clock in ms. */
export function reserveTimeOf(limit: TimeLimit): number {
  return endTimeOf(limit) - reservedMsOf(limit);
}

/** How long a night may repair the pull requests of earlier ones: half of the time of its coders, so that new work gets the rest. */
export function repairMsOf(limit: TimeLimit): Millis {
  return Math.min(Math.ceil((limit.durationMs - reservedMsOf(limit)) / 2), MAX_DELAY_MS);
}

/** When all work stops, as wall clock in ms. */
export function stopTimeOf(limit: TimeLimit): number {
  return endTimeOf(limit) - Math.ceil(Math.min(SHUTDOWN_MS, limit.durationMs * MAX_SHUTDOWN_SHARE));
}

/** Why work has stopped at `stopTimeOf`. */
export function describeTimeLimit({ durationMs }: TimeLimit): string {
  return `reached the time limit of ${durationText(durationMs)}`;
}

/** A signal that is aborted with `signal`, or else at the time that `timeOf` gives for `limit`. It keeps no process alive. */
export function withinTimeLimit(
  signal: AbortSignal | undefined,
  limit: TimeLimit | undefined,
  timeOf: (limit: TimeLimit) => number = stopTimeOf,
): AbortSignal {
  if (limit === undefined) return signal ?? new AbortController().signal;
  const leftMs = Math.min(timeOf(limit) - Date.now(), MAX_DELAY_MS);
  return AbortSignal.any([...(signal ? [signal] : []), leftMs > 0 ? AbortSignal.timeout(leftMs) : AbortSignal.abort()]);
}
