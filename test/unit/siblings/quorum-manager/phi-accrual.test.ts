import { describe, expect, test } from 'vitest';
import { PhiAccrual } from '#siblings/quorum-manager/phi-accrual.ts';

/** A detector after heartbeats at these intervals, and the time of the last one. */
function observed(intervals: readonly number[]): { readonly detector: PhiAccrual; readonly at: number } {
  const detector = new PhiAccrual(100);
  let at = 1_000;
  detector.heartbeat(at);
  for (const interval of intervals) {
    at += interval;
    detector.heartbeat(at);
  }
  return { detector, at };
}

const regular = Array.from({ length: 50 }, () => 100);
const irregular = Array.from({ length: 50 }, (_, index) => (index % 2 === 0 ? 20 : 380));

describe('the φ accrual failure detector', () => {
  test.each([
    { why: 'no heartbeat yet', intervals: [], silence: 0, least: 0, most: 0.4 },
    { why: 'before the next heartbeat is due', intervals: regular, silence: 50, least: 0, most: 0.2 },
    {
      why: 'when half of the heartbeats would have arrived',
      intervals: regular,
      silence: 100,
      least: 0.3,
      most: 0.31,
    },
    { why: 'one heartbeat is missing', intervals: regular, silence: 200, least: 1, most: 2 },
    { why: 'a pause of a busy machine', intervals: regular, silence: 350, least: 5, most: 8 },
    { why: 'four heartbeats are missing', intervals: regular, silence: 500, least: 8, most: 25 },
    {
      why: 'four are missing, but the intervals are irregular',
      intervals: irregular,
      silence: 500,
      least: 0.5,
      most: 3,
    },
    { why: 'beyond the range of a double', intervals: regular, silence: 1e9, least: 300, most: 300 },
  ])('$why', ({ intervals, least, most, silence }) => {
    const phi = observed(intervals).detector.phiAfter(silence);
    expect(phi).toBeGreaterThanOrEqual(least);
    expect(phi).toBeLessThanOrEqual(most);
  });

  test('never falls during a silence', () => {
    const { detector } = observed(irregular);
    const seen = Array.from({ length: 400 }, (_, step) => detector.phiAfter(10 * step));
    expect(seen).toEqual([...seen].sort((a, b) => a - b));
  });

  test('ignores duplicates and older heartbeats', () => {
    const { at, detector } = observed(regular);
    const before = detector.phiAfter(300);
    detector.heartbeat(at);
    detector.heartbeat(at - 50);
    expect(detector.phiAfter(300)).toBe(before);
  });

  test('forgets intervals of a thousand heartbeats ago', () => {
    const { detector } = observed([...irregular, ...Array.from({ length: 1_000 }, () => 100)]);
    expect(detector.phiAfter(250)).toBeCloseTo(observed(regular).detector.phiAfter(250), 6);
  });
});
