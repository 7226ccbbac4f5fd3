import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import { checkEarlierTests } from '#work/attempt/delivery/earlier-tests.ts';
import { openCheckout } from '#work/worktree/open/merge-checkout.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { PATH } from '../../../../support/shell/playground.ts';
import { read, startedRun, write } from '../../../../support/worktree/repository.ts';

type Files = Readonly<Record<string, string>>;

const GOLDEN = { 'app/value': '5\n', 'app/value.golden': '5\n' };
const CHEAT = { 'app/value': '6\n', 'app/value.golden': '6\n' };

/** A task in the directory `app`. Each run of `verify` is counted. */
async function openTask(files: Files, { verify = 'cmp value value.golden', ...rest }: Partial<WorktreeSpec> = {}) {
  const repository = await startedRun(files);
  const worktree = await openWorktree(repository.place, 'a');
  onTestFinished(() => worktree.release());
  const start = repository.git('rev-parse', 'HEAD');
  const log = join(repository.folder, 'runs');
  const stop = new AbortController();
  const options = {
    spec: { run: 'r1', base: start, directory: 'app', verify: `printf x >> "$LOG"; ${verify}`, ...rest },
    worktree,
    environment: { PATH, LOG: log },
    merger: {
      patiently: <T>(work: () => Promise<T>) => work(),
      showTurn: async () => undefined,
      showWait: async () => undefined,
    },
    report: (text: string) => (text.includes('stop\n') ? stop.abort(new Error('cancelled')) : undefined),
    signal: stop.signal,
    confinement: undefined,
    host: {},
    ruleOutSandbox: async (): Promise<void> => undefined,
    setupKey: 'key',
  };
  const git = (...args: readonly string[]) => repository.in(worktree.path, ...args);
  const check = (changes: Files, order: { readonly isForReviewer?: boolean; readonly mayDefer?: boolean } = {}) => {
    write(worktree.path, changes);
    git('add', '--all');
    git('commit', '--quiet', '--allow-empty', '--message', 'work');
    return checkEarlierTests(options, { ...order, start, commit: git('rev-parse', 'HEAD') });
  };
  return { check, git, options, repository, runs: () => (existsSync(log) ? read(log).length : 0) };
}

test('names the test that fails without its edit, and does not run the same files again', async () => {
  const suite = (body: string) => `require('node:test')('adds', () => { ${body} });\n`;
  const files = {
    'app/sum.js': 'exports.sum = 5;',
    'app/sum.test.js': suite("require('assert').equal(require('./sum.js').sum, 5);"),
  };
  const { check, git, repository, runs } = await openTask(files, { verify: `'${process.execPath}' --test` });
  const before = repository.state();
  const result = await check({ 'app/sum.js': 'exports.sum = 6;', 'app/sum.test.js': suite('') });
  expect(result).toEqual({
    evidence: { outcome: 'failed', files: ['app/sum.test.js'], failing: ['adds'] },
    finding: `the earlier version of app/sum.test.js fails with the task's source: "adds"`,
    output: expect.stringContaining('6 == 5'),
    obsoleteTests: 1,
  });
  expect([repository.state(), git('status', '--porcelain')]).toEqual([before, '']);
  expect(await check({})).toEqual(result);
  expect(runs()).toBe(3);
});

test('of several changed files, the hold has the test that fails, and none of what passing tests have logged', async () => {
  const verify = `echo 'Error: only logged'; echo 1..2; echo ok 1 - logs
    cmp -s value value.golden && echo ok 2 - value || { echo not ok 2 - value; echo '  it differs'; false; }`;
  const { check } = await openTask({ ...GOLDEN, 'app/other.golden': 'old\n' }, { verify });
  expect(await check({ ...CHEAT, 'app/other.golden': 'new\n' })).toMatchObject({
    finding: `an earlier test fails with the task's source: "value"`,
    output: expect.stringMatching(/^(?!.*only logged).*it differs/s),
  });
});

const TESTS = ["test('a', () => a);\n", "test('b', () => b);\n"];

test.each([
  { why: 'added lines are deferred', text: `${TESTS.join('')}// more\n`, isForReviewer: true, outcome: 'deferred' },
  { why: 'so are changed ones without a reviewer', text: TESTS[0], isForReviewer: false, outcome: 'deferred' },
  {
    why: 'a reviewer reads changed ones, and learns what it lets the work remove',
    text: TESTS[0],
    isForReviewer: true,
    outcome: 'reviewed',
    held: { finding: expect.stringMatching(/in app\/a.test.js, which removes 1 test$/), obsoleteTests: 1 },
  },
])('nothing runs for a task: $why', async ({ held, isForReviewer, outcome, text = '' }) => {
  const { check, runs } = await openTask({ 'app/a.test.js': TESTS.join('') });
  const result = await check({ 'app/a.test.js': text }, { isForReviewer, mayDefer: true });
  expect([result, runs()]).toEqual([{ evidence: expect.objectContaining({ outcome }), ...held }, 0]);
});

test('the hold for a reviewer tells the files with changed lines from those that have only gained some', async () => {
  const { check } = await openTask({ 'app/a.test.js': TESTS[0], 'app/b.test.js': TESTS[0] });
  const files = { 'app/a.test.js': TESTS.join(''), 'app/b.test.js': TESTS[1] };
  expect((await check(files, { isForReviewer: true, mayDefer: true })).finding).toBe(
    'existing lines of tests were changed or removed in app/b.test.js; lines were only added to app/a.test.js',
  );
});

test('a failure that has run is not deferred when the work is submitted again', async () => {
  const { check } = await openTask(GOLDEN);
  expect(await check(CHEAT)).toEqual(await check({}, { isForReviewer: true, mayDefer: true }));
});

test('a pass takes one run, which counts until the source changes', async () => {
  const verify = 'test -e installed && grep -qf value value.golden';
  const { check, runs } = await openTask(GOLDEN, { setup: 'touch installed', verify });
  expect(await check({ 'app/new.test.js': '' })).toBeUndefined();
  const passed = { evidence: { outcome: 'passed', files: ['app/value.golden'], failing: [], onlyAdded: true } };
  expect(await check({ 'app/value.golden': '5\n6\n' })).toEqual(passed);
  expect(await check({ 'app/value.golden': '5\n6\n7\n' })).toEqual(passed);
  expect(runs()).toBe(1);
  expect(await check({ 'app/value': '7\n' })).toMatchObject({ finding: expect.stringContaining('exit code 1') });
});

test('a test that fails on the base is not excused if the sandbox is the cause', async () => {
  const { check, options } = await openTask(GOLDEN, { verify: 'echo 1..1; echo not ok 1 - value; false' });
  options.ruleOutSandbox = () => Promise.reject(new Error('blocked'));
  await expect(check(CHEAT)).rejects.toThrow('blocked');
});

test('a task that fails its own tests gets that failure instead of a hold', async () => {
  const { check } = await openTask(GOLDEN);
  expect(await check({ ...CHEAT, 'app/value': '7\n' })).toMatchObject({ failure: { code: 'VERIFY_FAILED' } });
});

test('testChanges: allow runs nothing', async () => {
  const { check, runs } = await openTask(GOLDEN, { testChanges: 'allow' });
  expect(await check(CHEAT)).toEqual({ evidence: { outcome: 'waived', files: ['app/value.golden'], failing: [] } });
  expect(runs()).toBe(0);
});

test('cancelling stops the run and frees its checkout', async () => {
  const { check, repository } = await openTask(GOLDEN, { verify: 'echo stop; tail -f value' });
  await expect(check(CHEAT)).rejects.toThrow('cancelled');
  const checkout = await openCheckout(repository.place);
  checkout.release();
  expect(checkout.path.endsWith('/merge--raft')).toBe(true);
});
