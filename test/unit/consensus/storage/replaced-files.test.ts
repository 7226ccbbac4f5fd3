import { cpSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { isReplacedFile, watchDirectory } from '#base/shell/file-identity.ts';
import { lockFolder } from '#consensus/storage/folder-lock.ts';
import { openWal } from '#consensus/storage/wal.ts';
import { entry, OWNER, startWriter } from '../../../support/storage/log-writes.ts';
import { Folders } from '../../../support/storage/wal-folder.ts';

const folders = new Folders();
afterAll(() => folders.dispose());

function replaceByCopy(path: string): void {
  const original = folders.create();
  renameSync(path, original);
  cpSync(original, path, { recursive: true });
}

function empty(folder: string): void {
  rmSync(folder, { recursive: true });
  mkdirSync(folder);
}

describe.each([
  { where: 'in the same segment', maxSegmentBytes: 1_000_000 },
  { where: 'that starts a segment', maxSegmentBytes: 400 },
])('a write $where is not acknowledged, and creates no file', ({ maxSegmentBytes }) => {
  test.each([
    { why: 'the files were deleted', harm: empty },
    { why: 'the folder was replaced', harm: replaceByCopy },
    { why: 'only the segment was replaced', harm: (folder: string) => replaceByCopy(join(folder, '00000001.wal')) },
  ])('$why', async ({ harm }) => {
    const folder = folders.create();
    const writer = startWriter(await openWal({ folder, ...OWNER, maxSegmentBytes }));
    await writer.write({ entries: [entry(1, 1, 500)] });
    harm(folder);
    const files = readdirSync(folder);
    await writer.write({ entries: [entry(2, 1, 500)] });
    await writer.storage.close();
    expect([writer.durable, writer.failures.map(isReplacedFile), readdirSync(folder)]).toEqual([[1], [true], files]);
  });
});

test('a watched directory stays in place while its files change, but not when it is created again', () => {
  const folder = folders.create();
  mkdirSync(folder);
  const watch = watchDirectory(folder, () => undefined);
  writeFileSync(join(folder, 'file'), '');
  expect(watch.check()).toBeNull();
  empty(folder);
  expect(isReplacedFile(watch.check())).toBe(true);
  watch.close();
});

test('the holder of a deleted lock does not release the lock in its place', () => {
  const folder = folders.create();
  mkdirSync(folder);
  const unlock = lockFolder(folder);
  empty(folder);
  const other = JSON.stringify({ pid: process.ppid, begun: '' });
  writeFileSync(join(folder, 'lock-1'), other);
  unlock();
  expect(readFileSync(join(folder, 'lock-1'), 'utf8')).toBe(other);
});
