/** Executes the retry policy for external services (`base/errors/retry.ts`). */

import { messageOf, reworded, type SwarmError } from '../errors/errors.ts';
import { nextRetry, RETRY_POLICY, type RetryDecision, type RetryPolicy } from '../errors/retry.ts';
import { durationText } from '../values/duration.ts';
import type { Millis } from '../values/ids.ts';
import { sleep } from './abortable-wait.ts';

/** The result of one attempt. A permanent failure is thrown instead. */
export type Attempted<T> =
  | { readonly kind: 'done'; readonly value: T }
  | {
      readonly kind: 'transient';
      readonly error: SwarmError;
      /** The delay that the service requested. */
      readonly requestedMs?: Millis | undefined;
    };

/** The time after which no retry starts because the caller exits. It may be set while a request waits for its retry. */
export class ShutdownDeadline {
  readonly #listeners = new Set<() => void>();
  #at = Number.POSITIVE_INFINITY;

  /** A time of `performance.now()`; infinite until it is set. */
  get at(): Millis {
    return this.#at;
  }

  setIn(ms: Millis): void {
    this.#at = performance.now() + ms;
    for (const listener of this.#listeners) listener();
  }

  /** Returns a function that removes the listener. */
  onSet(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }
}

export interface RetryOptions {
  /** Default: `RETRY_POLICY`. */
  readonly policy?: RetryPolicy;
  /** Ends the current delay and prevents further attempts. It does not interrupt an attempt. */
  readonly signal?: AbortSignal;
  /** A delay that would outlast it is not started, or ends as soon as it is set. */
  readonly deadline?: ShutdownDeadline;
  /** Called before each delay, with a line that states the cause and the delay. */
  readonly onRetry?: (line: string) => void;
  /** Default: `sleep`. */
  readonly wait?: (ms: Millis, signal?: AbortSignal) => Promise<void>;
  /** Default: `Math.random`. */
  readonly random?: () => number;
}

/**
 * Calls `attempt`, with the number of failures so far, until it is done or the policy gives up.
 *
 * @throws what `attempt` throws; or the last transient error, with the reason for giving up in its message.
 */
export async function retrying<T>(
  attempt: (failures: number) => Promise<Attempted<T>>,
  { deadline, onRetry, policy = RETRY_POLICY, random = Math.random, signal, wait = sleep }: RetryOptions = {},
): Promise<T> {
  let elapsedMs = 0;
  for (let failures = 1; ; failures += 1) {
    const startedAt = performance.now();
    const result = await attempt(failures - 1);
    if (result.kind === 'done') return result.value;
    const failedAt = performance.now();
    elapsedMs += failedAt - startedAt;
    const { error, requestedMs } = result;
    const state = { failures, elapsedMs, requestedMs, random: random() };
    const decide = (): RetryDecision =>
      nextRetry(policy, { ...state, shutdownInMs: deadline && deadline.at - failedAt });
    const next = decide();
    if (next.kind === 'give-up') throw finalError(error, next.reason);
    if (!signal?.aborted) {
      onRetry?.(`${error.message}; retrying in ${durationText(next.delayMs)}`);
      const revised = await waitUnlessFutile((stop) => wait(next.delayMs, stop), { deadline, decide, signal });
      if (revised.kind === 'give-up') throw finalError(error, revised.reason);
    }
    if (signal?.aborted) throw finalError(error, 'stopped before the next attempt');
    elapsedMs += next.delayMs;
  }
}

/** Waits, unless a deadline that is set meanwhile changes the decision. Returns the decision that then applies. */
async function waitUnlessFutile(
  wait: (signal: AbortSignal) => Promise<void>,
  {
    deadline,
    decide,
    signal,
  }: {
    readonly deadline: ShutdownDeadline | undefined;
    decide(): RetryDecision;
    readonly signal: AbortSignal | undefined;
  },
): Promise<RetryDecision> {
  const futile = new AbortController();
  const stopListening = deadline?.onSet(() => {
    if (decide().kind === 'give-up') futile.abort();
  });
  try {
    await wait(AbortSignal.any([futile.signal, ...(signal === undefined ? [] : [signal])]));
  } finally {
    stopListening?.();
  }
  return decide();
}

function finalError(error: SwarmError, reason: string): SwarmError {
  return reworded(error, `${error.message} (${reason})`);
}

/**
 * The delay that a `Retry-After` header requests, as seconds or as an HTTP date (RFC 9110 §10.2.3). A date in the past
 * is 0; a missing or invalid header is undefined. `now`: wall clock in ms.
 */
export function retryAfterMs(header: string | null | undefined, now: Millis): Millis | undefined {
  const text = header?.trim() ?? '';
  if (/^\d{1,15}(?:\.\d+)?$/.test(text)) return Math.ceil(Number(text) * 1_000);
  // `Date.parse` accepts almost anything, and would read the obsolete asctime format, which has no zone, as local time.
  if (!/^(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun).* \d\d:\d\d:\d\d /.test(text)) return undefined;
  const at = Date.parse(/:\d\d \d{4}$/.test(text) ? `${text} GMT` : text);
  return Number.isNaN(at) ? undefined : Math.max(0, at - now);
}

/** Why an HTTP request failed. `fetch` reports it in `cause`, and a host with several addresses in `errors`. */
export function requestFailureOf(error: unknown): string {
  if (error instanceof AggregateError) return requestFailureOf(error.errors[0]);
  if (!(error instanceof Error)) return messageOf(error);
  if (error.name === 'TimeoutError') return 'the request timed out';
  return error.cause === undefined ? error.message.trim() : requestFailureOf(error.cause);
}
