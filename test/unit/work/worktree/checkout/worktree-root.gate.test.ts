import { existsSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { expect, test } from 'vitest';
import type { Worktree } from '#work/git/place.ts';
import { checkRepository, locateWorktrees } from '#work/worktree/checkout/check.ts';
import { possibleRoots } from '#work/worktree/checkout/directory-names.ts';
import { cleanWorktrees } from '#work/worktree/cleanup/clean-up.ts';
import { openCheckout } from '#work/worktree/open/merge-checkout.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { changeRecord } from '#work/worktree/record/record.ts';
import { read, startedRun, type TestRepository, write } from '../../../../support/worktree/repository.ts';

const ADD_SUBMODULE = '-c protocol.file.allow=always submodule add ./ lib';

test.each([
  { why: 'a nested worktree', commands: ['worktree add .claude/a'], cwd: '.claude/a', root: /^project\.worktrees$/ },
  {
    why: 'a worktree in another',
    commands: ['worktree add ../a', 'worktree add ../a/b'],
    cwd: '../a/b',
    root: /^a\.worktrees$/,
  },
  { why: 'a submodule', commands: [ADD_SUBMODULE], cwd: 'lib', root: /^project-lib-\w{8}\.worktrees$/ },
  {
    why: 'a submodule with its own .git',
    commands: ['clone . lib', ADD_SUBMODULE],
    cwd: 'lib',
    root: /^project-lib-\w{8}\.worktrees$/,
  },
  { why: 'a clone in an unrelated repository', commands: ['clone . a'], cwd: 'a', root: /^project\/a\.worktrees$/ },
  {
    why: 'a worktree in a bare repository',
    commands: ['clone --bare . ../b.git', '-C ../b.git worktree add a'],
    cwd: '../b.git/a',
    root: /^b\.git\.worktrees$/,
  },
  {
    why: 'a worktree beside a bare .git',
    commands: ['clone --bare . ../b/.git', '-C ../b worktree add a'],
    cwd: '../b/a',
    root: /^b\/a\.worktrees$/,
  },
  { why: 'a name that is not plain', commands: ['clone . ../c++'], cwd: '../c++', root: /^c-\w{8}\.worktrees$/ },
])('the default root for $why', async ({ commands, cwd, root }) => {
  const { folder, git, top } = await startedRun({ file: '' });
  for (const command of commands) git(...command.split(' '));
  const found = await checkRepository(join(top, cwd));
  expect(relative(folder, found.root)).toMatch(root);
  expect(possibleRoots(found.repository)).toContain(found.root);
});

test('a root below another checkout is rejected as an option, and replaced as a stored setting', async () => {
  const { folder, git, place, top } = await startedRun({ file: '' });
  git('worktree', 'add', '../other');
  symlinkSync('other', join(folder, 'link'));
  const worktrees = join(folder, 'link/new/trees');
  await expect(checkRepository(top, { worktrees })).rejects.toThrow(`inside the repository ${folder}/other,`);
  expect((await locateWorktrees(top, { worktrees })).root).toBe(place.root);
  const checkout = await openCheckout({ ...place, root: worktrees });
  checkout.release();
  expect(checkout.path).toBe(join(place.root, 'r1/merge--raft'));
});

test("a user's worktree is never the directory of a run", async () => {
  const { git, place } = await startedRun({ file: '' });
  git('worktree', 'add', join(place.root, 'r1'));
  await expect(openWorktree(place, 't')).rejects.toThrow('inside the repository');
});

/** Releases a worktree, and gives it the name that an earlier release would have. */
async function renameTo(name: string, worktree: Worktree, { git }: TestRepository): Promise<string> {
  const path = join(dirname(worktree.path), name);
  git('worktree', 'move', worktree.path, path);
  await changeRecord(worktree.record, { path });
  worktree.release();
  return path;
}

test.each(['kept', 'lost'])(
  "an earlier release's worktree is resumed and cleaned if its record is %s",
  async (record) => {
    const repository = await startedRun({ file: '' });
    const { place, top } = repository;
    const path = await renameTo('+fix', await openWorktree(place, 'Fix'), repository);
    write(path, { file: 'work' });
    if (record === 'lost') rmSync(join(top, '.git/raft-manager'), { recursive: true });
    const resumed = await openWorktree(place, 'Fix');
    resumed.release();
    expect([resumed.path, read(path, 'file')]).toEqual([path, 'work']);
    await cleanWorktrees(top, { run: 'r1', force: true });
    expect(existsSync(place.root)).toBe(false);
  },
);

test("an earlier release's merge checkout and deleted worktree get plain names", async () => {
  const repository = await startedRun({ file: '' });
  const { git, place } = repository;
  const earlier = await renameTo('merge+', await openCheckout(place), repository);
  rmSync(await renameTo('+fix', await openWorktree(place, 'Fix'), repository), { recursive: true });
  const opened = [await openCheckout(place), await openWorktree(place, 'Fix')];
  for (const { release } of opened) release();
  expect(opened.map(({ path }) => relative(place.root, path))).toEqual(['r1/merge--raft', 'r1/Fix--1']);
  expect(existsSync(earlier)).toBe(false);
  expect(git('worktree', 'list')).not.toMatch(/merge\+|r1\/\+fix/);
});

test('no worktree takes over the directory of another that had its name in an earlier release', async () => {
  const repository = await startedRun({ file: '' });
  const { place } = repository;
  const checkout = await openCheckout(place);
  const task = await openWorktree(place, 'merge--raft');
  expect(task.path).toBe(`${checkout.path}--0`);
  await renameTo('merge+', checkout, repository);
  await renameTo('merge--raft', task, repository);
  await expect(openCheckout(place)).rejects.toThrow('already exists');
});
