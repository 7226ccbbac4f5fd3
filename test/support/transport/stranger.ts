import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type ClientOptions, type RawData, WebSocket, WebSocketServer } from 'ws';
import { decodeHello, encodeHello, type Identity, type LinkKind } from '#consensus/transport/hello.ts';
import { type Sequences, sequencesOf } from '#consensus/transport/sequence.ts';
import { Recorder } from './recorder.ts';

/** A raw WebSocket for tests that break our protocol. */
export interface Stranger {
  readonly socket: WebSocket;
  readonly frames: Recorder<Uint8Array>;
  /** The code and reason with which the other end closed. */
  readonly closed: Promise<{ readonly code: number; readonly reason: string }>;
}

/** Connects to `url` + `path` and sends `hello`, if given, as the first frame. */
export async function dialAs(
  url: string,
  path: string,
  hello?: string | Uint8Array,
  options: ClientOptions = {},
): Promise<Stranger> {
  const stranger = watch(new WebSocket(`${url}${path}`, { perMessageDeflate: false, ...options }));
  await once(stranger.socket, 'open');
  if (hello !== undefined) stranger.socket.send(hello);
  return stranger;
}

/** The nonce of every link of a stranger. */
const LINK = 'drawn-by-the-stranger';

export function helloOf(identity: Identity, kind: LinkKind): string {
  return encodeHello(identity, kind, LINK);
}

/** The first frame numbers at the stranger's `end` of a link on which it has received a hello. */
export function sequencesAt({ frames }: Pick<Stranger, 'frames'>, end: 'dialler' | 'listener'): Sequences {
  const hello = decodeHello(frames.items[0] ?? Buffer.of());
  if (!hello.ok) throw hello.error;
  const { link } = hello.value;
  return sequencesOf(end === 'dialler' ? { dialler: LINK, listener: link } : { dialler: link, listener: LINK }, end);
}

/** Connects with a valid hello and waits for the answer; `sequences` are those of the test's end. */
export async function greetAs(
  url: string,
  kind: LinkKind,
  identity: Identity,
  options: ClientOptions = {},
): Promise<Stranger & { readonly sequences: Sequences }> {
  const stranger = await dialAs(url, kind === 'peer' ? '/raft' : '/client', helloOf(identity, kind), options);
  await stranger.frames.until((frames) => frames.length > 0);
  return { ...stranger, sequences: sequencesAt(stranger, 'dialler') };
}

export interface StrangeServer {
  readonly url: string;
  readonly links: Recorder<Stranger>;
  close(): Promise<void>;
}

/** A raw server in the place of a node; `onLink` handles its connections. */
export async function serveAs(onLink: (stranger: Stranger) => void): Promise<StrangeServer> {
  const http = createServer();
  const sockets = new WebSocketServer({ server: http, perMessageDeflate: false });
  const links = new Recorder<Stranger>();
  sockets.on('connection', (socket) => {
    const stranger = watch(socket);
    onLink(stranger);
    links.add(stranger);
  });
  http.listen(0, '127.0.0.1');
  await once(http, 'listening');
  return {
    url: `ws://127.0.0.1:${(http.address() as AddressInfo).port}`,
    links,
    async close() {
      for (const { socket } of links.items) socket.terminate();
      sockets.close();
      http.close();
      await once(http, 'close');
    },
  };
}

function watch(socket: WebSocket): Stranger {
  const frames = new Recorder<Uint8Array>();
  const closed = new Promise<{ code: number; reason: string }>((resolve) => {
    socket.on('close', (code, reason) => resolve({ code, reason: reason.toString() }));
  });
  // A cut connection is an expected outcome here, which `closed` reports.
  socket.on('error', () => undefined);
  socket.on('message', (data: RawData) => frames.add(data as Buffer));
  return { socket, frames, closed };
}
