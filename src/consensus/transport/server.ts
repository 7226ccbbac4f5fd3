import type { IncomingMessage, Server } from 'node:http';
import { type AddressInfo, createServer, type Server as Listener } from 'node:net';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_CONNECTIONS } from '#base/limits/connections.ts';
import { MAX_LINK_BUFFERED_BYTES } from '#base/limits/log.ts';
import type { Ballot, Misconduct } from '#base/protocol/message.ts';
import type { NodeId } from '#base/values/ids.ts';
import { addressesOf, authorityOf, canBeLost, FALLBACK_HOST } from './address.ts';
import type { ClientConnection, ClientHandlers } from './client-connection.ts';
import { createConnectionAcceptor } from './connection-acceptor.ts';
import {
  createAddressLimits,
  createConnectionGate,
  createPendingConnections,
  guardConnections,
} from './connection-limits.ts';
import type { DialledLink } from './handshake.ts';
import { type Identity, sameSecret } from './hello.ts';
import { createGuard, serveHttp } from './http.ts';
import { createPeerNetwork } from './peer-network.ts';
import type { HttpText, LinkCredentials, LinkReport, LinkRole, LinkSecurity } from './port.ts';
import { createPort, fingerprintOf, onFailedHandshake, updateCertificate } from './tls.ts';

export interface TransportServerOptions {
  readonly identity: Identity;
  /** The address or name to listen on. */
  readonly host: string;
  /** 0: the system chooses. */
  readonly port: number;
  /**
   * Names or addresses under which this server is dialled besides `host`, with a port where it differs from the one
   * listened on. The first one becomes `url`. Requests to any other name are refused.
   */
  readonly advertised?: readonly string[];
  /** Default: no TLS, and the shared secret makes a member. */
  readonly security?: LinkSecurity;
  /** Credentials for dialling peers; asked before each attempt. */
  readonly credentials?: () => LinkCredentials | undefined;
  /** The peer's current URL (`ws://host:port`); asked before each attempt. */
  readonly resolve: (peer: NodeId) => Promise<string | undefined>;
  /** An authenticated peer has connected, and named its own URL. Called before that peer is dialled back. */
  readonly onPeerUrl?: (peer: NodeId, url: string) => void;
  /** Returns a random number in [0, 1), which spreads reconnects. */
  readonly random: () => number;
  /** Called once per accepted client, before its first request is read. */
  readonly onClient: (connection: ClientConnection) => ClientHandlers;
  /** The answer of `GET /health`. Small and without secrets, since no token is asked for. */
  readonly health: () => Readonly<Record<string, unknown>>;
  /** The answer of `GET /metrics`, for clients that may read. Default: there are none. */
  readonly metrics?: () => Promise<HttpText>;
  /** The answer of `GET /status`, likewise, for a client with this role. */
  readonly status?: (role: LinkRole) => Promise<object>;
  /** Refused connections, malformed frames, failed attempts, for the operator's log; each once a minute at most. */
  readonly onTrouble: (error: SwarmError) => void;
  /** A violation of the protocol; called each time. */
  readonly onMisconduct?: (misconduct: Misconduct) => void;
  /** An authenticated peer reported that this node's certificate was revoked; called each time. */
  readonly onRevoked?: (error: SwarmError) => void;
  /** Votes seen in the messages of peers. */
  readonly onBallot?: (ballot: Ballot) => void;
  /** Default `MAX_LINK_BUFFERED_BYTES`. */
  readonly maxBufferedBytes?: number;
}

export type TransportServer = Awaited<ReturnType<typeof openTransportServer>>;

const HEADERS_TIMEOUT_MS = 5_000;
const REQUEST_TIMEOUT_MS = 10_000;
const TIMEOUT_CHECK_INTERVAL_MS = 2_500;
const MAX_HEADER_BYTES = 8 * 1024;
const HTTP_OPTIONS = {
  headersTimeout: HEADERS_TIMEOUT_MS,
  requestTimeout: REQUEST_TIMEOUT_MS,
  connectionsCheckingInterval: TIMEOUT_CHECK_INTERVAL_MS,
  maxHeaderSize: MAX_HEADER_BYTES,
} as const;

/**
 * Opens the one port of a process: `/raft` for peers, `/client` for clients, `GET /health`, `/metrics` and `/status`.
 *
 * @throws SwarmError `PORT_IN_USE`; `BAD_INPUT` for invalid addresses.
 */
export async function openTransportServer(options: TransportServerOptions) {
  const { identity, host, advertised = [], maxBufferedBytes = MAX_LINK_BUFFERED_BYTES } = options;
  const { onBallot = () => undefined, onMisconduct = () => undefined } = options;
  const onTrouble = throttleErrors(options.onTrouble, () => performance.now());
  const addresses = addressesOf(host, advertised);
  const { security = sharedSecret(identity) } = options;
  const http = createPort(HTTP_OPTIONS, security);
  http.maxConnections = MAX_CONNECTIONS;
  const port = await listen(http, options);

  const scheme = security.tls === undefined ? 'http' : 'https';
  const url = `${security.tls === undefined ? 'ws' : 'wss'}://${authorityOf(addresses[0], port)}`;
  const guard = createGuard({ addresses, port, scheme });
  const onFlood = (address: string, detail: string): void =>
    onMisconduct({ kind: 'flood', subject: `address ${address}`, detail });
  const limits = createAddressLimits({ now: () => performance.now(), onFlood });
  const pending = createPendingConnections((address) => onFlood(address, 'too many connections from one address'));
  const gate = createConnectionGate({ limits, pending, isSecured: security.tls !== undefined });
  const callbacks = { maxBufferedBytes, onBallot, onMisconduct, onTrouble };
  const network = createPeerNetwork({ ...options, ...callbacks, ours: { ...identity, url } });
  const admission = { guard, network, pending, limits, checkRequest: gate.checkRequest };
  const acceptor = createConnectionAcceptor({ ...options, ...callbacks, ...admission, security });
  guardConnections(http, gate.admit);
  const { health, metrics = noPage } = options;
  const checkRequest = ({ socket }: IncomingMessage): string | undefined => gate.checkRequest(socket);
  const { authenticate } = acceptor;
  serveHttp(http, { authenticate, guard, health, metrics, checkRequest, status: asJson(options.status ?? noPage) });
  http.on('upgrade', acceptor.upgrade);
  onFailedHandshake(http, acceptor.onTlsFailure);
  http.on('error', (cause: Error) => onTrouble(new SwarmError('NOT_RUNNING', `server socket error: ${cause.message}`)));
  const fallback = canBeLost(host) ? listenOnLoopback(http, port) : undefined;

  return {
    port,
    /** `ws://host:port`, or `wss:` with TLS: the URL for peers and clients on any machine. */
    url,
    /** Closing it leaves the clients connected; closing the server closes it too. */
    transport: network.transport,
    /** The certificate or the trusted identities have changed: closes links that would be refused now. */
    recheck(): void {
      updateCertificate(http, security);
      acceptor.recheck();
      network.recheck();
    },
    renewLinks: network.renewLinks,
    links: (): readonly LinkReport[] => [...network.dialled().map(reportOf), ...acceptor.links()],
    /** Closes every link with a reason and frees the port. */
    async close(): Promise<void> {
      fallback?.close();
      const portFree = new Promise((resolve) => http.close(resolve));
      await Promise.all([network.transport.close(), acceptor.close()]);
      http.closeAllConnections();
      // Idle connections that have sent no request are not known to the HTTP server.
      pending.destroyAll();
      await portFree;
    },
  };
}

async function noPage(): Promise<never> {
  throw new SwarmError('NOT_RUNNING', 'this process does not serve this endpoint');
}

function asJson(page: (role: LinkRole) => Promise<object>): (role: LinkRole) => Promise<HttpText> {
  return async (role) => ({ contentType: 'application/json', text: `${JSON.stringify(await page(role))}\n` });
}

/** The default: the shared secret is all that is checked. */
function sharedSecret({ nodeId, token }: Identity): LinkSecurity {
  const error = new SwarmError('UNAUTHORIZED', `${nodeId} rejected the token`);
  return {
    tls: undefined,
    authorize: (claim) => (sameSecret(claim.token, token) ? { ok: true, value: 'member' } : { ok: false, error }),
  };
}

function reportOf([peer, { certificate, cipher }]: readonly [string, DialledLink]): LinkReport {
  return { peer, direction: 'out', cipher: cipher ?? null, certificate: fingerprintOf(certificate) };
}

function listen(http: Server, { host, port }: { readonly host: string; readonly port: number }): Promise<number> {
  return new Promise((resolve, reject) => {
    const onError = (cause: NodeJS.ErrnoException): void => reject(listenError(cause, { host, port }));
    http.once('error', onError);
    http.listen({ host, port }, () => {
      http.off('error', onError);
      resolve((http.address() as AddressInfo).port);
    });
  });
}

/** Serves the same port on loopback, where the processes of this machine meet once it has lost its address. */
function listenOnLoopback(http: Server, port: number): Listener {
  const listener = createServer({ noDelay: true }, (socket) => http.emit('connection', socket));
  listener.maxConnections = MAX_CONNECTIONS;
  // Another program may have that port on loopback. The node works without it for as long as it has its address.
  return listener.on('error', () => undefined).listen({ host: FALLBACK_HOST, port });
}

function listenError(cause: NodeJS.ErrnoException, at: { readonly host: string; readonly port: number }): Error {
  const { host, port } = at;
  if (cause.code === 'EADDRINUSE') {
    const message = `port ${port} on ${host} is in use; stop the process that is using it, or choose another port (0 selects a free port)`;
    return new SwarmError('PORT_IN_USE', message, { host, port });
  }
  return new SwarmError('BAD_INPUT', `cannot listen on ${host}:${port}: ${cause.message}`, { host, port });
}

const REPEAT_AFTER_MS = 60_000;

/** Bounds memory and log lines when a sender provokes ever new errors. */
const MAX_REMEMBERED_ERRORS = 256;

/**
 * Reports an error when it is new, and then once a minute while it repeats: an absent peer is dialled every second,
 * which would flood the log. `now` in milliseconds.
 */
export function throttleErrors(report: (error: SwarmError) => void, now: () => number): (error: SwarmError) => void {
  /** When each error was reported, by its code and message, oldest first. */
  const reportedAt = new Map<string, number>();
  const forgetBefore = (time: number): void => {
    for (const [text, at] of reportedAt) {
      if (at > time) return;
      reportedAt.delete(text);
    }
  };
  return (error) => {
    const time = now();
    forgetBefore(time - REPEAT_AFTER_MS);
    const text = `${error.code} ${error.message}`;
    if (reportedAt.has(text) || reportedAt.size >= MAX_REMEMBERED_ERRORS) return;
    reportedAt.set(text, time);
    report(error);
  };
}
