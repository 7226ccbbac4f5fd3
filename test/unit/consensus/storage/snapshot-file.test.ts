import { crc32 } from 'node:zlib';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { SnapshotMeta } from '#base/protocol/state.ts';
import { clusterId, nodeId } from '#base/values/ids.ts';
import { SnapshotDecoder, SnapshotEncoder } from '#consensus/storage/snapshot-file.ts';
import { OWNER, snapshotAt } from '../../../support/storage/log-writes.ts';
import { pieces } from '../../../support/storage/snapshots.ts';

/** A snapshot taken during a membership change, all of which must be restored. */
const META: SnapshotMeta = {
  ...snapshotAt(2 ** 40 + 3, 2 ** 33),
  configuration: {
    voters: [nodeId('n1'), nodeId('n2')],
    votersOutgoing: [nodeId('n1'), nodeId('n3')],
    learners: [nodeId('n4')],
    learnersNext: [nodeId('n3')],
    autoLeave: true,
  },
};
const STATE = [...pieces(3, 50), Buffer.alloc(0)];

interface FileParts {
  readonly frames: readonly Uint8Array[];
  readonly bytes: Buffer;
}

function encoded(state: readonly Uint8Array[] = STATE): FileParts {
  const encoder = new SnapshotEncoder();
  const frames = [
    encoder.header(OWNER.clusterId, META),
    ...state.map((piece) => encoder.piece(piece)),
    encoder.trailer(),
  ];
  return { frames, bytes: Buffer.concat(frames) };
}

interface Read {
  readonly meta: SnapshotMeta;
  readonly state: readonly Buffer[];
}

function read(bytes: Uint8Array, { step = bytes.length || 1, cluster = OWNER.clusterId } = {}): Read {
  const state: Buffer[] = [];
  const decoder = new SnapshotDecoder({
    path: 'a.snapshot',
    clusterId: cluster,
    onPiece: (piece) => state.push(Buffer.from(piece)),
  });
  for (let at = 0; at < bytes.length; at += step) decoder.add(bytes.subarray(at, at + step));
  return { meta: decoder.finish(), state };
}

const DAMAGED = expect.objectContaining({ code: 'DATA_DAMAGED', details: { path: 'a.snapshot' } });

describe('a snapshot file', () => {
  test.each([1, 2, 7, 64, 10_000])('is read as it was written, in parts of %i bytes', (step) => {
    expect(read(encoded().bytes, { step })).toEqual({ meta: META, state: STATE });
  });

  test('may contain no state', () => {
    expect(read(encoded([]).bytes)).toEqual({ meta: META, state: [] });
  });

  test('is damaged when any bit changes', () => {
    const { bytes } = encoded();
    for (let bit = 0; bit < bytes.length * 8; bit += 1) {
      const harmed = Buffer.from(bytes);
      harmed[bit >> 3] = (harmed[bit >> 3] ?? 0) ^ (1 << (bit & 7));
      expect(() => read(harmed), `bit ${bit}`).toThrow(DAMAGED);
    }
  });

  test('is damaged when it ends early at any byte', () => {
    const { bytes } = encoded();
    for (let length = 0; length < bytes.length; length += 1) {
      expect(() => read(bytes.subarray(0, length)), `${length} bytes`).toThrow(DAMAGED);
    }
  });

  const { frames } = encoded();
  const [header, first, second, third, empty, trailer] = frames.map((frame) => Buffer.from(frame));
  test.each([
    { why: 'a missing chunk', order: [header, first, third, empty, trailer] },
    { why: 'a repeated chunk', order: [header, first, second, second, third, empty, trailer] },
    { why: 'two chunks in the wrong order', order: [header, second, first, third, empty, trailer] },
    { why: 'a repeated header', order: [header, header, first, second, third, empty, trailer] },
    { why: 'no header', order: [first, second, third, empty, trailer] },
    { why: 'a frame after the trailer', order: [header, first, second, third, empty, trailer, first] },
    { why: 'extra bytes after the trailer', order: [...frames, Buffer.from('x')] },
  ])('is damaged although every frame is valid: $why', ({ order }) => {
    const bytes = Buffer.concat(order.map((frame) => frame ?? Buffer.alloc(0)));
    expect(() => read(bytes)).toThrow(DAMAGED);
  });

  test('is damaged when its trailer counts other chunks', () => {
    const counted = Buffer.from(trailer ?? Buffer.alloc(0));
    counted.writeUInt32LE(STATE.length + 1, 9);
    counted.writeUInt32LE(crc32(counted.subarray(8)), 4);
    expect(() => read(Buffer.concat([...frames.slice(0, -1), counted]))).toThrow(DAMAGED);
  });

  test('of another cluster is refused as foreign', () => {
    const cluster = clusterId('cluster-b');
    expect(() => read(encoded().bytes, { cluster })).toThrow(
      expect.objectContaining({ code: 'DATA_FOREIGN', message: expect.stringContaining('cluster-a') }),
    );
  });

  test('has frames that state no more bytes than their length allows', () => {
    const { bytes } = encoded();
    bytes.writeUInt32LE(0xffff_ffff, 0);
    expect(() => read(bytes)).toThrow(DAMAGED);
  });

  test('any bytes are refused with a clean error', async () => {
    const garbage = fc.uint8Array({ maxLength: 400 });
    const property = fc.property(garbage, fc.integer({ min: 1, max: 50 }), (bytes, step) => {
      expect(() => read(bytes, { step })).toThrow(DAMAGED);
    });
    await fc.assert(property, { numRuns: 2_000 });
  });

  test('with any bytes replaced, is refused with a clean error or unchanged', async () => {
    const whole = encoded().bytes;
    const property = fc.property(
      fc.uint8Array({ minLength: 1, maxLength: 200 }),
      fc.nat({ max: whole.length - 1 }),
      (garbage, at) => {
        const bytes = Buffer.from(whole);
        bytes.set(garbage.subarray(0, bytes.length - at), at);
        if (bytes.equals(whole)) return;
        expect(() => read(bytes)).toThrow(DAMAGED);
      },
    );
    await fc.assert(property, { numRuns: 2_000 });
  });
});
