import { randomUUID, type X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import { type RawData, WebSocket } from 'ws';
import { isCode, type Outcome, SwarmError } from '#base/errors/errors.ts';
import { HELLO_DEADLINE_MS, KEEP_ALIVE_INTERVAL_MS } from '#base/limits/connections.ts';
import { MAX_FRAME_BYTES } from '#base/limits/log.ts';
import type { NodeId } from '#base/values/ids.ts';
import { fallbackUrl, otherMachine, sourceFor } from './address.ts';
import { asBytes } from './bytes.ts';
import { closeWith, errorOfClose } from './closing.ts';
import {
  decodeHello,
  type Expected,
  encodeHello,
  type Hello,
  type Identity,
  type LinkKind,
  refusalOf,
} from './hello.ts';
import { certifiedIdentity, type LinkCredentials } from './port.ts';
import { SEQUENCE_BYTES, type Sequences, sequencesOf } from './sequence.ts';
import { dialOptions, errorOfTls, identityMismatch, type PeerCredentials, peerCredentialsOf } from './tls.ts';

/** Our own sender uses one fragment, proxies may split it; more would let an unknown sender occupy memory slowly. */
const MAX_FRAGMENTS = 64;

/** Options of both ends. No compression: it costs more than loopback saves, and its memory is unbounded. */
export const SOCKET_OPTIONS = {
  perMessageDeflate: false,
  maxPayload: MAX_FRAME_BYTES + SEQUENCE_BYTES,
  maxFragments: MAX_FRAGMENTS,
} as const;

export const LINK_PATHS = { peer: '/raft', client: '/client' } as const;

/** A link after both hellos were accepted. */
export interface EstablishedLink {
  readonly socket: WebSocket;
  readonly hello: Hello;
  readonly sequences: Sequences;
}

/** An established link that this process dialled. */
export interface DialledLink extends EstablishedLink {
  /** The listener's certificate; undefined without TLS. */
  readonly certificate: X509Certificate | undefined;
  readonly cipher: string | undefined;
}

export interface DialOptions {
  /** `ws://host:port` of the node. */
  readonly url: string;
  readonly ours: Identity;
  readonly expected: Expected;
  /** The host that the dialler's own server listens on, if it has one. */
  readonly from?: string;
  /** Needed for `wss:`. A peer with credentials never dials without TLS. */
  readonly credentials?: LinkCredentials | undefined;
}

/**
 * Opens a link and exchanges hellos. `done` is called once, never synchronously. The returned function cancels the
 * attempt; `done` then gets `STOPPED`.
 *
 * Errors: the other end's refusal, `NOT_RUNNING` when nothing answers at the URL, `TIMEOUT`.
 */
export function dial(options: DialOptions, done: (outcome: Outcome<DialledLink>) => void): () => void {
  const { from = '', url } = options;
  let isCancelled = false;
  let cancel = dialOnce(options, (outcome) => {
    if (outcome.ok || isCancelled || outcome.error.details.isSourceLost !== true) return done(outcome);
    // The machine has changed its network. Its own nodes are still on loopback, and others may be reachable as well.
    cancel = dialOnce({ ...options, url: fallbackUrl(url, from), from: '' }, done);
  });
  return () => {
    isCancelled = true;
    cancel();
  };
}

function dialOnce(
  { url, ours, expected, from = '', credentials }: DialOptions,
  done: (outcome: Outcome<DialledLink>) => void,
): () => void {
  const found = targetOf({ url, expected, credentials });
  if (!found.ok) {
    queueMicrotask(() => done(found));
    return () => undefined;
  }
  const target = found.value;
  const tls = target.protocol === 'wss:' ? credentials : undefined;
  const source = sourceFor(from, target);
  const socket = new WebSocket(target, {
    ...SOCKET_OPTIONS,
    ...source,
    ...(tls === undefined ? {} : dialOptions(tls)),
    // Masks protect proxies from scripts in browsers. Neither is involved here, and a zero mask costs nothing.
    generateMask: (mask) => mask.fill(0),
  });
  const link = randomUUID();
  let failure: SwarmError | undefined;
  let presented: PeerCredentials | undefined;
  socket.on('upgrade', ({ socket: wire }) => {
    if (tls !== undefined) presented = peerCredentialsOf(wire as TLSSocket);
  });
  socket.on('error', (error) => {
    failure ??= errorOfTls(error, url);
    const details = { url, ...(source !== undefined && isCode(error, 'EADDRNOTAVAIL') && { isSourceLost: true }) };
    failure ??= new SwarmError('NOT_RUNNING', `cannot connect to ${url}: ${error.message}`, details);
  });
  socket.on('unexpected-response', (_request, response) => {
    failure ??= errorOfStatus(response.statusCode ?? 0, url);
    socket.terminate();
  });
  socket.on('open', () => socket.send(encodeHello(ours, expected.kind, link)));
  const checks = withCertificateCheck({ ...expected, host: otherMachine(target.hostname) }, tls, () => presented);
  awaitHello(socket, { ours, expected: checks }, (outcome) => {
    if (!outcome.ok) {
      const isCertain = tls !== undefined && hasMemberCertificate(presented?.certificate, { ours, expected, tls });
      return done({
        ok: false,
        error: failure ?? (isCertain ? outcome.error : withoutRevocation(outcome.error)),
      });
    }
    keepAlive(socket);
    const hello = outcome.value;
    const sequences = sequencesOf({ dialler: link, listener: hello.link }, 'dialler');
    const { certificate, cipher } = presented ?? {};
    done({ ok: true, value: { socket, hello, sequences, certificate, cipher } });
  });
  return () => {
    failure ??= new SwarmError('STOPPED', 'the connection attempt was cancelled');
    socket.terminate();
  };
}

/** True when the listener proved by its certificate that it is the expected member, even if it sent no hello. */
function hasMemberCertificate(
  certificate: X509Certificate | undefined,
  { ours, expected, tls }: { readonly ours: Identity; readonly expected: Expected; readonly tls: LinkCredentials },
): boolean {
  const named = certificate === undefined ? undefined : certifiedIdentity(certificate);
  if (certificate === undefined || named?.kind !== 'member' || named.clusterId !== ours.clusterId) return false;
  return expected.objection(named.name as NodeId) === undefined && tls.objection(certificate) === undefined;
}

/** A revoked node stops for good, so only the certified member may say so: others could take its address. */
function withoutRevocation(error: SwarmError): SwarmError {
  return error.code === 'REVOKED' ? new SwarmError('UNAUTHORIZED', error.message, error.details) : error;
}

/** Makes `expected` authenticate the listener by its certificate if TLS is used. The shared secret is then ignored. */
function withCertificateCheck(
  expected: Expected,
  tls: LinkCredentials | undefined,
  presented: () => PeerCredentials | undefined,
): Expected {
  if (tls === undefined) return expected;
  return { ...expected, authenticate: (hello) => identityMismatch(hello, presented()?.certificate, tls) };
}

/** Waits for the dialler's hello and answers it, or refuses. `done` is called once. */
export function acceptHandshake(
  socket: WebSocket,
  { ours, expected }: { readonly ours: Identity; readonly expected: Expected },
  done: (outcome: Outcome<EstablishedLink>) => void,
): void {
  // A reset connection. 'close' follows, and callers listen to that.
  socket.on('error', () => undefined);
  awaitHello(socket, { ours, expected }, (outcome) => {
    if (!outcome.ok) return done(outcome);
    const link = randomUUID();
    const hello = outcome.value;
    // Repeats the dialler's token: one that was accepted with its own token must not learn the swarm's.
    socket.send(encodeHello({ ...ours, token: hello.token }, expected.kind, link));
    keepAlive(socket);
    const sequences = sequencesOf({ dialler: hello.link, listener: link }, 'listener');
    done({ ok: true, value: { socket, hello, sequences } });
  });
}

/**
 * Reads the first frame. Calls `done` within the event, so that a listener added there misses no frame that follows.
 */
function awaitHello(
  socket: WebSocket,
  { ours, expected }: { readonly ours: Identity; readonly expected: Expected },
  done: (outcome: Outcome<Hello>) => void,
): void {
  const finish = (outcome: Outcome<Hello>): void => {
    clearTimeout(timer);
    socket.off('message', onMessage);
    socket.off('close', onClose);
    done(outcome);
  };
  const refuse = (error: SwarmError): void => {
    closeWith(socket, error);
    finish({ ok: false, error });
  };
  const onMessage = (data: RawData): void => {
    const outcome = decodeHello(asBytes(data));
    const refusal = outcome.ok ? refusalOf(outcome.value, ours, expected) : outcome.error;
    if (refusal !== undefined) refuse(refusal);
    else finish(outcome);
  };
  const onClose = (code: number, reason: Buffer): void => {
    finish({ ok: false, error: errorOfClose(code, reason) });
  };
  const timer = setTimeout(() => {
    refuse(new SwarmError('TIMEOUT', `handshake timed out after ${HELLO_DEADLINE_MS} ms`));
  }, HELLO_DEADLINE_MS);
  socket.on('message', onMessage);
  socket.on('close', onClose);
}

function targetOf({ url, expected, credentials }: Omit<DialOptions, 'ours'>): Outcome<URL> {
  const refuse = (code: 'BAD_INPUT' | 'UNAUTHORIZED', message: string): Outcome<URL> => {
    return { ok: false, error: new SwarmError(code, message, { url }) };
  };
  const target = linkUrl(url, expected.kind);
  if (target === undefined) return refuse('BAD_INPUT', `invalid node URL "${url}": expected ws://host:port`);
  const isSecure = target.protocol === 'wss:';
  if (isSecure && credentials === undefined) {
    return refuse(
      'UNAUTHORIZED',
      `${url} requires TLS, but no certificate is available; join with a token from "raft-manager security token"`,
    );
  }
  if (!isSecure && credentials !== undefined && expected.kind === 'peer') {
    return refuse('UNAUTHORIZED', `${url} does not use TLS, but this swarm requires it; restart that node`);
  }
  return { ok: true, value: target };
}

function linkUrl(url: string, kind: LinkKind): URL | undefined {
  if (!URL.canParse(url)) return undefined;
  const target = new URL(LINK_PATHS[kind], url);
  return target.protocol === 'ws:' || target.protocol === 'wss:' ? target : undefined;
}

function errorOfStatus(status: number, url: string): SwarmError {
  if (status === 403)
    return new SwarmError('UNAUTHORIZED', `${url} rejected this host name; advertise the name on that node`, {
      status,
    });
  if (status === 503)
    return new SwarmError('BUSY', `${url} is not accepting more connections at the moment`, { status });
  return new SwarmError('NOT_RUNNING', `${url} is not a swarm node (HTTP ${status})`, { status });
}

/**
 * The number of unanswered pings that a link survives. After a pause of this process, the timer fires before pongs that
 * are already in the socket are read.
 */
const MISSED_PONGS = 2;

interface Contact {
  unanswered: number;
  isPinged: boolean;
}

/** All links share one timer, so that an idle process wakes once for all of them. */
const contacts = new Map<WebSocket, Contact>();
let timer: NodeJS.Timeout | undefined;

/** Pings until the link closes, and ends a link whose host vanished without TCP noticing. */
function keepAlive(socket: WebSocket): void {
  const contact: Contact = { unanswered: 0, isPinged: false };
  contacts.set(socket, contact);
  timer ??= setInterval(pingAll, KEEP_ALIVE_INTERVAL_MS);
  socket.on('ping', () => {
    contact.isPinged = true;
  });
  socket.on('pong', () => {
    contact.unanswered = 0;
  });
  socket.once('close', () => {
    contacts.delete(socket);
    if (contacts.size > 0) return;
    clearInterval(timer);
    timer = undefined;
  });
}

function pingAll(): void {
  for (const [socket, contact] of contacts) {
    // The other end's ping proves as much as its pong would, so one end does for both.
    if (contact.isPinged) {
      contact.isPinged = false;
      contact.unanswered = 0;
    } else if (contact.unanswered > MISSED_PONGS) {
      socket.terminate();
    } else {
      contact.unanswered += 1;
      socket.ping();
    }
  }
}
