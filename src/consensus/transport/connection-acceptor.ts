import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { type WebSocket, WebSocketServer } from 'ws';
import { type ErrorCode, type Outcome, SwarmError } from '#base/errors/errors.ts';
import { MAX_CLIENT_LINKS, MAX_HELLO_BYTES } from '#base/limits/connections.ts';
import type { Misconduct } from '#base/protocol/message.ts';
import type { NodeId } from '#base/values/ids.ts';
import { otherMachine, remoteAddressOf } from './address.ts';
import { type ClientConnectionOptions, serveClient } from './client-connection.ts';
import { closeWith } from './closing.ts';
import type { AddressLimits, PendingConnections } from './connection-limits.ts';
import { acceptHandshake, type EstablishedLink, LINK_PATHS, SOCKET_OPTIONS } from './handshake.ts';
import type { Expected, Hello, Identity, LinkKind } from './hello.ts';
import { type Guard, refuseUpgrade } from './http.ts';
import { createLinkRegistry } from './link-registry.ts';
import type { PeerNetwork } from './peer-network.ts';
import { bearerToken, type Claim, type LinkRole, type LinkSecurity } from './port.ts';
import { type PeerCredentials, peerCredentialsOf } from './tls.ts';

interface ConnectionAcceptorOptions extends Omit<ClientConnectionOptions, 'link' | 'role' | 'onFault'> {
  readonly identity: Identity;
  readonly guard: Guard;
  readonly network: PeerNetwork;
  readonly security: LinkSecurity;
  readonly pending: PendingConnections;
  readonly limits: Pick<AddressLimits, 'countRefusedHello'>;
  /** Why a request on this connection is refused; undefined: it is accepted. */
  readonly checkRequest: (connection: IncomingMessage['socket']) => string | undefined;
  readonly onMisconduct: (misconduct: Misconduct) => void;
}

/** A hello and its frame header. */
const MAX_BYTES_BEFORE_HELLO = MAX_HELLO_BYTES + 16;
/** Refusals that count against the sender's address: its hello did not come from a member or client of this swarm. */
const OUTSIDER_ERRORS: ReadonlySet<ErrorCode> = new Set([
  'MALFORMED',
  'REVOKED',
  'TIMEOUT',
  'UNAUTHORIZED',
  'WRONG_CLUSTER',
]);

/** A link whose hello has not arrived. */
interface PendingLink {
  readonly kind: LinkKind;
  readonly connection: IncomingMessage['socket'];
  /** Lifts the limit on received bytes. */
  readonly release: () => void;
  readonly presented: PeerCredentials;
}

const STOPPING = new SwarmError('STOPPED', 'this node is stopping');
const FULL = new SwarmError('BUSY', 'too many client connections; try another node');

/** Accepts WebSocket upgrades: checks the request, reads the hello, hands the link to the peers or the clients. */
export function createConnectionAcceptor(options: ConnectionAcceptorOptions) {
  const { identity, guard, network, security, pending, limits, onTrouble, onMisconduct } = options;
  const sockets = new WebSocketServer({ ...SOCKET_OPTIONS, noServer: true, clientTracking: false });
  const handshaking = new Set<WebSocket>();
  const clients = createClientPool(options);
  const expectations = expectationsOf(options);
  let isOpen = true;

  /** Refusals while this node starts or stops are expected, and the sender dials again. */
  const report = (error: SwarmError): void => {
    if (network.isUp) onTrouble(error);
  };
  const registry = createLinkRegistry(security, report);
  /** Members and clients that are refused for another reason do not count as outsiders. */
  const countRefusal = (error: SwarmError, from: string | undefined): void => {
    report(error);
    if (!OUTSIDER_ERRORS.has(error.code)) return;
    const address = remoteAddressOf(from);
    limits.countRefusedHello(address);
    onMisconduct({ kind: 'refused-hello', subject: `address ${address}`, detail: error.message });
  };
  const acceptLink = (socket: WebSocket, { kind, connection, release, presented }: PendingLink): void => {
    handshaking.add(socket);
    // Read now: a closed socket has no address.
    const { remoteAddress, remotePort } = connection;
    let role: LinkRole = 'newcomer';
    const authenticate = (hello: Hello): SwarmError | undefined => {
      const verdict = security.authorize(claimOf(hello, kind, presented));
      if (!verdict.ok) return verdict.error;
      role = verdict.value;
      return undefined;
    };
    const expected = { ...expectations[kind], authenticate, host: otherMachine(remoteAddress) };
    acceptHandshake(socket, { ours: identity, expected }, (outcome) => {
      release();
      handshaking.delete(socket);
      if (!outcome.ok) return countRefusal(outcome.error, remoteAddress);
      const { hello } = outcome.value;
      pending.markGreeted({ remoteAddress, remotePort });
      // A newcomer's token is used up by its first request, so a recheck would close its link too early.
      if (role !== 'newcomer') registry.add(socket, claimOf(hello, kind, presented), presented.cipher);
      if (kind === 'peer') network.accept(outcome.value);
      else clients.admit(outcome.value, role, remoteAddress);
    });
  };
  sockets.on('wsClientError', (error, socket) => refuseUpgrade(socket, 400, error.message));

  return {
    upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
      const tooMany = options.checkRequest(request.socket);
      if (tooMany !== undefined) return refuseUpgrade(socket, 503, tooMany);
      const verdict = guard(request);
      if (verdict.kind === 'refused') return refuseUpgrade(socket, 403, verdict.reason);
      const kind = kindOf(verdict.path);
      if (kind === undefined) return refuseUpgrade(socket, 404, 'unknown path; expected /raft or /client');
      if (!isOpen) return refuseUpgrade(socket, 503, 'this node is stopping');
      const release = limitBytes(socket, MAX_BYTES_BEFORE_HELLO);
      const link = { kind, connection: request.socket, release, presented: peerCredentialsOf(request.socket) };
      sockets.handleUpgrade(request, socket, head, (opened) => acceptLink(opened, link));
    },
    authenticate: authenticator(options, countRefusal),
    /** A TLS handshake failed; counts as a refused hello. */
    onTlsFailure(cause: Error, from: string | undefined): void {
      const error = new SwarmError('MALFORMED', `TLS handshake failed: ${cause.message}`);
      if (isPortProbe(cause)) onTrouble(error);
      else countRefusal(error, from);
    },
    /** Trust has changed: closes every link that would be refused now. */
    recheck: registry.recheck,
    /** The links that were dialled from other processes. */
    links: registry.links,
    /** Refuses new links and closes all but those of peers. */
    async close(): Promise<void> {
      isOpen = false;
      await Promise.all([...handshaking, ...clients.sockets].map((socket) => closeWith(socket, STOPPING)));
    },
  };
}

/** The role of a plain HTTP request, by its certificate or the token of its `authorization` header. */
function authenticator(
  { identity: { clusterId, nodeId }, security }: ConnectionAcceptorOptions,
  onRefused: (error: SwarmError, from: string | undefined) => void,
): (request: IncomingMessage) => Outcome<LinkRole> {
  return ({ headers, socket }) => {
    const token = bearerToken(headers.authorization);
    const { certificate, isLocal } = peerCredentialsOf(socket);
    const verdict = security.authorize({ kind: 'client', clusterId, nodeId, token, certificate, isLocal });
    if (!verdict.ok) onRefused(verdict.error, socket.remoteAddress);
    return verdict;
  };
}

/** The open client connections, limited to `MAX_CLIENT_LINKS`. */
function createClientPool(options: ConnectionAcceptorOptions) {
  const { onMisconduct } = options;
  const sockets = new Set<WebSocket>();
  return {
    sockets,
    /** Serves an authenticated client, or closes its connection when the pool is full. */
    admit(link: EstablishedLink, role: LinkRole, from: string | undefined): void {
      const { socket } = link;
      if (sockets.size >= MAX_CLIENT_LINKS) {
        closeWith(socket, FULL);
        return;
      }
      sockets.add(socket);
      socket.once('close', () => sockets.delete(socket));
      const { nodeId } = link.hello;
      const subject = `address ${remoteAddressOf(from)}`;
      serveClient({
        ...options,
        link,
        role,
        onFault: (fault, { message }) => onMisconduct({ kind: fault, subject, detail: `client ${nodeId}: ${message}` }),
      });
    },
  };
}

function expectationsOf({
  identity: { nodeId },
  network,
}: ConnectionAcceptorOptions): Readonly<Record<LinkKind, Expected>> {
  const objection = (id: NodeId): string | undefined => {
    if (!network.isUp) return `${nodeId} is starting or stopping`;
    if (network.isPeer(id)) return network.banOf(id);
    return `${nodeId} does not recognize member ${id}: it was removed or has not joined yet`;
  };
  return {
    peer: { kind: 'peer', objection },
    client: { kind: 'client', objection: () => undefined },
  };
}

/** The connection was closed before anything was sent, as port scans and readiness probes do. */
function isPortProbe(cause: Error): boolean {
  return 'code' in cause && cause.code === 'ECONNRESET';
}

function claimOf({ clusterId, nodeId, token }: Hello, kind: LinkKind, presented: PeerCredentials): Claim {
  return { kind, clusterId, nodeId, token, certificate: presented.certificate, isLocal: presented.isLocal };
}

function kindOf(path: string): LinkKind | undefined {
  if (path === LINK_PATHS.peer) return 'peer';
  return path === LINK_PATHS.client ? 'client' : undefined;
}

/**
 * Destroys `socket` when it sends more than `limit` bytes before the returned function is called. Otherwise ws would
 * buffer a whole frame of `maxPayload` for an unauthenticated sender.
 */
function limitBytes(socket: Duplex, limit: number): () => void {
  let received = 0;
  const onData = (chunk: Buffer): void => {
    received += chunk.length;
    if (received > limit) socket.destroy();
  };
  socket.on('data', onData);
  return () => socket.off('data', onData);
}
