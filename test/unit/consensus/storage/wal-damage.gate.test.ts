import { crc32 } from 'node:zlib';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import { openWal } from '#consensus/storage/wal.ts';
import { decodeRecord } from '#consensus/storage/wal-record.ts';
import { replaySegments } from '#consensus/storage/wal-replay.ts';
import {
  entries,
  entry,
  hardState,
  OWNER,
  plain,
  replayed,
  startWriter,
  type WriteParts,
} from '../../../support/storage/log-writes.ts';
import { Folders, segmentsOf } from '../../../support/storage/wal-folder.ts';
import { SHORT } from './busy-run.ts';

const folders = new Folders();
afterAll(() => folders.dispose());

/** Three groups of one write each. */
const GROUPS: readonly WriteParts[] = [
  { hardState: hardState(1, 'n1'), entries: entries(1, 2) },
  { entries: entries(3, 6) },
  { hardState: hardState(2, 'n2'), truncateFrom: 6, entries: entries(6, 9, 2) },
];

interface Image {
  readonly bytes: Buffer;
  /** Offsets of the records. */
  readonly offsets: readonly number[];
  /** Offset of the end of the last record. */
  readonly end: number;
}

function image(bytes: Buffer): Image {
  const offsets: number[] = [];
  let end = 0;
  for (;;) {
    const placed = decodeRecord(bytes, end);
    if (placed === undefined) return { bytes: bytes.subarray(0, end + 64), offsets, end };
    offsets.push(end);
    end = placed.end;
  }
}

/** One segment with `groups`, as a crash and as closing leave it. */
async function written(groups: readonly WriteParts[]): Promise<{ crashed: Image; closed: Image }> {
  const folder = folders.create();
  const writer = startWriter(await openWal({ folder, ...OWNER }));
  for (const group of groups) await writer.write(group);
  const crashed = image(segmentsOf(folder)[0]?.bytes ?? Buffer.alloc(0));
  await writer.storage.close();
  return { crashed, closed: image(segmentsOf(folder)[0]?.bytes ?? Buffer.alloc(0)) };
}

const replay = (bytes: Buffer) => replaySegments([{ number: 1, path: '00000001.wal', bytes }], OWNER);
const logOf = (bytes: Buffer) => plain(replay(bytes).log);

function flipped(bytes: Buffer, at: number): Buffer {
  const copy = Buffer.from(bytes);
  copy[at] = (copy[at] ?? 0) ^ 0x5a;
  return copy;
}

function zeroed(bytes: Buffer, from: number, to: number): Buffer {
  return Buffer.from(bytes).fill(0, from, to);
}

let crashed: Image;
let closed: Image;
/** The offset at which the last group starts. */
let lastGroupAt: number;

beforeAll(async () => {
  ({ crashed, closed } = await written(GROUPS));
  lastGroupAt = crashed.offsets.at(-6) ?? 0;
});

describe('an entry without data', () => {
  const groupsWith = (data: Uint8Array): readonly WriteParts[] => [
    { entries: [{ ...entry(1, 1, 0, 'noop'), data }] },
    { entries: entries(2, 3) },
  ];
  const groups = groupsWith(Buffer.alloc(0));

  test.each([
    { why: 'a new array', data: new Uint8Array(0) },
    { why: 'a view of an empty ArrayBuffer, whose pointer is null', data: new Uint8Array(new ArrayBuffer(0)) },
  ])('has the checksum of its header if the data is $why', async ({ data }) => {
    const { bytes, offsets } = (await written(groupsWith(data))).closed;
    const [at = 0, end] = offsets.slice(3);
    expect(bytes.readUInt32LE(at)).toBe(crc32(bytes.subarray(at + 4, end)));
  });

  test('is read with the checksum 0 that release e84d1b42 could write, unless it is torn', async () => {
    const { bytes, offsets } = (await written(groups)).closed;
    const [at = 0, next = 0] = offsets.slice(3);
    const released = zeroed(bytes, at, at + 4);
    expect(logOf(released)).toEqual(replayed(groups));
    for (let from = at; from <= at + 24; from += 1) {
      expect(logOf(zeroed(released, from, bytes.length)), `zeros from ${from}`).toEqual(replayed([]));
    }
    expect(() => replay(flipped(released, at)), 'another wrong checksum').toThrow('a synced record is corrupt');
    expect(() => replay(zeroed(bytes, next, next + 4)), 'a command').toThrow('a synced record is corrupt');
  });
});

describe('a torn tail', () => {
  test('is truncated at any length of the file: a group is complete or gone', () => {
    for (let length = lastGroupAt; length <= crashed.end; length += 1) {
      const expected = length === crashed.end ? GROUPS : GROUPS.slice(0, 2);
      expect(logOf(crashed.bytes.subarray(0, length)), `cut at ${length}`).toEqual(replayed(expected));
    }
  });

  test('is truncated when zeros of the preallocation start at any byte', () => {
    for (let from = lastGroupAt; from < crashed.end; from += 1) {
      const bytes = zeroed(crashed.bytes, from, crashed.bytes.length);
      expect(logOf(bytes), `zeros from ${from}`).toEqual(replayed(GROUPS.slice(0, 2)));
    }
  });

  test('keeps the complete writes of an incomplete group', async () => {
    const folder = folders.create();
    const writer = startWriter(await openWal({ folder, ...OWNER }));
    const writes: readonly WriteParts[] = [
      { entries: entries(1, 2) },
      { hardState: hardState(3, 'n2') },
      { truncateFrom: 2, entries: entries(2, 4, 3) },
    ];
    for (const write of writes) writer.queue(write);
    await writer.settled(3);
    const { bytes, end, offsets } = image(segmentsOf(folder)[0]?.bytes ?? Buffer.alloc(0));
    await writer.storage.close();
    expect(writer.durable).toEqual([3]);
    const ends = [offsets[3], offsets[5], offsets[6], end].map((offset) => offset ?? 0);
    for (let length = ends[0] ?? 0; length <= end; length += 1) {
      const whole = ends.slice(1).filter((offset) => offset <= length).length;
      expect(logOf(bytes.subarray(0, length)), `cut at ${length}`).toEqual(replayed(writes.slice(0, whole)));
    }
  });

  test('is removed for good: the log continues in its place, and the next start finds it valid', async () => {
    for (let length = lastGroupAt; length < crashed.end; length += 7) {
      const folder = folders.with([{ name: '00000001.wal', bytes: crashed.bytes.subarray(0, length) }]);
      const writer = startWriter(await openWal({ folder, ...OWNER }));
      const more: WriteParts = { entries: [entry(7, 4)] };
      await writer.write(more);
      await writer.storage.close();
      const again = await openWal({ folder, ...OWNER });
      expect(plain(again.recovered), `cut at ${length}`).toEqual(replayed([...GROUPS.slice(0, 2), more]));
      await again.close();
    }
  });

  test('of which some writes remain is followed by a log that stays valid over later starts', async () => {
    const { crashed: two } = await written([{ entries: entries(1, 2) }]);
    const folder = folders.create();
    const first = startWriter(await openWal({ folder, ...OWNER }));
    first.queue({ entries: entries(1, 2) });
    await first.settled(first.queue({ entries: entries(3, 4) }));
    const { bytes } = image(segmentsOf(folder)[0]?.bytes ?? Buffer.alloc(0));
    await first.storage.close();
    // The first write of the group is complete, and half of the second is there.
    const torn = folders.with([{ name: '00000001.wal', bytes: bytes.subarray(0, two.end + 20) }]);
    const writes: WriteParts[] = [{ entries: entries(1, 2) }];
    for (let life = 1; life <= 3; life += 1) {
      const storage = await openWal({ folder: torn, ...OWNER });
      expect(plain(storage.recovered), `life ${life}`).toEqual(replayed(writes));
      const writer = startWriter(storage);
      const more: WriteParts = { entries: [entry(life + 2, 7)] };
      await writer.write(more);
      writes.push(more);
      await writer.storage.close();
    }
  });

  test('leaves no readable records behind the continued log', async () => {
    const [small, large]: readonly WriteParts[] = [
      { entries: entries(1, 2) },
      { entries: [entry(3, 1, 1_100), entry(4)] },
    ];
    const { crashed: whole } = await written([small ?? {}, large ?? {}]);
    const [torn = 0, left = 0] = whole.offsets.slice(-2);
    const folder = folders.with([{ name: '00000001.wal', bytes: zeroed(whole.bytes, torn, left) }]);
    // Without preallocated zeros, which would overwrite what is left.
    const options = { folder, ...OWNER, space: SHORT };
    const writer = startWriter(await openWal(options));
    const markBytes = image(segmentsOf(folder)[0]?.bytes ?? Buffer.alloc(0)).end - torn;
    // Ends where the readable record of the interrupted write begins.
    const more: WriteParts = { entries: [entry(3, 7, 1_100 - markBytes)] };
    await writer.write(more);
    const killed = folders.copyOf(folder);
    await writer.storage.close();
    const again = await openWal({ ...options, folder: killed });
    expect(plain(again.recovered)).toEqual(replayed([small ?? {}, more]));
    await again.close();
  });

  test('may be the incomplete header of a new segment', async () => {
    const header = crashed.offsets[3] ?? 0;
    for (let length = 0; length < header; length += 1) {
      expect(replay(crashed.bytes.subarray(0, length)).end.validBytes, `cut at ${length}`).toBe(0);
    }
    const folder = folders.with([{ name: '00000001.wal', bytes: crashed.bytes.subarray(0, header - 1) }]);
    const writer = startWriter(await openWal({ folder, ...OWNER }));
    await writer.write({ entries: entries(1, 1) });
    await writer.storage.close();
    const again = await openWal({ folder, ...OWNER });
    expect(again.recovered.entries).toHaveLength(1);
    await again.close();
  });

  test('may lack any sectors of its group', async () => {
    const large: WriteParts = { entries: Array.from({ length: 12 }, (_, at) => entry(at + 3, 1, 400)) };
    const small: WriteParts = { entries: entries(1, 2) };
    const { crashed: whole } = await written([small, large]);
    const groupAt = whole.offsets[5] ?? 0;
    const sectors = Math.ceil(whole.end / 512);
    const first = Math.floor(groupAt / 512);
    for (let missing = 1; missing < 2 ** (sectors - first); missing += 1) {
      let bytes = whole.bytes;
      for (let sector = first; sector < sectors; sector += 1) {
        if ((missing & (1 << (sector - first))) === 0) continue;
        bytes = zeroed(bytes, Math.max(groupAt, sector * 512), Math.min(whole.end, (sector + 1) * 512));
      }
      expect(logOf(bytes), `missing ${missing.toString(2)}`).toEqual(replayed([small]));
    }
  });
});

describe('damage is distinguished from a torn tail', () => {
  test('of any byte of a closed log is reported with file and offset', () => {
    const mark = closed.offsets.at(-1) ?? 0;
    for (let at = 0; at < mark; at += 1) {
      const offset = closed.offsets.filter((begin) => begin <= at).at(-1);
      const message = expect.stringContaining(`00000001.wal at byte ${offset}`);
      expect(() => replay(flipped(closed.bytes, at)), `byte ${at}`).toThrow(
        expect.objectContaining({ code: 'DATA_DAMAGED', message, details: { path: '00000001.wal', offset } }),
      );
    }
  });

  test('of the header is reported also in a segment that consists only of its header', async () => {
    const vote: WriteParts = { hardState: hardState(5, 'n2') };
    const { closed: short } = await written([vote]);
    const folder = folders.with([{ name: '00000001.wal', bytes: short.bytes.subarray(0, short.end) }]);
    const killed = await openWal({ folder, ...OWNER });
    const { bytes, offsets } = image(segmentsOf(folder)[0]?.bytes ?? Buffer.alloc(0));
    await killed.close();
    expect(logOf(bytes)).toEqual(replayed([vote]));
    for (let at = 0; at < (offsets.at(-1) ?? 0); at += 1) {
      expect(() => replay(flipped(bytes, at)), `byte ${at}`).toThrow(expect.objectContaining({ code: 'DATA_DAMAGED' }));
    }
  });

  test('of the closing record loses nothing', () => {
    for (let at = closed.offsets.at(-1) ?? 0; at < closed.end; at += 1) {
      expect(logOf(flipped(closed.bytes, at)), `byte ${at}`).toEqual(replayed(GROUPS));
    }
  });

  test('before the last record of a crashed log is reported: no crash explains it', () => {
    for (let at = 0; at < (crashed.offsets.at(-1) ?? 0); at += 1) {
      expect(() => replay(flipped(crashed.bytes, at)), `byte ${at}`).toThrow(
        expect.objectContaining({ code: 'DATA_DAMAGED' }),
      );
    }
  });

  test('of the last record of a crashed log looks like a torn tail', () => {
    for (let at = crashed.offsets.at(-1) ?? 0; at < crashed.end; at += 1) {
      expect(logOf(flipped(crashed.bytes, at)), `byte ${at}`).toEqual(replayed(GROUPS.slice(0, 2)));
    }
  });

  test('includes a missing sector in a group that is followed by another', () => {
    const [, , , , , from = 0] = crashed.offsets;
    expect(() => replay(zeroed(crashed.bytes, from, lastGroupAt))).toThrow(
      expect.objectContaining({ code: 'DATA_DAMAGED' }),
    );
  });

  test('includes a missing sector in the middle of such a group', async () => {
    const large: WriteParts = { entries: Array.from({ length: 12 }, (_, at) => entry(at + 1, 1, 400)) };
    const { crashed: last, closed: followed } = await written([large]);
    const holed = (bytes: Buffer): Buffer => zeroed(bytes, 2_048, 2_560);
    expect(logOf(holed(last.bytes))).toEqual(replayed([]));
    expect(() => replay(holed(followed.bytes))).toThrow(expect.objectContaining({ code: 'DATA_DAMAGED' }));
  });

  const LOSSES = [
    { why: 'a damaged record', harm: (bytes: Buffer, at: number) => flipped(bytes, at + 4) },
    { why: 'a missing end', harm: (bytes: Buffer, at: number) => bytes.subarray(0, at) },
    { why: 'an end of zeros', harm: (bytes: Buffer, at: number) => zeroed(bytes, at, bytes.length) },
  ];
  const ENDINGS = [
    { ending: 'part of a group', groups: [[entry(1), entry(2, 1, 700)], [entry(3)]] },
    { ending: 'a whole group', groups: [[entry(1)], [entry(2, 1, 700)], [entry(3)]] },
  ];
  // A whole missing group is noticed only at the start of the next segment.
  const ENDINGS_LOST = LOSSES.flatMap(({ why, harm }) =>
    ENDINGS.map(({ ending, groups }) => ({
      why: `${ending}, ${why}`,
      harm,
      groups,
      found: ending === 'a whole group' && why !== 'a damaged record' ? 'next' : 'here',
    })),
  );
  test.each(ENDINGS_LOST)(
    'includes any loss at the end of a segment that is followed by another: $why',
    async ({ harm, groups, found }) => {
      const folder = folders.create();
      const writer = startWriter(await openWal({ folder, ...OWNER, maxSegmentBytes: 600 }));
      for (const group of groups) await writer.write({ entries: group });
      await writer.storage.close();
      const [first, second] = segmentsOf(folder);
      const whole = image(first?.bytes ?? Buffer.alloc(0));
      const offset = whole.offsets.at(-1) ?? 0;
      const segments = [
        { number: 1, path: '00000001.wal', bytes: harm(whole.bytes, offset) },
        { number: 2, path: '00000002.wal', bytes: second?.bytes ?? Buffer.alloc(0) },
      ];
      expect(() => replaySegments(segments, OWNER)).toThrow(
        expect.objectContaining({
          code: 'DATA_DAMAGED',
          details: found === 'here' ? { path: '00000001.wal', offset } : { path: '00000002.wal', offset: 0 },
        }),
      );
    },
  );

  test('includes a file that was never a log', () => {
    expect(() => replay(Buffer.alloc(4_096, 'not a log; '))).toThrow(
      expect.objectContaining({ code: 'DATA_DAMAGED', details: { path: '00000001.wal', offset: 0 } }),
    );
  });

  test('stops the opening and leaves the files unchanged', async () => {
    const bytes = flipped(crashed.bytes, (crashed.offsets[4] ?? 0) + 40);
    const folder = folders.with([{ name: '00000001.wal', bytes }]);
    await expect(openWal({ folder, ...OWNER })).rejects.toMatchObject({ code: 'DATA_DAMAGED' });
    expect(segmentsOf(folder)).toEqual([{ name: '00000001.wal', bytes }]);
  });

  test('of any shape is reported, or loses only the last group', async () => {
    const whole = JSON.stringify(replayed(GROUPS));
    const shorter = JSON.stringify(replayed(GROUPS.slice(0, 2)));
    const property = fc.property(
      // Shorter than the last group, so that the damage cannot hide an earlier one.
      fc.uint8Array({ minLength: 1, maxLength: 200 }),
      fc.nat({ max: crashed.end - 1 }),
      (garbage, at) => {
        const bytes = Buffer.from(crashed.bytes);
        bytes.set(garbage.subarray(0, bytes.length - at), at);
        const allowed = at < lastGroupAt ? [whole] : [whole, shorter];
        return ['DATA_DAMAGED', ...allowed].includes(outcomeOf(() => JSON.stringify(logOf(bytes))));
      },
    );
    await fc.assert(property, { numRuns: 3_000 });
  });

  test('any bytes are refused with a clean error, or read as an empty log', async () => {
    const empty = JSON.stringify(replayed([]));
    const property = fc.property(fc.uint8Array({ maxLength: 500 }), (bytes) =>
      ['DATA_DAMAGED', empty].includes(outcomeOf(() => JSON.stringify(logOf(Buffer.from(bytes))))),
    );
    await fc.assert(property, { numRuns: 2_000 });
  });
});

function outcomeOf(read: () => string): string {
  try {
    return read();
  } catch (error) {
    return error instanceof SwarmError ? error.code : String(error);
  }
}
