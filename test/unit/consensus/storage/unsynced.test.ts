import { mkdirSync } from 'node:fs';
import { afterAll, expect, test, vi } from 'vitest';
import { openWal } from '#consensus/storage/wal.ts';
import { entry, OWNER, plain, replayed, startWriter } from '../../../support/storage/log-writes.ts';
import { Folders } from '../../../support/storage/wal-folder.ts';
import { CrashedDisk, layOut } from './crashed-disk.ts';
import { Tape } from './tape.ts';

const recorder = vi.hoisted(() => ({ tape: undefined as Tape | undefined }));

// As in crash-points.test.ts, which tries many crashes and takes longer.
vi.mock('node:fs', async (importOriginal) => {
  const original = await importOriginal<typeof import('node:fs')>();
  const { recordedCallbacks } = await import('./recorded-fs.ts');
  return { ...original, ...recordedCallbacks(original, () => recorder.tape) };
});
vi.mock('node:fs/promises', async (importOriginal) => {
  const original = await importOriginal<typeof import('node:fs/promises')>();
  const { recordedPromises } = await import('./recorded-fs.ts');
  return { ...original, ...recordedPromises(original, () => recorder.tape) };
});

const folders = new Folders();
afterAll(() => folders.dispose());

test('a crash that loses everything unsynced keeps what was acknowledged, also in allocated space', async () => {
  const folder = folders.create();
  mkdirSync(folder);
  const tape = new Tape(folder, new Map());
  recorder.tape = tape;
  const { storage, write } = startWriter(await openWal({ folder, ...OWNER }));
  const writes = [1, 2, 3].map((index) => ({ entries: [entry(index)] }));
  for (const each of writes) await write(each);
  recorder.tape = undefined;
  await storage.close();

  const disk = new CrashedDisk();
  for (const step of tape.steps) disk.take(step);
  const crashed = folders.create();
  layOut(
    disk.image(() => false),
    crashed,
  );
  const again = await openWal({ folder: crashed, ...OWNER });
  expect(plain(again.recovered)).toEqual(replayed(writes));
  await again.close();
});
