import { chmodSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import type { TaskSpec } from '#domain/commands/command.ts';
import { goalStanding } from '#domain/goal/standing.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import { headerLines } from '#surfaces/cli/view/review.ts';
import { goalHeadline } from '#views/goal-report.ts';
import { GH_SCRIPT } from '../../../../support/github.ts';
import { addRemote } from '../../../../support/worktree/queue.ts';
import { read, type TestRepository, write } from '../../../../support/worktree/repository.ts';
import { mergedRun } from '../../../runs/land/merged-run.ts';

type Files = Readonly<Record<string, string>>;

/** Each line of all.golden is a test: a file, and a word that it must have. */
const VERIFY = `printf x >> "$HOME/runs"; n=0; code=0
while read name word; do
  [ -n "$name" ] || continue; n=$((n + 1))
  grep -q $word $name || { echo "# $name lacks $word"; printf 'not '; code=1; }; echo "ok $n - $name"
done < all.golden; echo 1..$n; exit $code`;

const FILES = { one: 'old', two: 'old', 'all.golden': 'one old\n\n\ntwo old\n' };

/** Gives a repository a remote and a fake `gh`, and returns the settings of `--pr`. */
function withForge(repository: TestRepository) {
  addRemote(repository);
  write(repository.folder, { 'bin/gh': GH_SCRIPT });
  chmodSync(join(repository.folder, 'bin/gh'), 0o755);
  vi.stubEnv('PATH', `${repository.folder}/bin:${process.env.PATH}`);
  return { pullRequest: { remote: 'origin', base: 'main' } };
}

/** A backlog with the items `a` and `b`, each with a task of its own. */
async function openRun({ files = {}, first = '', hasItems = true, isProposed = false, worktree = {} } = {}) {
  const criteria = ['a', 'b'].map((id) => ({ id, text: id, coveredBy: [id], ...(hasItems && { item: {} }) }));
  const goal = { criteria, assumptions: [], tester: {} };
  const run = await mergedRun({
    ...{ executors: ['exec: agent'], tasks: {}, goal, worktree, verify: first + VERIFY },
    ...(isProposed && { into: null }),
    before(repository) {
      repository.commit({ ...FILES, ...files });
      return isProposed ? withForge(repository) : undefined;
    },
  });
  const specOf = (id: string, more: Partial<WorktreeSpec> = {}): Pick<TaskSpec, 'id'> & Partial<TaskSpec> => {
    return { id, prompt: id, sandbox: 'off', worktree: { ...run.worktree(), ...more } };
  };
  /** Writes files, and has the test `name` expect the word `new`. */
  const work = (id: string, written: Files, name?: string, more: Partial<WorktreeSpec> = {}) =>
    run.work(specOf(id, more), ({ consultation, cwd }) => {
      if (consultation) return { structured: { verdict: 'approve', summary: 'seen', comments: [] } };
      write(cwd, { ...written, 'all.golden': read(cwd, 'all.golden').replace(`${name} old`, `${name} new`) });
      return 'DONE';
    });
  const check = async (id = 'check') => {
    await run.work({ ...specOf(id), role: { name: 'tester' } }, () => ({
      structured: { criteria: criteria.map((one) => ({ id: one.id, status: 'met', evidence: 'Ran it.' })) },
    }));
    return (await run.store.run()).goal;
  };
  const outcomes = async () =>
    (await run.store.tasks()).flatMap(({ evidence }) => evidence?.earlierTests?.outcome ?? []).join(' ');
  /** A check whose tester gives no valid answer. */
  const failCheck = () => run.work({ ...specOf('check'), role: { name: 'tester' } }, () => 'No idea.');
  return { check, failCheck, goal, outcomes, run, runs: () => read(run.repository.folder, 'runs').length, work };
}

const unmetIn = (goal: { criteria: readonly { id: string; status: string }[] }): string =>
  goal.criteria.flatMap(({ id, status }) => (status === 'met' ? [] : id)).join();

test('the earlier tests of all tasks run once, in the check, and only a user lands the result without that', async () => {
  const { check, goal, outcomes, run, runs, work } = await openRun({ hasItems: false });
  await work('a', { one: 'old new' }, 'one');
  await work('b', { two: 'old new' }, 'two');
  expect([runs(), await outcomes()]).toEqual([3, 'deferred deferred']);
  const mayLandWithoutTester = async () => {
    const { tester: _off, ...untested } = goal;
    const plan = { ...run.swarm.log.machine.runs.get('r1')?.plan, goal: untested };
    run.swarm.log.ok({ kind: 'start-run', key: 'r1', name: 'r1', plan });
    const { mayLand } = goalStanding((await run.store.run()).goal);
    run.resume();
    return mayLand;
  };
  expect(await mayLandWithoutTester()).toBe(false);
  expect([(await check()).status, runs(), await outcomes()]).toEqual(['met', 4, 'passed passed']);
  expect(await mayLandWithoutTester()).toBe(true);
});

const DUE = 'the earlier versions of changed tests have not passed';

type Opened = Awaited<ReturnType<typeof openRun>>;

async function dropCheck({ failCheck, run }: Opened): Promise<void> {
  await failCheck();
  await run.swarm.execute({ kind: 'cancel', taskId: 'r1/check', reason: '' });
}

test.each([
  { why: 'the tester has failed', stop: ({ failCheck }: Opened) => failCheck() },
  { why: 'the check was dropped', stop: dropCheck },
  { why: 'no tester has started, as without a budget', stop: async () => undefined },
])('no pull request opens unasked while the tests are due, because $why', async ({ stop }) => {
  const opened = await openRun({ isProposed: true });
  const { run, work } = opened;
  await work('a', { one: 'new' }, 'one');
  await stop(opened);
  expect((await run.host()).lines.join('\n')).toContain(DUE);
  expect(run.git('ls-remote', 'origin', 'refs/heads/raft/*')).toBe('');
});

test('after a dropped check, the user is told of the due tests before and after `land`', async () => {
  const opened = await openRun();
  const { run, work } = opened;
  await work('a', { one: 'new' }, 'one');
  await dropCheck(opened);
  expect((await run.host()).lines.join('\n')).toMatch(new RegExp(`${DUE}.*to land it as it is`, 's'));
  expect(run.history()).not.toContain('a');
  expect((await run.land()).lines.join('\n')).toMatch(new RegExp(`warning: .*${DUE}`));
  expect(run.history()).toContain('a');
});

test('the review of a failed check shows the due tests, and its approval lets the pull request open', async () => {
  const { failCheck, run, work } = await openRun({ isProposed: true });
  await work('a', { one: 'new' }, 'one');
  await failCheck();
  const [{ goal }, task] = [await run.store.run(), await run.client.query({ kind: 'task', id: 'check' })];
  expect(headerLines({ ...task, runGoal: goal }, 0).join('\n')).toContain(DUE);
  expect(goalHeadline(goal)).toContain(DUE);
  await run.swarm.execute({ kind: 'approve', taskId: 'r1/check', by: 'ann' });
  expect((await run.host()).lines.at(-1)).toMatch(/^opened pull request/);
});

test.each([
  { why: 'its item', options: {}, unmet: 'b' },
  { why: 'its item, also with merges', options: { worktree: { history: 'merge' } }, unmet: 'b' },
  { why: 'a goal without items', options: { hasItems: false }, unmet: 'no damage' },
])('a failure makes $why unmet, whatever the tester says', async ({ options, unmet }) => {
  const { check, outcomes, work } = await openRun(options);
  await work('a', { one: 'old new' }, 'one');
  await work('b', { two: 'new' }, 'two');
  const goal = await check();
  expect([goal.status, unmetIn(goal), await outcomes()]).toEqual(['unmet', unmet, 'passed failed']);
  expect(goal.criteria.find(({ damage }) => damage)?.evidence).toMatch(/"two".*only the user.*task b.*not ok/s);
});

test.each([
  { why: 'twice, for a single task', hasOther: false, count: 2 },
  { why: 'twice, then once for each half and on the source of the culprit', hasOther: true, count: 5 },
])('failing tests run $why', async ({ count, hasOther }) => {
  const { check, runs, work } = await openRun({ hasItems: false });
  await work('a', { one: 'new' }, 'one');
  if (hasOther) await work('b', { two: 'old new' }, 'two');
  const before = runs();
  expect([unmetIn(await check()), runs() - before]).toEqual(['no damage', count]);
});

test('tests that are due still run after a later task was folded into their commit', async () => {
  const { check, run, work } = await openRun();
  await work('a', { one: 'new' }, 'one');
  await work('b', { more: '' });
  const to = run.git('commit-tree', '-p', run.base, '-m', 'Both', `${(await run.commits()).at(-1)}^{tree}`);
  await run.rewrite({ to, rewritten: [], folded: ['r1/a', 'r1/b'].map((taskId) => ({ taskId, commit: to })) });
  expect(unmetIn(await check())).toBe('a');
});

test('an accepted edit is expected, and hides no other in its file', async () => {
  const { check, outcomes, work } = await openRun();
  await work('a', { one: 'new' }, 'one');
  await work('b', { two: 'new' }, 'two', { review: { when: 'findings' } });
  expect([unmetIn(await check()), await outcomes()]).toEqual(['a', 'failed reviewed']);
});

test('the item that breaks a test is blamed, and not the one that has edited it', async () => {
  const { check, work } = await openRun();
  await work('a', { one: 'old new' }, 'one');
  await work('b', { one: 'new' });
  expect(unmetIn(await check())).toBe('b');
});

test("the user's acceptance covers the failure that it names", async () => {
  const { check, outcomes, run, work } = await openRun();
  await work('a', { one: 'new' }, 'one');
  const acceptsTests = (await check()).items[0].brokenTests;
  await work('b', { two: 'old too' }, undefined, { accepts: ['Other words.'], acceptsTests });
  await run.swarm.execute({ kind: 'cancel', taskId: 'r1/check', reason: '' });
  expect([(await check('check-2')).status, await outcomes()]).toEqual(['met', 'failed']);
});

const IF_EARLIER = 'grep -q new one && grep -q "one old" all.golden &&';

test('a flaky run blames no one', async () => {
  const { check, work } = await openRun({ first: `${IF_EARLIER} mkdir "$HOME/failed" && exit 1\n` });
  await work('a', { one: 'old new' }, 'one');
  expect((await check()).status).toBe('met');
});

test('a check whose worker stops during the run has no verdict, and the next one runs the tests', async () => {
  const first = `${IF_EARLIER} mkdir "$HOME/began" && tail -f one\n`;
  const { check, outcomes, run, work } = await openRun({ first });
  await work('a', { one: 'new' }, 'one');
  const checked = check();
  await expect.poll(() => existsSync(join(run.repository.folder, 'began'))).toBe(true);
  await run.swarm.stop('agent-1');
  expect([(await run.store.run()).goal.status, await outcomes()]).toEqual(['unchecked', 'deferred']);
  await run.swarm.restart('agent-1');
  expect(unmetIn(await checked)).toBe('a');
});

test('a failing test of the base that is only edited to pass is found', async () => {
  const { check, work } = await openRun({ files: { one: 'new' } });
  await work('a', {}, 'one');
  expect(unmetIn(await check())).toBe('a');
});
