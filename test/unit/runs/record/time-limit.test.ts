import { expect, test } from 'vitest';
import { whenAborted } from '#base/time/abortable-wait.ts';
import { reserveTimeOf, stopTimeOf, withinTimeLimit } from '#runs/record/time-limit.ts';

const MINUTE = 60_000;

test.each([
  { why: 'a long limit keeps a quarter', minutes: 240, reserve: 180, stop: 239 },
  { why: 'a shorter one keeps ten minutes', minutes: 30, reserve: 20, stop: 29 },
  { why: 'coders get at least half', minutes: 3, reserve: 1.5, stop: 2.5 },
])('$why', ({ minutes, reserve, stop }) => {
  const limit = { startedAt: 0, durationMs: minutes * MINUTE };
  expect([reserveTimeOf(limit), stopTimeOf(limit)]).toEqual([reserve * MINUTE, stop * MINUTE]);
});

test('a signal is aborted at once if the time is up, and not by a limit that is too long for a timer', async () => {
  const within = (durationMs: number, startedAt = Date.now()) => withinTimeLimit(undefined, { durationMs, startedAt });
  expect(within(MINUTE, 0).aborted).toBe(true);
  const long = within(2 ** 40);
  await whenAborted(within(20));
  expect(long.aborted).toBe(false);
});
