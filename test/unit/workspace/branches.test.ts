import { expect, test } from 'vitest';
import { advanceBranch } from '../../../src/workspace/branches.ts';
import { read, TestRepository, write } from '../../support/workspace/repository.ts';

/** `main` is checked out at `from`, and `to` follows it. */
function open() {
  const repository = new TestRepository();
  const from = repository.commit({ 'a.txt': 'a\n' });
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
