import { appendFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openPullRequest } from '#integrations/github/pull-request.ts';
import { advanceBranch } from '#work/git/branches.ts';
import type { RunPlace } from '#work/git/place.ts';
import { pushRefs } from '#work/git/remote-refs.ts';
import { checkRepository } from '#work/worktree/checkout/check.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { pushResult } from '#work/worktree/result/remote.ts';
import { readResultTip } from '#work/worktree/result/result-branch.ts';
import { GitHub } from '../../support/github.ts';
import { ok, openProject } from '../../support/process/harness.ts';
import { commitIn } from '../../support/worktree/landing.ts';
import { finish, read, TestRepository } from '../../support/worktree/repository.ts';
import { unfilteredIn } from './unfiltered.ts';

const RESULT = 'raft/r1/result';
const POINTER = /^version https:\/\/git-lfs/;

/** A repository with the file `a.bin` in Git LFS, and a remote that has both. */
async function withLfs() {
  const repository = new TestRepository();
  const { git } = repository;
  const bare = join(repository.folder, 'remote.git');
  git('lfs', 'install');
  git('lfs', 'track', '*.bin');
  const base = repository.commit({ 'a.bin': 'a\n' });
  git('init', '--quiet', '--bare', bare);
  git('remote', 'add', 'origin', `file://${bare}`);
  git('push', '--quiet', 'origin', 'main');
  await readResultTip(repository.place, { base });
  return { repository, base, bare };
}

async function finishTask({ git, place }: TestRepository): Promise<string> {
  (await finish(place, 't', { 'a.bin': 'changed\n', 'b.bin': 'new\n' })).release();
  return git('rev-parse', RESULT);
}

test('a run pulls objects in both kinds of checkout, commits pointers and lands the content', async () => {
  const { repository } = await withLfs();
  rmSync(join(repository.top, '.git/lfs/objects'), { recursive: true });
  const project = openProject({ HOME: repository.folder });
  const tasks = [{ id: 'edit', run: 'cp a.bin b.bin; echo more >>a.bin' }];
  const plan = { workspace: 'worktree', into: 'main', setup: 'git lfs pull', verify: 'grep -qx a a.bin', tasks };
  const inside = { run: (args: readonly string[]) => project.run(args, { cwd: repository.top }) };
  await ok(inside, ['run', project.write('plan.json', JSON.stringify(plan)), '--agents', '1']);
  expect([read(repository.top, 'a.bin'), read(repository.top, 'b.bin')]).toEqual(['a\nmore\n', 'a\n']);
  for (const name of ['main:a.bin', 'main:b.bin']) expect(repository.git('cat-file', 'blob', name)).toMatch(POINTER);
  expect(repository.git('status', '--porcelain')).toBe('');
});

const { gh } = new GitHub('github.com', () => '');

test.each<{ what: string; push(place: RunPlace, commit: string): Promise<unknown> }>([
  {
    what: 'a branch',
    push: (place, to) => pushRefs(place, [{ ref: `refs/heads/${RESULT}`, to }], { remote: 'origin' }),
  },
  { what: 'the first result', push: (place, commit) => pushResult(place, 'origin', { commit }) },
  {
    what: 'a pull request',
    push: (place) => openPullRequest(gh, { place, plan: { remote: 'origin', base: 'main' }, tasks: [], verify: [] }),
  },
])('the objects are uploaded with $what', async ({ push }) => {
  const { repository, bare } = await withLfs();
  await push(repository.place, await finishTask(repository));
  repository.git('clone', '--quiet', `--branch=${RESULT}`, `file://${bare}`, '../clone');
  expect(['a.bin', 'b.bin'].map((name) => read(repository.folder, 'clone', name))).toEqual(['changed\n', 'new\n']);
});

test('nothing is pushed if an object cannot be uploaded', async () => {
  const { repository, bare } = await withLfs();
  const to = await finishTask(repository);
  rmSync(join(repository.top, '.git/lfs/objects/7a'), { recursive: true });
  const push = pushRefs(repository.place, [{ ref: `refs/heads/${RESULT}`, to }], { remote: 'origin' });
  await expect(push).rejects.toThrow(/cannot upload Git LFS objects to remote origin.*b\.bin/);
  expect(repository.in(bare, 'branch', '--format=%(refname:short)')).toBe('main');
});

test('landing downloads the objects of another machine, or leaves the checkout as it is', async () => {
  const { repository, base, bare } = await withLfs();
  const to = await finishTask(repository);
  await pushRefs(repository.place, [{ ref: `refs/heads/${RESULT}`, to }], { remote: 'origin' });
  rmSync(join(repository.top, '.git/lfs/objects'), { recursive: true });
  const before = repository.state();
  repository.git('remote', 'set-url', 'origin', `file://${bare}-unreachable`);
  expect(await advanceBranch(repository.place, 'main', { from: base, to })).toMatchObject({
    reason: expect.stringContaining('cannot download Git LFS objects'),
  });
  expect(repository.state()).toEqual(before);
  repository.git('remote', 'set-url', 'origin', `file://${bare}`);
  expect(await advanceBranch(repository.place, 'main', { from: base, to })).toBe('moved');
  expect(read(repository.top, 'b.bin')).toBe('new\n');
});

test('an edited pointer is not taken for content', async () => {
  const { repository, base } = await withLfs();
  const worktree = await openWorktree(repository.place, 't');
  appendFileSync(join(worktree.path, 'a.bin'), 'more\n');
  commitIn(repository, worktree.path, { 'b.bin': 'b\n', 'empty.bin': '' });
  expect(await unfilteredIn(worktree, base)).toEqual({ 'a.bin': expect.stringContaining('edited Git LFS pointer') });
});

test('without Git LFS, the run says so and content in place of a pointer is found', async () => {
  const { repository, base } = await withLfs();
  repository.git('lfs', 'uninstall');
  const { notes } = await checkRepository(repository.top, { base });
  expect(notes).toEqual([expect.stringContaining('git lfs install')]);
  const worktree = await openWorktree(repository.place, 't');
  commitIn(repository, worktree.path, { 'b.bin': 'b\n' });
  expect(await unfilteredIn(worktree, base)).toEqual({ 'b.bin': expect.stringContaining('not set up') });
});
