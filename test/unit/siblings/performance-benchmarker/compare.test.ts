import { describe, expect, test } from 'vitest';
import { changeOf, compareRuns } from '#siblings/performance-benchmarker/bench.ts';

describe('a change', () => {
  test.each([
    { why: 'clearly apart', before: [10, 11, 12, 10, 11], after: [20, 21, 22, 20, 21], isReal: true },
    { why: 'mixed', before: [10, 12, 14, 16, 18], after: [11, 13, 15, 17, 19], isReal: false },
    { why: 'one outlier is no difference', before: [10, 11, 12, 13, 14], after: [10, 11, 12, 13, 900], isReal: false },
    { why: 'equal', before: [5, 5, 5, 5, 5], after: [5, 5, 5, 5, 5], isReal: false },
    { why: 'four and four, all apart', before: [1, 2, 3, 4], after: [5, 6, 7, 8], isReal: true },
  ])('is real or may be chance: $why', ({ after, before, isReal }) => {
    expect(changeOf(before, after)).toMatchObject({ isReal, interval: [expect.any(Number), expect.any(Number)] });
  });

  test('has the median ratio, within its interval', () => {
    const { interval, percent } = changeOf([10, 10, 10, 10, 10], [11, 12, 12, 12, 13]);
    expect({ interval, percent }).toEqual({ percent: 20, interval: [10, 30] });
  });

  test.each([
    { why: 'three rounds each', before: [1, 2, 3], after: [7, 8, 9] },
    { why: 'one round', before: [1], after: [9] },
    { why: 'no answers before', before: [0, 0, 0, 0, 0], after: [1, 1, 1, 1, 1] },
  ])('cannot be told from too little: $why', ({ after, before }) => {
    expect(changeOf(before, after)).toMatchObject({ interval: null, isReal: false });
  });

  /** Both ways of every possible order of ranks: the test may be wrong in at most 5 % of them. */
  test('is taken for real by chance in at most one of twenty orders', () => {
    const orders = ordersOf(5, 5);
    const wrong = orders.filter((isFirst) => {
      const ranks = isFirst.map((_, at) => at + 1);
      return changeOf(
        ranks.filter((_, at) => isFirst[at]),
        ranks.filter((_, at) => !isFirst[at]),
      ).isReal;
    });
    expect(orders).toHaveLength(252);
    expect(wrong.length / orders.length).toBeGreaterThan(0.01);
    expect(wrong.length / orders.length).toBeLessThanOrEqual(0.05);
  });
});

function ordersOf(first: number, second: number): boolean[][] {
  if (first + second === 0) return [[]];
  return [
    ...(first > 0 ? ordersOf(first - 1, second).map((order) => [true, ...order]) : []),
    ...(second > 0 ? ordersOf(first, second - 1).map((order) => [false, ...order]) : []),
  ];
}

const row = (perSecond: number, p50Ms: number, more: object = {}) => ({
  workload: 'submit',
  inFlight: 64,
  ratePerSecond: null,
  bytes: 256,
  voters: 3,
  tls: false,
  rounds: [1, 2, 3, 4, 5].map((noise) => ({ perSecond: perSecond + noise, p50Ms: p50Ms + noise / 100, p99Ms: 9 })),
  ...more,
});

describe('two results', () => {
  test('are worse by the answers a second, or with a fixed rate by the latency', () => {
    const rate = { inFlight: null, ratePerSecond: 10 };
    const before = { rows: [row(1_000, 5), row(10, 5, rate)] };
    const after = { rows: [row(800, 5), row(10, 8, rate)] };
    const worse = compareRuns(before, after).rows.map(({ worsePercent }) => Math.round(worsePercent));
    expect(worse).toEqual([20, 60]);
    expect(compareRuns(after, before).rows.map(({ worsePercent }) => worsePercent)).toEqual([0, 0]);
  });

  test('are compared where they have the same workload, load, size and swarm', () => {
    const before = { rows: [row(1, 1), row(1, 1, { voters: 5 })] };
    const after = { rows: [row(1, 1, { tls: true }), row(1, 1)] };
    expect(compareRuns(before, after)).toMatchObject({ rows: [{ tls: false, voters: 3 }], unmatched: 2 });
  });
});
