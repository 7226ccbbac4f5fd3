import { describe, expect, test } from 'vitest';
import { NAMES, recorded, resultsOf } from './recorded.ts';

/**
 * Passed, failed and skipped tests of the projects in projects.sh, and how many of the passed ones are packages. The first
 * pattern that matches a recording applies.
 */
const COUNTS: readonly (readonly [RegExp, string])[] = [
  [/-no-files$|-blank-file$|^npm-(?:init|no-script)$|-collect-only$/, '0 0 0'],
  [/^(?:node20|vitest|jest)-filtered$/, '0 0 4'],
  [/-filtered$/, '0 0 0'],
  [/-build-failed$/, '0 1 0'],
  [/^go(?:-cached)?$/, '2 0 0 2'],
  [/^go-failed$/, '1 2 0 1'],
  [/^go-.*-failed$/, '2 2 1'],
  [/^go-.*-skipped$/, '0 0 5'],
  [/^go-/, '4 0 1'],
  [/^cargo-skipped$/, '0 0 3'],
  [/^npm-workspaces-skipped$/, '0 0 16'],
  [/^(?:npm-workspaces|pnpm-recursive|turbo|yarn-workspaces|concurrently)$/, '12 0 4'],
  [/^several-runners$/, '10 0 3'],
  [/-subtests$/, '3 0 2'],
  [/^pytest-marks$/, '2 0 1'],
  [/-skipped$/, '0 0 4'],
  [/-failed$/, '2 1 1'],
  [/./, '3 0 1'],
];

const countsOf = (output: string): string => Object.values(resultsOf(output)?.counts ?? {}).join(' ');

describe('recorded output', () => {
  test.each(NAMES)('%s', (name) => {
    const output = recorded(name);
    expect(countsOf(output)).toBe(COUNTS.find(([pattern]) => pattern.test(name))?.[1]);
    expect(resultsOf(output.replaceAll('\n', '\r\n'), 7)).toEqual(resultsOf(output));
  });

  const inSuites = ['math > adds', 'math > division > rounds #1 (down)', 'trims'];
  const inFiles = (extension: string) =>
    inSuites.map((name) => `test/${name === 'trims' ? 'text' : 'math'}.test.${extension} > ${name}`);
  const python = ['test_adds', 'test_rounds', 'test_trims'];
  const go = ['math > TestAdds', 'math > TestDivision', 'math > TestDivision/rounds_down', 'text > TestTrims'];

  test.each([
    { of: ['node20-tap-noise', 'node22-tap', 'node20-spec', 'node24-spec-noise', 'mocha-colour'], passed: inSuites },
    { of: ['node20-tap-subtests', 'node24-spec-subtests'], passed: ['parent', 'parent > child', 'parent > child'] },
    { of: ['vitest-verbose-noise', 'vitest-tap', 'vitest-tap-flat'], passed: inFiles('mjs') },
    { of: ['jest-verbose-noise', 'jest-colour'], passed: inFiles('js') },
    { of: ['pytest-verbose', 'pytest-colour'], passed: python.map((name) => `tests/test_math.py::TestMath::${name}`) },
    { of: ['unittest-verbose-noise'], passed: python.map((name) => `tests.test_math.TestMath.${name}`) },
    { of: ['cargo-noise'], passed: ['src/lib.rs - add', 'src/lib.rs > tests::adds', 'tests/division.rs > rounds'] },
    { of: ['go-verbose-noise', 'go-json'], passed: go.map((name) => `example.com/calc/${name}`) },
    { of: ['go', 'go-cached'], passed: ['example.com/calc/math', 'example.com/calc/text'] },
  ])('$of names every passed test', ({ of, passed }) => {
    for (const name of of) {
      const results = resultsOf(recorded(name));
      expect([name, results?.isNamed, results?.names?.passed.toSorted()]).toEqual([name, true, passed]);
    }
  });

  test.each(NAMES.filter((name) => name.endsWith('-failed')))('%s names the failure', (name) => {
    expect(resultsOf(recorded(name))?.names?.failed).toContainEqual(expect.stringMatching(/rounds|broken/));
  });

  test('the failures of mocha have the same names without the list of "spec", also before another runner', () => {
    const whole = recorded('mocha-failed');
    const dotted = `\n  ..!,\n\n${whole.slice(whole.indexOf('  2 passing'))}${recorded('pytest-verbose')}`;
    expect(resultsOf(dotted)).toMatchObject({
      counts: { passed: 5, failed: 1 },
      names: { failed: resultsOf(whole)?.names?.failed, passed: resultsOf(recorded('pytest-verbose'))?.names?.passed },
    });
    expect(countsOf('\n  2 passing (1ms)\n  3 failing\n\n  1) cut off')).toBe('2 3 0');
  });

  test.each(['vitest', 'jest', 'mocha-noise', 'pytest', 'unittest', 'cargo-quiet', 'turbo'])(
    '%s does not name every test',
    (name) => expect(resultsOf(recorded(name))?.isNamed).toBe(false),
  );

  test.each([
    ['npm-workspaces', 'mocha > math > adds'],
    ['turbo', 'mocha > math > adds'],
    ['pnpm-recursive', 'packages/mocha > math > adds'],
  ])('%s puts the package before a name', (name, expected) => {
    expect(resultsOf(recorded(name))?.names?.passed).toContain(expected);
  });
});

test.each([
  ['rspec', '17 examples, 2 failures, 1 pending', '14 2 1'],
  ['rspec', '0 examples, 0 failures', '0 0 0'],
  ['minitest', '9 runs, 20 assertions, 1 failures, 2 errors, 3 skips', '3 3 3'],
  ['phpunit', 'OK (10 tests, 29 assertions)', '10 0 0'],
  ['phpunit', 'Tests: 20, Assertions: 287, Failures: 1, Warnings: 4, Skipped: 2, Incomplete: 1.', '16 1 3'],
  ['phpunit', 'No tests executed!', '0 0 0'],
  [
    'maven',
    '[INFO] Tests run: 6, Failures: 0, Errors: 0, Skipped: 1, Time elapsed: 0.068 s -- in a.ATest\n' +
      '[WARNING] Tests run: 6, Failures: 0, Errors: 0, Skipped: 1\n[INFO] No tests to run.',
    '5 0 1',
  ],
  ['dotnet', 'Passed!  - Failed:     0, Passed:     3, Skipped:     1, Total:     4, Duration: 3 ms', '3 0 1'],
  ['dotnet', 'No test is available in /app/a.dll. Make sure that', '0 0 0'],
  ['playwright', 'Error: No tests found', '0 0 0'],
  ['ctest', 'No tests were found!!!', '0 0 0'],
])('%s: %s', (runner, output, counts) => {
  expect([resultsOf(output)?.runners, countsOf(output)]).toEqual([[runner], counts]);
});

test.each([
  ['nothing', ''],
  ['a linter', 'Checked 40 files in 909ms. No fixes applied.\n0 errors in 1.25s'],
  ['a script that says ok', 'ok\nok 1 step\n✔ built (12ms)\nPASS\n{"Action":"pass"'],
  ['a message inside a sentence', 'warning: No tests found in the cache'],
  ['an unknown runner after one without tests', 'No tests found, exiting with code 0\n  3 tests passed'],
])('%s is judged by its exit code', (_, output) => expect(resultsOf(output)).toBeUndefined());

test.each([
  {
    why: "vitest's summary overtakes its list of failures",
    output: ' FAIL  a.js > one\n Test Files  1 failed (1)\n      Tests  2 failed (2)\n FAIL  a.js > two\n',
    failed: ['a.js > one', 'a.js > two'],
  },
  {
    why: 'pytest lists a test whose subtest fails as passed',
    output: [
      '=== test session starts ===',
      't.py::T::test_many PASSED [100%]',
      'SUBFAILED[m] (n=10) t.py::T::test_many - AssertionError',
      'SUBFAILED(n=11) t.py::T::test_many - AssertionError',
      '=== 2 failed, 1 passed in 0.10s ===',
    ].join('\n'),
    failed: ['t.py::T::test_many', 't.py::T::test_many'],
  },
  {
    why: 'cargo is quiet',
    output: '\nrunning 1 test\ntests::adds --- FAILED\n\ntest result: FAILED. 0 passed; 1 failed; 0 ignored\n',
    failed: ['tests::adds'],
  },
])('every failure is named if $why', ({ failed, output }) => {
  expect(resultsOf(output)).toMatchObject({ counts: { failed: failed.length }, names: { failed } });
});

test('a title in TAP may have an unescaped #, a line separator or a last brace', () => {
  const output =
    '1..4 # all\nok 1 issue #12 # skip later\nnot ok 2 a\u2028b\nok 3 - opens {\nok 4 - opens { # time=1ms\n';
  expect(resultsOf(output)?.names).toEqual({ passed: ['opens', 'opens'], failed: ['a b'], skipped: ['issue #12'] });
});

test('tests beyond the limit of names are counted', () => {
  const points = Array.from({ length: 100_001 }, (_, index) => `ok ${index + 1}\n`).join('');
  const results = resultsOf(`1..100001\n${points}`, 65_536);
  expect([results?.counts.passed, results?.names?.passed.length, results?.isNamed]).toEqual([100_001, 100_000, false]);
});

test('a line of 20 MB does not hide the results after it', () => {
  expect(countsOf(`${'x'.repeat(20_000_000)}\n${recorded('vitest')}`)).toBe('3 0 1');
});

const turbo = (target: string, line: string, successful = 2) =>
  `   • Running ${target} in 2 packages\n${line}\n Tasks:    ${successful} successful, 2 total\n`;

test.each([
  { why: 'new-only', output: turbo('test', 'a:test: cache hit, suppressing logs 7d'), isPartial: true },
  { why: 'errors-only', output: turbo('test', ''), isPartial: true },
  { why: 'errors-only with a failure', output: turbo('test', 'b:test: cache miss, executing 16', 1), isPartial: true },
  { why: 'Nx', output: '\u001B[32m✔\u001B[39m  \u001B[2mnx run\u001B[22m b:test\n', isPartial: true },
  { why: 'full logs', output: recorded('turbo') },
  { why: 'a silent dependency', output: turbo('test', 'a:test: cache miss, executing 7d') },
  { why: 'hidden builds', output: `${turbo('build', 'a:build: cache hit, suppressing logs 7d')}✔  nx run a:build\n` },
])('hidden output: $why', ({ isPartial, output }) => {
  expect(resultsOf(output)?.isPartial).toBe(isPartial);
});
