import { mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeEach, expect, test, vi } from 'vitest';
import { openWal } from '#consensus/storage/wal.ts';
import { type OpenWalFile, openWalFile, type WalFile } from '#consensus/storage/wal-file.ts';
import { entries, OWNER, snapshotAt, startWriter } from '../../../support/storage/log-writes.ts';
import { got, pieces, save } from '../../../support/storage/snapshots.ts';
import { Folders } from '../../../support/storage/wal-folder.ts';

/** Synced paths and opened segments, in order. */
const steps: string[] = [];

// Records the calls to the file system: there is no other way to see what it was asked to make durable.
vi.mock('node:fs/promises', async (importOriginal) => {
  const original = await importOriginal<typeof import('node:fs/promises')>();
  const open: typeof original.open = async (path, ...rest) => {
    const handle = await original.open(path, ...rest);
    const sync = handle.sync.bind(handle);
    handle.sync = () => {
      steps.push(`sync ${String(path)}`);
      return sync();
    };
    return handle;
  };
  return { ...original, open };
});

const folders = new Folders();
afterAll(() => folders.dispose());
beforeEach(() => {
  steps.length = 0;
});

const open = (folder: string) =>
  openWal({
    folder,
    ...OWNER,
    openFile: async (path) => {
      steps.push(`write ${path}`);
      return openWalFile(path);
    },
  });

test('the names of a folder made by others are durable before anything is written to it', async () => {
  const folder = join(folders.create(), 'nodes', 'n1', 'wal');
  mkdirSync(dirname(folder), { recursive: true });
  await (await open(folder)).close();
  const above = [folder, dirname(folder), dirname(dirname(folder)), dirname(dirname(dirname(folder)))];
  const before = steps.slice(0, steps.indexOf(`write ${join(folder, '00000001.wal')}`));
  expect(before).toEqual(expect.arrayContaining(above.map((path) => `sync ${path}`)));
});

test('the name of a new segment is durable before anything but its header is written', async () => {
  const folder = folders.create();
  const storage = await open(folder);
  const opened = steps.indexOf(`write ${join(folder, '00000001.wal')}`);
  expect(steps.slice(opened + 1)).toEqual([`sync ${folder}`]);
  await storage.close();
});

test('a snapshot is durable before its name, and both before it is reported', async () => {
  const folder = folders.create();
  const openFile: OpenWalFile = async (path) => {
    const file = await openWalFile(path);
    const sync: WalFile['sync'] = (done) => {
      steps.push(`sync ${path}`);
      file.sync(done);
    };
    return { ...file, sync };
  };
  const storage = await openWal({ folder, ...OWNER, openFile });
  steps.length = 0;
  got(await save(storage.snapshots, snapshotAt(5), pieces(1)));
  expect(steps).toEqual([`sync ${join(folder, 'snapshot-1.tmp')}`, `sync ${folder}`]);
  await storage.close();
});

test('the name of a segment from a killed process is durable before the log continues in it', async () => {
  const folder = folders.create();
  const writer = startWriter(await open(folder));
  await writer.write({ entries: entries(1, 1) });
  const copy = folders.copyOf(folder);
  await writer.storage.close();
  steps.length = 0;
  const again = await open(copy);
  const opened = steps.indexOf(`write ${join(copy, '00000001.wal')}`);
  expect(steps.slice(0, opened)).toContain(`sync ${copy}`);
  await again.close();
});
