import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { TaskDetail } from '#domain/task/task.ts';
import { itemsOfChecklist } from '#integrations/import/checklist-items.ts';
import { listedLines } from '#surfaces/cli/view/review.ts';
import { madeUpToken } from '../../../../support/worktree/made-up-secrets.ts';
import { write } from '../../../../support/worktree/repository.ts';
import { type Script, WorktreeSwarm } from '../worktree-swarm.ts';

const TOKEN = madeUpToken();
const REASON = 'held back: config.js:1: a GitHub token';

const leaks: Script = ({ cwd }) => {
  write(cwd, { 'config.js': TOKEN, 'a.txt': 'changed\n' });
  return 'done';
};

const other: Script = ({ cwd }) => {
  write(cwd, { 'a.txt': 'other\n' });
  return 'done';
};

/** All messages and patches of all refs in the remote. */
function published({ repository }: WorktreeSwarm): string {
  return repository.in(join(repository.folder, 'origin.git'), 'log', '--all', '--patch', '-m');
}

test('what the agent removes after a warning is in no published commit', async () => {
  const swarm = new WorktreeSwarm({ machines: 'several', history: 'merge' });
  const { a } = await swarm.work({
    a: (execution, round) => {
      if (round === 1) return leaks(execution, round);
      rmSync(join(execution.cwd, 'config.js'));
      return 'removed';
    },
  });
  expect(a).toMatchObject({ state: 'completed', merged: true });
  expect(swarm.told.get('a')).toEqual([undefined, expect.stringContaining('- config.js:1: a GitHub token')]);
  expect(published(swarm)).toContain('+changed');
  expect(published(swarm) + JSON.stringify([a, swarm.told.get('a')])).not.toContain(TOKEN);
});

test('a value that the task has got with envFrom is held back, and a setting is not', async () => {
  const swarm = new WorktreeSwarm({ environment: { SHOP: 'm4deUpPassw0rd7Qz', NODE_ENV: 'production' } });
  const copies: Script = ({ cwd }) => {
    write(cwd, { 'config.js': 'NODE_ENV=production\nm4deUpPassw0rd7Qz' });
    return 'done';
  };
  const { a } = await swarm.work({ a: copies }, { a: { envFrom: ['SHOP', 'NODE_ENV'] } });
  expect(a).toMatchObject({ reason: 'held back: config.js:2: a secret value from the variable SHOP' });
});

test('the agent is told once, also across attempts, and an approval survives a catch-up merge', async () => {
  const swarm = new WorktreeSwarm({ machines: 'several' });
  const parked = { state: 'parked', code: 'NEEDS_APPROVAL', reason: REASON };
  expect((await swarm.work({ a: leaks })).a).toMatchObject(parked);
  await swarm.execute({ kind: 'retry', taskId: 'a' });
  const { a } = await swarm.settled();
  expect(a).toMatchObject(parked);
  expect(swarm.calls).toEqual(['a', 'a', 'a']);
  expect(published(swarm) + JSON.stringify(a)).not.toContain(TOKEN);
  const listing = listedLines({ ...a, output: '' } as TaskDetail, { text: `+${TOKEN}`, command: 'git diff x y' });
  expect(listing).toContain('to show them: git diff x y');

  await swarm.work({ other });
  swarm.scripts.set('a', ({ cwd }) => {
    write(cwd, { 'a.txt': 'both\n' });
    return 'resolved';
  });
  await swarm.execute({ kind: 'approve', taskId: 'a', by: 'ann' });
  expect((await swarm.settled()).a).toMatchObject({ state: 'completed', merged: true });
  expect(swarm.repository.git('show', 'raft/r1/result:config.js', 'raft/r1/result:a.txt')).toBe(`${TOKEN}both`);
});

test.each([
  { why: 'keeps', config: `\n${TOKEN}`, holds: [{ kind: 'content', text: 'config.js:2: a GitHub token' }] },
  { why: 'removes', config: 'none', holds: [] },
])('the record of a revision that $why approved content', async ({ config, holds }) => {
  const swarm = new WorktreeSwarm();
  await swarm.work({ a: leaks });
  await swarm.work({ other });
  swarm.scripts.set('a', ({ cwd }) => {
    write(cwd, { 'a.txt': 'both\n', 'config.js': config });
    return 'resolved';
  });
  await swarm.execute({ kind: 'approve', taskId: 'a', by: 'ann' });
  const { a } = await swarm.settled();
  expect([a?.merged, a?.evidence?.approved?.holds]).toEqual([true, holds]);
});

test('a warning whose round has failed is repeated', async () => {
  const swarm = new WorktreeSwarm();
  const failure = { outcome: 'failed', exitCode: 1, reason: 'crashed', next: 'park' } as const;
  await swarm.work({ a: (execution, round) => (round === 2 ? failure : leaks(execution, round)) });
  await swarm.execute({ kind: 'retry', taskId: 'a' });
  expect((await swarm.settled()).a).toMatchObject({ state: 'parked', reason: REASON });
  expect(swarm.told.get('a')?.map((text = '') => text.includes('config.js:1'))).toEqual([false, true, false, true]);
});

test('a command is parked at once, and another machine says how it gets the approved commit', async () => {
  const swarm = new WorktreeSwarm({ machines: 'several', agents: 2 });
  const { repository } = swarm;
  let folder = '';
  const command: Script = (execution, round) => {
    folder = execution.cwd;
    return leaks(execution, round);
  };
  const { a } = await swarm.work({ a: command }, { a: { prompt: undefined, run: 'x' } });
  expect(a).toMatchObject({ state: 'parked', code: 'NEEDS_APPROVAL', reason: REASON });
  await swarm.stop(folder.includes('clone-2') ? 'agent-2' : 'agent-1');
  await swarm.work({ other: ({ cwd }) => String(write(cwd, { 'b.txt': 'b' })) });
  await swarm.execute({ kind: 'approve', taskId: 'a', by: 'ann' });
  const push = 'git push --force origin raft/r1/task/a';
  expect((await swarm.settled()).a).toMatchObject({ state: 'parked', reason: expect.stringContaining(push) });

  repository.in(folder, 'push', '--force', join(repository.folder, 'origin.git'), 'raft/r1/task/a');
  await swarm.execute({ kind: 'retry', taskId: 'a' });
  expect((await swarm.settled()).a).toMatchObject({ state: 'completed', merged: true });
  expect(swarm.calls).toEqual(['a', 'other']);
});

test('an edit of the list that a task was imported from lands only if its prompt allows it', async () => {
  const list = '### T001 a\n### T002 b\n- [ ] It works\n';
  const swarm = new WorktreeSwarm({ files: { 'specs/c#/tasks.md': list } });
  const imported = {
    source: 'specs/c#/tasks.md#T001',
    prompt: itemsOfChecklist(list, { origin: 'specs/c#/tasks.md' }).items[0]?.prompt,
  };
  const ticks: Script = ({ cwd }) => {
    write(cwd, { 'specs/c#/tasks.md': list.replace('[ ]', '[x]'), 'a.txt': 'a\n' });
    return 'done';
  };
  const undoes: Script = (execution, round) => {
    if (round === 1) return ticks(execution, round);
    write(execution.cwd, { 'specs/c#/tasks.md': list });
    return 'undone';
  };
  expect(await swarm.work({ ticks, undoes }, { ticks: imported, undoes: imported })).toMatchObject({
    ticks: {
      state: 'parked',
      reason: expect.stringContaining("held back: specs/c#/tasks.md: an edit of the task's list"),
    },
    undoes: { state: 'completed', merged: true },
  });
  expect(swarm.repository.git('diff', '--name-only', 'main', 'raft/r1/result')).toBe('a.txt');
  const { own } = await swarm.work({ own: ticks }, { own: { source: imported.source } });
  expect(own).toMatchObject({ state: 'completed', merged: true });
});

test('the agent of a retry learns why its nested repository was refused', async () => {
  const swarm = new WorktreeSwarm();
  const script: Script = ({ cwd, notes }, round) => {
    if (round === 1) {
      write(cwd, { 'lib/code.txt': 'code\n' });
      swarm.repository.in(join(cwd, 'lib'), 'init', '--quiet');
    }
    if (notes.some(({ text }) => text.includes('lib has'))) rmSync(join(cwd, 'lib/.git'), { recursive: true });
    return 'done';
  };
  expect((await swarm.work({ a: script })).a).toMatchObject({ state: 'parked', code: 'COMMIT_REFUSED' });
  await swarm.execute({ kind: 'retry', taskId: 'a' });
  expect((await swarm.settled()).a).toMatchObject({ state: 'completed', merged: true });
});
