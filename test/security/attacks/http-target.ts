import { createServer } from 'node:http';
import { duplexPair } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import { createRandom } from '#consensus/raft/random.ts';
import { encodeRequests } from '#consensus/transport/client-codec.ts';
import { createConnectionAcceptor } from '#consensus/transport/connection-acceptor.ts';
import { encodeHello } from '#consensus/transport/hello.ts';
import { createGuard, serveHttp } from '#consensus/transport/http.ts';
import { createPeerNetwork } from '#consensus/transport/peer-network.ts';
import type { LinkSecurity } from '#consensus/transport/port.ts';
import { SEED } from '../../support/seed.ts';
import { identityOf } from '../../support/transport/ws-lab.ts';
import type { Target } from './targets.ts';

const nothing = (): void => undefined;
/** Accepts every hello, so that the frames after it are parsed, too. */
const SECURITY: LinkSecurity = { tls: undefined, authorize: () => ({ ok: true, value: 'work' }) };

/** The server of an instance without a socket: its connections consist of what `feed` is given. */
function openServer() {
  const identity = identityOf('a');
  const guard = createGuard({ addresses: [], port: 7100 });
  const watched = {
    maxBufferedBytes: 1024,
    onTrouble: nothing,
    onMisconduct: nothing,
    onBallot: nothing,
  };
  const network = createPeerNetwork({
    ...watched,
    ours: identity,
    host: '127.0.0.1',
    resolve: async () => undefined,
    random: createRandom(SEED),
  });
  network.transport.start({ onMessages: nothing, onLinkOpened: nothing, onLinkClosed: nothing });
  const reception = createConnectionAcceptor({
    ...watched,
    identity,
    guard,
    network,
    security: SECURITY,
    pending: { admit: () => true, markGreeted: nothing, destroyAll: nothing },
    limits: { countRefusedHello: nothing },
    checkRequest: () => undefined,
    onClient: () => ({ onRequests: nothing, onClosed: nothing }),
  });
  const http = createServer({ maxHeaderSize: 8 * 1024 });
  serveHttp(http, {
    guard,
    checkRequest: () => undefined,
    authenticate: () => ({ ok: true, value: 'read' }),
    metrics: async () => ({ contentType: 'text/plain', text: '' }),
    status: async () => ({ contentType: 'text/plain', text: '' }),
    health: () => ({ id: 'a' }),
  });
  http.on('upgrade', reception.upgrade);
  return http;
}

/** One WebSocket frame as a client masks it, with zero. */
function frame(payload: Uint8Array): Buffer {
  const head = Buffer.from([0x82, 0x80 | 126, 0, 0, 0, 0, 0, 0]);
  head.writeUInt16BE(payload.length, 2);
  return Buffer.concat([head, payload]);
}

function seeds(): readonly Buffer[] {
  const host = 'Host: 127.0.0.1:7100\r\n';
  const upgrade =
    'Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n';
  const hello = Buffer.from(encodeHello(identityOf('someone'), 'client', 'link'));
  const request = encodeRequests([{ requestId: 1, kind: 2, body: Buffer.from('x') }], 0);
  return [
    Buffer.from(`GET /health HTTP/1.1\r\n${host}\r\n`),
    Buffer.from(`POST / HTTP/1.1\r\n${host}Transfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\n\r\n`),
    Buffer.from(`GET /raft HTTP/1.1\r\n${host}${upgrade}\r\n`),
    Buffer.concat([Buffer.from(`GET /client HTTP/1.1\r\n${host}${upgrade}\r\n`), frame(hello), frame(request)]),
  ];
}

export function createHttpTarget(): Target {
  const http = openServer();
  return {
    name: 'requests, upgrades and WebSocket frames',
    share: 3,
    seeds: seeds(),
    async feed(bytes) {
      const [stranger, door] = duplexPair();
      for (const end of [stranger, door]) end.on('error', nothing);
      http.emit('connection', door);
      stranger.resume();
      stranger.end(bytes);
      // Wait for the request, the answer, and the hello after an upgrade.
      for (let turns = 0; turns < 4; turns++) await turn();
      stranger.destroy();
      door.destroy();
      await turn();
    },
  };
}
