import { expect, test } from 'vitest';
import { advanceBranch } from '../../../src/git/branches.ts';
import { recordingMarks } from '../../../src/git/marks.ts';
import { read, TestRepository, write } from '../../support/worktree/repository.ts';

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

const mark = (top: string, path: string, text: string) =>
  recordingMarks(top, path, async () => write(top, { [path]: text }));

test('a branch moves past the marks of write-back, which stay uncommitted', async () => {
  const { from, git, place, to, top } = open();
  await mark(top, 'my list.md', '[x]\n[ ]\n');
  await mark(top, 'my list.md', '[x]\n[x]\n');
  expect(await advanceBranch(place, 'main', { from, to })).toBe('moved');
  expect([read(top, 'my list.md'), git('diff', '--name-only')]).toEqual(['[x]\n[x]\n', 'my list.md']);
});

test('a marked file is protected if the user has edited it too, or the result changes it', async () => {
  const { from, git, place, to, top } = open();
  const advance = () => advanceBranch(place, 'main', { from, to });
  const edited = { reason: expect.stringContaining('has uncommitted changes') };
  await mark(top, 'my list.md', '[x]\n[ ]\n');
  write(top, { 'my list.md': '[x]\n[ ]\nmine\n' });
  expect(await advance()).toMatchObject(edited);
  await mark(top, 'my list.md', '[x]\n[x]\nmine\n');
  expect(await advance()).toMatchObject(edited);
  git('checkout', '--quiet', '.');
  await mark(top, 'a.txt', 'marked\n');
  expect(await advance()).toMatchObject({ reason: expect.stringContaining('the result changes a.txt, where') });
  expect(read(top, 'a.txt')).toBe('marked\n');
});
