import { once } from 'node:events';
import { get, type IncomingHttpHeaders, request } from 'node:http';
import { connect } from 'node:net';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_FRAME_BYTES } from '#base/limits/log.ts';
import { nodeId } from '#base/values/ids.ts';
import { SEQUENCE_BYTES } from '#consensus/transport/sequence.ts';
import { throttleErrors } from '#consensus/transport/server.ts';
import { TransportRecorder } from '../../../support/transport/recorder.ts';
import { greetAs } from '../../../support/transport/stranger.ts';
import { createWsLab, identityOf, type WsLab } from '../../../support/transport/ws-lab.ts';

const A = nodeId('a');

let lab: WsLab;
beforeEach(() => {
  lab = createWsLab();
});
afterEach(() => lab.dispose());

interface Asked {
  readonly port: number;
  readonly path?: string;
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

interface Answer {
  readonly status: number | undefined;
  readonly body: string;
  readonly headers: IncomingHttpHeaders;
}

/** Every answer forbids web pages to read, frame or cache it. */
function expectClosedTo(headers: IncomingHttpHeaders): void {
  expect(headers).toMatchObject({
    'cache-control': 'no-store',
    'content-security-policy': expect.stringContaining("default-src 'none'"),
    'cross-origin-resource-policy': 'same-origin',
    'referrer-policy': 'no-referrer',
    'x-content-type-options': 'nosniff',
    'x-frame-options': 'DENY',
  });
  expect(Object.keys(headers).filter((name) => name.startsWith('access-control-'))).toEqual([]);
}

/** Sends raw bytes, and reads until the server closes the connection. */
function sendBytes(port: number, bytes: string): Promise<Answer> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1', () => socket.write(bytes));
    const chunks: Buffer[] = [];
    socket.on('data', (chunk) => {
      chunks.push(chunk);
      socket.end();
    });
    socket.on('error', () => undefined);
    socket.on('close', () => {
      const [head = '', body = ''] = Buffer.concat(chunks).toString().split('\r\n\r\n');
      const [line = '', ...lines] = head.split('\r\n');
      const headers = Object.fromEntries(lines.map((text) => text.split(': ') as [string, string]));
      resolve({ status: Number(line.split(' ')[1]), body, headers });
    });
  });
}

function ask({ port, ...rest }: Asked): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const asking = request({ host: '127.0.0.1', port, path: '/health', agent: false, ...rest }, (response) => {
      const chunks: Buffer[] = [];
      response.on('data', (chunk: Buffer) => chunks.push(chunk));
      response.on('end', () =>
        resolve({
          status: response.statusCode,
          body: Buffer.concat(chunks).toString(),
          headers: response.headers,
        }),
      );
    });
    asking.on('error', reject);
    asking.end();
  });
}

describe('the server', () => {
  test('reports its health to clients on this machine', async () => {
    const { server } = await lab.join(A);
    for (const name of ['127.0.0.1', 'localhost', '[::1]']) {
      const headers = { host: `${name}:${server.port}` };
      const answer = await ask({ port: server.port, headers });
      expect(answer).toMatchObject({ status: 200, body: '{"node":"a"}\n' });
      expectClosedTo(answer.headers);
    }
  });

  test('reports its status to who shows the token', async () => {
    const { server } = await lab.join(A, { status: async (role) => ({ role }) });
    const asked = { port: server.port, path: '/status' };
    const answer = await ask({ ...asked, headers: { authorization: 'Bearer secret' } });
    expect(answer).toMatchObject({ status: 200, body: '{"role":"member"}\n' });
    for (const headers of [{}, { authorization: 'Bearer wrong' }, { authorization: 'secret' }]) {
      expect(await ask({ ...asked, headers })).toMatchObject({
        status: 401,
        body: expect.not.stringContaining('role'),
      });
    }
  });

  const evil = 'http://example.com';
  test.each([
    { why: 'a rebound DNS name', headers: { host: 'example.com' }, status: 403 },
    { why: 'the right name with another port', headers: { host: '127.0.0.1:1' }, status: 403 },
    { why: 'the right name without a port', headers: { host: '127.0.0.1' }, status: 403 },
    { why: 'a web page', headers: { origin: evil }, status: 403 },
    { why: 'a sandboxed page', headers: { origin: 'null' }, status: 403 },
    { why: 'an unknown path', path: '/secret', status: 404 },
    { why: 'an image request of a web page', headers: { 'sec-fetch-site': 'cross-site' }, status: 403 },
    { why: 'a web page served by this machine', headers: { 'sec-fetch-site': 'same-site' }, status: 403 },
    { why: 'a loopback name that was not configured', headers: { host: 'localhost.:1' }, status: 403 },
    { why: 'a method other than GET', method: 'POST', status: 405 },
    {
      why: 'a preflight request',
      method: 'OPTIONS',
      headers: { 'access-control-request-method': 'GET' },
      status: 405,
    },
    { why: 'a request with a body', headers: { 'content-length': '7' }, status: 413 },
    { why: 'a path with parent folders', path: '/health/../../etc/passwd', status: 404 },
  ])('refuses $why', async ({ why: _, status, ...asked }) => {
    const { server } = await lab.join(A);
    const { headers, ...answer } = await ask({ port: server.port, ...asked });
    expect(answer.status).toBe(status);
    expect(JSON.parse(answer.body)).toEqual({ error: expect.any(String) });
    expectClosedTo(headers);
  });

  test('gives its metrics only to clients with a token', async () => {
    const { misconduct, server } = await lab.join(A);
    const read = (headers = {}) => ask({ port: server.port, path: '/metrics', headers });
    for (const headers of [{}, { authorization: 'Bearer wrong' }, { authorization: 'Basic secret' }]) {
      const refused = await read(headers);
      expect(refused).toMatchObject({ status: 401, headers: { 'www-authenticate': 'Bearer' } });
      expectClosedTo(refused.headers);
    }
    expect(misconduct.items.map(({ kind }) => kind)).toEqual(Array(3).fill('refused-hello'));
    const answer = await read({ authorization: 'Bearer secret' });
    expect(answer).toMatchObject({ status: 200, body: 'node a\n' });
    expect(answer.headers['content-type']).toBe('text/plain; version=0.0.4');
    expectClosedTo(answer.headers);
    expect(await read({ authorization: 'Bearer secret', origin: evil })).toMatchObject({ status: 403 });
  });

  test('refuses a request with two Host headers', async () => {
    const { server } = await lab.join(A);
    const { port } = server;
    const host = `host: 127.0.0.1:${port}\r\n`;
    const { status, body } = await sendBytes(port, `GET /health HTTP/1.1\r\n${host}${host}\r\n`);
    expect([status, body]).toEqual([403, expect.stringContaining('more than one Host')]);
  });

  test.each([
    { why: 'bytes that are no HTTP request', said: 'hello\r\n\r\n', status: 400 },
    { why: 'endless headers', said: `GET / HTTP/1.1\r\nx: ${'y'.repeat(9_000)}\r\n\r\n`, status: 431 },
    {
      why: 'an upgrade without a WebSocket handshake',
      said: 'GET /raft HTTP/1.1\r\nHost: HERE\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n',
      status: 400,
    },
    {
      why: 'an upgrade with a wrong Host',
      said: 'GET /raft HTTP/1.1\r\nHost: x\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n',
      status: 403,
    },
  ])('refuses $why, with the same headers as other answers', async ({ said, status }) => {
    const { server } = await lab.join(A);
    const answer = await sendBytes(server.port, said.replace('HERE', `127.0.0.1:${server.port}`));
    expect(answer.status).toBe(status);
    expect(answer.body).not.toBe('');
    expectClosedTo(answer.headers);
  });

  test.each([
    { why: 'a rebound DNS name', path: '/raft', headers: { host: 'example.com' }, status: 403 },
    { why: 'a web page', path: '/client', headers: { origin: evil }, status: 403 },
    {
      why: 'a web page with a local origin',
      path: '/client',
      headers: { origin: 'http://localhost' },
      status: 403,
    },
    { why: 'an unknown path', path: '/other', headers: {}, status: 404 },
  ])('refuses an upgrade: $why', async ({ path, headers, status }) => {
    const { server } = await lab.join(A);
    const socket = new WebSocket(`${server.url}${path}`, { headers });
    const [error] = (await once(socket, 'error')) as [Error];
    expect(error.message).toBe(`Unexpected server response: ${status}`);
  });

  test.each([
    { why: 'a frame in too many fragments', pieces: 100, bytes: 1, code: 1008 },
    { why: 'a frame that is too long', pieces: 1, bytes: MAX_FRAME_BYTES + SEQUENCE_BYTES + 1, code: 1009 },
  ])('disconnects a peer that sends $why', async ({ pieces, bytes, code }) => {
    const { server, transport } = await lab.join(A);
    transport.start(new TransportRecorder());
    transport.setPeers([nodeId('b')]);
    const { closed, socket } = await greetAs(server.url, 'peer', identityOf('b'));
    for (let piece = 1; piece <= pieces; piece++) socket.send(Buffer.alloc(bytes), { fin: piece === pieces });
    expect((await closed).code).toBe(code);
  });

  test('names the remedy when the port is taken', async () => {
    const { server } = await lab.join(A);
    const { port } = server;
    const error = await lab.join(nodeId('b'), { port }).catch((reason: unknown) => reason);
    expect(error).toMatchObject({ code: 'PORT_IN_USE', details: { port } });
    expect((error as Error).message).toContain(`port ${port} on 127.0.0.1 is in use; stop`);
  });

  test('frees its port on closing, despite idle connections', async () => {
    const { server } = await lab.join(A);
    const { port } = server;
    const [response] = await once(get({ host: '127.0.0.1', port, path: '/health' }), 'response');
    response.resume();
    await server.close();
    const again = await lab.join(A, { port });
    expect(again.server.port).toBe(port);
  });
});

const MINUTE = 60_000;

function filtered() {
  const told: string[] = [];
  let now = 0;
  const report = throttleErrors(
    ({ message }) => told.push(message),
    () => now,
  );
  return {
    told,
    say: (message: string, at: number): void => {
      now = at;
      report(new SwarmError('NOT_RUNNING', message));
    },
  };
}

describe('a repeated error', () => {
  test('is logged at once, and then once a minute', () => {
    const { told, say } = filtered();
    for (let at = 0; at <= 3 * MINUTE; at += 1_000) say('b is away', at);
    expect(told).toHaveLength(4);
  });

  test('is logged at once when it changes', () => {
    const { told, say } = filtered();
    say('b is away', 0);
    say('b refuses us', 1_000);
    say('b refuses us', 2_000);
    say('c is away', 3_000);
    expect(told).toEqual(['b is away', 'b refuses us', 'c is away']);
  });

  test('that alternates with another is still logged once a minute', () => {
    const { told, say } = filtered();
    for (let at = 0; at < MINUTE; at += 2_000) {
      say('b is away', at);
      say('b refuses us', at + 1_000);
    }
    expect(told).toHaveLength(2);
  });

  test('of many different kinds is suppressed, and logged again later', () => {
    const { told, say } = filtered();
    for (let i = 0; i < 10_000; i++) say(`stranger ${i}`, i);
    expect(told).toHaveLength(256);
    say('b is away', MINUTE + 10_000);
    expect(told.at(-1)).toBe('b is away');
  });
});
