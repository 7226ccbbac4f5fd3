import { existsSync, mkdirSync, readlinkSync, rmSync, statSync, symlinkSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { cleanWorktrees } from '#work/worktree/cleanup/clean-up.ts';
import { closeWorktree } from '#work/worktree/cleanup/remove-worktree.ts';
import { archiveWork, listArchives, pruneArchives, removeArchives } from '#work/worktree/files/archive.ts';
import { openWorktree } from '#work/worktree/open/worktree.ts';
import { recordFile } from '#work/worktree/record/record.ts';
import { read, startedRun, write } from '../../../../support/worktree/repository.ts';

const FILES = { '.gitignore': 'tmp/\n.env*\n', '.worktreeinclude': '.env*\n' };
const DAY_MS = 24 * 3_600_000;

async function opened(files: Readonly<Record<string, string>>) {
  const repository = await startedRun(FILES);
  write(repository.top, { '.env': 'user', '.env.test': 'user' });
  const worktree = await openWorktree(repository.place, 'T');
  write(worktree.path, files);
  return { ...repository, worktree, archive: join(repository.top, '.git/raft-manager/archive/r1/+t') };
}

test("archives the agent's files and links privately, without dependencies and unchanged included files", async () => {
  const files = { 'tmp/a\nb': 'a', 'tmp/z': 'first', '.env': 'edited', 'tmp/node_modules/x': '' };
  const { archive, top, worktree } = await opened(files);
  symlinkSync(top, join(worktree.path, 'tmp/link'));
  await archiveWork(worktree);
  rmSync(join(worktree.path, 'tmp/z'));
  write(worktree.path, { 'tmp/z': 'second' });
  expect(await closeWorktree(worktree)).toBeUndefined();
  expect(await listArchives(top, 'r1')).toMatchObject([
    { task: 'T', location: archive, files: 4, paths: ['.env', 'tmp/a\nb', 'tmp/link', 'tmp/z'] },
  ]);
  expect([read(archive, '.env'), read(archive, 'tmp/z')]).toEqual(['edited', 'second']);
  expect(readlinkSync(join(archive, 'tmp/link'))).toBe(top);
  expect(statSync(archive).mode & 0o777).toBe(0o700);
  await removeArchives(top, 'r1');
  expect([existsSync(archive), read(top, '.env')]).toEqual([false, 'user']);
});

test.each(['--skip-worktree', '--skip-worktree --assume-unchanged'])(
  'archives an edit that the index hides: %s',
  async (bits) => {
    const repository = await opened({ '.worktreeinclude': 'edited' });
    const { archive, worktree } = repository;
    for (const bit of bits.split(' ')) repository.in(worktree.path, 'update-index', bit, '.worktreeinclude');
    expect(await closeWorktree(worktree)).toBeUndefined();
    expect(read(archive, '.worktreeinclude')).toBe('edited');
  },
);

test('a later worktree of the same task does not replace the earlier files', async () => {
  const { archive, place, worktree } = await opened({ 'tmp/a': 'first' });
  await closeWorktree(worktree);
  const again = await openWorktree(place, 'T');
  write(again.path, { 'tmp/a': 'second' });
  await closeWorktree(again);
  expect([read(archive, 'tmp/a'), read(`${archive}=2`, 'tmp/a')]).toEqual(['first', 'second']);
});

test('a worktree stays until archiving succeeds, and no link is followed', async () => {
  const { archive, folder, top, worktree } = await opened({ 'tmp/a': 'a' });
  const root = join(top, '.git/raft-manager/archive');
  mkdirSync(join(folder, 'elsewhere'));
  symlinkSync(join(folder, 'elsewhere'), root);
  expect(await closeWorktree(worktree)).toMatch(/could not be archived .* is a symbolic link/);
  expect((await cleanWorktrees(top, { run: 'r1', force: true })).kept).toMatchObject([{ task: 'T' }]);
  rmSync(root);
  expect((await cleanWorktrees(top)).archived).toMatchObject([{ run: 'r1', task: 'T', paths: ['tmp/a'] }]);
  expect([existsSync(worktree.path), read(archive, 'tmp/a')]).toEqual([false, 'a']);
});

test('archives the files for which an earlier release kept a worktree', async () => {
  const { archive, top, worktree } = await opened({ 'tmp/a': 'a' });
  const record = { ...JSON.parse(read(recordFile(worktree.record))), kept: ['tmp/'] };
  const claim = { fence: 1, untracked: [], commentsUpTo: 1 };
  write(worktree.record, { 'worktree.json': JSON.stringify({ ...record, claim }) });
  rmSync(join(worktree.record, 'paths.json'));
  worktree.release();
  await cleanWorktrees(top);
  expect([existsSync(worktree.path), read(archive, 'tmp/a')]).toEqual([false, 'a']);
});

test.each([
  { bytes: 1, days: 90 },
  { bytes: 100_000_001, days: 7 },
])('an archive of $bytes bytes is kept for $days days', async ({ bytes, days }) => {
  const { archive, top, worktree } = await opened({ 'tmp/a': '' });
  truncateSync(join(worktree.path, 'tmp/a'), bytes);
  await closeWorktree(worktree);
  await pruneArchives(top, Date.now() + (days - 0.5) * DAY_MS);
  expect(existsSync(archive)).toBe(true);
  await pruneArchives(top, Date.now() + (days + 0.5) * DAY_MS);
  expect(existsSync(archive)).toBe(false);
});
