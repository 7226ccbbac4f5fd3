import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { logIndex } from '#base/values/ids.ts';
import type { LogStorage } from '#consensus/storage/port.ts';
import { compactableTo } from '#consensus/storage/reconcile.ts';
import { openWal, type WalOptions } from '#consensus/storage/wal.ts';
import {
  entries,
  entry,
  hardState,
  OWNER,
  plain,
  position,
  replayed,
  snapshotAt,
  startWriter,
  type WriteParts,
  type Writer,
} from '../../../support/storage/log-writes.ts';
import { got, pieces, save } from '../../../support/storage/snapshots.ts';
import { Folders, segmentsOf } from '../../../support/storage/wal-folder.ts';

const folders = new Folders();
afterAll(() => folders.dispose());

const open = (folder: string, options: Partial<WalOptions> = {}): Promise<LogStorage> =>
  openWal({ folder, ...OWNER, maxSegmentBytes: 500, ...options });

const namesOf = (folder: string): readonly string[] => segmentsOf(folder).map(({ name }) => name);

/** Appends entries 1 to `last`, about two to a segment, each with its own term. */
async function filled(folder: string, last: number): Promise<Writer> {
  const writer = startWriter(await open(folder));
  for (let index = 1; index <= last; index += 1) {
    await writer.write({ hardState: hardState(index, 'n1'), entries: [entry(index, index, 200)] });
  }
  return writer;
}

async function compact({ storage }: Writer, index: number, term = index): Promise<void> {
  got(await save(storage.snapshots, snapshotAt(index, term), pieces(1)));
  storage.compact(logIndex(index));
}

describe('compaction', () => {
  test('removes only segments that lie wholly below the index', async () => {
    const folder = folders.create();
    const writer = await filled(folder, 20);
    const before = namesOf(folder);
    await compact(writer, 15);
    await writer.storage.close();
    const after = namesOf(folder);
    expect(after).toEqual(before.slice(-after.length));
    const again = await open(folder);
    const { base, entries: kept } = again.recovered;
    expect(base.index).toBeLessThanOrEqual(15);
    // With another segment less, entry 16 would be gone.
    expect(base.index).toBeGreaterThan(12);
    expect(base.term).toBe(base.index);
    expect(kept.at(-1)).toMatchObject({ index: 20, term: 20 });
    expect(again.recovered.hardState).toEqual(hardState(20, 'n1'));
    await again.close();
  });

  test('keeps vote and term, although the segments that held them are gone', async () => {
    const folder = folders.create();
    const writer = startWriter(await open(folder));
    await writer.write({ hardState: hardState(7, 'n2'), entries: [entry(1, 7, 600)] });
    await writer.write({ entries: [entry(2, 7, 600)] });
    await writer.write({ entries: [entry(3, 7)] });
    await compact(writer, 2, 7);
    await writer.storage.close();
    expect(namesOf(folder)).toEqual(['00000003.wal']);
    const again = await open(folder);
    expect(plain(again.recovered)).toEqual(
      replayed([{ restartAt: position(2, 7), entries: [entry(3, 7)], hardState: hardState(7, 'n2') }]),
    );
    await again.close();
  });

  test('starts a new segment after a large one, so that the next compaction can free that', async () => {
    const folder = folders.create();
    const writer = startWriter(await open(folder, { maxSegmentBytes: 10_000 }));
    await writer.write({ entries: [entry(1, 1, 800)] });
    await compact(writer, 1);
    await writer.write({ entries: [entry(2)] });
    expect(namesOf(folder)).toEqual(['00000001.wal']);
    await writer.write({ entries: [entry(3, 1, 2_000)] });
    await compact(writer, 3, 1);
    await writer.write({ entries: [entry(4)] });
    await writer.storage.close();
    expect(namesOf(folder)).toEqual(['00000002.wal']);
  });

  test('works during steady writing', async () => {
    const folder = folders.create();
    const writer = await filled(folder, 20);
    got(await save(writer.storage.snapshots, snapshotAt(18, 18), pieces(1)));
    let sequence = writer.queue({ entries: [entry(21, 20)] });
    writer.storage.compact(logIndex(18));
    for (let index = 22; index <= 60; index += 1) {
      const settled = writer.settled(sequence);
      sequence = writer.queue({ entries: [entry(index, 20)] });
      await settled;
    }
    await writer.storage.close();
    const again = await open(folder);
    expect(again.recovered.base.index).toBeGreaterThan(12);
    expect(again.recovered.entries.at(-1)?.index).toBe(60);
    await again.close();
  });

  test('frees the segments before a restarted log', async () => {
    const folder = folders.create();
    const writer = await filled(folder, 20);
    got(await save(writer.storage.snapshots, snapshotAt(50, 20), pieces(1)));
    await writer.write({ restartAt: position(50, 20), entries: [entry(51, 20)] });
    await writer.storage.close();
    expect(namesOf(folder)).toHaveLength(1);
    const again = await open(folder);
    expect(plain(again.recovered)).toEqual(
      replayed([{ restartAt: position(50, 20), entries: [entry(51, 20)], hardState: hardState(20, 'n1') }]),
    );
    await again.close();
  });

  test('keeps the entries below a truncation that is not durable yet', () => {
    const rest = { sequence: 1, hardState: undefined, restartAt: undefined, entries: [] };
    const pending = [logIndex(9), logIndex(6), undefined].map((truncateFrom) => ({ ...rest, truncateFrom }));
    expect(compactableTo(logIndex(10), pending)).toBe(5);
    expect(compactableTo(logIndex(4), pending)).toBe(4);
  });

  test('keeps the segments before one that truncates below its own start', async () => {
    const folder = folders.create();
    const writer = startWriter(await open(folder));
    const writes: readonly WriteParts[] = [
      { entries: [1, 2, 3, 4].map((index) => entry(index, 1, 150)) },
      { entries: [entry(5), entry(6)] },
      { truncateFrom: 3, entries: [3, 4, 5, 6, 7, 8].map((index) => entry(index, 2, 100)) },
      { entries: [entry(9, 2)] },
    ];
    for (const write of writes) await writer.write(write);
    expect(namesOf(folder)).toHaveLength(3);
    await compact(writer, 5, 2);
    await writer.storage.close();
    const again = await open(folder);
    expect(plain(again.recovered)).toEqual(replayed(writes));
    await again.close();
  });

  test('reports a failed removal as a failed disk', async () => {
    const folder = folders.create();
    const writer = await filled(folder, 20);
    rmSync(join(folder, '00000001.wal'));
    await compact(writer, 15);
    await writer.storage.close();
    expect(writer.failures).toMatchObject([{ code: 'DISK_FAILED' }]);
  });
});

interface Removal {
  readonly why: string;
  readonly writes: readonly WriteParts[];
  readonly snapshot: readonly [number, number];
}

/** Copies the current segments of a folder, and returns their number. */
function remember(seen: Map<string, Buffer>, folder: string): number {
  const segments = segmentsOf(folder);
  for (const { name, bytes } of segments) seen.set(name, bytes);
  return segments.length;
}

describe('a crash while segments are removed', () => {
  test.each<Removal>([
    {
      why: 'a log that was only appended to',
      writes: Array.from({ length: 20 }, (_, at) => ({ entries: [entry(at + 1, at + 1, 200)] })),
      snapshot: [15, 15],
    },
    {
      why: 'segments that truncate earlier ones',
      writes: [
        ...Array.from({ length: 6 }, (_, at) => ({ entries: [entry(at + 1, 1, 300)] })),
        { truncateFrom: 3, entries: [entry(3, 2, 600)] },
        { truncateFrom: 2, entries: [entry(2, 3, 600)] },
        ...Array.from({ length: 6 }, (_, at) => ({ entries: [entry(at + 3, 3, 300)] })),
      ],
      snapshot: [7, 3],
    },
    {
      why: 'a truncation after which a segment does not state the term of the last entry',
      writes: [
        { entries: [entry(1, 1, 300), entry(2, 1, 300)] },
        { entries: [entry(3, 1, 600)] },
        { truncateFrom: 2 },
        { entries: [entry(2, 2, 600)] },
        { truncateFrom: 2 },
        { entries: [entry(2, 3, 600)] },
        ...Array.from({ length: 6 }, (_, at) => ({ entries: [entry(at + 3, 3, 300)] })),
      ],
      snapshot: [6, 3],
    },
    {
      why: 'a log restarted below its earlier end',
      writes: [
        ...Array.from({ length: 20 }, (_, at) => ({ entries: [entry(at + 1, 1, 200)] })),
        { restartAt: position(10, 2), entries: [entry(11, 2, 600)] },
        { entries: [entry(12, 2)] },
      ],
      snapshot: [10, 2],
    },
  ])('leaves the same log, whichever segments are gone: $why', async ({ writes, snapshot }) => {
    const [index, term] = snapshot;
    const folder = folders.create();
    const writer = startWriter(await open(folder));
    got(await save(writer.storage.snapshots, snapshotAt(index, term), pieces(1)));
    // A restart frees the segments before it at once.
    const seen = new Map<string, Buffer>();
    for (const write of writes) {
      remember(seen, folder);
      await writer.write(write);
    }
    remember(seen, folder);
    writer.storage.compact(logIndex(index));
    await writer.storage.close();
    const last = remember(seen, folder);
    const segments = [...seen].sort(([left], [right]) => left.localeCompare(right));
    expect(segments.length - last).toBeGreaterThan(1);
    const model = replayed(writes).entries;
    for (let gone = 0; gone <= segments.length - last; gone += 1) {
      const half = folders.copyOf(folder);
      for (const { name } of segmentsOf(half)) rmSync(join(half, name));
      for (const [name, bytes] of segments.slice(gone)) writeFileSync(join(half, name), bytes);
      const storage = await open(half);
      const { base } = storage.recovered;
      expect(base.index, `${gone} gone`).toBeLessThanOrEqual(index);
      const found = plain(storage.recovered).entries;
      expect(found, `${gone} gone`).toEqual(model.filter(([at]) => at > base.index));
      await storage.close();
      await (await open(half)).close();
    }
  });

  test('is not confused with the loss of a segment in the middle', async () => {
    const folder = folders.create();
    const writer = await filled(folder, 20);
    await compact(writer, 8);
    await writer.storage.close();
    const names = namesOf(folder);
    expect(names.length).toBeGreaterThan(3);
    rmSync(join(folder, names[2] ?? ''));
    await expect(open(folder)).rejects.toMatchObject({ code: 'DATA_DAMAGED' });
  });

  test('is not confused with the loss of the only segment', async () => {
    const folder = folders.create();
    const writer = startWriter(await open(folder));
    for (const at of [1, 2]) await writer.write({ entries: entries(at, at), truncateFrom: at });
    await writer.write({ entries: [entry(3, 1, 600)] });
    await writer.write({ entries: [entry(4)] });
    await compact(writer, 3, 1);
    await writer.storage.close();
    const [only] = segmentsOf(folder);
    writeFileSync(join(folder, only?.name ?? ''), Buffer.alloc(100));
    await expect(open(folder)).rejects.toMatchObject({ code: 'DATA_DAMAGED' });
  });
});
