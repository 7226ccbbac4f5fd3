import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { decodeRequests, decodeResponses, encodeRequests, encodeResponses } from '#consensus/transport/client-codec.ts';
import { verdict } from '../../../support/transport/messages.ts';

/** A valid record has a single encoding. */
function sameBytes(actual: Uint8Array, expected: Uint8Array): void {
  expect(Buffer.compare(actual, expected)).toBe(0);
}

/** Without what libraries keep with a view of bytes: msgpackr does, and all empty bodies are one object. */
function plain(decoded: ReturnType<typeof decodeRequests> | ReturnType<typeof decodeResponses>) {
  return decoded.ok && decoded.value.map((record) => ({ ...record, body: Uint8Array.from(record.body) }));
}

const anyBody = fc.uint8Array({ maxLength: 200 });
const anyRequests = fc.array(
  fc.record({ requestId: fc.integer({ min: 1, max: 2 ** 32 - 1 }), kind: fc.nat(255), body: anyBody }),
);
const anyResponses = fc.array(
  fc.record({ requestId: fc.integer({ min: 0, max: 2 ** 32 - 1 }), status: fc.nat(1), body: anyBody }),
);

const NUMBER = 77;
/** The number as the first bytes of a frame. */
const HEAD = [NUMBER, 0, 0, 0, 0, 0, 0, 0];

describe('client frames', () => {
  test('requests are decoded as they were encoded', async () => {
    await fc.assert(
      fc.property(anyRequests, (requests) => {
        expect(plain(decodeRequests(encodeRequests(requests, NUMBER), NUMBER))).toEqual(requests);
      }),
    );
  });

  test('responses and pushes are decoded as they were encoded', async () => {
    await fc.assert(
      fc.property(anyResponses, (responses) => {
        expect(plain(decodeResponses(encodeResponses(responses, NUMBER), NUMBER))).toEqual(responses);
      }),
    );
  });

  test('frames have the layout of docs/internals/wire.md', () => {
    const bytes = encodeRequests([{ requestId: 258, kind: 3, body: Buffer.of(9, 8) }], NUMBER);
    expect([...bytes]).toEqual([...HEAD, 2, 1, 0, 0, 3, 2, 0, 0, 0, 9, 8]);
  });

  test.each([
    {
      why: 'request id 0, which is reserved for pushes',
      decode: decodeRequests,
      bytes: [0, 0, 0, 0, 1, 0, 0, 0, 0],
    },
    { why: 'a truncated header', decode: decodeRequests, bytes: [1, 0, 0, 0, 1, 0] },
    {
      why: 'a body length of four billion',
      decode: decodeRequests,
      bytes: [1, 0, 0, 0, 1, 255, 255, 255, 255, 1],
    },
    { why: 'an unknown status', decode: decodeResponses, bytes: [1, 0, 0, 0, 2, 0, 0, 0, 0] },
    { why: 'a truncated body', decode: decodeResponses, bytes: [1, 0, 0, 0, 0, 2, 0, 0, 0, 1] },
  ])('a malformed frame is refused: $why', ({ decode, bytes }) => {
    expect(decode(Uint8Array.from([...HEAD, ...bytes]), NUMBER)).toMatchObject({
      ok: false,
      error: { code: 'MALFORMED' },
    });
  });

  test('any bytes decode to records or to a clean error', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 300 }), (bytes) => {
        for (const decode of [decodeRequests, decodeResponses]) {
          expect(['ok', 'MALFORMED']).toContain(verdict(decode(Uint8Array.from([...HEAD, ...bytes]), NUMBER)));
        }
      }),
      { numRuns: 5_000 },
    );
  });

  test('a damaged frame decodes to records or to a clean error', async () => {
    await fc.assert(
      fc.property(anyResponses, fc.nat(), fc.nat(255), (responses, at, value) => {
        const bytes = Uint8Array.from(encodeResponses(responses, NUMBER));
        if (bytes.length > 0) bytes[at % bytes.length] = value;
        const outcome = decodeResponses(bytes, NUMBER);
        expect(['ok', 'MALFORMED', 'OUT_OF_SEQUENCE']).toContain(verdict(outcome));
        if (outcome.ok) sameBytes(encodeResponses(outcome.value, NUMBER), bytes);
      }),
      { numRuns: 2_000 },
    );
  });

  test('a request cannot be encoded with the id of a push', () => {
    expect(() => encodeRequests([{ requestId: 0, kind: 1, body: Buffer.of() }], NUMBER)).toThrow(
      'reserved for push messages',
    );
  });
});
