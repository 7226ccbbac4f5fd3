import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { openWal, type WalOptions } from '#consensus/storage/wal.ts';
import { type OpenWalFile, openWalFile, type WalFile } from '#consensus/storage/wal-file.ts';
import { DurableWatermark, type LogExtent, readWatermark, truncationOf } from '#consensus/storage/wal-watermark.ts';
import {
  entry,
  hardState,
  OWNER,
  plain,
  position,
  replayed,
  startWriter,
  type WriteParts,
} from '../../../support/storage/log-writes.ts';
import { Folders, intercepted, segmentsOf } from '../../../support/storage/wal-folder.ts';

const folders = new Folders();
afterAll(() => folders.dispose());

const open = (folder: string, maxSegmentBytes = 1_000_000) => openWal({ folder, ...OWNER, maxSegmentBytes });

const WRITES: readonly WriteParts[] = Array.from({ length: 45 }, (_, at) => ({
  entries: [entry(at + 1, 1, 253)],
}));

/** A folder with three segments, as an idle process leaves it when it is killed. */
async function killed(): Promise<string> {
  const folder = folders.create();
  const writer = startWriter(await open(folder, 5_000));
  for (const write of WRITES) await writer.write(write);
  const copy = folders.copyOf(folder);
  await writer.storage.close();
  return copy;
}

const wordOf = async (folder: string): Promise<LogExtent> => (await readWatermark(folder)) ?? { segment: 0, bytes: 0 };

describe('the log of a killed process', () => {
  test('is continued', async () => {
    const storage = await open(await killed());
    expect(plain(storage.recovered)).toEqual(replayed(WRITES));
    await storage.close();
  });

  test('is refused when the file of its last segment is gone', async () => {
    const folder = await killed();
    rmSync(join(folder, '00000003.wal'));
    await expect(open(folder)).rejects.toMatchObject({
      code: 'DATA_DAMAGED',
      message: expect.stringContaining('00000003.wal at byte 0: the segment is missing'),
    });
  });

  test('is refused when all segments are gone', async () => {
    const folder = await killed();
    for (const { name } of segmentsOf(folder)) rmSync(join(folder, name));
    await expect(open(folder)).rejects.toMatchObject({ code: 'DATA_DAMAGED' });
  });

  test('is refused when a damaged record would look like a torn tail without the watermark', async () => {
    const folder = await killed();
    const { bytes } = segmentsOf(folder)[2] ?? { bytes: Buffer.alloc(0) };
    const word = await wordOf(folder);
    bytes[word.bytes - 1] = 0xff;
    writeFileSync(join(folder, '00000003.wal'), bytes);
    await expect(open(folder)).rejects.toMatchObject({
      code: 'DATA_DAMAGED',
      message: expect.stringContaining(`the segment was synced up to byte ${word.bytes}`),
    });
  });
});

describe('a write is acknowledged only after', () => {
  /** Files that do one kind of call only after `release`. */
  function holding(call: 'write' | 'sync') {
    const held: (() => void)[] = [];
    let isHolding = false;
    let onHeld: () => void = () => undefined;
    const isHeld = new Promise<void>((resolve) => {
      onHeld = resolve;
    });
    const later = (made: 'write' | 'sync', run: () => void): void => {
      if (!isHolding || made !== call) return run();
      held.push(run);
      onHeld();
    };
    const openFile: OpenWalFile = async (path) => {
      const file = await openWalFile(path);
      return {
        write: (bytes, at, done) => later('write', () => file.write(bytes, at, done)),
        sync: (done) => later('sync', () => file.sync(done)),
        close: () => file.close(),
      };
    };
    const hold = (): void => {
      isHolding = true;
    };
    const release = (): void => {
      isHolding = false;
      for (const run of held) run();
    };
    return { openFile, hold, isHeld, release };
  }

  test.each([
    { what: 'the sync of the log', call: 'sync', optionsWith: (openFile: OpenWalFile) => ({ openFile }) },
    { what: 'the watermark', call: 'write', optionsWith: (openFile: OpenWalFile) => ({ watermark: { openFile } }) },
  ] as const)('$what', async ({ call, optionsWith }) => {
    const { openFile, hold, isHeld, release } = holding(call);
    const writer = startWriter(await openWal({ folder: folders.create(), ...OWNER, ...optionsWith(openFile) }));
    hold();
    const written = writer.write({ entries: [entry(1)] });
    await Promise.race([isHeld, written]);
    expect(writer.durable).toEqual([]);
    release();
    await written;
    expect(writer.durable).toEqual([1]);
    await writer.storage.close();
  });
});

describe('a watermark', () => {
  test('covers every write before that is acknowledged, and everything found at the opening', async () => {
    const folder = folders.create();
    const writer = startWriter(await open(folder, 3_000));
    for (let index = 1; index <= 30; index += 1) {
      await writer.write({ entries: [entry(index, 1, 253)] });
      expect((await readWatermark(folder))?.tail.last).toEqual(position(index, 1));
    }
    const copy = folders.copyOf(folder);
    await writer.storage.close();
    rmSync(join(copy, 'durable'));
    const next = await open(copy);
    expect((await readWatermark(copy))?.tail.last).toEqual(position(30, 1));
    await next.close();
  });

  const tail = { hardState: hardState(1), last: position(1, 1) };
  const wordAt = (bytes: number) => ({ segment: 1, bytes, group: bytes, tail });

  async function recorded(syncAfterMs: number) {
    const folder = folders.create();
    mkdirSync(folder, { recursive: true });
    const calls: string[] = [];
    const onSync = new Set<() => void>();
    const openFile: OpenWalFile = async (path) => {
      const file = await openWalFile(path);
      const write: WalFile['write'] = (bytes, at, done) => {
        calls.push(`write ${at}`);
        file.write(bytes, at, done);
      };
      const sync: WalFile['sync'] = (done) => {
        calls.push('sync');
        file.sync(done);
        for (const tell of onSync) tell();
      };
      return { write, sync, close: () => file.close() };
    };
    const watermark = await DurableWatermark.open(folder, OWNER, wordAt(0), { openFile, syncAfterMs });
    const told: number[] = [];
    const tell = (bytes: number): Promise<void> =>
      new Promise((resolve) => {
        watermark.advance(wordAt(bytes), () => {
          told.push(bytes);
          resolve();
        });
      });
    const synced = new Promise<void>((resolve) => onSync.add(resolve));
    return { folder, watermark, calls, told, tell, synced };
  }

  test('is written one at a time, and skips values that are outdated by then', async () => {
    const { folder, watermark, calls, told, tell } = await recorded(2 ** 31 - 1);
    const first = tell(100);
    void tell(200);
    await Promise.all([first, tell(300)]);
    await tell(400);
    await watermark.close(undefined);
    expect(told).toEqual([100, 300, 400]);
    expect(calls).toEqual(['write 512', 'sync', 'write 0', 'write 512', 'write 0']);
    expect((await wordOf(folder)).bytes).toBe(400);
  });

  test('is synced soon after its last update, also when no more writes follow', async () => {
    const { watermark, calls, tell, synced } = await recorded(0);
    await tell(100);
    await synced;
    await watermark.close(undefined);
    expect(calls).toEqual(['write 512', 'sync', 'write 0', 'sync']);
  });

  test.each(['write', 'sync'] as const)('that cannot %s counts as a failed disk', async (call) => {
    const folder = folders.create();
    let isFailing = false;
    const openFile = intercepted((made) => (made === call && isFailing ? new Error('EIO') : undefined));
    const options: WalOptions = { folder, ...OWNER, watermark: { openFile, syncAfterMs: 0 } };
    const writer = startWriter(await openWal(options));
    await writer.write({ entries: [entry(1)] });
    isFailing = true;
    let written = 1;
    while (writer.failures.length === 0) {
      written += 1;
      await writer.write({ entries: [entry(written)] });
    }
    await writer.storage.close();
    expect(writer.failures).toMatchObject([{ code: 'DISK_FAILED' }]);
    expect(writer.durable.at(-1)).toBe(written - 1);
  });

  test('that is torn or missing is ignored, or has its earlier value', async () => {
    const folder = await killed();
    const word = await wordOf(folder);
    const slots = Buffer.alloc(1_024);
    for (const [why, bytes] of [
      ['empty', Buffer.alloc(0)],
      ['zeros', slots],
      ['noise', Buffer.alloc(1_024, 0xa5)],
    ] as const) {
      writeFileSync(join(folder, 'durable'), bytes);
      expect(await readWatermark(folder), why).toBeUndefined();
    }
    rmSync(join(folder, 'durable'));
    expect(await readWatermark(folder)).toBeUndefined();
    const storage = await open(folder);
    expect(storage.recovered.entries).toHaveLength(45);
    await storage.close();
    expect((await readWatermark(folder))?.bytes).toBeGreaterThan(word.bytes);
  });

  test.each([
    { why: 'the log is as long', found: { segment: 2, bytes: 100 }, is: 'whole' },
    { why: 'the log has grown since', found: { segment: 2, bytes: 101 }, is: 'whole' },
    { why: 'the log has started another segment since', found: { segment: 3, bytes: 0 }, is: 'whole' },
    { why: 'the log is shorter', found: { segment: 2, bytes: 99 }, is: 'DATA_DAMAGED' },
    { why: 'a segment is missing', found: { segment: 1, bytes: 5_000 }, is: 'DATA_DAMAGED' },
  ])('$why', ({ found, is }) => {
    expect(truncationOf('x', found, { segment: 2, bytes: 100 })?.code ?? 'whole').toBe(is);
    expect(truncationOf('x', found, undefined)).toBeUndefined();
  });
});
