import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { clusterId, nodeId } from '#base/values/ids.ts';
import { decodeHello, encodeHello, type Identity, PROTOCOLS, refusalOf } from '#consensus/transport/hello.ts';
import { verdict } from '../../../support/transport/messages.ts';

const OURS: Identity = {
  clusterId: clusterId('c1'),
  nodeId: nodeId('n1'),
  token: 'secret',
  version: '1.2.3',
  level: 3,
  nonce: 'a1',
};
const THEIRS: Identity = { ...OURS, nodeId: nodeId('n2'), nonce: 'b2' };

const encode = (value: unknown): Buffer => Buffer.from(JSON.stringify(value));
const wellFormed = { protocol: PROTOCOLS.min, kind: 'peer', ...THEIRS };

describe('a hello', () => {
  test('is decoded as it was encoded', () => {
    const bytes = Buffer.from(encodeHello(THEIRS, 'peer', 'link-1'));
    expect(decodeHello(bytes)).toStrictEqual({
      ok: true,
      value: { ...THEIRS, kind: 'peer', level: 3, protocol: PROTOCOLS.max, link: 'link-1' },
    });
  });

  test('without a level is of level 1', () => {
    const { level, ...old } = wellFormed;
    expect(level).toBe(3);
    expect(decodeHello(encode(old))).toMatchObject({ ok: true, value: { level: 1 } });
  });

  test.each([
    { url: 'wss://192.0.2.21:7101', expected: { ok: true, value: { url: 'wss://192.0.2.21:7101' } } },
    { url: '192.0.2.21', expected: { ok: false, error: { code: 'MALFORMED' } } },
    { url: 7101, expected: { ok: false, error: { code: 'MALFORMED' } } },
  ])('with the URL $url is accepted: $expected.ok', ({ expected, url }) => {
    expect(decodeHello(encode({ ...wellFormed, url }))).toMatchObject(expected);
  });

  test('may have unknown fields', () => {
    expect(decodeHello(encode({ ...wellFormed, region: 'north' }))).toMatchObject({ ok: true });
  });

  test('is readable for the first release, which knows a single version number', () => {
    expect(JSON.parse(encodeHello({ ...THEIRS, protocols: { min: 1, max: 7 } }, 'peer', 'link-1'))).toMatchObject({
      protocol: 1,
      protocolMax: 7,
    });
  });

  test('without a nonce speaks the last protocol without frame numbers', () => {
    const { protocolMax, link } = JSON.parse(encodeHello(THEIRS, 'peer'));
    expect({ protocolMax, link }).toEqual({ protocolMax: 3, link: undefined });
  });

  const only = (protocol: number): object => ({ protocol });
  const range = (protocol: number, protocolMax: number): object => ({ protocol, protocolMax });
  test.each([
    { why: 'the same release', theirs: range(2, 3), protocol: 3 },
    { why: 'the next release', theirs: range(3, 4), protocol: 3 },
    { why: 'the previous release', theirs: range(1, 2), protocol: 2 },
    { why: 'a release that speaks all versions', theirs: range(1, 9), protocol: 3 },
    { why: 'a release with one common version', theirs: range(2, 2), protocol: 2 },
    { why: 'the first release, which sends a single number', theirs: only(2), protocol: 2 },
  ])('from $why: the highest common version is used', ({ theirs, protocol }) => {
    const outcome = decodeHello(encode({ ...wellFormed, ...theirs }), { min: 2, max: 3 });
    expect(outcome).toMatchObject({ ok: true, value: { protocol } });
  });

  test.each([
    { why: 'two releases behind', theirs: only(1), says: 'unsupported protocol version 1, expected 2 to 3' },
    { why: 'two releases ahead', theirs: range(4, 5), says: 'unsupported protocol version 4 to 5, expected 2 to 3' },
  ])('from a node $why: the error names both ranges and the remedy', ({ theirs, says }) => {
    const outcome = decodeHello(encode({ ...theirs, me: 'looks different' }), { min: 2, max: 3 });
    if (outcome.ok) throw new Error('no common version');
    expect(outcome.error.code).toBe('WRONG_PROTOCOL');
    expect(outcome.error.message).toContain(says);
    expect(outcome.error.message).toContain('upgrade the older node');
    // The message fits into the reason of a WebSocket close.
    expect(Buffer.byteLength(outcome.error.message)).toBeLessThan(123);
  });

  test.each([
    { why: 'nothing', bytes: Buffer.of(), code: 'MALFORMED' },
    { why: 'not JSON', bytes: Buffer.from('hello'), code: 'MALFORMED' },
    {
      why: 'a version range, but no nonce',
      bytes: encode({ ...wellFormed, protocolMax: 4 }),
      code: 'MALFORMED',
    },
    { why: 'JSON, but not an object', bytes: encode([1]), code: 'MALFORMED' },
    { why: 'another protocol', bytes: encode({ ...wellFormed, protocol: 99 }), code: 'WRONG_PROTOCOL' },
    {
      why: 'another protocol with other fields',
      bytes: encode({ protocol: 98, me: 'n2' }),
      code: 'WRONG_PROTOCOL',
    },
    { why: 'a reversed range', bytes: encode({ ...wellFormed, protocolMax: 0 }), code: 'MALFORMED' },
    { why: 'a range of text', bytes: encode({ ...wellFormed, protocolMax: '2' }), code: 'MALFORMED' },
    { why: 'protocol 0', bytes: encode({ ...wellFormed, protocol: 0 }), code: 'MALFORMED' },
    { why: 'no token', bytes: encode({ ...wellFormed, token: undefined }), code: 'MALFORMED' },
    { why: 'an id with a slash', bytes: encode({ ...wellFormed, nodeId: '../n2' }), code: 'MALFORMED' },
    { why: 'an unknown kind', bytes: encode({ ...wellFormed, kind: 'admin' }), code: 'MALFORMED' },
    { why: 'too long', bytes: encode({ ...wellFormed, pad: 'x'.repeat(5_000) }), code: 'MALFORMED' },
  ])('malformed, $why', ({ bytes, code }) => {
    expect(decodeHello(bytes)).toMatchObject({ ok: false, error: { code } });
  });

  test('any bytes decode to a hello or to a clean error', async () => {
    await fc.assert(
      fc.property(
        fc.oneof(
          fc.uint8Array(),
          fc.json().map((text) => Buffer.from(text)),
        ),
        (bytes) => {
          const outcome = decodeHello(bytes);
          expect(['ok', 'MALFORMED', 'WRONG_PROTOCOL']).toContain(verdict(outcome));
        },
      ),
      { numRuns: 2_000 },
    );
  });

  const changed = fc.record(
    { kind: fc.json(), clusterId: fc.json(), nodeId: fc.json(), token: fc.json(), nonce: fc.json() },
    { requiredKeys: [] },
  );
  test('any field values decode to a hello or to a clean error', async () => {
    await fc.assert(
      fc.property(changed, (fields) => {
        const values = Object.entries(fields).map(([key, json]) => [key, JSON.parse(json)]);
        const outcome = decodeHello(encode({ ...wellFormed, ...Object.fromEntries(values) }));
        expect(['ok', 'MALFORMED']).toContain(verdict(outcome));
      }),
    );
  });
});

describe('checking the sender of a hello', () => {
  const objection = (id: string): string | undefined => (id === 'n2' ? undefined : `who is ${id}?`);
  const hello = { ...THEIRS, kind: 'peer', level: 3, protocol: 2 } as const;

  test.each([
    { why: 'a valid peer', hello, code: undefined },
    { why: 'of another cluster', hello: { ...hello, clusterId: clusterId('c2') }, code: 'WRONG_CLUSTER' },
    { why: 'a wrong token', hello: { ...hello, token: 'guess' }, code: 'UNAUTHORIZED' },
    { why: 'a longer token', hello: { ...hello, token: 'secret1' }, code: 'UNAUTHORIZED' },
    { why: 'an unknown node', hello: { ...hello, nodeId: nodeId('n9') }, code: 'UNKNOWN_NODE' },
    { why: 'our own id', hello: { ...hello, nodeId: OURS.nodeId }, code: 'UNKNOWN_NODE' },
    {
      why: 'a client on the peer path',
      hello: { ...hello, kind: 'client' as const },
      code: 'MALFORMED',
    },
    {
      why: 'an unknown node with a wrong token, which is told only of the token',
      hello: { ...hello, nodeId: nodeId('n9'), token: 'guess' },
      code: 'UNAUTHORIZED',
    },
  ])('$why: $code', ({ hello: given, code }) => {
    const refusal = refusalOf(given, OURS, { kind: 'peer', objection });
    expect(refusal?.code).toBe(code);
    expect(refusal?.message ?? '').not.toContain(OURS.token);
  });
});
