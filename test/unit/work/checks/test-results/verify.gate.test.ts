import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { runVerify } from '#work/checks/verify.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import type { Step } from '#work/worktree/steps/step.ts';
import { startedRun } from '../../../../support/worktree/repository.ts';

const VITEST = fileURLToPath(new URL('../../../../../node_modules/.bin/vitest', import.meta.url));
const TAP = '1..1\nok 1 - a\n';

/** Returns a function that runs `verify` in a checkout of `files`. */
async function checkout(files: Record<string, string>) {
  const worktree = await openWorktree((await startedRun(files)).place, 't');
  onTestFinished(() => worktree.release());
  const environment = { PATH: process.env.PATH ?? '' };
  return (command: string, step: Partial<Step> & { isDetailed?: boolean } = {}) =>
    runVerify(worktree, {
      command,
      environment,
      confinement: undefined,
      timeoutMs: 60_000,
      signal: new AbortController().signal,
      ...step,
    });
}

test('counts the tests of node:test and plain scripts, but not a file without tests', async () => {
  const verify = await checkout({
    'app/a.test.js': "require('node:test')('adds', () => {});",
    'app/blank.test.js': "require('node:test');",
    'app/plain.test.js': "require('node:assert').ok(true);",
  });
  for (const reporter of ['tap', 'spec']) {
    const { tests } = await verify(`node --test --test-reporter=${reporter}`, { directory: 'app' });
    expect(tests?.names?.passed).toEqual(['adds', expect.stringMatching(/^(?:app\/)?plain\.test\.js$/)]);
    expect(tests?.counts).toEqual({ passed: 2, failed: 0, skipped: 0 });
  }
});

test('a detailed run in a subdirectory names passed tests and failed files, and leaves the checkout as it was', async () => {
  const verify = await checkout({
    'app/a.test.js': "test('adds', () => {});",
    'app/b.test.js': "import './missing.js';",
    'app/.gitignore': 'node_modules',
  });
  const { tests } = await verify(`"${VITEST}" run --globals`, { directory: 'app', isDetailed: true });
  expect(tests?.names).toMatchObject({ passed: ['a.test.js > adds'], failed: expect.arrayContaining(['b.test.js']) });
  expect((await verify('git status --porcelain')).output).toBe('');
});

test('reads a failing vitest whose results are not in the output that is kept', async () => {
  const verify = await checkout({ 'a.test.js': "test('adds', () => {}); test('fails', () => expect(1).toBe(2));" });
  const result = await verify(`"${VITEST}" run --globals --reporter=verbose || { seq 300000; exit 1; }`);
  expect(result.output).not.toContain('adds');
  expect(result).toMatchObject({
    kind: 'failed',
    tests: { runners: ['vitest'], names: { passed: ['a.test.js > adds'], failed: ['a.test.js > fails'] } },
  });
});

test('tells a run without passed tests from a command that is not a test runner', async () => {
  const verify = await checkout({ 'package.json': '{"name":"app"}', tap: TAP });
  expect(await verify('echo 1..0')).toMatchObject({ kind: 'passed', tests: { counts: { passed: 0 } } });
  expect(await verify('echo built')).not.toHaveProperty('tests');
  const { tests } = await verify('for name in app other; do echo "> $name@1.0.0 test" >&2; cat tap; done');
  expect(tests?.names?.passed).toEqual(['a', 'other > a']);
});

test('reads only the reports that the command has written', async () => {
  const verify = await checkout({ '.gitignore': 'out\n', 'app[1]/old.tap': TAP });
  const step = { directory: 'app[1]', report: 'out/*.tap' };
  const reasonOf = async (command: string, report = step.report) => {
    const { kind, reason } = await verify(command, { ...step, report });
    return `${kind}: ${reason}`;
  };
  const passedOf = async (command: string, report = step.report) =>
    (await verify(command, { ...step, report })).tests?.counts.passed;

  expect(await reasonOf('cat old.tap')).toMatch(/^failed: it wrote no test report that matches "out\/\*\.tap"/);
  expect(await reasonOf('exit 2')).toBe('failed: exit code 2');
  expect(await passedOf('mkdir out; tee out/a.tap out/b.tap <old.tap')).toBe(2);
  expect(await passedOf('cp old.tap out/a.tap', './out/')).toBe(1);
  expect(await passedOf('cp old.tap out/a.tap; exit 1', 'out')).toBe(1);
  expect(await reasonOf('true')).toMatch(/^failed: the test report app\[1\]\/out\/a\.tap is older than this run/);
  expect(await reasonOf('rm out/*; ln -s ../old.tap out/a.tap')).toMatch(/wrote no test report/);
  expect(await reasonOf('echo 1..2 >out/b.tap')).toMatch(/^failed: cannot read .*b\.tap: invalid TAP: it plans 2/);
  expect(await reasonOf('touch old.tap', 'old.tap')).toMatch(/^failed: the test report .*old\.tap is committed/);
  expect(await passedOf('echo "# again" >>old.tap', 'old.tap')).toBe(1);
});
