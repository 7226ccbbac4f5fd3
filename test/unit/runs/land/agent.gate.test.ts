import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { read, write } from '../../../support/worktree/repository.ts';
import type { Script } from '../../work/attempt/worktree-swarm.ts';
import { mergedRun, RESULT } from './merged-run.ts';

const writing =
  (files: Record<string, string>): Script =>
  ({ cwd }) => {
    write(cwd, files);
    return '';
  };

describe('a conflict with the target', () => {
  test('is resolved by an agent, which sees the markers, before the run closes', async () => {
    const run = await mergedRun();
    run.commit({ 'a.txt': 'user\n' });
    const agent: Script = ({ cwd }) => {
      if (read(cwd, 'a.txt').includes('<<<<')) write(cwd, { 'a.txt': 'both\n' });
      return '';
    };
    await run.host({ agent });
    expect([run.history(), read(run.repository.top, 'a.txt')]).toEqual([['user', 'a', 'b', 'land'], 'both\n']);
    expect(await run.commits()).toEqual(run.git('rev-list', '--reverse', '-3', 'main').split('\n'));
  });

  test('in several tasks is resolved in a merge commit, so that each keeps its own change', async () => {
    const run = await mergedRun({ tasks: { a: { files: { 'a.txt': 'a\n' } }, b: { files: { 'a.txt': 'a\nb\n' } } } });
    const user = run.commit({ 'a.txt': 'user\n' });
    await run.host({ agent: writing({ 'a.txt': 'all\n' }) });
    expect((await run.commits()).map((commit) => run.git('show', `${commit}:a.txt`))).toEqual(['a', 'a\nb', 'all']);
    expect(run.git('rev-parse', 'main^2')).toBe(user);
  });

  test('leaves the target alone if the agent gives up, which is not replaced once it is dropped', async () => {
    const run = await mergedRun();
    run.commit({ 'a.txt': 'user\n' });
    const { lines } = await run.host({ agent: () => '' });
    expect([(await run.store.run()).state, ...lines.slice(-2)]).toEqual([
      'needs-review',
      expect.stringContaining(`git merge ${RESULT}`),
      'after that merge: raft-manager task drop r1/land',
    ]);

    run.swarm.log.ok({ kind: 'cancel', taskId: 'r1/land' });
    run.resume();
    const { lines: later, record } = await run.host();
    expect(record?.error).toContain('conflict with the result in a.txt');
    expect([later, run.history()]).toEqual([
      expect.arrayContaining(['no agent can fix this: task land was dropped']),
      ['user'],
    ]);
  });

  test('gets no agent in a run of shell commands, but the command to merge by hand', async () => {
    const run = await mergedRun({ executor: 'command' });
    run.commit({ 'a.txt': 'user\n' });
    expect((await run.host()).lines.join('\n')).toMatch(/no worker of this run accepts prompts\n.*git merge raft\//);
    expect(run.history()).toEqual(['user']);
  });
});

test('an agent fixes changes that fail only together', async () => {
  const run = await mergedRun({ verify: 'test -e a.txt && test ! -e user.txt -o -e adapted.txt' });
  run.commit({ 'user.txt': '' });
  await run.host({ agent: writing({ 'adapted.txt': '' }) });
  expect(run.files()).toEqual(['a.txt', 'adapted.txt', 'b.txt', 'base.txt', 'user.txt']);
});

test('a resolution must pass the checks of the other tasks too', async () => {
  const tasks = {
    api: { directory: 'api', files: { 'api/main': '' } },
    web: { directory: 'web', files: { 'web/main': 'task\n' } },
  };
  const run = await mergedRun({ tasks, verify: 'test ! -e broken' });
  run.commit({ 'web/main': 'user\n' });
  const agent: Script = ({ cwd, taskId }) => {
    if (taskId === 'land') write(cwd, { main: 'both\n', '../api/broken': '' });
    else rmSync(join(cwd, 'broken'));
    return '';
  };
  await run.host({ agent });
  expect([run.files(), run.refs()]).toEqual([['api/main', 'base.txt', 'web/main'], ['refs/heads/main']]);
});

test('a base that fails is replaced by the fix of the user, without calling the agent again', async () => {
  const run = await mergedRun({ tasks: {}, verify: 'test -e fix.txt || { echo "1 failed"; exit 1; }' });
  await run.work({ id: 'a', prompt: 'Add a', worktree: run.worktree() }, writing({ 'a.txt': '' }));
  expect(await run.store.tasks()).toMatchObject([{ state: 'parked', code: 'BASE_FAILING' }]);
  const calls = run.swarm.calls.length;
  run.commit({ 'fix.txt': '' });
  await (await run.lander()).prepare(new AbortController().signal);
  expect(await run.swarm.settled()).toMatchObject({ a: { merged: true, attempts: 1 } });
  await run.host();
  expect([run.history(), run.swarm.calls.length]).toEqual([['user', 'a'], calls]);
});
