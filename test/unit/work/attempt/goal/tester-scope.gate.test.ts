import { expect, test } from 'vitest';
import { splitBlocks } from '#prompts/blocks.ts';
import { describeEvidence } from '#views/item-report.ts';
import { commitOn } from '../../../../support/worktree/queue.ts';
import { read, write } from '../../../../support/worktree/repository.ts';
import { mergedRun } from '../../../runs/land/merged-run.ts';

const IDS = ['a', 'b'];

/** A backlog whose items `a` and `b` have a file each, and that a tester has found met. Both change the files `shared`. */
async function checkedRun(worktree: object = {}, shared: readonly string[] = []) {
  const criteria = IDS.map((id) => ({ id, text: id, coveredBy: [id], item: {} }));
  const goal = { criteria, assumptions: [], tester: {} };
  const run = await mergedRun({ executors: ['exec: agent'], tasks: {}, worktree, goal });
  const work = (id: string, files: Record<string, string>) =>
    run.work({ id, prompt: id, sandbox: 'off', worktree: run.worktree() }, ({ cwd }) => {
      write(cwd, files);
      return 'DONE';
    });
  let round = 0;
  /** Runs a check whose agent finds met what it is asked, and `failing` unmet. Returns its blocks, if it is called. */
  const check = async (failing: readonly string[] = []) => {
    let told: Record<string, string> | undefined;
    const withSetup = { ...run.worktree(), setup: 'printf x >>"$HOME/setups"' };
    await run.work(
      { id: `check-${++round}`, prompt: 'Check.', role: { name: 'tester' }, sandbox: 'off', worktree: withSetup },
      ({ prompt }) => {
        told = Object.fromEntries(splitBlocks(prompt).map(({ label, text }) => [label, text]));
        const ids = IDS.filter((id) => told.criteria.includes(`- ${id}:`) || failing.includes(id));
        const given = ids.map((id) => ({
          id,
          status: failing.includes(id) ? 'unmet' : 'met',
          evidence: `Round ${round}.`,
        }));
        return { structured: { criteria: given } };
      },
    );
    return told;
  };
  for (const id of IDS) await work(id, Object.fromEntries([`${id}.js`, ...shared].map((path) => [path, id])));
  await check();
  const readGoal = async () => (await run.store.run()).goal;
  return { check, first: (await readGoal()).check.commit, readGoal, run, work };
}

test.each([
  { why: 'linear', worktree: {} },
  { why: 'merges', worktree: { history: 'merge' } },
])('with a history of $why, a later check tries only what has changed', async ({ worktree }) => {
  const { check, first, readGoal, run, work } = await checkedRun(worktree);

  await work('note', { 'CHANGELOG.md': 'News.\n', 'a.test.js': '' });
  expect([await check(), read(run.repository.folder, 'setups')], 'no agent and no setup').toEqual([undefined, 'x']);
  expect(await readGoal()).toMatchObject({ status: 'met', check: { task: 'check-2' } });

  await work('fix', { 'b.js': 'better' });
  expect(await check()).toMatchObject({ criteria: '- b: b', 'changed files': expect.stringContaining('b.js') });
  const { criteria, items, status } = await readGoal();
  expect([status, ...criteria.map(({ evidence, triedIn }) => [evidence, triedIn])]).toEqual([
    'met',
    ['Round 1.', first],
    ['Round 3.', undefined],
  ]);
  expect(items.map(describeEvidence)).toEqual([`Round 1. (tried in ${first.slice(0, 12)})`, 'Round 3.']);
});

test('a manifest or a message of the user has everything tried again', async () => {
  const { check, run, work } = await checkedRun();
  await work('upgrade', { 'web/package.json': '{}' });
  expect((await check())?.criteria).toBe('- a: a\n- b: b');

  run.swarm.log.submit({ id: 'r1/waiting', prompt: 'Wait.', requires: ['absent'], worktree: run.worktree() });
  await run.swarm.execute({ kind: 'comment', taskId: 'r1/waiting', by: 'ann', text: 'Use tabs.' });
  await run.swarm.execute({ kind: 'cancel', taskId: 'r1/waiting', reason: 'Not now.' });
  expect((await check())?.criteria).toBe('- a: a\n- b: b');
});

test('an item is tried again if its work has lost a file that another item changes, as in a resolved conflict', async () => {
  const { check, run } = await checkedRun({}, ['shared.js']);
  const [formerA, formerB] = await run.commits();
  const a = commitOn(run.repository, run.base, { 'a.js': 'a' }, 'a\n\nRaft-Task: r1/a');
  const b = commitOn(run.repository, a, { 'b.js': 'b', 'shared.js': 'only b' }, 'b\n\nRaft-Task: r1/b');
  const rewritten = [
    { from: formerA, to: a },
    { from: formerB, to: b },
  ];
  await run.rewrite({ to: b, rewritten });
  expect((await check())?.criteria).toBe('- a: a\n- b: b');
});

test('new source outside the items is examined, and its tester can refute a carried verdict', async () => {
  const { check, readGoal, work } = await checkedRun();
  await work('fix', { 'common.js': '' });
  expect(await check(['b'])).toMatchObject({
    criteria: '- a: a',
    'changed files': expect.stringContaining('common.js'),
  });
  expect((await readGoal()).items.map(({ state }) => state)).toEqual(['done', 'unmet']);
});
