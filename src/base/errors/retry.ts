/** The retry policy for external services. `base/time/service-retry.ts` executes it. */
import { durationText } from '../values/duration.ts';
import type { Millis } from '../values/ids.ts';
import { counted } from '../values/text.ts';
import type { ErrorKind } from './errors.ts';

export interface RetryPolicy {
  /** The first delay. No delay is shorter, whatever the service requests. */
  readonly floorMs: Millis;
  /** The longest delay, unless the service requests a longer one. */
  readonly capMs: Millis;
  /** Including the first attempt. */
  readonly maxAttempts: number;
  /** No attempt starts later than this after the first one. */
  readonly totalMs: Millis;
}

export const RETRY_POLICY: RetryPolicy = { floorMs: 1_000, capMs: 60_000, maxAttempts: 5, totalMs: 180_000 };

/** The largest fraction that jitter adds to a delay. */
const JITTER = 0.5;

/**
 * The delay after `failures` consecutive failures (at least 1). It doubles from the floor up to the cap, and `random`,
 * in [0, 1), adds up to half, so that processes that failed together do not retry together.
 */
export function retryDelayMs(policy: Pick<RetryPolicy, 'capMs' | 'floorMs'>, failures: number, random: number): Millis {
  // The base stays below the cap, so that the jitter also applies to the longest delays.
  const baseMs = Math.min(policy.capMs / (1 + JITTER), policy.floorMs * 2 ** (failures - 1));
  return Math.max(policy.floorMs, Math.round(baseMs * (1 + JITTER * random)));
}

export interface RetryState {
  /** The number of attempts so far, all of which failed. */
  readonly failures: number;
  /** The time since the start of the first attempt. */
  readonly elapsedMs: Millis;
  /** The delay that the service requested, if any. */
  readonly requestedMs?: Millis | undefined;
  /** The time after which no attempt starts because the caller exits, if that is known. */
  readonly shutdownInMs?: Millis | undefined;
  /** A random number in [0, 1). */
  readonly random: number;
}

export type RetryDecision =
  { readonly kind: 'retry'; readonly delayMs: Millis } | { readonly kind: 'give-up'; readonly reason: string };

/** Decides what follows a transient failure. A requested delay can lengthen the backoff, but never shortens it. */
export function nextRetry(
  policy: RetryPolicy,
  { elapsedMs, failures, random, requestedMs = 0, shutdownInMs = Number.POSITIVE_INFINITY }: RetryState,
): RetryDecision {
  const isShutdownFirst = shutdownInMs < policy.totalMs - elapsedMs;
  const remainingMs = isShutdownFirst ? shutdownInMs : policy.totalMs - elapsedMs;
  if (requestedMs > Math.max(0, remainingMs)) {
    const limit = isShutdownFirst
      ? 'the time left before shutdown'
      : `the retry limit of ${durationText(policy.totalMs)}`;
    return { kind: 'give-up', reason: `a wait of ${durationText(requestedMs)} is required, which exceeds ${limit}` };
  }
  const backoffMs = retryDelayMs(policy, failures, random);
  if (failures >= policy.maxAttempts || backoffMs > remainingMs) {
    const attempts = counted(failures, 'attempt');
    return { kind: 'give-up', reason: `gave up after ${attempts} in ${durationText(elapsedMs)}` };
  }
  const jitteredMs = Math.min(remainingMs, requestedMs + policy.floorMs * JITTER * random);
  return { kind: 'retry', delayMs: Math.round(Math.max(backoffMs, jitteredMs)) };
}

/** Whether the same request may succeed later: 408, 429, and 5xx except those for unsupported features. RFC 9110 §15 */
export function isTransientStatus(status: number): boolean {
  return status === 408 || status === 429 || (status >= 500 && status <= 599 && status !== 501 && status !== 505);
}

/** Codes of Node.js and of its `fetch`. Certificate errors and invalid requests are permanent. */
const CONNECTION_ERRORS: ReadonlySet<unknown> = new Set([
  'EAI_AGAIN',
  'ECONNABORTED',
  'ECONNREFUSED',
  'ECONNRESET',
  'EHOSTDOWN',
  'EHOSTUNREACH',
  'ENETDOWN',
  'ENETUNREACH',
  'ENOTFOUND',
  'EPIPE',
  'ETIMEDOUT',
  'UND_ERR_BODY_TIMEOUT',
  'UND_ERR_CONNECT_TIMEOUT',
  'UND_ERR_HEADERS_TIMEOUT',
  'UND_ERR_SOCKET',
]);

/** Whether `error`, or one of its causes, is a failed or interrupted connection or a timeout. */
export function isConnectionError(error: unknown): boolean {
  if (typeof error !== 'object' || error === null) return false;
  const { cause, code, name } = error as { readonly cause?: unknown; readonly code?: unknown; readonly name?: unknown };
  return name === 'TimeoutError' || CONNECTION_ERRORS.has(code) || isConnectionError(cause);
}

/** The kind of the error for an HTTP status that is not a success. */
export function kindOfStatus(status: number): ErrorKind {
  if (status === 429) return 'rate-limit';
  return isTransientStatus(status) ? 'unavailable' : 'service';
}
