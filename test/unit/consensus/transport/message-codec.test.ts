import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { MAX_SNAPSHOT_CHUNK_BYTES } from '#base/limits/log.ts';
import type { Message } from '#base/protocol/message.ts';
import { logIndex, nodeId, term } from '#base/values/ids.ts';
import { decodeMessages, encodeMessages } from '#consensus/transport/message-codec.ts';
import { anyMessage, append, FROM, heartbeat, TO, verdict } from '../../../support/transport/messages.ts';

const ENDS = { from: FROM, to: TO };
const NUMBER = 77;

const encode = (messages: readonly Message[]): Buffer => encodeMessages(messages, NUMBER);

function decoded(bytes: Uint8Array): readonly Message[] {
  const outcome = decodeMessages(bytes, ENDS, NUMBER);
  if (!outcome.ok) throw outcome.error;
  return outcome.value;
}

/** A frame from numbers (bytes) and `u64`/`u32` pieces. */
function frame(...parts: readonly (number | Uint8Array)[]): Uint8Array {
  return Buffer.concat(parts.map((part) => (typeof part === 'number' ? Buffer.of(part) : part)));
}

function u32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(value);
  return bytes;
}

function u64(value: bigint): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64LE(value);
  return bytes;
}

const MAX = 2n ** 53n - 1n;
/** The format and the number of a frame. */
const HEAD = frame(2, u64(BigInt(NUMBER)));
const APPEND = 1;
const HEARTBEAT = 8;
const SNAPSHOT_CHUNK = 16;
const SNAPSHOT_ANSWER = 17;
const chunk = (totalBytes: bigint, offset: bigint, data: Uint8Array): Uint8Array =>
  frame(HEAD, SNAPSHOT_CHUNK, u64(5n), u64(9n), u64(4n), u64(totalBytes), u64(offset), u32(7), u32(data.length), data);
const appendHead = (prevLogIndex: bigint): Uint8Array =>
  frame(HEAD, APPEND, u64(5n), u64(prevLogIndex), u64(4n), u64(0n));

describe('peer frames', () => {
  test('are decoded as they were encoded', async () => {
    await fc.assert(
      fc.property(fc.array(anyMessage, { maxLength: 8 }), (messages) => {
        expect(decoded(encode(messages))).toEqual(messages);
      }),
      { numRuns: 1_000 },
    );
  });

  test('have the layout of docs/internals/wire.md', () => {
    const message: Message = {
      ...ENDS,
      type: 'heartbeat',
      term: term(3),
      commitIndex: logIndex(7),
      round: 9,
    };
    expect(encode([message])).toEqual(frame(HEAD, HEARTBEAT, u64(3n), u64(7n), u64(9n)));
    const entry = frame(u64(1n), 1, u32(2), 0, 0);
    const head = frame(HEAD, APPEND, u64(1n), u64(0n), u64(0n), u64(0n), u32(1));
    expect(encode([append([2])])).toEqual(frame(head, entry));
    const snapshot = { ...ENDS, term: term(5), index: logIndex(9) };
    const data = Uint8Array.of(1, 2, 3);
    const piece = { snapshotTerm: term(4), totalBytes: 10, offset: 6, crc: 7, data };
    expect(encode([{ type: 'snapshot-chunk', ...snapshot, ...piece }])).toEqual(chunk(10n, 6n, data));
    expect(encode([{ type: 'snapshot-answer', ...snapshot, status: 'installed', heldBytes: 10 }])).toEqual(
      frame(HEAD, SNAPSHOT_ANSWER, u64(5n), u64(9n), u64(10n), 1),
    );
  });

  test('carry the last chunk of a snapshot, and a chunk of the largest size', () => {
    const largest = new Uint8Array(MAX_SNAPSHOT_CHUNK_BYTES);
    for (const data of [Uint8Array.of(1, 2), largest]) {
      const bytes = chunk(100n + BigInt(data.length), 100n, data);
      expect(decoded(bytes)).toMatchObject([{ type: 'snapshot-chunk', offset: 100, crc: 7 }]);
    }
  });

  test('take sender and receiver from the link, not from the message', () => {
    const [message] = decoded(encode([heartbeat(1, { from: nodeId('liar'), to: nodeId('x') })]));
    expect(message).toMatchObject({ from: FROM, to: TO });
  });

  test('are decoded without copying: entry data are views of the frame', () => {
    const bytes = encode([append([300])]);
    const [message] = decoded(bytes);
    if (message?.type !== 'append-request') throw new Error('an append was sent');
    expect(message.entries[0]?.data.buffer).toBe(bytes.buffer);
  });

  test.each([
    { why: 'an empty frame', bytes: frame() },
    { why: 'an unknown format version', bytes: frame(1) },
    { why: 'an unknown message type', bytes: frame(HEAD, 200, u64(1n)) },
    { why: 'a truncated header', bytes: frame(HEAD, HEARTBEAT, 1, 2, 3) },
    { why: 'truncated fields', bytes: frame(HEAD, HEARTBEAT, u64(1n), u64(1n)) },
    { why: 'a term over 2^53-1', bytes: frame(HEAD, HEARTBEAT, u64(MAX + 1n), u64(1n), u64(1n)) },
    { why: 'a flag that is neither 0 nor 1', bytes: frame(HEAD, 6, u64(1n), 2) },
    { why: 'an unknown standing', bytes: frame(HEAD, 9, u64(1n), u64(1n), 3) },
    { why: 'an unknown entry kind', bytes: frame(appendHead(1n), u32(1), u64(1n), 9, u32(0)) },
    { why: 'an entry longer than the frame', bytes: frame(appendHead(1n), u32(1), u64(1n), 1, u32(9), 1) },
    {
      why: 'an entry count of four billion',
      bytes: frame(appendHead(1n), u32(2 ** 32 - 1), u64(1n), 1, u32(0)),
    },
    {
      why: 'a command count of four billion',
      bytes: frame(HEAD, 13, u64(1n), u64(1n), u32(2 ** 32 - 1), u32(0)),
    },
    { why: 'an index that would exceed 2^53-1', bytes: frame(appendHead(MAX), u32(1), u64(1n), 1, u32(0)) },
    { why: 'a chunk beyond the end of its snapshot', bytes: chunk(10n, 9n, Uint8Array.of(1, 2)) },
    { why: 'a chunk longer than its snapshot', bytes: chunk(1n, 0n, Uint8Array.of(1, 2)) },
    { why: 'an offset beyond the end of the snapshot', bytes: chunk(1n, 2n, Uint8Array.of()) },
    { why: 'an offset over 2^53-1', bytes: chunk(MAX, MAX + 1n, Uint8Array.of()) },
    { why: 'a snapshot over 2^53-1', bytes: chunk(MAX + 1n, 0n, Uint8Array.of()) },
    { why: 'a chunk too large', bytes: chunk(MAX, 0n, new Uint8Array(MAX_SNAPSHOT_CHUNK_BYTES + 1)) },
    {
      why: 'an unknown snapshot status',
      bytes: frame(HEAD, SNAPSHOT_ANSWER, u64(5n), u64(9n), u64(1n), 3),
    },
    { why: 'an extra byte at the end', bytes: frame(encode([heartbeat(1)]), 0) },
  ])('malformed frames are refused: $why', ({ bytes }) => {
    expect(decodeMessages(bytes, ENDS, NUMBER)).toMatchObject({ ok: false, error: { code: 'MALFORMED' } });
  });

  test.each([
    { why: 'entries', bytes: frame(appendHead(1n), u32(2), u64(1n), 1, u32(0)) },
    { why: 'commands', bytes: frame(HEAD, 13, u64(1n), u64(1n), u32(2), u32(0)) },
  ])('a count of $why that exceeds the frame is refused before the first is read', ({ bytes }) => {
    const refusal = { message: expect.stringContaining('2 items do not fit') };
    expect(decodeMessages(bytes, ENDS, NUMBER)).toMatchObject({ ok: false, error: refusal });
  });

  test('any bytes decode to messages or to a clean error', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 400 }), (noise) => {
        for (const bytes of [noise, frame(HEAD, noise)]) isMessagesOrMalformed(bytes);
      }),
      { numRuns: 5_000 },
    );
  });

  test('a damaged frame decodes to messages or to a clean error', async () => {
    const damage = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 4 });
    await fc.assert(
      fc.property(fc.array(anyMessage, { minLength: 1, maxLength: 4 }), damage, fc.nat(), (messages, flips, cut) => {
        const bytes = Uint8Array.from(encode(messages));
        for (const [at, value] of flips) bytes[at % bytes.length] = value;
        isMessagesOrMalformed(bytes);
        isMessagesOrMalformed(bytes.subarray(0, cut % bytes.length));
      }),
      { numRuns: 3_000 },
    );
  });

  test.each([
    { why: 'negative', value: -1 },
    { why: 'a fraction', value: 0.5 },
    { why: 'over 2^53-1', value: 2 ** 53 },
    { why: 'not a number', value: Number.NaN },
  ])('a number that cannot be encoded exactly throws: $why', ({ value }) => {
    expect(() => encode([heartbeat(value)])).toThrow('integer from 0 to 2^53-1');
  });

  test('a gap between entries throws', () => {
    const message = append([1, 1]);
    if (message.type !== 'append-request') throw new Error('an append was built');
    const shifted = { ...message, prevLogIndex: logIndex(7) };
    expect(() => encode([shifted])).toThrow('without a gap');
  });
});

/** Bytes that decode without an error must be the only encoding of their messages. */
function isMessagesOrMalformed(bytes: Uint8Array): void {
  const outcome = decodeMessages(bytes, ENDS, NUMBER);
  expect(['ok', 'MALFORMED', 'OUT_OF_SEQUENCE']).toContain(verdict(outcome));
  const again = outcome.ok ? encode(outcome.value) : bytes;
  expect(Buffer.compare(again, bytes)).toBe(0);
}
