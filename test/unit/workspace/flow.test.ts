import { expect, test } from 'vitest';
import { moveTakenResult } from '../../../src/workspace/branches.ts';
import { changedPaths } from '../../../src/workspace/commit.ts';
import { type Merge, mergeResultInto, mergeTask, publishMerge } from '../../../src/workspace/merge.ts';
import { openWorktree } from '../../../src/workspace/worktree.ts';
import { committed, commitWork, finish, merged, read, startedRun, write } from '../../support/workspace/repository.ts';

test('a task goes from its worktree to the result, and is merged once', async () => {
  const repository = await startedRun({ 'a.txt': 'a\n' }, 'a project, ünïcode');
  const { place } = repository;
  const worktree = await openWorktree(place, 'parser');
  expect(worktree).toMatchObject({
    branch: 'raft/r1/task/parser',
    isNew: true,
    slot: 1,
    start: repository.git('rev-parse', 'HEAD'),
  });
  write(worktree.path, { 'b c.txt': 'b\n' });
  const commit = await committed(worktree);
  expect(await changedPaths(worktree, commit)).toEqual(['b c.txt']);
  const merge = await merged(place, 'parser', commit);
  expect(read(merge.worktree.path, 'b c.txt')).toBe('b\n');
  expect(await publishMerge(place, merge)).toBe(true);
  // As after a crash between the merge and its record.
  const again = { taskId: 'parser', title: '', commit };
  expect(await mergeTask(place, again)).toEqual({ kind: 'merged-already', commit: merge.commit });
  expect(await commitWork(worktree, 'x')).toEqual({ commit });
  expect(await changedPaths(worktree, commit)).toEqual(['b c.txt']);
  expect(repository.git('log', '-1', '--format=%s', 'raft/r1/result')).toBe('Merge task parser: title of parser');
  expect(repository.git('status', '--porcelain')).toBe('');
  worktree.release();
});

test('a merge is refused when the result has moved since', async () => {
  const { place } = await startedRun({ 'a.txt': 'a\n' });
  const merges: Merge[] = [];
  for (const id of ['one', 'two']) {
    const worktree = await openWorktree(place, id);
    write(worktree.path, { [`${id}.txt`]: id });
    merges.push(await merged(place, id, await committed(worktree)));
    worktree.release();
  }
  const [first, second] = merges;
  expect(second && (await publishMerge(place, second))).toBe(true);
  expect(first && (await publishMerge(place, first))).toBe(false);
});

test('a conflict is brought to the agent with both sides, and ends with its next commit', async () => {
  const { place } = await startedRun({ 'a.txt': 'one\ntwo\n', 'b.txt': '' });
  const [ours, theirs] = [await openWorktree(place, 'ours'), await openWorktree(place, 'theirs')];
  write(theirs.path, { 'a.txt': 'one\ntheirs\n', 'b.txt': 'theirs\n' });
  write(ours.path, { 'a.txt': 'one\nours\n' });
  await publishMerge(place, await merged(place, 'theirs', await committed(theirs)));
  const commit = await committed(ours);
  const outcome = await mergeTask(place, { taskId: 'ours', title: '', commit });
  expect(outcome).toEqual({ kind: 'conflict', files: ['a.txt'] });

  const { conflicts } = await mergeResultInto(ours);
  expect(conflicts).toEqual([
    { file: 'a.txt', theirs: expect.stringMatching(/^\w+ Merge task theirs: title of theirs$/) },
  ]);
  expect(await commitWork(ours, 'x')).toEqual({ refused: expect.stringContaining('remain in a.txt') });
  expect(await commitWork(ours, 'x')).toEqual({ refused: expect.stringContaining('remain in a.txt') });
  write(ours.path, { 'a.txt': 'one\nboth\n' });
  const resolved = await committed(ours);
  expect(await changedPaths(ours, resolved)).toEqual(['a.txt']);
  expect(await publishMerge(place, await merged(place, 'ours', resolved))).toBe(true);
  for (const worktree of [ours, theirs]) worktree.release();
});

test('a result that another branch has taken begins anew at that branch', async () => {
  const repository = await startedRun({ 'a.txt': 'a\n' });
  const { place } = repository;
  const worktree = await openWorktree(place, 'one');
  write(worktree.path, { 'b.txt': 'b\n' });
  await publishMerge(place, await merged(place, 'one', await committed(worktree)));
  worktree.release();
  const result = (): string => repository.git('rev-parse', 'raft/r1/result');
  const before = result();
  await moveTakenResult(place, repository.commit({ 'mine.txt': 'm' }));
  expect(result()).toBe(before);
  repository.git('merge', '--quiet', 'raft/r1/result');
  const taken = repository.git('rev-parse', 'HEAD');
  await moveTakenResult(place, taken);
  expect(result()).toBe(taken);
});

test('a task without a commit does not count as merged when another one has merged the same result', async () => {
  const { place } = await startedRun({ 'a.txt': 'a' });
  const other = await openWorktree(place, 'other');
  write(other.path, { 'other.txt': 'o' });
  await committed(other);
  await finish(place, 'first', { 'first.txt': 'f' });
  const idle = await openWorktree(place, 'idle');
  expect(await mergeResultInto(other)).toEqual({ conflicts: [] });
  await publishMerge(place, await merged(place, 'other', await committed(other)));
  idle.release();
  expect((await openWorktree(place, 'idle')).start).toBe(idle.start);
});
