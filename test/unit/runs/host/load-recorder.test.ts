import { expect, test } from 'vitest';
import { recordLoad } from '#runs/host/load-recorder.ts';

test.each([
  { why: 'almost no idle time', busyMs: 950, idleMs: 50, periods: [['saturated', { from: 1 }]] },
  { why: 'one of four processors is idle', busyMs: 750, idleMs: 250, periods: [] },
  { why: 'the system reports no processors', busyMs: 0, idleMs: 0, periods: [] },
])('the load since the last sample: $why', ({ busyMs, idleMs, periods }) => {
  const recorded: unknown[] = [];
  let sample = { at: 1, busyMs: 0, idleMs: 9_000 };
  const judge = recordLoad(
    (...period) =>
      () =>
        recorded.push(period),
    () => sample,
  );
  sample = { at: 5_000, busyMs, idleMs: 9_000 + idleMs };
  judge();
  expect(recorded).toEqual(periods);
});
