import { describe, expect, test } from 'vitest';
import { runSetup, runVerify, type Step, whyNothingRan } from '../../../src/workspace/step.ts';
import { openWorktree } from '../../../src/workspace/worktree.ts';
import { commitWork, read, startedRun, write } from '../../support/workspace/repository.ts';

function step(command: string, changed: Partial<Step> = {}): Step {
  const environment = { PATH: process.env.PATH ?? '' };
  return { command, environment, timeoutMs: 60_000, signal: new AbortController().signal, ...changed };
}

test('setup runs once, and again when the dependencies have changed', async () => {
  const { place } = await startedRun({ 'package.json': '{}', 'a.txt': 'a' });
  const worktree = await openWorktree(place, 't');
  const setup = step('echo run >> "../$RAFT_SLOT.log"');
  for (const _ of [1, 2]) expect(await runSetup(worktree, setup)).toMatchObject({ kind: 'passed' });
  write(worktree.path, { 'package.json': '{"type":"module"}', 'a.txt': 'b' });
  await commitWork(worktree, 'x');
  await runSetup(worktree, setup);
  expect(read(worktree.path, '../1.log')).toBe('run\nrun\n');
  expect(await runSetup(worktree, step('exit 3'))).toMatchObject({ kind: 'failed', exitCode: 3 });
  worktree.release();
});

test('setup runs again after a failure, even if the dependencies are back at their earlier state', async () => {
  const { place } = await startedRun({ 'a.txt': 'a' });
  const worktree = await openWorktree(place, 't');
  await runSetup(worktree, step('echo run >> ../log'));
  await runSetup(worktree, step('exit 1'));
  await runSetup(worktree, step('echo run >> ../log'));
  expect(read(worktree.path, '../log')).toBe('run\nrun\n');
  worktree.release();
});

test.each(['pnpm-workspace.yaml', 'web/.npmrc', '.yarnrc.yml', '.yarn/patches/a.patch', 'go.work'])(
  'setup runs again when %s has changed',
  async (path) => {
    const repository = await startedRun({ 'a.txt': 'a' });
    const worktree = await openWorktree(repository.place, 't');
    await runSetup(worktree, step('echo run >> ../log'));
    write(worktree.path, { [path]: '' });
    repository.in(worktree.path, 'add', '--all');
    await runSetup(worktree, step('echo run >> ../log'));
    expect(read(worktree.path, '../log')).toBe('run\nrun\n');
    worktree.release();
  },
);

test('one verify runs at a time, unless more are allowed', async () => {
  const { place } = await startedRun({ 'a.txt': '1' });
  const worktrees = await Promise.all(['a', 'b', 'c'].map((id) => openWorktree(place, id)));
  // Fails where another one has not ended.
  const verify = step('mkdir ../busy && sleep 0.05 && rmdir ../busy');
  const results = await Promise.all(worktrees.map((worktree) => runVerify(worktree, verify)));
  expect(results.map(({ kind }) => kind)).toEqual(['passed', 'passed', 'passed']);
  // Each waits for the other.
  const meeting = (own: string, other: string) =>
    step(`touch ../${own}; until [ -e ../${other} ]; do sleep 0.01; done`);
  const [a, b] = worktrees;
  if (a === undefined || b === undefined) throw new Error('two are needed');
  const together = [
    runVerify(a, { ...meeting('a1', 'b1'), jobs: 2 }),
    runVerify(b, { ...meeting('b1', 'a1'), jobs: 2 }),
  ];
  expect((await Promise.all(together)).map(({ kind }) => kind)).toEqual(['passed', 'passed']);
  for (const { release } of worktrees) release();
});

test.each([
  { command: 'exit 1', kind: 'failed' },
  { command: 'no-such-program', kind: 'could-not-start' },
  { command: 'sleep 60', timeoutMs: 50, kind: 'timed-out', says: /^timed out after 50 ms$/ },
  { command: 'echo "No test files found, exiting with code 0"', kind: 'could-not-start' },
])('verify "$command": $kind', async ({ command, kind, says = /./, timeoutMs = 60_000 }) => {
  const { place } = await startedRun({ 'a.txt': '1' });
  const worktree = await openWorktree(place, 't');
  expect(await runVerify(worktree, step(command, { timeoutMs }))).toMatchObject({
    kind,
    reason: expect.stringMatching(says),
  });
  worktree.release();
});

describe('output in which no test ran', () => {
  test.each([
    ['vitest', 'No test files found, exiting with code 1\n\nfilter: x'],
    ['jest', 'No tests found, exiting with code 1\nRun with `--passWithNoTests`'],
    ['mocha', 'Error: No test files found: "test"'],
    ['mocha with empty files', '\n\n  0 passing (1ms)\n'],
    ['playwright', 'Error: No tests found'],
    ['pytest', '===== no tests ran in 0.01s ====='],
    ['unittest', 'Ran 0 tests in 0.000s\n\nOK'],
    ['node:test', '\u001B[34mℹ tests 0\u001B[39m\nℹ suites 0\nℹ pass 0'],
    ['go', 'ok  \texample.com/a\t0.002s [no tests to run]'],
    ['go without files', '?   \texample.com/a\t[no test files]'],
    ['cargo', 'running 0 tests\n\ntest result: ok. 0 passed; 0 failed; 0 ignored'],
    ['phpunit', 'No tests executed!'],
    ['rspec', '0 examples, 0 failures'],
    ['minitest', '0 runs, 0 assertions, 0 failures, 0 errors, 0 skips'],
    ['npm init', 'Error: no test specified'],
  ])('%s', (_, output) => expect(whyNothingRan(output)).toContain('no tests ran ('));
});

describe('output in which tests ran, or that is not of tests', () => {
  test.each([
    ['vitest', ' Test Files  1 passed (1)\n      Tests  3 passed (3)'],
    ['go', '?   \texample.com/a\t[no test files]\nok  \texample.com/b\t0.002s'],
    ['cargo', 'running 4 tests\ntest result: ok. 4 passed\n   Doc-tests x\nrunning 0 tests\ntest result: ok. 0 passed'],
    ['maven', 'Tests run: 3, Failures: 0\nNo tests were executed!'],
    ['a linter', 'Checked 40 files in 909ms. No fixes applied.'],
    ['nothing', ''],
  ])('%s', (_, output) => expect(whyNothingRan(output)).toBeUndefined());
});
