import { hostname } from 'node:os';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { SwarmError } from '#base/errors/errors.ts';
import { HELLO_DEADLINE_MS, MAX_PENDING_CONNECTIONS } from '#base/limits/connections.ts';
import { clusterId, type NodeId, nodeId } from '#base/values/ids.ts';
import { closeWith } from '#consensus/transport/closing.ts';
import { encodeMessages } from '#consensus/transport/message-codec.ts';
import { type Sequences, takeNumber } from '#consensus/transport/sequence.ts';
import { transportContract } from '../../../support/transport/contract.ts';
import { append, heartbeat } from '../../../support/transport/messages.ts';
import { TransportRecorder } from '../../../support/transport/recorder.ts';
import {
  dialAs,
  greetAs,
  helloOf,
  type Stranger,
  type StrangeServer,
  serveAs,
} from '../../../support/transport/stranger.ts';
import {
  createWsLab,
  identityOf,
  type JoinOptions,
  type WsLab,
  type WsNode,
} from '../../../support/transport/ws-lab.ts';

const A = nodeId('a');
const B = nodeId('b');
const frameOf = (number: number): Buffer => encodeMessages([heartbeat(7, { from: B, to: A })], number);
const FRAME = frameOf(0);
const nextFrame = ({ sequences }: { readonly sequences: Sequences }): Buffer => frameOf(takeNumber(sequences.outgoing));

let lab: WsLab;
let servers: StrangeServer[] = [];

beforeEach(() => {
  lab = createWsLab();
});
afterEach(async () => {
  vi.useRealTimers();
  await lab.dispose();
  await Promise.all(servers.map((server) => server.close()));
  servers = [];
});

async function start(id: NodeId, peers: readonly NodeId[], options: JoinOptions = {}) {
  const node: WsNode = await lab.join(id, options);
  const heard = new TransportRecorder();
  node.transport.start(heard);
  node.transport.setPeers(peers);
  return { ...node, heard };
}

/** A raw server as peer B, which sends a valid hello and then acts as `afterHello` says. */
async function serveB(afterHello: (link: number) => 'read' | 'stall', nonce = 'b-1'): Promise<StrangeServer> {
  const identity = identityOf('b', { nonce });
  const server: StrangeServer = await serveAs(({ socket }) => {
    const link = server.links.items.length;
    socket.once('message', () => {
      socket.send(helloOf(identity, 'peer'));
      if (afterHello(link) === 'stall') socket.pause();
    });
  });
  servers.push(server);
  lab.announce(B, server.url);
  return server;
}

describe('a link between two nodes', () => {
  test.each([
    { why: 'different clusters', b: { clusterId: clusterId('other') }, code: 'WRONG_CLUSTER' },
    { why: 'different tokens', b: { token: 'guess' }, code: 'UNAUTHORIZED' },
    { why: 'different releases', b: { level: 14 }, code: 'WRONG_PROTOCOL' },
  ])('$why: both logs say $code', async ({ b: changed, code }) => {
    const a = await start(A, [B]);
    const b = await start(B, [A], { identity: changed });
    await a.trouble.untilHas((error) => error.code === code);
    await b.trouble.untilHas((error) => error.code === code);
    expect(a.heard.items).toEqual([]);
    expect(b.heard.items).toEqual([]);
  });

  test('an unknown node is refused until it becomes a peer', async () => {
    const a = await start(A, [B]);
    const b = await start(B, []);
    await a.trouble.untilHas((error) => error.code === 'UNKNOWN_NODE');
    b.transport.setPeers([A]);
    await a.heard.untilCount('opened', B, 1);
  });

  test('a removed node logs why it is refused, and neither node logs it repeatedly', async () => {
    const a = await start(A, [B]);
    const b = await start(B, [A]);
    await Promise.all([a.heard.untilCount('opened', B, 1), b.heard.untilCount('opened', A, 1)]);
    b.transport.setPeers([]);
    await a.heard.untilCount('closed', B, 1);
    const why = 'b does not recognize member a: it was removed or has not joined yet';
    await a.trouble.untilHas((error) => error.code === 'UNKNOWN_NODE' && error.message === `connection to b: ${why}`);
    // As many attempts as a node makes in minutes.
    for (let attempt = 0; attempt < 10; attempt++) {
      const stranger = await dialAs(b.server.url, '/raft', helloOf(identityOf('a'), 'peer'));
      expect(await stranger.closed).toMatchObject({ code: 4003, reason: why });
    }
    expect(a.trouble.items.map(({ code }) => code)).toEqual(['UNKNOWN_NODE']);
    expect(b.trouble.items.map(({ message }) => message)).toEqual([why]);
  });

  test('a stopping node refuses peers without calling them unknown', async () => {
    const b = await start(B, [A]);
    await b.transport.close();
    const stranger = await dialAs(b.server.url, '/raft', helloOf(identityOf('a'), 'peer'));
    expect(await stranger.closed).toMatchObject({ reason: 'b is starting or stopping' });
    expect(b.trouble.items).toEqual([]);
  });

  test('a peer whose address answers with another id is refused', async () => {
    const a = await start(A, [B]);
    const c = await start(nodeId('c'), [A]);
    lab.announce(B, c.server.url);
    await a.trouble.untilHas((error) => error.code === 'UNKNOWN_NODE');
    expect(a.heard.count('opened', B)).toBe(0);
  });

  test('an unknown or invalid address is resolved again', async () => {
    lab.announce(B, 'nonsense');
    const a = await start(A, [B]);
    await a.trouble.untilHas((error) => error.code === 'BAD_INPUT');
    lab.announce(B, 'http://localhost:1/');
    await a.trouble.until((errors) => errors.filter((error) => error.code === 'BAD_INPUT').length > 1);
    await start(B, [A]);
    await a.heard.untilCount('opened', B, 1);
  });

  test('a turn that exceeds one frame arrives in several, in order', async () => {
    const a = await start(A, [B]);
    const b = await start(B, [A]);
    await a.heard.untilCount('opened', B, 1);
    const mib = 1024 * 1024;
    const sizes = [7 * mib, 7 * mib, 7 * mib, 20 * mib, mib];
    a.transport.send(
      B,
      sizes.map((size) => append([size], { from: A, to: B })),
    );
    await b.heard.until(() => b.heard.frames(A).flat().length === 4);
    const arrived = b.heard
      .frames(A)
      .flat()
      .map((message) => ('entries' in message ? message.entries : []));
    expect(arrived.map(([entry]) => entry?.data.length)).toEqual([7 * mib, 7 * mib, 7 * mib, mib]);
    expect(a.trouble.items.map((error) => error.code)).toContain('LIMIT_EXCEEDED');
  });
});

describe('an outbound link', () => {
  test('is closed when the peer does not read, and opened again', async () => {
    const server = await serveB((link) => (link === 0 ? 'stall' : 'read'));
    const a = await start(A, [B], { maxBufferedBytes: 1024 * 1024 });
    await a.heard.untilCount('opened', B, 1);
    const frame = [append([256 * 1024], { from: A, to: B })];
    // The kernel buffers a few MiB first; a leak would buffer all 256.
    for (let i = 0; i < 1_000 && a.heard.count('closed', B) === 0; i++) {
      a.transport.send(B, frame);
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(a.trouble.items.map((error) => error.code)).toEqual(['LIMIT_EXCEEDED']);
    await a.heard.untilCount('opened', B, 2);
    a.transport.send(B, frame);
    const hasFrame = (frames: readonly Uint8Array[]): boolean => frames.some((bytes) => bytes.length > 256 * 1024);
    await server.links.items[1]?.frames.until(hasFrame);
    expect(a.heard.count('closed', B)).toBe(1);
  });

  test('is opened again when the peer has restarted', async () => {
    const server = await serveB(() => 'read', 'b-1');
    const a = await start(A, [B]);
    await a.heard.untilCount('opened', B, 1);
    await greetAs(a.server.url, 'peer', identityOf('b', { nonce: 'b-2' }));
    await a.heard.untilCount('opened', B, 2);
    expect(a.heard.count('closed', B)).toBe(1);
    expect(server.links.items).toHaveLength(2);
  });

  test('reports why it is refused', async () => {
    const server = await serveAs(({ socket }) => {
      closeWith(socket, new SwarmError('WRONG_PROTOCOL', 'b is newer'));
    });
    servers.push(server);
    lab.announce(B, server.url);
    const a = await start(A, [B]);
    await a.trouble.untilHas((error) => error.code === 'WRONG_PROTOCOL' && error.message.includes('b is newer'));
  });

  test('is refused to an older peer that accepts it, as 0.11.0 does, and the peer learns why', async () => {
    const server = await serveB(() => 'read');
    const a = await start(A, [B], { identity: { level: 99, version: '9.0.0' } });
    const reason = `upgrade and restart raft-manager on ${hostname()}: b runs 0.0.0, but a runs 9.0.0`;
    await a.trouble.untilHas(({ message }) => message === `connection to b: ${reason}`);
    expect(await server.links.items[0]?.closed).toEqual({ code: 4001, reason: reason.slice(0, 123) });
    expect(a.heard.count('opened', B)).toBe(0);
  });

  test('is given up when no hello arrives', async () => {
    const server = await serveAs(() => undefined);
    servers.push(server);
    lab.announce(B, server.url);
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    const a = await start(A, [B]);
    await server.links.until((links) => links.length > 0);
    await vi.advanceTimersByTimeAsync(HELLO_DEADLINE_MS);
    await a.trouble.untilHas((error) => error.code === 'TIMEOUT');
  });

  test('ignores frames of the peer, which has a link of its own', async () => {
    const server = await serveB(() => 'read');
    const a = await start(A, [B]);
    await a.heard.untilCount('opened', B, 1);
    server.links.items[0]?.socket.send(FRAME);
    expect(await server.links.items[0]?.closed).toMatchObject({ code: 4005 });
    await a.heard.untilCount('opened', B, 2);
    expect(a.heard.frames(B)).toEqual([]);
  });
});

describe('an inbound link', () => {
  test.each([
    { why: 'a frame before the hello', hello: FRAME, code: 4005 },
    { why: 'an older release', hello: helloOf(identityOf('b', { level: 14 }), 'peer'), code: 4001 },
    { why: 'a newer release', hello: helloOf(identityOf('b', { level: 99 }), 'peer'), code: 4001 },
    {
      why: 'another cluster',
      hello: helloOf(identityOf('b', { clusterId: clusterId('x') }), 'peer'),
      code: 4002,
    },
    { why: 'an unknown node', hello: helloOf(identityOf('z'), 'peer'), code: 4003 },
    { why: 'our own id', hello: helloOf(identityOf('a'), 'peer'), code: 4003 },
    { why: 'a wrong token', hello: helloOf(identityOf('b', { token: 'guess' }), 'peer'), code: 4004 },
    { why: 'a client on the peer path', hello: helloOf(identityOf('b'), 'client'), code: 4005 },
  ])('is refused with a reason: $why', async ({ hello, code }) => {
    const a = await start(A, [B]);
    const stranger = await dialAs(a.server.url, '/raft', hello);
    stranger.socket.send(FRAME);
    const closed = await stranger.closed;
    expect(closed.code).toBe(code);
    expect(closed.reason).not.toBe('');
    expect(stranger.frames.items).toEqual([]);
    expect(a.heard.items).toEqual([]);
  });

  test('is closed before an unauthenticated sender can fill memory', async () => {
    const a = await start(A, [B]);
    const stranger = await dialAs(a.server.url, '/raft', Buffer.alloc(64 * 1024));
    expect((await stranger.closed).code).toBe(1006);
  });

  test('without a hello is closed at the deadline', async () => {
    const a = await start(A, []);
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    const stranger = await dialAs(a.server.url, '/raft');
    await vi.advanceTimersByTimeAsync(HELLO_DEADLINE_MS);
    expect((await stranger.closed).code).toBe(4006);
  });

  test('without a hello is closed for a new one when too many wait', async () => {
    // The deadline is long enough for opening all of them.
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    const a = await start(A, [B]);
    const crowd: Stranger[] = [];
    for (let i = 0; i < MAX_PENDING_CONNECTIONS; i++) crowd.push(await dialAs(a.server.url, '/raft'));
    const welcome = await greetAs(a.server.url, 'peer', identityOf('b'));
    expect(welcome.socket.readyState).toBe(welcome.socket.OPEN);
    expect((await crowd[0]?.closed)?.code).toBe(1006);
    expect(crowd[1]?.socket.readyState).toBe(WebSocket.OPEN);
    // A connection that has sent its hello does not count, however old it is.
    for (let i = 0; i < MAX_PENDING_CONNECTIONS; i++) crowd.push(await dialAs(a.server.url, '/raft'));
    expect(welcome.socket.readyState).toBe(WebSocket.OPEN);
    expect(a.misconduct.items[0]).toMatchObject({ kind: 'flood', subject: 'address loopback' });
    for (const { socket } of crowd) socket.terminate();
  });

  test('is destroyed after a grace period when the other end does not answer the close', async () => {
    const a = await start(A, [B]);
    const frozen = await greetAs(a.server.url, 'peer', identityOf('b'));
    frozen.socket.pause();
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    const stopped = a.stop();
    await vi.advanceTimersByTimeAsync(1_000);
    await stopped;
    frozen.socket.resume();
    expect((await frozen.closed).code).toBe(4009);
  });

  test('is closed after a malformed frame, and later frames are ignored', async () => {
    const a = await start(A, [B]);
    const bad = await greetAs(a.server.url, 'peer', identityOf('b'));
    bad.socket.send(nextFrame(bad));
    bad.socket.send(Buffer.of(1, 99));
    bad.socket.send(nextFrame(bad));
    expect((await bad.closed).code).toBe(4005);
    expect(a.heard.frames(B)).toHaveLength(1);
    await a.trouble.untilHas((error) => error.code === 'MALFORMED');
    const good = await greetAs(a.server.url, 'peer', identityOf('b'));
    good.socket.send(nextFrame(good));
    await a.heard.untilFrames(B, 2);
  });

  test('is replaced by a newer one of the same peer', async () => {
    const a = await start(A, [B]);
    const old = await greetAs(a.server.url, 'peer', identityOf('b'));
    const young = await greetAs(a.server.url, 'peer', identityOf('b'));
    expect((await old.closed).code).toBe(4009);
    young.socket.send(nextFrame(young));
    await a.heard.untilFrames(B, 1);
  });

  test('is reported when it is replaced, because messages on it may be lost', async () => {
    await serveB(() => 'read', 'b-1');
    const a = await start(A, [B]);
    await a.heard.untilCount('opened', B, 1);
    await greetAs(a.server.url, 'peer', identityOf('b', { nonce: 'b-1' }));
    await greetAs(a.server.url, 'peer', identityOf('b', { nonce: 'b-1' }));
    expect(a.heard.items.map(({ kind }) => kind)).toEqual(['opened', 'closed', 'opened']);
  });

  test('is reported once when it closes, although the outbound link is still open', async () => {
    await serveB(() => 'read', 'b-1');
    const a = await start(A, [B]);
    await a.heard.untilCount('opened', B, 1);
    const inbound = await greetAs(a.server.url, 'peer', identityOf('b', { nonce: 'b-1' }));
    inbound.socket.terminate();
    await a.heard.untilCount('closed', B, 1);
    await greetAs(a.server.url, 'peer', identityOf('b', { nonce: 'b-1' }));
    await a.heard.untilCount('opened', B, 2);
    expect(a.heard.count('closed', B)).toBe(1);
  });
});

transportContract('ws', createWsLab);
