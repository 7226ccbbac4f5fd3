import { expect, test } from 'vitest';
import { cleanRuns } from '#runs/act/clean-branches.ts';
import { landEndedRun } from '#runs/act/land-ended.ts';
import { Project } from '#runs/project/project.ts';
import { write } from '../../../support/worktree/repository.ts';
import { endedRun, type MergedRun, RESULT } from './merged-run.ts';

function commitOnResult(run: MergedRun, files: Record<string, string>): void {
  run.git('switch', '--quiet', RESULT);
  run.commit(files);
  run.git('switch', '--quiet', 'main');
}

test('a run in the log is restacked, verified and landed once', async () => {
  const run = await endedRun();
  run.commit({ 'user.txt': '' });
  await run.land();
  expect((await run.land()).lines).toEqual(['already merged into main']);
  expect([run.history(), run.verified, run.refs()]).toEqual([['user', 'a', 'b'], ['.'], ['refs/heads/main']]);
  expect(await run.commits()).toEqual(run.git('rev-list', '--reverse', '-2', 'main').split('\n'));
});

test('a run in an archive is restacked, verified and landed once', async () => {
  const run = await endedRun();
  await run.archive();
  run.commit({ 'user.txt': '' });
  const archived = () => new Project(run.context).run('r1');
  await landEndedRun(await archived(), { onEvent: run.onEvent });
  expect((await landEndedRun(await archived(), { onEvent: run.onEvent })).lines).toEqual(['already merged into main']);
  expect([run.history(), run.verified, run.refs()]).toEqual([['user', 'a', 'b'], ['.'], ['refs/heads/main']]);
  const commits = (await (await archived()).tasks()).map(({ commit }) => commit);
  expect(commits).toEqual(run.git('rev-list', '--reverse', '-2', 'main').split('\n'));
});

const FORCE = 'raft-manager worktrees clean --run r1 --force';

test.each([
  { why: 'nothing', lines: [] },
  { why: 'archives', hasArchive: true, lines: [`to delete the archives (0.1 MB): ${FORCE}`] },
  {
    why: 'the work of a dropped task',
    hasDropped: true,
    lines: [expect.stringMatching(/not merged: dropped$/), `to delete all unmerged work of the run: ${FORCE}`],
  },
  {
    why: 'both',
    hasArchive: true,
    hasDropped: true,
    lines: [expect.stringMatching(/not merged: dropped$/), expect.stringMatching(/MB\) and all unmerged work/)],
  },
])('a landing says what remains, and only --force removes it: $why', async ({ hasArchive, hasDropped, lines }) => {
  const run = await endedRun();
  const { top } = run.repository;
  if (hasArchive) write(top, { '.git/raft-manager/archive/r1/a/out.log': 'log' });
  if (hasDropped) {
    run.git('switch', '--quiet', '--create', 'raft/r1/task/dropped');
    run.commit({ 'dropped.txt': '' });
    run.git('switch', '--quiet', 'main');
  }
  const landed = (await run.land()).lines.filter((line) => !line.startsWith('a: archived'));
  expect(landed).toEqual([...lines, 'merged 2 of 2 tasks into main']);

  await run.archive();
  const archives = hasArchive ? [{ run: 'r1', files: 1, bytes: 3 }] : [];
  expect(await cleanRuns(run.context, top, {})).toMatchObject({ keptArchives: archives, removedArchives: [] });
  expect(await cleanRuns(run.context, top, { run: 'r1', force: true })).toMatchObject({ removedArchives: archives });
  expect([(await cleanRuns(run.context, top, {})).keptArchives, run.refs()]).toEqual([[], ['refs/heads/main']]);
});

test('commits that the user adds to the result land once they pass', async () => {
  const run = await endedRun({ verify: '! grep -qs bad extra.txt' });
  commitOnResult(run, { 'extra.txt': 'bad' });
  await expect(run.land()).rejects.toThrow('in a clean checkout');
  expect([run.history(), (await run.store.run()).result?.error]).toEqual([[], expect.stringMatching(/^main was not/)]);

  commitOnResult(run, { 'extra.txt': 'good' });
  run.commit({ 'user.txt': '' });
  expect((await run.land()).lines).toContain(`included the commits that were added to ${RESULT}`);
  expect([run.files(), run.refs()]).toEqual([
    ['a.txt', 'b.txt', 'base.txt', 'extra.txt', 'user.txt'],
    ['refs/heads/main'],
  ]);
});

test('a result branch that the user has reset is neither landed nor restored', async () => {
  const run = await endedRun();
  run.git('branch', '--force', RESULT, `${RESULT}~1`);
  await expect(run.land()).rejects.toThrow('was rewritten');
  expect([run.history(), run.git('rev-parse', RESULT)]).toEqual([[], (await run.commits())[0]]);
});

test.each([
  { why: 'merged', commands: [['merge', RESULT]], history: ['a', 'b'] },
  {
    why: 'squashed',
    commands: [
      ['merge', '--squash', RESULT],
      ['commit', '-m', 'squashed'],
    ],
    history: ['squashed'],
  },
])('a result that the user has $why into the target is recorded, and adds no commit', async ({ commands, history }) => {
  const run = await endedRun();
  for (const command of commands) run.git(...command);
  expect((await run.land()).lines).toEqual(['merged 2 of 2 tasks into main']);
  expect([run.history(), run.refs()]).toEqual([history, ['refs/heads/main']]);
  expect((await run.store.run()).result?.into).toBe('main');
});

test('a result that has landed on a mistyped branch is recorded once the user has merged that', async () => {
  const run = await endedRun();
  expect((await run.land({ into: 'mian' })).lines).toContain('created branch mian');
  await expect(run.land({ into: 'main' })).rejects.toThrow('git merge mian');
  run.git('merge', '--quiet', 'mian');
  expect((await run.land({ into: 'main' })).lines).toEqual(['already merged into main']);
  expect((await run.store.run()).result?.into).toBe('main');
});

test('work that the user resets away can land again, but work that the user amends does not', async () => {
  const run = await endedRun({ before: (repository) => void repository.commit({ 'notes.txt': '' }) });
  await run.land();
  run.git('reset', '--quiet', '--hard', 'main~3');
  await run.land();
  expect(run.files()).toEqual(['a.txt', 'b.txt', 'base.txt']);

  run.git('mv', 'b.txt', 'c.txt');
  run.git('commit', '--quiet', '--amend', '--no-edit');
  expect((await run.land()).lines).toEqual(['already merged into main']);
});
