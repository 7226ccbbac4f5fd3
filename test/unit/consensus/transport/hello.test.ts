import { hostname } from 'node:os';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { clusterId, nodeId } from '#base/values/ids.ts';
import { decodeHello, encodeHello, type Identity, refusalOf } from '#consensus/transport/hello.ts';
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
const wellFormed = { kind: 'peer', link: 'link-1', ...THEIRS } as const;

describe('a hello', () => {
  test('is decoded as it was encoded', () => {
    const bytes = Buffer.from(encodeHello(THEIRS, 'peer', 'link-1'));
    expect(decodeHello(bytes)).toStrictEqual({
      ok: true,
      value: { ...THEIRS, kind: 'peer', link: 'link-1' },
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

  test('has a protocol that 0.11.0 accepts, so that it answers with its own release', () => {
    expect(JSON.parse(encodeHello(THEIRS, 'peer', 'link-1'))).toMatchObject({ protocol: 5 });
  });

  test.each([
    { why: 'nothing', bytes: Buffer.of(), code: 'MALFORMED' },
    { why: 'not JSON', bytes: Buffer.from('hello'), code: 'MALFORMED' },
    { why: 'no nonce for the link', bytes: encode({ ...wellFormed, link: undefined }), code: 'MALFORMED' },
    { why: 'JSON, but not an object', bytes: encode([1]), code: 'MALFORMED' },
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
          expect(['ok', 'MALFORMED']).toContain(verdict(outcome));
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
  const hello = wellFormed;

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
      why: 'another release with a wrong token, which is not told ours',
      hello: { ...hello, level: 2, token: 'guess' },
      code: 'UNAUTHORIZED',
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

  test.each([
    { why: 'an older one', level: 2, version: '1.1.0', says: '192.0.2.7: n9 runs 1.1.0, but n1 runs 1.2.3' },
    { why: 'a newer one', level: 4, version: '2.0.0', says: `${hostname()}: n1 runs 1.2.3, but n9 runs 2.0.0` },
    { why: 'an older hook', level: 1, version: 'hook', says: '192.0.2.7: n9 runs an older release, but n1 runs 1.2.3' },
  ])('another release, even of an unknown node, is told which machine to upgrade: $why', ({ level, says, version }) => {
    const theirs = { ...hello, nodeId: nodeId('n9'), level, version };
    expect(refusalOf(theirs, OURS, { kind: 'peer', objection, host: '192.0.2.7' })).toMatchObject({
      code: 'WRONG_PROTOCOL',
      message: `upgrade and restart raft-manager on ${says}`,
    });
  });
});
