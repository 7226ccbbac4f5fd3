import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { cleanWorktrees } from '#work/worktree/cleanup/clean-up.ts';
import { listWorktrees } from '#work/worktree/cleanup/inventory.ts';
import { closeWorktree } from '#work/worktree/cleanup/remove-worktree.ts';
import { openCheckout } from '#work/worktree/open/merge-checkout.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { wrapGit } from '../../../../support/worktree/git-wrapper.ts';
import { commitIn, HISTORIES, land, restack } from '../../../../support/worktree/landing.ts';
import { read, startedRun } from '../../../../support/worktree/repository.ts';

const RESULT = 'raft/r1/result';
const HEAD = 'refs/raft-manager/r1/head';

test.each(HISTORIES)('tells a merged task from one that started at its commit: %s history', async (history) => {
  const repository = await startedRun({ 'a.txt': '' });
  const { git, place, top } = repository;
  await land(repository, 'a', { a: 'a' }, history);
  (await openWorktree(place, 'idle')).release();
  await land(repository, 'b', { b: 'b' }, history);
  const listed = (landed: boolean) => [
    { task: 'a', state: 'merged', landed },
    { task: 'b', state: 'merged', landed },
    { task: 'idle', state: 'unchanged', landed: false },
    { task: null, state: landed ? 'merged' : 'unmerged', landed },
  ];
  expect(await listWorktrees(top)).toMatchObject(listed(false));
  git('merge', '--quiet', RESULT);
  expect(await listWorktrees(top)).toMatchObject(listed(true));
});

test('a task that has withdrawn its change has no work, also after the result has moved or landed, until it commits more', async () => {
  const repository = await startedRun({ 'a.txt': 'old' });
  const worktree = await openWorktree(repository.place, 'duplicate');
  worktree.release();
  const state = async () => (await listWorktrees(repository.top)).find(({ task }) => task === 'duplicate')?.state;
  commitIn(repository, worktree.path, { 'a.txt': 'mine' });
  expect(await state()).toBe('unmerged');
  commitIn(repository, worktree.path, { 'a.txt': 'old' });
  await land(repository, 'a', { 'a.txt': 'theirs' });
  expect(await state()).toBe('unchanged');
  repository.commit({ 'user.txt': '' });
  restack(repository);
  expect(await state()).toBe('unchanged');
  repository.git('merge', '--quiet', RESULT);
  expect(await state()).toBe('unchanged');
  commitIn(repository, worktree.path, { 'more.txt': '' });
  expect(await state()).toBe('unmerged');
});

test('branches that a restack has left behind are judged by their work', async () => {
  const repository = await startedRun({ 'a.txt': '' });
  const { place, top } = repository;
  await land(repository, 'a', { a: 'a' });
  const { worktree } = await land(repository, 'extended', { b: 'b' });
  (await openWorktree(place, 'idle')).release();
  commitIn(repository, worktree.path, { more: '' });
  repository.commit({ 'user.txt': '' });
  restack(repository);
  expect(await listWorktrees(top)).toMatchObject([
    { task: 'a', state: 'merged', landed: false },
    { task: 'extended', state: 'unmerged' },
    { task: 'idle', state: 'unchanged' },
    { task: null, state: 'unmerged' },
  ]);
});

test('a worktree is closed when only the head has its work', async () => {
  const repository = await startedRun({ 'a.txt': '' });
  const { git, place } = repository;
  const { head } = await land(repository, 'a', { a: 'a' });
  git('branch', '--force', RESULT, 'main');
  expect(await closeWorktree(await openWorktree(place, 'a'))).toContain('unmerged commits');
  expect(await closeWorktree(await openWorktree({ ...place, head }, 'a'))).toBeUndefined();
  git('update-ref', HEAD, head);
  expect(await closeWorktree(await openWorktree(place, 'a'))).toBeUndefined();
});

test('the private refs stay until the head has landed, and foreign branches stay always', async () => {
  const repository = await startedRun({ 'a.txt': '' });
  const { git, top } = repository;
  const foreign = 'raft/r1/foreign/1';
  git('branch', foreign, git('commit-tree', '-p', 'main', '-m', 'foreign', 'main^{tree}'));
  const { head } = await land(repository, 'a', { a: 'a' });
  for (const ref of [HEAD, 'refs/raft-manager/r1/staging/7']) git('update-ref', ref, head);
  git('branch', '--force', RESULT, 'main');
  const kept = { branches: [], keptRuns: [{ reason: 'not-landed' }], foreignBranches: [foreign] };
  expect(await cleanWorktrees(top)).toMatchObject(kept);
  git('branch', '-D', RESULT, 'raft/r1/task/a');
  expect(await cleanWorktrees(top)).toMatchObject(kept);
  git('merge', '--quiet', HEAD);
  expect(await cleanWorktrees(top, { run: 'r1', force: true })).toMatchObject({ foreignBranches: [foreign] });
  expect(git('for-each-ref', '--format=%(refname:short)')).toBe(`main\n${foreign}`);
  expect(await listWorktrees(top)).toEqual([]);
});

test('all merge checkouts are removed, and a branch that the user has checked out stays', async () => {
  const repository = await startedRun({ 'a.txt': '' });
  const { git, place, top } = repository;
  await land(repository, 'a', { a: 'a' });
  const checkouts = [await openCheckout(place), await openCheckout(place)];
  for (const checkout of checkouts) checkout.release();
  git('merge', '--quiet', RESULT);
  git('checkout', '--quiet', RESULT);
  expect(await cleanWorktrees(top)).toMatchObject({
    removed: [{ task: 'a' }, ...checkouts.map(({ path }) => ({ task: null, path }))],
    branches: ['raft/r1/task/a'],
  });
  expect(existsSync(place.root)).toBe(false);
});

test('the number of git processes does not grow with the number of landed tasks', async () => {
  const countFor = async (tasks: number): Promise<number> => {
    const { folder, git, top } = await startedRun({ 'a.txt': '' });
    for (let task = 0; task < tasks; task += 1) {
      git('commit', '--quiet', '--allow-empty', '--message', `Do it\n\nRaft-Task: r1/t${task}`);
      for (const name of [`t${task}`, `idle${task}`]) git('branch', `raft/r1/task/${name}`);
    }
    git('branch', '--force', RESULT);
    const restore = wrapGit(folder, `echo >>'${folder}/calls'; exec git "$@"`);
    expect((await cleanWorktrees(top)).branches).toHaveLength(2 * tasks + 1);
    restore();
    return read(folder, 'calls').length;
  };
  expect(await countFor(20)).toBe(await countFor(2));
});
