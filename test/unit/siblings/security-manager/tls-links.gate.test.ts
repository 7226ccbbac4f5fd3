import { once } from 'node:events';
import { type AddressInfo, connect as connectPlainly, type Socket } from 'node:net';
import { connect } from 'node:tls';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { clusterId, type NodeId, nodeId } from '#base/values/ids.ts';
import { createPort, onFailedHandshake } from '#consensus/transport/tls.ts';
import type { Authority } from '#siblings/security-manager/authority.ts';
import { authority, certify, credentials, HOUR_MS } from '../../../support/siblings/security-manager/pki.ts';
import { transportContract } from '../../../support/transport/contract.ts';
import { heartbeat } from '../../../support/transport/messages.ts';
import { TransportRecorder } from '../../../support/transport/recorder.ts';
import { dialAs, helloOf } from '../../../support/transport/stranger.ts';
import {
  createWsLab,
  identityOf,
  type JoinOptions,
  type WsLab,
  type WsNode,
} from '../../../support/transport/ws-lab.ts';
import { securityOf, type TlsConfig, tlsConfig } from './tls-config.ts';

const A = nodeId('a');
const B = nodeId('b');
transportContract('ws over TLS', () => {
  const lab = createWsLab();
  const ca = authority();
  return { ...lab, join: async (id) => lab.join(id, securityOf(await tlsConfig(await ca, id))) };
});

let lab: WsLab;
let ca: Authority;
beforeEach(async () => {
  lab = createWsLab();
  ca = await authority();
});
afterEach(() => lab.dispose());

interface Started extends WsNode {
  readonly heard: TransportRecorder;
  readonly tls: TlsConfig;
}

async function start(id: NodeId, tls: TlsConfig, options: JoinOptions = {}): Promise<Started> {
  const node = await lab.join(id, { ...securityOf(tls), ...options });
  const heard = new TransportRecorder();
  node.transport.start(heard);
  node.transport.setPeers([A, B]);
  return { ...node, heard, tls };
}

async function startPair(): Promise<{ a: Started; b: Started }> {
  const [a, b] = [await start(A, await tlsConfig(ca, 'a')), await start(B, await tlsConfig(ca, 'b'))];
  await a.heard.untilCount('opened', B, 1);
  await b.heard.untilCount('opened', A, 1);
  return { a, b };
}

describe('members under TLS', () => {
  test('speak TLS 1.3 and no older version', async () => {
    const { a } = await startPair();
    expect(a.server.url).toMatch(/^wss:\/\/127\.0\.0\.1:/);
    expect(a.server.links().map(({ cipher }) => cipher)).toEqual([
      expect.stringMatching(/^TLS_AES|^TLS_CHACHA20/),
      expect.stringMatching(/^TLS_AES|^TLS_CHACHA20/),
    ]);
    const old = connect({
      port: a.server.port,
      host: '127.0.0.1',
      rejectUnauthorized: false,
      maxVersion: 'TLSv1.2',
    });
    const refusal = await new Promise<Error>((resolve) => old.once('error', resolve));
    expect(refusal.message).toMatch(/protocol version/i);
    await a.misconduct.untilHas(
      ({ kind, subject, detail }) =>
        kind === 'refused-hello' && subject === 'address loopback' && /TLS handshake/.test(detail),
    );
  });

  test.each([
    {
      why: 'expired',
      row: async () =>
        certify(ca, {
          name: 'b',
          from: new Date(Date.now() - 2 * HOUR_MS),
          until: new Date(Date.now() - HOUR_MS),
        }),
      told: /expired/,
    },
    {
      why: 'of another authority',
      row: async () => certify(await authority(), { name: 'b' }),
      told: /untrusted certificate authority/,
    },
    {
      why: 'of another cluster',
      row: () => certify(ca, { name: 'b', clusterId: 'other' }),
      told: /another cluster/,
    },
    { why: 'of another member', row: () => certify(ca, { name: 'c' }), told: /certificate of c/ },
    {
      why: 'of a client',
      row: () => certify(ca, { name: 'b', kind: 'client' }),
      told: /presented a client certificate/,
    },
  ])('refuse a certificate that is $why, with the reason', async ({ row, told }) => {
    const a = await start(A, await tlsConfig(ca, 'a'));
    const pair = await row();
    // B shows a valid certificate as a server, so that only the one it dials with is refused.
    await start(B, await tlsConfig(ca, 'b'), { credentials: () => credentials(pair, [ca.certificate]) });
    await a.trouble.untilHas(({ message }) => told.test(message));
    await a.misconduct.untilHas(({ kind, detail }) => kind === 'refused-hello' && told.test(detail));
    expect(a.server.links().filter(({ direction }) => direction === 'in')).toEqual([]);
  });

  test.each([
    {
      why: 'expired',
      row: async () =>
        certify(ca, {
          name: 'b',
          from: new Date(Date.now() - 2 * HOUR_MS),
          until: new Date(Date.now() - HOUR_MS),
        }),
      told: /has expired/,
    },
    {
      why: 'of another authority',
      row: async () => certify(await authority(), { name: 'b' }),
      told: /untrusted certificate authority/,
    },
    { why: 'of another member', row: () => certify(ca, { name: 'c' }), told: /its certificate was issued to c/ },
  ])('refuse a server with a certificate that is $why', async ({ row, told }) => {
    const a = await start(A, await tlsConfig(ca, 'a'));
    await start(B, await tlsConfig(ca, 'b', { pair: await row() }), { credentials: () => undefined });
    await a.trouble.untilHas(({ code, message }) => code === 'UNAUTHORIZED' && told.test(message));
    expect(a.heard.count('opened', B)).toBe(0);
  });

  test('refuse a peer that has only the secret of the swarm', async () => {
    const a = await start(A, await tlsConfig(ca, 'a'));
    const stranger = await dialAs(a.server.url, '/raft', helloOf(identityOf('b'), 'peer'), {
      ca: ca.certificate,
      checkServerIdentity: () => false,
    });
    expect(await stranger.closed).toMatchObject({
      code: 4004,
      reason: expect.stringMatching(/members must present a certificate/),
    });
    await a.misconduct.untilHas(({ kind, detail }) => kind === 'refused-hello' && /certificate/.test(detail));
  });

  test('do not dial a node without TLS', async () => {
    const a = await start(A, await tlsConfig(ca, 'a'));
    const plain = await lab.join(B);
    await a.trouble.untilHas(({ code, message }) => code === 'UNAUTHORIZED' && /does not use TLS/.test(message));
    await plain.stop();
  });

  test('cut both links to a revoked member at once', async () => {
    const { a, b } = await startPair();
    a.tls.revoked = ['b'];
    a.server.recheck();
    await a.heard.untilCount('closed', B, 1);
    await b.trouble.untilHas(({ message }) => /b was revoked/.test(message));
    const heard = a.heard.frames(B).length;
    b.transport.send(A, [heartbeat(9, { from: B, to: A })]);
    await b.trouble.untilHas(({ code }) => code === 'REVOKED');
    expect(a.heard.frames(B)).toHaveLength(heard);
  });

  test.each([
    { why: 'the member that was dialled', shown: { name: 'b' }, told: 'REVOKED', times: 1 },
    { why: 'a client in its place', shown: { name: 'b', kind: 'client' }, told: 'UNAUTHORIZED', times: 0 },
    { why: 'another member in its place', shown: { name: 'c' }, told: 'UNAUTHORIZED', times: 0 },
  ] as const)('believe $why that they were revoked: $told', async ({ shown, told, times }) => {
    const said: string[] = [];
    const a = await start(A, await tlsConfig(ca, 'a'), { onRevoked: ({ message }) => said.push(message) });
    // B has revoked A, and dials no one.
    const b = await tlsConfig(ca, 'b', { pair: await certify(ca, shown), revoked: ['a'] });
    await start(B, b, { credentials: () => undefined });
    await a.trouble.untilHas(({ code, message }) => code === told && /a was revoked/.test(message));
    expect(said).toHaveLength(times);
  });

  test('change to another authority and new certificates without interruption', async () => {
    const { a, b } = await startPair();
    const next = await authority();
    for (const { tls, server } of [a, b]) {
      tls.trusted = [ca.certificate, next.certificate];
      server.recheck();
    }
    for (const [node, name] of [
      [a, 'a'],
      [b, 'b'],
    ] as const) {
      node.tls.pair = await certify(next, { name });
      node.server.recheck();
      await node.server.renewLinks();
    }
    for (const { tls, server } of [a, b]) {
      // Again: the others show new certificates by now.
      await server.renewLinks();
      tls.trusted = [next.certificate];
      server.recheck();
    }
    a.transport.send(B, [heartbeat(3, { from: A, to: B })]);
    await b.heard.untilFrames(A, 1);
    expect(a.heard.count('closed', B) + b.heard.count('closed', A)).toBe(0);
  });

  test('cut links that were opened under an authority that is no longer trusted', async () => {
    const { a } = await startPair();
    a.tls.trusted = [(await authority()).certificate];
    a.server.recheck();
    await a.heard.untilCount('closed', B, 1);
    await a.trouble.untilHas(({ code }) => code === 'UNAUTHORIZED');
  });
});

describe('a silent connection to a port with TLS', () => {
  test('is closed after the handshake timeout', async () => {
    const { security } = securityOf(await tlsConfig(ca, 'a'));
    const port = createPort({ handshakeTimeout: 1 }, security);
    // Like the transport server does: with a listener, Node leaves the socket to it.
    port.on('clientError', () => undefined);
    let from: string | undefined;
    onFailedHandshake(port, (_cause, address) => {
      from = address;
    });
    await once(port.listen(0, '127.0.0.1'), 'listening');
    const silent = dial((port.address() as AddressInfo).port);
    await once(silent, 'close');
    expect(from).toBe('127.0.0.1');
    await new Promise((resolve) => port.close(resolve));
  });

  test('does not keep a node from stopping', async () => {
    const { server, stop } = await start(A, await tlsConfig(ca, 'a'));
    const silent = dial(server.port);
    await once(silent, 'connect');
    await Promise.all([stop(), once(silent, 'close')]);
  });

  function dial(port: number): Socket {
    return connectPlainly(port, '127.0.0.1').on('error', () => undefined);
  }
});

test('a node of another cluster is refused first of all', async () => {
  const a = await start(A, await tlsConfig(ca, 'a'));
  const b = await start(B, await tlsConfig(ca, 'b'), { identity: { clusterId: clusterId('other') } });
  await b.trouble.untilHas(({ code }) => code === 'WRONG_CLUSTER');
  await a.trouble.untilHas(({ code }) => code === 'WRONG_CLUSTER');
});
