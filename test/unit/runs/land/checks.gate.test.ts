import { expect, test } from 'vitest';
import { endedRun, mergedRun } from './merged-run.ts';

const verify = 'test ! -e broken';
const API = { directory: 'api', files: { 'api/one': '' } };
const WEB = { directory: 'web', files: { 'web/main': '' } };

test('each check runs once in each of its directories on a moved target', async () => {
  const run = await mergedRun({ tasks: { one: API, two: { ...API, files: { 'api/two': '' } }, web: WEB }, verify });
  run.commit({ 'user.txt': '' });
  expect([(await run.host()).into, run.verified]).toEqual(['main', ['web', 'api']]);
});

test.each([
  { why: 'the last task', file: 'web/broken' },
  { why: 'an earlier task', file: 'api/broken' },
])('the check of $why blocks if it fails only on the moved target', async ({ file }) => {
  const run = await endedRun({ tasks: { api: API, web: WEB }, verify });
  const main = run.commit({ [file]: '' });
  await expect(run.land()).rejects.toThrow('needs an agent');
  expect(run.git('rev-parse', 'main')).toBe(main);
});

test('the check of an earlier task is only reported if a later task has made it obsolete', async () => {
  const web = { ...WEB, files: { 'api/broken': '', 'web/main': '' } };
  const run = await mergedRun({ tasks: { api: API, web }, verify });
  run.commit({ 'user.txt': '' });
  const { into, lines } = await run.host();
  expect([into, lines[0]]).toEqual(['main', expect.stringContaining('the verify of task api fails, as it did before')]);
});

test('a check that fails everywhere, as with a broken tool, is not taken for obsolete', async () => {
  const run = await mergedRun({ verify: 'test ! -e "$HOME/broken-tool"' });
  run.commit({ 'user.txt': '' });
  run.setFlag('broken-tool', 'on');
  expect(await run.host()).toMatchObject({ into: null, verified: false });
  expect(run.history()).toEqual(['user']);
});

test('a result whose last task has no check is verified, although its target has not moved', async () => {
  const tasks = { a: { files: { 'a.txt': '' } }, b: { files: { broken: '' }, verify: null } };
  const run = await mergedRun({ tasks, verify });
  const { lines, verified } = await run.host();
  expect([verified, run.history()]).toEqual([false, []]);
  expect(lines.at(-1)).toBe('fix the failure on raft/r1/result, then run: raft-manager land r1');
});

test('a flaky failure does not block, and is reported once', async () => {
  const run = await mergedRun({ verify: 'test -e "$HOME/ran" || { touch "$HOME/ran"; exit 1; }' });
  run.commit({ 'user.txt': '' });
  const { into, lines } = await run.host();
  expect([into, lines.join().match(/flaky/g)]).toEqual(['main', ['flaky']]);
});

test('a target that fails by itself is blamed, and gets no agent', async () => {
  const run = await mergedRun({ verify: 'test ! -e user.txt' });
  run.commit({ 'user.txt': '' });
  const record = { error: expect.stringContaining('fails without the work of this run') };
  expect(await run.host()).toMatchObject({ into: null, verified: false, record });
  // Twice the result, twice the target, and once the commit at which the run started.
  expect([run.history(), run.verified.length]).toEqual([['user'], 5]);
});

test.each([
  { why: 'each side passes alone', check: 'test ! -e user.txt -o ! -e b.txt' },
  { why: 'the check needs the work of the run', check: 'test -e a.txt -a ! -e user.txt' },
])('an agent is shown the failure if $why', async ({ check }) => {
  const run = await mergedRun({ verify: `${check} || { echo 'b calls a removed function'; exit 1; }` });
  const base = run.commit({ 'user.txt': '' });
  expect(await (await run.lander()).prepare(new AbortController().signal)).toMatchObject({
    title: 'Adapt to new commits on main',
    prompt: expect.stringMatching(/BEGIN output.*b calls a removed function.*END output/s),
    worktree: { ...run.worktree(), base },
  });
});
