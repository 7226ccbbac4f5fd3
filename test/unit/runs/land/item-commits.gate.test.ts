import { expect, test } from 'vitest';
import { bodyOf } from '#integrations/pull-request/description.ts';
import { awaitRevert, startRevert } from '#runs/act/revert.ts';
import { planRevert } from '#runs/act/revert-plan.ts';
import { readNamedPatch } from '#runs/inspect/task-patch.ts';
import { historyLines } from '#surfaces/cli/view/runs.ts';
import { describeRun } from '#views/history.ts';
import { installHooks } from '../../../support/worktree/message-hooks.ts';
import { read, write } from '../../../support/worktree/repository.ts';
import { signCommits } from '../../../support/worktree/signer.ts';
import type { Script } from '../../work/attempt/worktree-swarm.ts';
import { mergedRun } from './merged-run.ts';

const criteria = [1, 2, 3, 4].map((number) => ({
  ...{ id: `item-${number}`, text: `Wish ${number}`, coveredBy: ['fixes'] },
  item: { source: `acme/app#${number}` },
}));
const KEPT = 'kept\n'.repeat(9);
/** Its changed lines have the numbers 1 to 8. */
const FIXES = { both: 'x\n', 'item-1.test': 'x\n', 'item-2.test': 'x\n', list: `1 new\n${KEPT}2 new\n`, rest: 'x\n' };

/** A coder that writes `files`, and divides them into `parts`: the lines of each commit, its item, and the commits that it needs. */
function coder(files: Record<string, string>, parts: readonly (readonly [string, string?, ...number[]])[]): Script {
  const commits = parts.map(([lines, item, ...needs]) => ({
    message: `fix: do ${item ?? 'the groundwork'}`,
    items: item ? [item] : [],
    lines,
    needs,
  }));
  return ({ consultation, cwd }) => {
    if (consultation !== undefined) return { structured: { commits } };
    write(cwd, files);
    return 'DONE\nCOMMIT: fix: do all';
  };
}

/**
 * A run whose one task has four items, of which two change one file, two need groundwork, and one has no line. Its
 * tester has found item-2 unmet until a repair. It has landed, with hooks and signatures, after a commit of the user.
 */
async function landedBacklog() {
  const run = await mergedRun({
    goal: { criteria, assumptions: [], tester: {}, planner: {} },
    executors: ['exec: coder'],
    tasks: {},
    verify: 'echo "$TASK_IDS" >>"$HOME/verified"',
    before: (repository) => void repository.commit({ list: `1 old\n${KEPT}2 old\n` }),
  });
  installHooks(run.repository, { 'commit-msg': `grep -qE '^(fix: |Revert|user)' "$1"` });
  signCommits(run.repository);
  const worktree = { ...run.worktree(), history: 'linear', commitPerItem: true } as const;
  const parts = [['8'], ['2,4-5', 'item-1'], ['3,6-7', 'item-2', 1], ['1', 'item-3', 1], ['', 'item-4', 4]] as const;
  await run.work({ id: 'fixes', prompt: 'Do all.', worktree }, coder(FIXES, parts));
  const { scripts } = run.swarm;
  scripts.set('replan', () => ({
    structured: { summary: 'Half.', tasks: [{ id: 'repair', title: 'Repair', prompt: 'Finish.' }] },
  }));
  scripts.set('repair', coder({ 'item-2.fix': 'x\n' }, [['1', 'item-2']]));
  const check = (id: string, unmet?: string) =>
    run.work({ id, prompt: 'Check.', role: { name: 'tester' }, sandbox: 'off', worktree }, (_, round) => {
      const statusOf = (item: string) => (item === unmet && round === 1 ? 'unmet' : 'met');
      return {
        structured: { criteria: criteria.map((one) => ({ id: one.id, status: statusOf(one.id), evidence: 'ran ls' })) },
      };
    });
  await check('check', 'item-2');
  await check('check-2');
  run.commit({ 'users.txt': '' });
  run.finish();
  await run.land({ into: 'main' });
  return run;
}

test('the commits of each item follow a restack, and are shown and reverted with the repair that is folded into it', async () => {
  const run = await landedBacklog();
  const { git } = run;
  expect(git('log', '--reverse', '--format=%s', `${run.base}..main`).split('\n')).toEqual([
    'user',
    'fix: do the groundwork',
    ...[1, 2, 3].map((number) => `fix: do item-${number} (acme/app#${number})`),
  ]);
  expect(git('log', '-1', '--format=%b', 'main')).toBe(
    'Refs: acme/app#4\nRaft-Needs: 1/4\nRaft-Part: 4/4 item-3\nRaft-Task: r1/fixes',
  );
  expect(git('log', '--format=raw', 'main~4..main').match(/^gpgsig/gm)).toHaveLength(4);
  expect(run.swarm.calls.filter((id) => id === 'fixes')).toHaveLength(2);

  const hosting = await run.hosting(() => ({ failed: 'git makes these reverts' }));
  const readRun = async () => (await hosting.project.run('r1')).read();
  const report = async () =>
    historyLines(describeRun(await readRun()), { command: 'raft-manager', now: Date.now() }).join('\n');
  const description = async () => {
    const { run: record, tasks } = await readRun();
    return bodyOf({ goal: record.goal, tasks, verify: [] }, 'acme/app');
  };
  const closed = async () =>
    (await description())
      .match(/(?<=Closes #)\d/g)
      .sort()
      .join('');
  const [groundwork, commit, last] = ['main~3', 'main~1', 'main'].map((name) => git('rev-parse', '--short=8', name));
  expect(await report()).toContain(`[done] #2: Wish 2 (${commit})`);
  expect(await report()).toContain(`needs groundwork (${groundwork}), #3 (${last})`);
  expect(await description()).toContain('#4 needs #3.');
  expect(await description()).toContain(`| Closes #2 | ${commit} |`);

  const { project } = hosting;
  const changed = async (name: string) =>
    (await readNamedPatch(project, name, { destination: 'other' })).text.match(/(?<=^\+\+\+ b\/).*/gm);
  expect(await changed('item-2')).toEqual(['item-2.fix', 'item-2.test', 'list']);
  expect(await changed('fixes')).toEqual([...Object.keys(FIXES), 'item-2.fix'].sort());
  await expect(changed('itme-2')).rejects.toThrow('items with commits: r1/1, r1/2');

  const revert = async (name: string) => {
    const started = await startRevert(hosting.project, await planRevert(hosting.project, name));
    await hosting.idle();
    return awaitRevert(hosting.project, started);
  };
  await expect(revert('item-4')).rejects.toThrow(/#3 \(\w+\) does its work.*run: raft-manager task revert r1\/3/);
  const reverted = await revert('item-2');
  expect(reverted.warnings).toEqual([expect.stringContaining('gh issue reopen --repo=acme/app 2')]);
  expect(run.files()).toEqual(['base.txt', 'both', 'item-1.test', 'list', 'rest', 'users.txt']);
  expect(git('show', 'main:list')).toBe(`1 new\n${KEPT}2 old`);
  expect(read(run.repository.folder, 'verified')).toContain('revert-item-2');
  expect([await report(), await closed()]).toEqual([expect.stringMatching(/^3 of 4 done, 1 reverted/m), '134']);
  await expect(revert('item-2')).rejects.toThrow(`is already reverted by ${reverted.taskId}`);

  await revert(reverted.taskId);
  expect(await closed()).toBe('1234');
  await revert('item-2');
  expect((await revert('item-3')).warnings).toContain('#4 needs #3, and is reverted with it');
  expect([run.files(), await closed()]).toEqual([['base.txt', 'item-1.test', 'list', 'users.txt'], '1']);
  await revert('fixes');
  expect(git('diff', '--name-only', run.base, 'main')).toBe('users.txt');
});
