import { rmSync, symlinkSync } from 'node:fs';
import { expect, test } from 'vitest';
import { changesIn, readBaseFile, readTaskChanges } from '#surfaces/board/changes.ts';
import { checkRepository } from '#work/worktree/checkout/check.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { readResultTip } from '#work/worktree/result/result-branch.ts';
import { commitWork, TestRepository, write } from '../../../support/worktree/repository.ts';

const NOT_ABORTED = new AbortController().signal;

test('changes are those in the worktree while the agent works, and then those of its commit', async () => {
  const repository = new TestRepository();
  const base = repository.commit({
    'a.txt': 'one\ntwo\nthree\n',
    'old name.txt': 'same\n'.repeat(9),
    'gone.txt': 'x\n',
  });
  const { root } = await checkRepository(repository.top, { base });
  const place = { repository: repository.top, root, run: 'r1' };
  await readResultTip(place, { base });
  const worktree = await openWorktree(place, 'fix', {});
  const look = (commit: string | null) =>
    readTaskChanges({ id: 'fix', commit, worktree: { run: 'r1' } }, repository.top, NOT_ABORTED);
  expect(await look(null)).toEqual({ base, files: [], isCut: false });

  write(worktree.path, { 'a.txt': 'one\n2\nthree\nfour', 'é"new".ts': 'let a;\n', 'new name.txt': 'same\n'.repeat(9) });
  write(worktree.path, { 'image.png': '\0\u0001' });
  for (const name of ['gone.txt', 'old name.txt']) rmSync(`${worktree.path}/${name}`);
  const during = await look(null);
  const files = Object.fromEntries(during.files.map((file) => [file.path, file]));
  expect(Object.keys(files).sort()).toEqual(['a.txt', 'gone.txt', 'image.png', 'new name.txt', 'é"new".ts'].sort());
  expect(files['a.txt']).toMatchObject({ added: 2, removed: 1, was: null, omitted: null });
  expect(files['a.txt']?.hunks[0]?.lines).toEqual([
    { kind: ' ', from: 1, to: 1, text: 'one' },
    { kind: '-', from: 2, to: null, text: 'two' },
    { kind: '+', from: null, to: 2, text: '2' },
    { kind: ' ', from: 3, to: 3, text: 'three' },
    { kind: '+', from: null, to: 4, text: 'four' },
  ]);
  expect(files['image.png']).toMatchObject({ omitted: 'binary', hunks: [] });
  expect(files['new name.txt']).toMatchObject({ was: 'old name.txt', added: 0, removed: 0 });
  // The agent's own index is as it was.
  expect(repository.in(worktree.path, 'diff', '--cached', '--name-only')).toBe('');

  const outcome = await commitWork(worktree, 'fix');
  const last = 'commit' in outcome ? (outcome.commit ?? '') : '';
  worktree.release();
  repository.git('worktree', 'remove', '--force', worktree.path);
  expect(await look(last)).toEqual(during);
  expect(await look('0'.repeat(40))).toEqual({ base: null, files: [], isCut: false });
});

test('a generated file is named, with its numbers, and does not hide the others', () => {
  const fileOf = (name: string, lines: number): string =>
    `diff --git a/${name} b/${name}\n--- a/${name}\n+++ b/${name}\n@@ -1 +1,${lines} @@ start\n-x\n${'+y\n'.repeat(lines)}`;
  const { files } = changesIn('b', fileOf('lock.json', 5_000) + fileOf('a.ts', 1));
  expect(files).toMatchObject([
    { path: 'lock.json', added: 5_000, removed: 1, hunks: [], omitted: 'diff too large to display' },
    { path: 'a.ts', added: 1, removed: 1, omitted: null, hunks: [{ header: '@@ -1 +1,1 @@ start' }] },
  ]);
});

test('context comes from the base commit, and only for a file whose hunks the diff shows', async () => {
  const repository = new TestRepository();
  const long = 'same\n'.repeat(9);
  const base = repository.commit({ 'old.txt': long, 'link.txt': 'was\n', 'other.txt': 'x\n', binary: '\0a' });
  const { root } = await checkRepository(repository.top, { base });
  const place = { repository: repository.top, root, run: 'r1' };
  await readResultTip(place, { base });
  const worktree = await openWorktree(place, 'fix', {});
  write(worktree.path, { 'new.txt': `${long}more\n`, 'added.txt': 'secret\n', binary: '\0b' });
  for (const name of ['old.txt', 'link.txt']) rmSync(`${worktree.path}/${name}`);
  symlinkSync('other.txt', `${worktree.path}/link.txt`);
  const task = { id: 'fix', commit: null, worktree: { run: 'r1' } };
  const read = (path: string, commit = base) =>
    readBaseFile(task, { base: commit, path }, { repository: repository.top, signal: NOT_ABORTED });
  expect(await read('new.txt')).toEqual({ lines: new Array(9).fill('same') });
  expect(await read('link.txt')).toEqual({ lines: ['was'] });
  for (const path of ['other.txt', 'added.txt', 'binary', './new.txt', '']) {
    await expect(read(path), path).rejects.toThrow('the diff has no unchanged lines');
  }
  await expect(read('new.txt', 'HEAD')).rejects.toThrow('the base of the diff has changed');
  worktree.release();
});

test('a blank line without a prefix keeps its number', () => {
  const { files } = changesIn('b', 'diff --git a/a b/a\n--- a/a\n+++ b/a\n@@ -1,2 +1,2 @@\n\n-x\n+y\n');
  expect(files[0]?.hunks[0]?.lines.at(-1)).toEqual({ kind: '+', from: null, to: 2, text: 'y' });
});
