import { expect, test } from 'vitest';
import { isConnectionError, isTransientStatus, nextRetry, RETRY_POLICY, retryDelayMs } from '#base/errors/retry.ts';

test.each([
  { random: 0, delays: [1_000, 2_000, 4_000, 40_000, 40_000] },
  { random: 0.999_999, delays: [1_500, 3_000, 6_000, 60_000, 60_000] },
])('delays double from the floor up to the cap, with jitter $random', ({ delays, random }) => {
  expect([1, 2, 3, 7, 5_000].map((failures) => retryDelayMs(RETRY_POLICY, failures, random))).toEqual(delays);
});

test.each([
  { why: 'a request for no delay gets the floor', state: { requestedMs: 0 }, next: { delayMs: 1_000 } },
  {
    why: 'a request does not shorten the backoff',
    state: { requestedMs: 1_000, failures: 4 },
    next: { delayMs: 8_000 },
  },
  { why: 'a request may exceed the cap', state: { requestedMs: 90_000, random: 0.5 }, next: { delayMs: 90_250 } },
  {
    why: 'a request beyond the total time is named',
    state: { requestedMs: 3_600_000 },
    next: { reason: 'a wait of 1 h is required, which exceeds the retry limit of 3 min' },
  },
  {
    why: 'attempts are bounded',
    state: { failures: 5, elapsedMs: 15_000 },
    next: { reason: 'gave up after 5 attempts in 15 s' },
  },
  { why: 'time is bounded', state: { elapsedMs: 179_500 }, next: { reason: 'gave up after 1 attempt in 3 min' } },
])('$why', ({ next, state }) => {
  expect(nextRetry(RETRY_POLICY, { failures: 1, elapsedMs: 0, random: 0, ...state })).toMatchObject(next);
});

test('only some statuses are transient', () => {
  const statuses = [200, 302, 400, 401, 403, 404, 408, 422, 429, 500, 501, 502, 503, 504, 505, 529];
  expect(statuses.filter(isTransientStatus)).toEqual([408, 429, 500, 502, 503, 504, 529]);
});

test('a failed connection or a timeout is transient, and a rejected certificate is not', () => {
  const causes = [{ code: 'ECONNREFUSED' }, { name: 'TimeoutError' }, { code: 'CERT_HAS_EXPIRED' }, undefined];
  expect(causes.map((cause) => isConnectionError(new Error('failed', { cause })))).toEqual([true, true, false, false]);
});
