import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { logIndex } from '#base/values/ids.ts';
import { readStretches } from '#consensus/storage/offline-log.ts';
import { openWal } from '#consensus/storage/wal.ts';
import { isReused } from '#consensus/storage/wal-damage.ts';
import { Chance } from '../../../support/simulation/chance.ts';
import { entries, entry, OWNER, snapshotAt, startWriter, type Writer } from '../../../support/storage/log-writes.ts';
import { got, pieces, save } from '../../../support/storage/snapshots.ts';
import { Folders, segmentsOf } from '../../../support/storage/wal-folder.ts';
import { SHORT } from './busy-run.ts';

const folders = new Folders();
afterAll(() => folders.dispose());

const open = (folder: string) =>
  openWal({ folder, ...OWNER, maxSegmentBytes: 8_000, space: SHORT, mayReuse: () => true });

interface BusyLog {
  readonly folder: string;
  readonly writer: Writer;
  /** Index of the last entry. */
  readonly last: number;
}

/** A log whose last segment begins in the file of an earlier one. */
async function busyLog(size: (index: number) => number): Promise<BusyLog> {
  const folder = folders.create();
  const writer = startWriter(await open(folder));
  let [index, left] = [0, 6];
  while (left > 0) {
    index += 1;
    await writer.write({ entries: [entry(index, 1, size(index))] });
    if (isReused(segmentsOf(folder).at(-1)?.bytes ?? Buffer.alloc(0))) left -= 1;
    else if (index % 20 === 0) {
      got(await save(writer.storage.snapshots, snapshotAt(index), pieces(1)));
      writer.storage.compact(logIndex(index));
    }
  }
  return { folder, writer, last: index };
}

const SIZES = [
  { why: 'records begin where former ones did', size: () => 256 },
  { why: 'records begin elsewhere', size: (index: number) => 100 + ((index * 37) % 300) },
];

describe.each(SIZES)('a log in the file of an earlier segment: $why', ({ size }) => {
  test('is read as it was written', async () => {
    const { folder, last, writer } = await busyLog(size);
    const copy = folders.copyOf(folder);
    await writer.storage.close();
    for (const left of [copy, folder]) {
      const storage = await open(left);
      expect(storage.recovered.entries.at(-1)).toEqual(entry(last, 1, size(last)));
      await storage.close();
    }
  });

  test('holds a write that a power failure interrupted wholly or not at all', async () => {
    const { folder, last, writer } = await busyLog(size);
    const before = folders.copyOf(folder);
    await writer.write({ entries: entries(last + 1, last + 8).map((one) => ({ ...one, data: Buffer.alloc(300, 7) })) });
    const [written] = segmentsOf(folder).slice(-1);
    await writer.storage.close();
    const former = readFileSync(join(before, written?.name ?? ''));
    const chance = new Chance(7);
    const found = new Set<number | undefined>();
    for (let crash = 0; crash < 60; crash += 1) {
      const image = Buffer.from(written?.bytes ?? []);
      for (let at = 0; at < image.length; at += 512) {
        if (chance.happens(0.3)) former.copy(image, at, at, Math.min(at + 512, image.length));
      }
      const folderAfter = folders.copyOf(before);
      writeFileSync(join(folderAfter, written?.name ?? ''), image);
      const storage = await open(folderAfter);
      found.add(storage.recovered.entries.at(-1)?.index);
      await storage.close();
      folders.remove(folderAfter);
    }
    expect([...found].sort()).toEqual([last, last + 8]);
  });

  test('reports damage to what was acknowledged', async () => {
    const { folder, writer } = await busyLog(size);
    await writer.storage.close();
    const [newest] = segmentsOf(folder).slice(-1);
    const stretches = [
      ...readStretches({ bytes: newest?.bytes ?? Buffer.alloc(0), durableBytes: 0, hasSuccessor: false }),
    ];
    const records = stretches.filter(({ type }) => type === 'record');
    expect(records.length).toBeGreaterThan(5);
    for (const { end } of records) {
      const damagedFolder = folders.copyOf(folder);
      const bytes = Buffer.from(newest?.bytes ?? []);
      bytes[end - 1] = (bytes[end - 1] ?? 0) ^ 1;
      writeFileSync(join(damagedFolder, newest?.name ?? ''), bytes);
      await expect(open(damagedFolder), `byte ${end - 1}`).rejects.toMatchObject({ code: 'DATA_DAMAGED' });
      folders.remove(damagedFolder);
    }
  });
});

test('files that are kept for the next segments are deleted when the disk is nearly full', async () => {
  const room = { freeBytes: 900, totalBytes: 1_000 };
  const folder = folders.create();
  const space = { measure: async () => ({ ...room }), intervalMs: 0 };
  const writer = startWriter(await openWal({ folder, ...OWNER, maxSegmentBytes: 2_000, space }));
  const isKept = () => readdirSync(folder).some((name) => name.endsWith('.spare'));
  let index = 0;
  const go = async () => {
    index += 1;
    await writer.write({ entries: [entry(index, 1, 1_000)] });
    if (index % 10 !== 0) return;
    got(await save(writer.storage.snapshots, snapshotAt(index), pieces(1)));
    writer.storage.compact(logIndex(index));
  };
  while (!isKept()) await go();
  room.freeBytes = 0;
  while (writer.storage.shortage === undefined || isKept()) await go();
  expect(writer.storage.shortage?.code).toBe('DISK_FULL');
  await writer.storage.close();
});
