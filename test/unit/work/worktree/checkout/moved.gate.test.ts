import { cpSync, existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { RunPlace } from '#work/git/place.ts';
import { cleanWorktrees } from '#work/worktree/cleanup/clean-up.ts';
import { listWorktrees } from '#work/worktree/cleanup/inventory.ts';
import { worktreeOf } from '#work/worktree/diff/task-work.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { committed, read, startedRun, write } from '../../../../support/worktree/repository.ts';

const [REPOSITORY, ROOT] = ['project', 'project.worktrees'];

/** The task `t` has committed `done.txt`, and changed `a.txt` since. Paths are relative to the directory of the test. */
async function taskWithWork() {
  const repository = await startedRun({ 'a.txt': 'a\n' });
  const worktree = await openWorktree(repository.place, 't');
  write(worktree.path, { 'done.txt': '' });
  await committed(worktree);
  write(worktree.path, { 'a.txt': 'uncommitted\n' });
  worktree.release();
  const at = (path: string): string => join(repository.folder, path);
  mkdirSync(at('new'));
  const placeAt = (top: string): RunPlace => ({ repository: at(top), root: at(`${top}.worktrees`), run: 'r1' });
  return {
    at,
    placeAt,
    git: (directory: string, ...args: string[]) => repository.in(at(directory), ...args),
    move: (from: string, to = `new/${from}`) => renameSync(at(from), at(to)),
    copy: (from: string, to = `new/${from}`) => cpSync(at(from), at(to), { recursive: true }),
    /** The directory of the task, and what git says there. */
    async open(top: string) {
      const { path, release } = await openWorktree(placeAt(top), 't');
      release();
      const [status, shared] = [
        ['status', '--porcelain'],
        ['rev-parse', '--git-common-dir'],
      ].map((args) => repository.in(path, ...args));
      expect([shared, existsSync(join(path, 'done.txt'))]).toEqual([at(`${top}/.git`), true]);
      return { path, status };
    },
  };
}

type User = Awaited<ReturnType<typeof taskWithWork>>;

function moveBoth({ move }: User): void {
  for (const name of [REPOSITORY, ROOT]) move(name);
}

test.each<{ why: string; change(user: User): unknown; top?: string; root?: string }>([
  { why: 'both have moved', change: moveBoth },
  { why: 'only the repository has moved', change: ({ move }) => move(REPOSITORY), root: ROOT },
  {
    why: 'both were renamed',
    change: ({ move }) => [move(REPOSITORY, 'app'), move(ROOT, 'app.worktrees')],
    top: 'app',
    root: 'app.worktrees',
  },
  { why: 'git has pruned it since', change: (user) => [moveBoth(user), user.git('new/project', 'worktree', 'prune')] },
  { why: 'both were copied', change: ({ copy }) => [copy(REPOSITORY), copy(ROOT)] },
  {
    why: 'a new clone has taken the place of the repository',
    change: ({ git, move }) => [move(REPOSITORY), git('.', 'clone', '--quiet', 'new/project')],
    root: ROOT,
  },
])('uncommitted work is kept when $why', async ({ change, root = `new/${ROOT}`, top = `new/${REPOSITORY}` }) => {
  const user = await taskWithWork();
  change(user);
  expect(await user.open(top)).toEqual({ path: user.at(`${root}/r1/t`), status: 'M a.txt' });
});

test.each([
  { why: 'the repository was renamed', isPruned: false, kept: `${ROOT}/r1/t/lib` },
  { why: 'git has pruned its data since', isPruned: true, kept: 'app/.git/raft-manager/archive/r1/t/lib' },
])('a submodule keeps its edits, and can be updated, when $why', async ({ isPruned, kept }) => {
  const { at, git, move, open } = await taskWithWork();
  const submodule = (...args: string[]) =>
    git(`${ROOT}/r1/t`, '-c', 'protocol.file.allow=always', 'submodule', ...args);
  git('.', 'clone', '--quiet', REPOSITORY, 'upstream');
  submodule('--quiet', 'add', at('upstream'), 'lib');
  git(`${ROOT}/r1/t`, 'commit', '--quiet', '--message=Add lib', '.gitmodules', 'lib');
  write(at(`${ROOT}/r1/t/lib`), { 'a.txt': 'edited\n' });
  move(REPOSITORY, 'app');
  if (isPruned) rmSync(at('app/.git/worktrees'), { recursive: true });
  await open('app');
  submodule('--quiet', 'update', '--init');
  expect(git(`${ROOT}/r1/t/lib`, 'rev-parse', '--show-toplevel')).toBe(at(`${ROOT}/r1/t/lib`));
  expect(read(at(kept), 'a.txt')).toBe('edited\n');
});

test('a worktree that git has pruned is not offered to readers until an attempt has opened it', async () => {
  const user = await taskWithWork();
  user.move(REPOSITORY, 'app');
  rmSync(user.at('app/.git/worktrees'), { recursive: true });
  expect(await worktreeOf(user.placeAt('app'), 't')).toBeUndefined();
  const { path } = await user.open('app');
  expect(await worktreeOf(user.placeAt('app'), 't')).toMatchObject({ path });
});

test('a worktree that has moved is listed with its work, and is not cleaned up', async () => {
  const user = await taskWithWork();
  moveBoth(user);
  const [top, path] = [user.at('new/project'), user.at(`new/${ROOT}/r1/t`)];
  expect((await cleanWorktrees(top)).kept).toMatchObject([{ task: 't', state: 'uncommitted', path }]);
  expect(await listWorktrees(top)).toContainEqual(expect.objectContaining({ task: 't', path }));
  expect(read(path, 'a.txt')).toBe('uncommitted\n');
});

test.each([
  { why: 'where it was', change: () => undefined, parent: '' },
  { why: 'that has just moved', change: moveBoth, parent: 'new/' },
])('a copy gets worktrees of its own, and leaves those of an original $why', async ({ change, parent }) => {
  const user = await taskWithWork();
  change(user);
  user.copy(`${parent}project`, `${parent}copy`);
  expect(await user.open(`${parent}copy`)).toEqual({ path: user.at(`${parent}copy.worktrees/r1/t`), status: '' });
  expect(await user.open(`${parent}project`)).toEqual({ path: user.at(`${parent}${ROOT}/r1/t`), status: 'M a.txt' });
});
