import { expect, test } from 'vitest';
import { judgeProofs } from '#work/checks/proof/judge-proof.ts';
import { findUnrunTests } from '#work/checks/proof/unrun-tests.ts';

type Names = Partial<Record<'failed' | 'passed' | 'skipped', readonly string[]>>;
type Counts = Partial<Record<'unnamed' | 'unread', number>>;

/** A run with these names, and `unnamed` further tests that have passed, and `unread` ones that have failed. */
function runOf({ failed = [], passed = [], skipped = [], unnamed = 0, unread = 0 }: Names & Counts) {
  const counts = { failed: failed.length + unread, passed: passed.length + unnamed, skipped: skipped.length };
  return {
    counts,
    hasPassed: counts.failed === 0,
    isNamed: unnamed === 0,
    names: { failed, passed, skipped },
    runners: [],
  };
}

/** The tests of an item, each as `PATH: NAME`. A path alone is a fixture, and `: shared` marks changed code outside tests. */
function itemOf(entries: readonly string[], commit: string) {
  const pairs = entries.map((entry) => entry.split(': '));
  const tests = pairs.flatMap(([path, name]) =>
    name ? { path, name, isNew: true, isDoubtful: path.includes('new') } : [],
  );
  return {
    commits: [commit],
    shared: pairs.flatMap(([path, , mark]) => (mark === 'shared' ? path : [])),
    files: [...new Set(pairs.map(([path]) => path))],
    tests,
    texts: ["it('reads the table')"],
  };
}

const [A, B] = ['t/a.test.js: adds', 't/a.test.js: sorts'];
const BOTH = { passed: ['cart > adds', 'cart > sorts'] };

test.each([
  {
    why: 'a failure belongs to the item that has its test',
    items: [[A], [B]],
    result: BOTH,
    without: { failed: ['cart > adds'], passed: ['cart > sorts'] },
    outcomes: 'fail-without pass-without',
  },
  {
    why: 'a runner names only failures, and all are those of another item',
    ...{ items: [[A], [B]], result: { unnamed: 2 }, without: { failed: ['cart > adds'], unnamed: 1 } },
    outcomes: 'fail-without pass-without',
  },
  {
    why: 'a runner names only failures, and one is of no item',
    ...{ items: [[A]], result: { unnamed: 2 }, without: { failed: ['cart > other title'], unnamed: 1 } },
    outcomes: 'inconclusive',
  },
  { why: 'an item has no tests', items: [[]], result: BOTH, without: BOTH, outcomes: 'absent' },
  {
    why: 'one is skipped, and one is not collected',
    items: [[A], [B]],
    result: { skipped: ['adds'], passed: ['old'] },
    without: {},
    outcomes: 'not-run not-run',
  },
  {
    why: 'two items have changed the test that fails',
    items: [[A], [A]],
    result: BOTH,
    without: { failed: ['cart > adds'] },
    outcomes: 'inconclusive inconclusive',
  },
  {
    why: 'the runner stops at its first failure',
    items: [[A], [B]],
    result: BOTH,
    without: { failed: ['cart > adds'] },
    outcomes: 'fail-without inconclusive',
  },
  {
    why: 'the file of two items does not load',
    items: [[A], [B]],
    result: BOTH,
    without: { failed: ['t/a.test.js'] },
    outcomes: 'inconclusive inconclusive',
  },
  {
    why: 'the file of one item does not load',
    items: [[A]],
    result: BOTH,
    without: { failed: ['t/a.test.js'] },
    outcomes: 'fail-without',
  },
  { why: 'the source does not compile', items: [[A]], result: BOTH, without: undefined, outcomes: 'inconclusive' },
  {
    why: 'a fixture may have caused a failure',
    items: [['t/cases.sql']],
    result: BOTH,
    without: { failed: ['cart > adds'], passed: ['cart > sorts'] },
    outcomes: 'inconclusive',
  },
  {
    why: 'nothing fails with a fixture',
    items: [['t/cases.sql']],
    result: BOTH,
    without: BOTH,
    outcomes: 'pass-without',
  },
  {
    why: 'a test of that name fails in another file',
    items: [[A]],
    result: { passed: ['t/a.test.js > adds', 't/b.test.js > adds'] },
    without: { passed: ['t/a.test.js > adds'], failed: ['t/b.test.js > adds'] },
    outcomes: 'pass-without',
  },
  {
    why: 'a table fills the title',
    items: [['t/a.test.js: adds %i and $b']],
    result: { passed: ['adds 1 and 2'] },
    without: { failed: ['adds 1 and 2'] },
    outcomes: 'fail-without',
  },
  {
    why: 'a variable holds the title',
    items: [['t/a.test.js: $why']],
    result: BOTH,
    without: { failed: ['cart > adds'], passed: ['cart > sorts'] },
    outcomes: 'inconclusive',
  },
  {
    why: 'the runner names only failures',
    items: [[A], [B]],
    result: { unnamed: 9 },
    without: { failed: ['adds'], unnamed: 8 },
    outcomes: 'fail-without pass-without',
  },
  {
    why: 'such a runner may have missed a new file',
    items: [['t/new.test.js: adds']],
    base: { unnamed: 9 },
    result: { unnamed: 9 },
    without: { unnamed: 9 },
    outcomes: 'inconclusive',
  },
  {
    why: 'its count shows that it has not',
    items: [['t/new.test.js: adds']],
    base: { unnamed: 8 },
    result: { unnamed: 9 },
    without: { unnamed: 9 },
    outcomes: 'pass-without',
  },
  {
    why: 'pytest',
    items: [['t/test_a.py: test_adds']],
    result: { passed: ['t/test_a.py::TestCart::test_adds[1 2]'] },
    without: { failed: ['t/test_a.py::TestCart::test_adds[1 2]'] },
    outcomes: 'fail-without',
  },
  {
    why: 'unittest',
    items: [['t/test_a.py: test_adds']],
    result: { passed: ['t.test_a.Cart.test_adds'] },
    without: { failed: ['t.test_a.Cart.test_adds'] },
    outcomes: 'fail-without',
  },
  {
    why: 'modules of unittest have equal names',
    items: [['t/test_a.py: test_new'], ['t/test_b.py: test_new'], ['t/test_c.py: test_new']],
    result: { passed: ['t.test_a.T.test_new', 't.test_b.T.test_new'], skipped: ['t.test_c.T.test_new'] },
    without: { failed: ['t.test_a.T.test_new'], passed: ['t.test_b.T.test_new'] },
    outcomes: 'fail-without pass-without not-run',
  },
  {
    why: 'the runner does not tell equal titles apart',
    items: [[A], ['t/b.test.js: adds']],
    result: { passed: ['adds', 'adds'] },
    without: { failed: ['adds'], passed: ['adds'] },
    outcomes: 'inconclusive inconclusive',
  },
  {
    why: 'cargo',
    items: [['src/lib.rs: adds']],
    result: { passed: ['cart > tests::adds'] },
    without: { failed: ['cart > tests::adds'] },
    outcomes: 'fail-without',
  },
  {
    why: 'a subtest of Go',
    items: [['a/a_test.go: no items']],
    result: { passed: ['x.org/m/a > TestAdd/no_items'] },
    without: { failed: ['x.org/m/a > TestAdd/no_items'] },
    outcomes: 'fail-without',
  },
  {
    why: 'packages of Go do not compile',
    items: [['a/a_test.go: TestA'], ['a/b_test.go: TestB'], ['c/c_test.go: TestC']],
    result: { passed: ['m/a > TestA', 'm/a > TestB', 'm/c > TestC'] },
    without: { failed: ['m/a', 'm/c', 'a/b_test.go', 'c/c_test.go'] },
    outcomes: 'inconclusive fail-without fail-without',
  },
  {
    why: 'a row of the table passes, and a failure was not read',
    items: [['t/a.test.js: adds %d']],
    result: { passed: ['adds 1', 'adds 2'] },
    without: { passed: ['adds 1'], unread: 1 },
    outcomes: 'inconclusive',
  },
  {
    why: 'the test passes, and a failure is of no item',
    ...{ items: [[A], [B]], result: BOTH, without: { ...BOTH, failed: ['reads the table'] } },
    outcomes: 'inconclusive inconclusive',
  },
  {
    why: 'the only item has changed the data of an unchanged test',
    ...{ items: [[`${A}: shared`]], result: BOTH, without: { ...BOTH, failed: ['reads the table'] } },
    outcomes: 'fail-without',
  },
  {
    why: 'the only item has changed no data, so another test of its file may be flaky',
    ...{ items: [[A]], result: BOTH, without: { ...BOTH, failed: ['t/a.test.js > reads the table'] } },
    outcomes: 'inconclusive',
  },
  {
    why: 'the test fails with the change too',
    ...{ items: [[A]], result: { failed: ['cart > adds'] }, without: { failed: ['t/a.test.js > cart > adds'] } },
    outcomes: 'inconclusive',
  },
  {
    why: 'a runner has stopped early, and reaches the total only because later items have deleted tests',
    ...{ items: [[A], [B]], hasSameTests: false, result: { unnamed: 2 }, without: { failed: ['adds'], unnamed: 1 } },
    outcomes: 'fail-without inconclusive',
  },
  {
    why: 'a subtest is named after the fixture of the only item',
    ...{ items: [['testdata/empty.txt']], result: BOTH, without: { failed: ['m > TestFiles/empty.txt'] } },
    outcomes: 'fail-without',
  },
  {
    why: 'one item has changed a hook that the test of another may run',
    ...{ items: [[A], [`${B}: shared`]], result: BOTH, without: { failed: ['cart > adds'], passed: ['cart > sorts'] } },
    outcomes: 'inconclusive inconclusive',
  },
  {
    why: 'the whole suite passes, and one of two files is not collected',
    ...{ items: [[A, 't/a.test-d.ts: types']], result: { unnamed: 2 }, without: BOTH },
    outcomes: 'pass-without',
  },
  {
    why: 'the helper of another item may keep a file from loading',
    ...{ items: [[A], ['test/helper.js']], result: BOTH, without: { failed: ['t/a.test.js'] } },
    outcomes: 'inconclusive inconclusive',
  },
  {
    why: 'the pattern of one title matches the test of another item',
    items: [['t/a.test.js: adds %s'], ['t/a.test.js: adds tax']],
    result: { passed: ['adds one', 'adds tax'] },
    without: { passed: ['adds one'], failed: ['adds tax'] },
    outcomes: 'inconclusive inconclusive',
  },
  {
    why: 'the test skips itself without the change',
    ...{ items: [[A]], result: BOTH, without: { passed: ['cart > sorts'], skipped: ['cart > adds'] } },
    outcomes: 'inconclusive',
  },
  {
    why: 'the runner prints the title in an unknown way',
    ...{ items: [[A]], result: { passed: ['cart adds 1'] }, without: { passed: ['cart adds 1'] } },
    outcomes: 'inconclusive',
  },
  ...[
    ['t/a.rs: too_many', 't/a.rs > too_many - should panic'],
    ['tests/cart.rs: adds', 'tests/tests.rs > cart::adds'],
    ['t/a.test.js: cuts  %d > 100', 'cart > cuts 101 > 100'],
    ['t/a.test.js: trims \\t and \\u00a0', 'trims \t and \u00a0'],
  ].map(([own = '', name = '']) => ({
    ...{ why: `the runner says ${name}`, items: [[own]], result: { passed: [name] }, without: { failed: [name] } },
    outcomes: 'fail-without',
  })),
])('$why: $outcomes', ({ base, hasSameTests = true, items, outcomes, without, ...runs }) => {
  const [backlog, result] = [
    new Map(items.map((entries, at) => [`i${at}`, itemOf(entries, `c${at}`)])),
    runOf(runs.result),
  ];
  const unrun = findUnrunTests(backlog, { base: base && runOf(base), result });
  const proofs = judgeProofs(backlog, { hasSameTests, result, unrun, without: without && runOf(without) });
  expect([...proofs.values()].map(({ outcome }) => outcome).join(' ')).toBe(outcomes);
});
