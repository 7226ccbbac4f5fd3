import { chmodSync, cpSync, existsSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { cleanWorktrees } from '#work/worktree/cleanup/clean-up.ts';
import { listWorktrees, sizesOf } from '#work/worktree/cleanup/inventory.ts';
import { closeWorktree } from '#work/worktree/cleanup/remove-worktree.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { preparedOnce, preparedTask } from '../../../../support/worktree/prepared.ts';
import { committed, finish, startedRun, type TestRepository, write } from '../../../../support/worktree/repository.ts';

test('a merged worktree is removed at once, and unmerged or uncommitted work never unasked', async () => {
  const { place } = await startedRun({ 'a.txt': '', '.gitignore': 'build\n' });
  const merged = await finish(place, 'merged', { 'b.txt': 'b' });
  write(merged.path, { 'build/x': '' });
  expect(await closeWorktree(merged)).toBeUndefined();
  expect(existsSync(merged.path)).toBe(false);

  const dirty = await finish(place, 'dirty', { 'c.txt': 'c' });
  write(dirty.path, { 'notes.txt': 'only here' });
  expect(await closeWorktree(dirty)).toMatch(/was not removed: .* uncommitted changes/);
  expect(existsSync(join(dirty.path, 'notes.txt'))).toBe(true);
  const again = await openWorktree(place, 'dirty');
  expect(await closeWorktree(again, { force: true })).toBeUndefined();
  expect(existsSync(dirty.path)).toBe(false);
});

test('lists what each run has left, and removes all of a run once its result was taken', async () => {
  const repository = await startedRun({ 'a.txt': '' });
  const { place, top } = repository;
  const done = await finish(place, 'Done', { 'b.txt': 'b' });
  done.release();
  const open = await openWorktree(place, 'open');
  write(open.path, { 'c.txt': 'c' });
  const inUse = { usedBy: process.pid, path: open.path };
  expect(await listWorktrees(top)).toMatchObject([
    { run: 'r1', task: 'Done', branch: 'raft/r1/task/+done', state: 'merged', path: done.path, usedBy: null },
    { run: 'r1', task: null, branch: 'raft/r1/result', state: 'unmerged' },
    { run: 'r1', task: 'open', state: 'uncommitted', ...inUse },
  ]);
  expect((await sizesOf([done.path])).get(done.path)).toBeGreaterThan(0);
  expect(await cleanWorktrees(top)).toMatchObject({
    removed: [{ task: 'Done' }, { task: null }],
    kept: [{ task: 'open', reason: expect.stringContaining(`in use by process ${process.pid}`) }],
    branches: [],
  });
  open.release();
  expect((await cleanWorktrees(top, { run: 'r1' })).kept).toMatchObject([
    { reason: expect.stringContaining('uncommitted changes') },
  ]);
  rmSync(join(open.path, 'c.txt'));
  repository.git('merge', '--quiet', '--ff-only', 'raft/r1/result');
  expect((await cleanWorktrees(top, { run: 'r1' })).branches).toHaveLength(3);
  expect(repository.git('branch', '--format=%(refname:short)')).toBe('main');
  expect(existsSync(place.root)).toBe(false);
  expect(readdirSync(join(top, '.git/raft-manager/worktrees'))).toEqual([]);
  expect(await listWorktrees(top)).toEqual([]);
});

const RESULT = 'raft/r1/result';
const LINES = 'one\n\n\n\n\ntwo\n';

const finishedRun = preparedOnce(async () => {
  const repository = await startedRun({ 'a.txt': LINES });
  (await finish(repository.place, 'a', { 'a.txt': LINES.replace('one', 'ours') })).release();
  (await finish(repository.place, 'b', { 'b.txt': 'b\n' })).release();
  return { repository };
});

function squash({ git }: TestRepository): void {
  git('merge', '--squash', RESULT);
  git('commit', '--quiet', '--message', 'squashed');
}

test.each([
  { why: 'merged by hand', isLanded: true, land: ({ git }) => git('merge', '--no-ff', '--no-edit', RESULT) },
  { why: 'squashed', isLanded: true, land: squash },
  {
    why: 'squashed between other edits of the same lines and file',
    isLanded: true,
    land(repository) {
      repository.commit({ 'a.txt': LINES.replace('two', 'theirs') });
      squash(repository);
      repository.commit({ 'a.txt': 'rewritten\n' });
    },
  },
  {
    why: 'rebased',
    isLanded: true,
    land({ git }) {
      git('commit', '--quiet', '--allow-empty', '--message', 'other work');
      git('cherry-pick', 'raft/r1/task/a', 'raft/r1/task/b');
    },
  },
  {
    why: 'squashed in a pull request, and fetched',
    isLanded: true,
    land(repository) {
      squash(repository);
      repository.git('update-ref', 'refs/remotes/origin/main', 'main');
      repository.git('reset', '--quiet', '--hard', 'main~1');
    },
  },
  { why: 'only in the result', isLanded: false, land: () => undefined },
  {
    why: 'only pushed',
    isLanded: false,
    land: ({ git }) => git('update-ref', `refs/remotes/origin/${RESULT}`, RESULT),
  },
  {
    why: 'squashed without one of its files',
    isLanded: false,
    land({ git }) {
      git('merge', '--squash', RESULT);
      git('rm', '--quiet', '--force', 'b.txt');
      git('commit', '--quiet', '--message', 'a part');
    },
  },
] satisfies { why: string; isLanded: boolean; land(repository: TestRepository): unknown }[])(
  'deletes the branches of a run only if it has landed: $why',
  async ({ isLanded, land }) => {
    const { repository } = await finishedRun();
    const { top } = repository;
    land(repository);
    expect(await listWorktrees(top)).toMatchObject([
      { task: 'a', state: 'merged', landed: isLanded },
      { task: 'b', state: 'merged', landed: isLanded },
      { task: null, state: isLanded ? 'merged' : 'unmerged', landed: isLanded },
    ]);
    expect(await cleanWorktrees(top)).toMatchObject(
      isLanded
        ? { branches: ['raft/r1/task/a', 'raft/r1/task/b', RESULT], keptRuns: [] }
        : { branches: [], keptRuns: [{ run: 'r1', reason: 'not-landed' }] },
    );
    expect(repository.git('branch', '--list', 'raft/*') === '').toBe(isLanded);
  },
);

test('a task without changes is not merged, and unfinished runs and unmerged tasks keep their branches', async () => {
  const { git, place, top } = await startedRun({ 'a.txt': '' });
  (await openWorktree(place, 'early')).release();
  const unchanged = { state: 'unchanged', landed: false };
  expect(await listWorktrees(top)).toMatchObject([
    { task: 'early', ...unchanged },
    { task: null, ...unchanged },
  ]);
  (await finish(place, 'done', { 'b.txt': 'b' })).release();
  const late = await openWorktree(place, 'late');
  late.release();
  git('merge', '--quiet', RESULT);
  expect(await listWorktrees(top)).toMatchObject([
    { task: 'done', state: 'merged', landed: true },
    { task: 'early', ...unchanged },
    { task: 'late', ...unchanged },
    { task: null, state: 'merged', landed: true },
  ]);

  const unfinished = new Set(['r1']);
  await expect(cleanWorktrees(top, { run: 'r1', force: true, unfinished })).rejects.toThrow(
    'still need the branches of r1',
  );
  expect(await cleanWorktrees(top, { unfinished })).toMatchObject({
    branches: [],
    keptRuns: [{ reason: 'unfinished' }],
  });

  const failed = await openWorktree(place, 'failed');
  write(failed.path, { 'c.txt': 'c' });
  await committed(failed);
  failed.release();
  expect(await cleanWorktrees(top)).toMatchObject({
    kept: [{ task: 'failed', state: 'unmerged' }],
    branches: [],
    keptRuns: [{ reason: 'has-work' }],
  });
});

const startedTask = preparedTask({ 'a.txt': '' });

test('work of a run is lost only by its name and force', async () => {
  const { repository, worktree } = await startedTask();
  const { top } = repository;
  write(worktree.path, { 'b.txt': '' });
  worktree.release();
  await expect(cleanWorktrees(top, { force: true })).rejects.toThrow('--run RUN --force');
  expect(existsSync(worktree.path)).toBe(true);
  expect(await cleanWorktrees(top, { run: 'r1', force: true })).toMatchObject({ removed: [{ task: 't' }], kept: [] });
});

test('a copied repository does not remove the worktrees of the original', async () => {
  const { repository, worktree } = await startedTask();
  worktree.release();
  const copy = join(repository.folder, 'copy');
  cpSync(repository.top, copy, { recursive: true });
  await cleanWorktrees(copy, { run: 'r1', force: true });
  expect(existsSync(join(worktree.path, 'a.txt'))).toBe(true);
  expect(await listWorktrees(repository.top)).toMatchObject([{ task: null }, { task: 't', path: worktree.path }]);
});

test('removes folders that may not be written to', async () => {
  const { place } = await startedRun({ 'a.txt': '', '.gitignore': 'cache\n' });
  const worktree = await openWorktree(place, 't');
  write(worktree.path, { 'cache/x': '' });
  chmodSync(join(worktree.path, 'cache'), 0o555);
  expect(await closeWorktree(worktree)).toBeUndefined();
  expect(existsSync(worktree.path)).toBe(false);
});

test('a removal that a crash has interrupted is finished', async () => {
  const { repository, worktree } = await startedTask();
  const { place, top } = repository;
  worktree.release();
  renameSync(worktree.path, `${worktree.path}=removed`);
  expect((await cleanWorktrees(top)).removed).toMatchObject([{ task: 't' }]);
  expect(existsSync(place.root)).toBe(false);
});

test('a submodule with changes keeps its worktree', async () => {
  const repository = await startedRun({ 'a.txt': '' });
  const { folder, git, place } = repository;
  const allow = ['-c', 'protocol.file.allow=always'];
  git('clone', '--quiet', '.', join(folder, 'library'));
  git(...allow, 'submodule', '--quiet', 'add', join(folder, 'library'), 'library');
  git('commit', '--quiet', '-m', 'submodule');
  git('branch', '--force', 'raft/r1/result');
  const worktree = await openWorktree(place, 't');
  repository.in(worktree.path, ...allow, 'submodule', '--quiet', 'update', '--init');
  write(worktree.path, { 'library/a.txt': 'changed' });
  expect(await closeWorktree(worktree)).toMatch(/uncommitted changes/);
  const again = await openWorktree(place, 't');
  write(worktree.path, { 'library/a.txt': '' });
  expect(await closeWorktree(again)).toBeUndefined();
});
