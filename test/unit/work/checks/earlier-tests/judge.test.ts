import { expect, test } from 'vitest';
import { judgeEarlierTests, type Subject, type Trial } from '#work/checks/earlier-tests/judge.ts';

const reason = '"npm test" failed: exit code 1';

function ran(passed: number, failed: readonly string[] = [], output?: string): Trial {
  const counts = { passed, failed: failed.length, skipped: 0 };
  const tests = { counts, runners: ['node:test'], names: { passed: [], failed, skipped: [] }, isNamed: false };
  return { tests, failure: failed.length > 0 || output !== undefined ? { reason, output: output ?? '' } : undefined };
}

const broken = (output: string, cause = reason): Trial => ({ tests: undefined, failure: { reason: cause, output } });
const COVERAGE = 'ERROR: Coverage for lines (80%) does not meet global threshold (90%)';
const empty = ran(0, [], 'No test files found, exiting with code 1');
const unloaded = ran(0, [], 'FAIL a.test.js\nTests  no tests');
const [green, redA, redB] = [ran(2), ran(1, ['a']), ran(1, ['b'])];

/** `trials`: the runs that must happen, in order. */
const ROWS: readonly { why: string; trials: readonly (readonly [Subject, Trial])[]; expected: object }[] = [
  { why: 'they pass', trials: [['earlier', green]], expected: { kind: 'passed' } },
  {
    why: 'a reused setup hides them',
    trials: [
      ['earlier', { ...ran(0), isSetupReused: true }],
      ['earlier', green],
    ],
    expected: { kind: 'passed' },
  },
  {
    why: 'only the edited tests pass',
    trials: [
      ['earlier', redA],
      ['own', green],
      ['earlier', redA],
    ],
    expected: { kind: 'failed', failing: ['a'] },
  },
  {
    why: 'they are flaky',
    trials: [
      ['earlier', redA],
      ['own', green],
      ['earlier', green],
    ],
    expected: { kind: 'passed' },
  },
  {
    why: 'they time out',
    trials: [
      ['earlier', { tests: undefined, failure: { reason: 'other words', output: '', isTimeout: true } }],
      ['own', green],
    ],
    expected: { kind: 'failed' },
  },
  {
    why: 'the task fails its own tests',
    trials: [
      ['earlier', redA],
      ['own', redB],
      ['base', green],
      ['own', redB],
    ],
    expected: { kind: 'own-failure' },
  },
  {
    why: 'its own tests are flaky',
    trials: [
      ['earlier', redA],
      ['own', redB],
      ['base', green],
      ['own', green],
      ['earlier', redA],
    ],
    expected: { kind: 'failed' },
  },
  {
    why: 'the base has the same failure',
    trials: [
      ['earlier', redB],
      ['own', redB],
      ['base', redB],
    ],
    expected: { kind: 'passed' },
  },
  {
    why: 'the edit hides one of two failures of the base',
    trials: [
      ['earlier', ran(0, ['a', 'b'])],
      ['own', redB],
      ['base', ran(0, ['a', 'b'])],
      ['earlier', ran(0, ['a', 'b'])],
    ],
    expected: { kind: 'failed', failing: ['a'] },
  },
  {
    why: 'nothing gets as far as the tests',
    trials: [
      ['earlier', broken('error: x')],
      ['own', broken('error: x')],
      ['base', broken('error: x')],
    ],
    expected: { kind: 'unknown' },
  },
  {
    why: 'they only lack coverage',
    trials: [
      ['earlier', ran(2, [], COVERAGE)],
      ['own', ran(3)],
      ['base', green],
    ],
    expected: { kind: 'passed' },
  },
  {
    why: 'they lack coverage because one file does not load',
    trials: [
      ['earlier', ran(1, [], COVERAGE)],
      ['own', green],
      ['base', green],
      ['earlier', ran(1, [], COVERAGE)],
    ],
    expected: { kind: 'failed' },
  },
  {
    why: 'a script after the runner fails',
    trials: [
      ['earlier', ran(2, [], 'files differ')],
      ['own', green],
      ['earlier', ran(2, [], 'files differ')],
    ],
    expected: { kind: 'failed', failing: [] },
  },
  {
    why: 'the task adds the first tests',
    trials: [
      ['earlier', ran(0)],
      ['base', ran(0)],
    ],
    expected: { kind: 'no-tests' },
  },
  {
    why: 'the runner fails for lack of tests',
    trials: [
      ['earlier', empty],
      ['base', empty],
    ],
    expected: { kind: 'no-tests' },
  },
  {
    why: 'the edit repairs a file that does not load',
    trials: [
      ['earlier', unloaded],
      ['own', green],
      ['earlier', unloaded],
    ],
    expected: { kind: 'failed' },
  },
  {
    why: 'they are no longer selected',
    trials: [
      ['earlier', ran(0)],
      ['base', green],
    ],
    expected: { kind: 'not-run' },
  },
];

test.each([
  { why: 'within a confirmed one is not repeated', first: redA, runs: 1 },
  { why: 'of another test is repeated', first: redB, runs: 2 },
])('a failure $why', async ({ first, runs }) => {
  let count = 0;
  const run = async (subject: Subject) => (subject === 'earlier' && ++count ? first : green);
  expect([(await judgeEarlierTests(run, ran(0, ['a', 'c']))).kind, count]).toEqual(['failed', runs]);
});

test.each(ROWS)('$why: $expected.kind', async ({ trials, expected }) => {
  const subjects: Subject[] = [];
  const judgement = await judgeEarlierTests(async (subject) => trials[subjects.push(subject) - 1]?.[1] ?? green);
  expect(judgement).toMatchObject(expected);
  expect(subjects).toEqual(trials.map(([subject]) => subject));
});
