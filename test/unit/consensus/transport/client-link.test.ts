import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { SwarmError } from '#base/errors/errors.ts';
import { MAX_FRAME_BYTES } from '#base/limits/log.ts';
import { clusterId, nodeId } from '#base/values/ids.ts';
import {
  type ClientRequest,
  decodeResponses,
  encodeRequests,
  STATUS_ERROR,
  STATUS_LINK_CLOSED,
  STATUS_OK,
} from '#consensus/transport/client-codec.ts';
import type { ClientConnection, ClientHandlers } from '#consensus/transport/client-connection.ts';
import { type ClientLink, openClientLink } from '#consensus/transport/client-link.ts';
import { SEQUENCE_BYTES, takeNumber } from '#consensus/transport/sequence.ts';
import { Recorder } from '../../../support/transport/recorder.ts';
import { dialAs, greetAs, helloOf, type StrangeServer, serveAs } from '../../../support/transport/stranger.ts';
import { createWsLab, identityOf, type WsLab } from '../../../support/transport/ws-lab.ts';

const A = nodeId('a');

type Answer = readonly [status: number, body: string];

/** The request handler of a node: records requests, and answers them through `reply`. */
class TestHandler {
  readonly connections = new Recorder<ClientConnection>();
  readonly batches = new Recorder<readonly ClientRequest[]>();
  readonly closed = new Recorder<string>();
  private readonly reply: (connection: ClientConnection, request: ClientRequest) => void;

  constructor(reply: (connection: ClientConnection, request: ClientRequest) => void) {
    this.reply = reply;
  }

  readonly onClient = (connection: ClientConnection): ClientHandlers => {
    this.connections.add(connection);
    return {
      onRequests: (requests) => {
        this.batches.add(requests);
        for (const request of requests) this.reply(connection, request);
      },
      onClosed: () => this.closed.add(connection.client),
    };
  };
}

const echo = (connection: ClientConnection, { requestId, kind, body }: ClientRequest): void =>
  connection.respond(requestId, kind === 0 ? STATUS_OK : STATUS_ERROR, body);
const silence = (): void => undefined;

let lab: WsLab;
let server: StrangeServer | undefined;
beforeEach(() => {
  lab = createWsLab();
});
afterEach(async () => {
  await lab.dispose();
  await server?.close();
  server = undefined;
});

/** A node with `handler`, and a client linked to it. */
async function connect(handler: TestHandler, maxBufferedBytes = 64 * 1024 * 1024) {
  const node = await lab.join(A, { onClient: handler.onClient, maxBufferedBytes });
  const pushes = new Recorder<string>();
  const closed = new Recorder<SwarmError>();
  const link = await openClientLink({
    url: node.server.url,
    identity: identityOf('terminal'),
    onPush: (body) => {
      pushes.add(text(body));
      return undefined;
    },
    onClosed: (error) => closed.add(error),
  });
  return { node, link, pushes, closed };
}

function text(body: Uint8Array): string {
  return Buffer.from(body).toString();
}

/** Sends requests, and records the answers in the order in which they arrive. */
function asker(link: ClientLink): { ask: (kind: number, body: string) => void; answers: Recorder<Answer> } {
  const answers = new Recorder<Answer>();
  return {
    answers,
    ask: (kind, body) => link.request(kind, Buffer.from(body), (status, reply) => answers.add([status, text(reply)])),
  };
}

describe('a client link', () => {
  test('sends all requests of one turn in one batch, and matches each answer to its request', async () => {
    const handler = new TestHandler(echo);
    const { link, node } = await connect(handler);
    expect(link.nodeId).toBe('a');
    const { ask, answers } = asker(link);
    ask(0, 'one');
    ask(7, 'two');
    ask(0, '');
    await answers.until((items) => items.length === 3);
    expect(answers.items).toEqual([
      [STATUS_OK, 'one'],
      [STATUS_ERROR, 'two'],
      [STATUS_OK, ''],
    ]);
    expect(handler.batches.items.map((batch) => batch.map((request) => request.kind))).toEqual([[0, 7, 0]]);
    expect(handler.connections.items[0]?.client).toBe('terminal');
    expect(node.trouble.items).toEqual([]);
  });

  test('accepts answers in any order', async () => {
    const held: (() => void)[] = [];
    const handler = new TestHandler((connection, request) => held.unshift(() => echo(connection, request)));
    const { link } = await connect(handler);
    const { ask, answers } = asker(link);
    for (const body of ['one', 'two', 'three']) ask(0, body);
    await handler.batches.until((batches) => batches.length === 1);
    for (const release of held) release();
    await answers.until((items) => items.length === 3);
    expect(answers.items.map(([, body]) => body)).toEqual(['three', 'two', 'one']);
  });

  test('receives all answers of one turn in one frame', async () => {
    const node = await lab.join(A, { onClient: new TestHandler(echo).onClient });
    const stranger = await greetAs(node.server.url, 'client', identityOf('raw'));
    const requests = [1, 2, 3].map((requestId) => ({ requestId, kind: 0, body: Buffer.from('x') }));
    stranger.socket.send(encodeRequests(requests, stranger.sequences.outgoing.next));
    await stranger.frames.until((frames) => frames.length === 2);
    expect(decodeResponses(stranger.frames.items[1] ?? Buffer.of(), stranger.sequences.incoming.next)).toMatchObject({
      value: { length: 3 },
    });
  });

  test('delivers pushes in order with the answers', async () => {
    const handler = new TestHandler((connection, request) => {
      connection.push(Buffer.from('before'));
      echo(connection, request);
      connection.push(Buffer.from('after'));
    });
    const { link, pushes } = await connect(handler);
    const { ask, answers } = asker(link);
    ask(0, 'x');
    await pushes.until((items) => items.length === 2);
    expect(pushes.items).toEqual(['before', 'after']);
    expect(answers.items).toEqual([[STATUS_OK, 'x']]);
  });

  test('splits a turn that exceeds one frame', async () => {
    const handler = new TestHandler((connection, { requestId, body }) =>
      connection.respond(requestId, STATUS_OK, Buffer.from(String(body.length))),
    );
    const { link } = await connect(handler);
    const { ask, answers } = asker(link);
    const half = 'x'.repeat(MAX_FRAME_BYTES / 2);
    for (let i = 0; i < 3; i++) ask(0, half);
    await answers.until((items) => items.length === 3);
    expect(handler.batches.items.map((batch) => batch.length)).toEqual([1, 1, 1]);
    expect(() => link.request(0, Buffer.alloc(MAX_FRAME_BYTES), silence)).toThrow('split it into smaller parts');
  });

  test('answers every open request once when the node closes the link', async () => {
    const handler = new TestHandler(silence);
    const { link, node, closed } = await connect(handler);
    const { ask, answers } = asker(link);
    ask(0, 'one');
    ask(0, 'two');
    await handler.batches.until((batches) => batches.length === 1);
    await node.stop();
    await closed.until((items) => items.length === 1);
    ask(0, 'late');
    await answers.until((items) => items.length === 3);
    expect(answers.items).toEqual(Array(3).fill([STATUS_LINK_CLOSED, '']));
    expect(closed.items.map((error) => error.code)).toEqual(['STOPPED']);
    expect(handler.closed.items).toEqual(['terminal']);
  });

  test('delivers requests sent in the turn in which the client closes it', async () => {
    const handler = new TestHandler(silence);
    const { link } = await connect(handler);
    const { ask, answers } = asker(link);
    ask(0, 'last words');
    await link.close();
    await handler.closed.until((items) => items.length === 1);
    expect(handler.batches.items.flat().map((request) => text(request.body))).toEqual(['last words']);
    expect(answers.items).toEqual([[STATUS_LINK_CLOSED, '']]);
  });

  test.each([
    { why: 'another cluster', identity: { clusterId: clusterId('x') }, code: 'WRONG_CLUSTER' },
    { why: 'a wrong token', identity: { token: 'guess' }, code: 'UNAUTHORIZED' },
  ])('is refused with the reason: $why', async ({ identity, code }) => {
    const handler = new TestHandler(silence);
    const { server: node } = await lab.join(A, { onClient: handler.onClient });
    const opening = openClientLink({ url: node.url, identity: identityOf('terminal', identity) });
    await expect(opening).rejects.toMatchObject({ code });
    expect(handler.connections.items).toEqual([]);
  });

  test('reports that no node listens at the URL', async () => {
    const node = await lab.join(A);
    await node.stop();
    const opening = openClientLink({ url: node.server.url, identity: identityOf('terminal') });
    await expect(opening).rejects.toMatchObject({ code: 'NOT_RUNNING' });
  });

  test('reports a server that is no node', async () => {
    server = await serveAs(({ socket }) => socket.send('welcome to the chat'));
    const opening = openClientLink({ url: server.url, identity: identityOf('terminal') });
    await expect(opening).rejects.toMatchObject({ code: 'MALFORMED' });
  });

  test('gives up on a server that sends nothing', async () => {
    server = await serveAs(() => undefined);
    const opening = openClientLink({ url: server.url, identity: identityOf('terminal'), timeoutMs: 1 });
    await expect(opening).rejects.toMatchObject({
      code: 'TIMEOUT',
      message: expect.stringContaining('within 1 ms'),
    });
  });

  test('reports an invalid WebSocket URL with an example', async () => {
    const opening = openClientLink({ url: 'http://localhost:1', identity: identityOf('terminal') });
    await expect(opening).rejects.toMatchObject({ code: 'BAD_INPUT' });
  });

  test('is closed when the node sends malformed frames', async () => {
    server = await serveAs(({ socket }) => {
      socket.once('message', () => {
        socket.send(helloOf(identityOf('a'), 'client'));
        socket.send(Buffer.of(1, 2, 3));
      });
    });
    const closed = new Recorder<SwarmError>();
    const identity = identityOf('terminal');
    await openClientLink({ url: server.url, identity, onClosed: (error) => closed.add(error) });
    await closed.untilHas((error) => error.code === 'MALFORMED');
  });
});

describe('a node with clients', () => {
  test('disconnects a client that does not read, and serves the others', async () => {
    const handler = new TestHandler(echo);
    const { link, node } = await connect(handler, 1024 * 1024);
    const lazy = await greetAs(node.server.url, 'client', identityOf('lazy'));
    lazy.socket.pause();
    const connection = handler.connections.items.find(({ client }) => client === 'lazy');
    const body = Buffer.alloc(256 * 1024);
    // The kernel buffers a few MiB first; a leak would buffer all 256.
    for (let i = 0; i < 1_000 && handler.closed.items.length === 0; i++) {
      connection?.push(body);
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(handler.closed.items).toEqual(['lazy']);
    expect(node.trouble.items.map((error) => error.code)).toEqual(['LIMIT_EXCEEDED']);
    connection?.push(body);
    const { ask, answers } = asker(link);
    ask(0, 'still here');
    await answers.until((items) => items.length === 1);
  });

  test('disconnects a client after a malformed frame, with the reason, and ignores later frames', async () => {
    const handler = new TestHandler(echo);
    const node = await lab.join(A, { onClient: handler.onClient });
    const stranger = await greetAs(node.server.url, 'client', identityOf('raw'));
    const frame = () =>
      encodeRequests([{ requestId: 1, kind: 0, body: Buffer.of() }], takeNumber(stranger.sequences.outgoing));
    stranger.socket.send(frame().fill(0, SEQUENCE_BYTES));
    stranger.socket.send(frame());
    expect(await stranger.closed).toMatchObject({
      code: 4005,
      reason: expect.stringContaining('request id 0'),
    });
    expect(handler.batches.items).toEqual([]);
  });

  test('refuses a peer on the client path', async () => {
    const node = await lab.join(A, { onClient: new TestHandler(echo).onClient });
    const stranger = await dialAs(node.server.url, '/client', helloOf(identityOf('b'), 'peer'));
    expect((await stranger.closed).code).toBe(4005);
  });

  test('can close a link after its last answer', async () => {
    const handler = new TestHandler((connection, request) => {
      echo(connection, request);
      connection.close();
    });
    const { link, closed } = await connect(handler);
    const { ask, answers } = asker(link);
    ask(0, 'bye');
    await closed.until((items) => items.length === 1);
    expect(answers.items).toEqual([[STATUS_OK, 'bye']]);
  });
});
