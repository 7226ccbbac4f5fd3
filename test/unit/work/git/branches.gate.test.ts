import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { advanceBranch } from '#work/git/branches.ts';
import { read, TestRepository, write } from '../../../support/worktree/repository.ts';

/** `main` is checked out at `from`, and `to` follows it. */
function open() {
  const repository = new TestRepository();
  const from = repository.commit({ 'a.txt': 'a\n', 'my list.md': '[ ]\n[ ]\n' });
  const to = repository.commit({ 'a.txt': 'b\n' });
  repository.git('reset', '--quiet', '--hard', from);
  return { ...repository, from, repository, to };
}

test('a checked-out branch moves with its files, but not over a change of the user', async () => {
  const { from, git, place, to, top } = open();
  write(top, { 'a.txt': 'mine\n' });
  const reason = expect.stringContaining('uncommitted changes');
  expect(await advanceBranch(place, 'main', { from, to })).toMatchObject({ reason });
  git('checkout', '--quiet', 'a.txt');
  expect(await advanceBranch(place, 'refs/heads/main', { from, to })).toBe('moved');
  expect([git('rev-parse', 'main'), read(top, 'a.txt'), git('status', '--porcelain')]).toEqual([to, 'b\n', '']);
});

test('a fast-forward that has updated only the files is completed', async () => {
  const { from, git, place, to } = open();
  git('read-tree', '-m', '-u', from, to);
  expect(await advanceBranch(place, 'main', { from, to })).toBe('moved');
  expect([git('rev-parse', 'main'), git('status', '--porcelain')]).toEqual([to, '']);
});

test('a branch is created or moved only from the expected commit', async () => {
  const { from, git, place, to } = open();
  expect(await advanceBranch(place, 'new/branch', { from: undefined, to: from })).toBe('moved');
  expect(await advanceBranch(place, 'new/branch', { from: undefined, to })).toBe('stale');
  expect(git('rev-parse', 'new/branch')).toBe(from);
  expect(await advanceBranch(place, 'new/branch', { from, to })).toBe('moved');
  expect(await advanceBranch(place, 'new/branch', { from, to: from })).toBe('stale');
  expect(git('rev-parse', 'new/branch')).toBe(to);
});

test('a checked-out branch moves although its name has an equals sign', async () => {
  const { from, git, place, to } = open();
  git('checkout', '--quiet', '-b', 'fix/a=b');
  expect(await advanceBranch(place, 'fix/a=b', { from, to })).toBe('moved');
});

test('a branch that requires signatures does not move to an unsigned commit', async () => {
  const { from, git, place, to } = open();
  git('config', 'branch.main.mergeOptions', '--verify-signatures');
  expect(JSON.stringify(await advanceBranch(place, 'main', { from, to }))).toContain('signature');
  expect(git('rev-parse', 'main')).toBe(from);
});

test.each([
  ['merge.autoStash', 'true'],
  ['branch.main.mergeOptions', '--squash'],
])('changes to other files stay staged, unstaged and untracked, despite %s', async (name, value) => {
  const { from, git, place, to, top } = open();
  git('config', name, value);
  write(top, { 'my list.md': 'staged\n', added: 'staged\n' });
  git('add', '.');
  write(top, { 'my list.md': 'unstaged\n', untracked: 'mine\n' });
  const changes = () => [git('status', '--porcelain=v2'), git('diff'), git('stash', 'list')];
  const before = changes();
  expect(await advanceBranch(place, 'main', { from, to })).toBe('moved');
  expect([git('rev-parse', 'main'), read(top, 'a.txt'), changes()]).toEqual([to, 'b\n', before]);
});

test.each([
  { why: 'a staged file where a directory comes', named: 'dir', script: 'echo mine >dir; git add dir' },
  { why: 'a staged directory where a file comes', named: 'new/x', script: 'mkdir new; echo mine >new/x; git add new' },
  { why: 'an untracked file where a directory comes', named: 'dir', script: 'echo mine >dir' },
  { why: 'an ignored file where a directory comes', named: 'dir', script: 'echo dir >.gitignore; echo mine >dir' },
  { why: 'an ignored directory where a file comes', named: 'new', script: 'mkdir new; echo "*" >new/.gitignore' },
  { why: 'an intent to add', named: 'new', script: 'echo mine >new; git add -N new' },
  { why: 'a rename', named: 'a.txt', script: 'git mv a.txt b.txt' },
  { why: 'a deletion', named: 'a.txt', script: 'rm a.txt' },
  { why: 'a hidden edit', named: 'a.txt', script: 'git update-index --assume-unchanged a.txt; echo mine >a.txt' },
])('$why is named and kept, in the worktree that has the branch', async ({ named, script }) => {
  const { folder, from, git, place, repository } = open();
  git('checkout', '--quiet', '--detach');
  const to = repository.commit({ 'a.txt': 'b\n', 'dir/file': 'theirs\n', new: 'theirs\n' });
  const cwd = join(folder, 'linked');
  git('worktree', 'add', '--quiet', cwd, 'main');
  const shell = (line: string) => execFileSync('sh', ['-ec', line], { cwd, encoding: 'utf8' });
  shell(`${script}; echo unrelated >'my list.md'`);
  const state = () => shell('git status --porcelain=v2 --branch; grep -r . . | sort');
  const before = state();
  const reason = expect.stringMatching(new RegExp(`\\s${named}$`, 'm'));
  expect(await advanceBranch(place, 'main', { from, to })).toMatchObject({ reason });
  expect(state()).toBe(before);
});
