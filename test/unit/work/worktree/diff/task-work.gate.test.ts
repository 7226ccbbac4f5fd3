import { expect, test } from 'vitest';
import { resultTip } from '#work/git/place.ts';
import { cleanWorktrees } from '#work/worktree/cleanup/clean-up.ts';
import { findWork, readPatch } from '#work/worktree/diff/task-work.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { commitIn, HISTORIES, land, restack } from '../../../../support/worktree/landing.ts';
import { startedRun, write } from '../../../../support/worktree/repository.ts';

const RESULT = 'raft/r1/result';

test.each(HISTORIES)('a landed task shows its own change, before and after clean-up: %s history', async (history) => {
  const repository = await startedRun({ 'a.txt': '' });
  const { git, top } = repository;
  const commits = new Map<string, string>();
  for (const id of ['a', 'b', 'c']) commits.set(id, (await land(repository, id, { [id]: id }, history)).commit);
  const expectOwnChanges = async (): Promise<void> => {
    for (const [id, commit] of commits) {
      const work = await findWork({ id: `r1/${id}`, commit, worktree: { run: 'r1' } }, top);
      expect(git('diff', '--name-only', work?.start ?? '', commit)).toBe(`${id}\n${id}.first`);
    }
  };
  await expectOwnChanges();
  repository.commit({ 'user.txt': '' });
  git('merge', '--quiet', '--no-edit', RESULT);
  expect((await cleanWorktrees(top)).branches).toContain(RESULT);
  await expectOwnChanges();
});

test('a task shows its own change after the result was restacked, squashed and deleted', async () => {
  const repository = await startedRun({ 'a.txt': '' });
  const { git, top } = repository;
  const { head } = await land(repository, 'a', { a: 'a' });
  const { commit } = await land(repository, 'b', { b: 'b' });
  await cleanWorktrees(top);
  const task = { id: 'b', commit, worktree: { run: 'r1' } };
  repository.commit({ 'user.txt': '' });
  restack(repository);
  expect((await readPatch(task, top))?.base).toBe(head);
  git('merge', '--quiet', '--squash', RESULT);
  git('commit', '--quiet', '--message', 'squashed');
  expect((await cleanWorktrees(top)).branches).toContain(RESULT);
  expect((await readPatch(task, top))?.base).toBe(head);
});

test('a running task shows all its commits and its uncommitted files, also if the result branch lags', async () => {
  const repository = await startedRun({ 'a.txt': '' });
  const { head } = await land(repository, 'a', { a: 'a' });
  repository.git('branch', '--force', RESULT, 'main');
  const { path } = await openWorktree({ ...repository.place, head }, 't');
  commitIn(repository, path, { one: '1' });
  commitIn(repository, path, { two: '2' }, 'Do t\n\nRaft-Task: r1/t');
  write(path, { three: '3' });
  const patch = await readPatch({ id: 'r1/t', commit: null, worktree: { run: 'r1' } }, repository.top);
  expect(patch?.text.match(/(?<=^\+\+\+ b\/).+/gm)).toEqual(['one', 'three', 'two']);
});

test('the head stands in for a result branch that could not follow it', async () => {
  const repository = await startedRun({ 'a.txt': '' });
  const { git, place } = repository;
  const { head } = await land(repository, 'a', { a: 'a' });
  git('branch', '--force', RESULT, 'main');
  expect(await resultTip(place)).toBe(git('rev-parse', 'main'));
  git('update-ref', 'refs/raft-manager/r1/behind', head);
  expect(await resultTip(place)).toBe(head);
});
