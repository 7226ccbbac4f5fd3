import { expect, test } from 'vitest';
import { expectedGain, inherit, NO_SUITES, suiteOf, suiteToTry } from '#work/merge-queue/test-suites.ts';

const tasks = (...all: readonly Readonly<Record<string, number>>[]) => all.map((one) => new Map(Object.entries(one)));
const KNOWN = { counted: ['unit'], uncounted: ['e2e'] };

test.each([
  { why: 'a directory below the tests', path: 'test/e2e/cli/run.test.ts', suite: 'test/e2e/**/*.test.ts' },
  { why: 'the ending of a name', path: 'test/unit/a.slow.test.ts', suite: 'test/unit/**/*.slow.test.ts' },
  { why: 'the top of the tests of a package', path: 'api/tests/test_a.py', suite: 'api/tests/*.py' },
  { why: 'only the ending, beside the source', path: 'src/cart/sum.e2e.ts', suite: '**/*.e2e.ts' },
])('a suite is given by $why', ({ path, suite }) => {
  expect(suiteOf(path)).toBe(suite);
});

test.each([
  { why: 'has the tests of unknown suites', declared: tasks({ unit: 1 }, { other: 2 }), gain: 3 },
  { why: 'lacks those that verify does not count', declared: tasks({ unit: 1, e2e: 2 }), gain: 1 },
  { why: 'is not lowered by a task that removes tests', declared: tasks({ unit: 2 }, { unit: -2 }), gain: 2 },
  { why: 'is not lowered by a move out of verify', declared: tasks({ unit: 1 }, { unit: -1, e2e: 1 }), gain: 1 },
])('the expected gain $why', ({ declared, gain }) => {
  expect(expectedGain(declared, KNOWN)).toBe(gain);
});

test.each([
  { why: 'stays so while that explains the count', gain: 1, uncounted: ['e2e'] },
  { why: 'is unknown after a surplus, since verify may run it now', gain: 2, uncounted: [] },
  { why: 'is unknown after a shortfall, which may hide a surplus', gain: 0, uncounted: [] },
])('an uncounted suite $why', ({ gain, uncounted }) => {
  expect(inherit(KNOWN, tasks({ unit: 1 }, { e2e: 1 }), gain)).toEqual({ counted: ['unit'], uncounted });
});

test.each([
  { why: 'the one that explains the count', known: NO_SUITES, gain: 3, suite: 'e2e' },
  { why: 'none if all new tests pass', known: NO_SUITES, gain: 5, suite: undefined },
  { why: 'none that is known', known: KNOWN, gain: 0, suite: undefined },
])('the suite to try is $why', ({ gain, known, suite }) => {
  expect(suiteToTry(known, tasks({ unit: 3 }, { e2e: 2 }), gain)).toBe(suite);
});
