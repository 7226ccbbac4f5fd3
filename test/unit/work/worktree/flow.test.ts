import { expect, test } from 'vitest';
import { catchUpWithHead } from '#work/worktree/commit/catch-up.ts';
import { changedPaths } from '#work/worktree/commit/commit.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { hasMergeOf } from '#work/worktree/record/task-commits.ts';
import { committed, commitWork, finish, startedRun, write } from '../../../support/worktree/repository.ts';

test('a task goes from its worktree to the result, and its merge is found again', async () => {
  const repository = await startedRun({ 'a.txt': 'a\n' }, 'a project, ünïcode');
  const worktree = await finish(repository.place, 'parser', { 'b c.txt': 'b\n' });
  expect(worktree).toMatchObject({ branch: 'raft/r1/task/parser', isNew: true, slot: 1 });
  expect(repository.git('show', 'raft/r1/result:b c.txt')).toBe('b');
  const place = { ...repository.place, head: repository.git('rev-parse', 'raft/r1/result') };
  const commit = repository.git('rev-parse', worktree.branch);
  expect(await hasMergeOf(place, { commit, taskId: 'parser' })).toBe(true);
  expect(await hasMergeOf(place, { commit, taskId: 'another' })).toBe(false);
  expect(await hasMergeOf(place, { commit: repository.git('rev-parse', 'main'), taskId: 'parser' })).toBe(false);
  expect(repository.git('status', '--porcelain')).toBe('');
  worktree.release();
});

test('a conflict is brought to the agent with both sides, and ends with its next commit', async () => {
  const { git, place } = await startedRun({ 'a.txt': 'one\ntwo\n', 'b.txt': '' });
  const ours = await openWorktree(place, 'ours');
  write(ours.path, { 'a.txt': 'one\nours\n' });
  await committed(ours);
  const theirs = await finish(place, 'theirs', { 'a.txt': 'one\ntheirs\n', 'b.txt': 'theirs\n' });
  const [head, base] = [git('rev-parse', 'raft/r1/result'), git('rev-parse', 'main')];
  const { conflicts } = await catchUpWithHead(ours, { head, base });
  expect(conflicts).toMatchObject([{ file: 'a.txt', theirs: expect.stringMatching(/^\w+ work$/) }]);
  expect(await commitWork(ours, 'x')).toEqual({ refused: expect.stringContaining('remain in a.txt') });
  expect(await commitWork(ours, 'x')).toEqual({ refused: expect.stringContaining('remain in a.txt') });
  write(ours.path, { 'a.txt': 'one\nours\n||||||| 9bde562\ntwo\ntheirs\n' });
  expect(await commitWork(ours, 'x')).toEqual({ refused: expect.stringContaining('remain in a.txt') });
  write(ours.path, { 'a.txt': 'one\nboth\n' });
  expect(await changedPaths(ours, await committed(ours))).toEqual(['a.txt']);
  for (const worktree of [ours, theirs]) worktree.release();
});
