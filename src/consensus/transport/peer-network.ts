import type { RawData, WebSocket } from 'ws';
import { invariant, SwarmError } from '#base/errors/errors.ts';
import type { NodeId } from '#base/values/ids.ts';
import { asBytes } from './bytes.ts';
import { closeWith } from './closing.ts';
import type { EstablishedLink } from './handshake.ts';
import { createInboundFilter, type InboundFilterOptions } from './inbound-filter.ts';
import { PeerLink, type PeerLinkOptions } from './peer-link.ts';
import type { Transport, TransportListener } from './port.ts';

interface PeerNetworkOptions
  extends Omit<PeerLinkOptions, 'peer' | 'onUp' | 'onDown'>,
    Omit<InboundFilterOptions, 'self'> {
  readonly onPeerUrl?: (peer: NodeId, url: string) => void;
}

export type PeerNetwork = ReturnType<typeof createPeerNetwork>;

interface Pair {
  readonly outbound: PeerLink;
  /** The link that the peer dialled. */
  inbound: WebSocket | undefined;
  /** The previous inbound link. The peer closes it once everything sent on it has arrived. */
  retiring: WebSocket | undefined;
  /** `onLinkOpened` was called, and `onLinkClosed` not yet. */
  announced: boolean;
}

const REMOVED = new SwarmError('UNKNOWN_NODE', 'no longer a peer');
const REPLACED = new SwarmError('STOPPED', 'replaced by a newer connection from the same node');
const STOPPING = new SwarmError('STOPPED', 'this node is stopping');

/** All peers of one node. Each pair has two one-way links; both must be up before the peer is reported as connected. */
export function createPeerNetwork(options: PeerNetworkOptions) {
  const { ours } = options;
  const filter = createInboundFilter({ ...options, self: ours.nodeId });
  const pairs = new Map<NodeId, Pair>();
  let listener: TransportListener | undefined;

  const opened = (peer: NodeId, pair: Pair): void => {
    if (pair.announced) return;
    pair.announced = true;
    listener?.onLinkOpened(peer);
  };
  const closed = (peer: NodeId, pair: Pair): void => {
    if (!pair.announced) return;
    pair.announced = false;
    listener?.onLinkClosed(peer);
  };

  const addPair = (peer: NodeId): void => {
    const events = { onUp: () => opened(peer, pair), onDown: () => closed(peer, pair) };
    const outbound = new PeerLink({ ...options, ...events, peer });
    const pair: Pair = { outbound, inbound: undefined, retiring: undefined, announced: false };
    pairs.set(peer, pair);
  };
  const receive = (from: NodeId, { socket, sequences }: EstablishedLink, data: Uint8Array): void => {
    // A replaced or closed link may still deliver what was in its buffer.
    const pair = pairs.get(from);
    if (pair === undefined || (pair.inbound !== socket && pair.retiring !== socket)) return;
    const read = filter.read(from, data, sequences.incoming);
    if (read.ok) return listener?.onMessages(from, read.value);
    closeWith(socket, read.error);
    inboundGone(from, socket);
  };
  const inboundGone = (peer: NodeId, socket: WebSocket): void => {
    const pair = pairs.get(peer);
    if (pair?.retiring === socket) pair.retiring = undefined;
    if (pair?.inbound !== socket) return;
    pair.inbound = undefined;
    closed(peer, pair);
  };

  const transport: Transport = {
    start(given) {
      invariant(listener === undefined, 'the transport is already started');
      listener = given;
    },
    setPeers(peers) {
      const wanted = new Set(peers.filter((peer) => peer !== ours.nodeId));
      for (const [peer, pair] of [...pairs]) {
        if (wanted.has(peer)) continue;
        pairs.delete(peer);
        closePair(pair, REMOVED);
        closed(peer, pair);
      }
      for (const peer of wanted) if (!pairs.has(peer)) addPair(peer);
    },
    send(to, messages) {
      pairs.get(to)?.outbound.send(messages);
    },
    async close() {
      listener = undefined;
      const all = [...pairs.values()];
      pairs.clear();
      await Promise.all(all.map((pair) => closePair(pair, STOPPING)));
    },
  };

  return {
    transport,
    /** True from `start` until `close`; the peers are unknown outside that time. */
    get isUp(): boolean {
      return listener !== undefined;
    },
    /** Asks the node whether to add an unknown peer. */
    isPeer: (id: NodeId) => pairs.has(id) || (listener?.onUnknownPeer?.(id) === true && pairs.has(id)),
    banOf: filter.banOf,
    /** Takes over a link that a peer dialled. */
    accept(link: EstablishedLink): void {
      const { socket, hello } = link;
      const peer = hello.nodeId;
      const pair = pairs.get(peer);
      invariant(pair !== undefined, 'a peer that completed the handshake must have passed isPeer');
      if (replaceInbound(pair, { socket, hello })) closed(peer, pair);
      socket.on('message', (data: RawData) => receive(peer, link, asBytes(data)));
      socket.on('close', () => inboundGone(peer, socket));
      if (hello.url !== undefined) options.onPeerUrl?.(peer, hello.url);
      pair.outbound.reconnectNow(hello.nonce);
      // The outbound link is still up, but messages from the peer may have been lost meanwhile.
      if (pair.outbound.isUp) opened(peer, pair);
    },
    ...linksOf(pairs),
  };
}

async function closePair({ outbound, inbound, retiring }: Pair, reason: SwarmError): Promise<void> {
  const outboundGone = outbound.close(reason);
  for (const socket of [inbound, retiring]) if (socket !== undefined) await closeWith(socket, reason);
  await outboundGone;
}

/** Replaces the peer's inbound link. True if messages may be lost, false if the old link was renewed gracefully. */
function replaceInbound(pair: Pair, { socket, hello }: Pick<EstablishedLink, 'socket' | 'hello'>): boolean {
  const old = pair.inbound;
  pair.inbound = socket;
  if (old === undefined) return false;
  if (hello.renewal === true) pair.retiring = old;
  else closeWith(old, REPLACED);
  return hello.renewal !== true;
}

function linksOf(pairs: ReadonlyMap<NodeId, Pair>) {
  return {
    /** Trust has changed: closes links whose certificates are refused now. */
    recheck(): void {
      for (const { outbound } of pairs.values()) outbound.recheck();
    },
    /** Reconnects to all peers, or to `peers`, with current certificates: one at a time, and without an interruption. */
    async renewLinks(peers?: readonly string[]): Promise<void> {
      for (const [peer, { outbound }] of [...pairs]) {
        if (peers === undefined || peers.includes(peer)) await outbound.renew();
      }
    },
    dialled: () =>
      [...pairs].flatMap(([peer, { outbound }]) => (outbound.link ? [[peer, outbound.link] as const] : [])),
  };
}
