import type { Message } from '#base/protocol/message.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import { decodeMessages, encodeMessages } from '#consensus/transport/message-codec.ts';
import type { Transport, TransportListener } from '#consensus/transport/port.ts';
import type { Chance } from '../../support/simulation/chance.ts';
import type { VirtualTime } from '../../support/simulation/virtual-time.ts';
import { Link } from './link.ts';

/** What the network does to all frames, apart from the faults of one link. */
export interface NetworkConditions {
  readonly latency: { readonly min: Millis; readonly max: Millis };
  /** Shares of frames that are lost, duplicated and reordered. */
  readonly drop: number;
  readonly duplicate: number;
  readonly reorder: number;
  /** Share of frames that are delayed by `delayMs`. */
  readonly delay: number;
  readonly delayMs: Millis;
}

export const CALM: NetworkConditions = {
  latency: { min: 1, max: 3 },
  drop: 0,
  duplicate: 0,
  reorder: 0,
  delay: 0,
  delayMs: 0,
};

export interface NetworkOptions {
  readonly time: VirtualTime;
  readonly chance: Chance;
  /** `wire`: through the real codec, as over a socket. */
  readonly encoding: 'wire' | 'objects';
  /** Called with every frame when it is sent. */
  readonly onSend: (messages: readonly Message[]) => void;
  readonly onDeliver: (messages: readonly Message[]) => void;
  /** Changes frames in transit, to prove that the checks detect it. */
  readonly forge: ((message: Message) => Message) | undefined;
}

const RECONNECT_EVERY_MS = 400;

/** One direction between two nodes. */
interface Way {
  isBlocked: boolean;
  /** Frames that are held back. */
  clogged: Frame[] | undefined;
  lastArrival: Millis;
}

interface Member {
  readonly id: NodeId;
  listener: TransportListener | undefined;
  peers: ReadonlySet<NodeId>;
  isAlive: boolean;
}

interface Frame {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly epoch: number;
  readonly receiver: Member;
  readonly content: Uint8Array | readonly Message[];
}

/**
 * Links between simulated processes. A frame arrives only in the connection and the process that it was sent to, as
 * over a socket; within one, frames may be lost, duplicated and reordered.
 */
export class SimulatedNetwork {
  conditions: NetworkConditions = CALM;
  readonly #options: NetworkOptions;
  readonly #members = new Map<NodeId, Member>();
  /** By the lower id and the higher one. */
  readonly #links = new Map<NodeId, Map<NodeId, Link>>();
  readonly #ways = new Map<NodeId, Map<NodeId, Way>>();

  constructor(options: NetworkOptions) {
    this.#options = options;
  }

  /** Creates the transport of a new process called `id`. */
  join(id: NodeId): Transport {
    const member: Member = { id, listener: undefined, peers: new Set(), isAlive: true };
    this.#members.set(id, member);
    return {
      start: (listener) => {
        member.listener = listener;
      },
      setPeers: (peers) => {
        const before = member.peers;
        member.peers = new Set(peers);
        for (const peer of before) if (!member.peers.has(peer)) this.#link(id, peer).close();
        for (const peer of peers) this.#link(id, peer).reconsider();
        for (const peer of peers) if (!before.has(peer)) this.#knock(member, peer);
      },
      send: (to, messages) => this.#send(member, to, messages),
      close: async () => this.#remove(member),
    };
  }

  /** Tries to open refused links again. */
  #knock(member: Member, peer: NodeId): void {
    const { time } = this.#options;
    const run = (): void => {
      if (!member.isAlive || !member.peers.has(peer)) return;
      this.#link(member.id, peer).reconsider();
      this.#knock(member, peer);
    };
    time.schedule({ at: time.now + RECONNECT_EVERY_MS, owner: undefined, run });
  }

  /** The process has ended; the kernels of its peers notice. */
  crash(id: NodeId): void {
    const member = this.#members.get(id);
    if (member !== undefined) this.#remove(member);
  }

  /** Drops all frames from `from` to `to` until `unblock`. The link stays open. */
  block(from: NodeId, to: NodeId): void {
    this.#way(from, to).isBlocked = true;
  }

  unblock(from: NodeId, to: NodeId): void {
    const way = this.#way(from, to);
    if (!way.isBlocked) return;
    way.isBlocked = false;
    if (this.isPassable(to, from)) this.#link(from, to).onPassable();
  }

  /** Holds all frames from `from` to `to` until `unclog` delivers them at once. */
  clog(from: NodeId, to: NodeId): void {
    this.#way(from, to).clogged ??= [];
  }

  unclog(from: NodeId, to: NodeId): void {
    const way = this.#way(from, to);
    const held = way.clogged ?? [];
    way.clogged = undefined;
    for (const frame of held) this.#dispatch(frame);
  }

  /** Resets the connection of two nodes; they reconnect when they can. */
  closeLink(left: NodeId, right: NodeId): void {
    this.#link(left, right).close();
  }

  /** A paused process resumes. */
  onResumed(id: NodeId): void {
    for (const peer of this.#members.keys()) if (peer !== id) this.#link(id, peer).reconsider();
  }

  #remove(member: Member): void {
    if (!member.isAlive) return;
    member.isAlive = false;
    member.listener = undefined;
    if (this.#members.get(member.id) === member) this.#members.delete(member.id);
    for (const peer of member.peers) this.#link(member.id, peer).close();
  }

  #send(member: Member, to: NodeId, messages: readonly Message[]): void {
    if (!member.isAlive) return;
    this.#options.onSend(messages);
    const link = this.#link(member.id, to);
    const receiver = this.#members.get(to);
    if (receiver === undefined || !link.isOpenAt(member.id)) return;
    const { forge, encoding, chance } = this.#options;
    const forged = forge === undefined ? messages : messages.map(forge);
    const content = encoding === 'wire' ? encodeMessages(forged, 0) : forged;
    const frame = { from: member.id, to, epoch: link.epoch, receiver, content };
    if (!this.isPassable(member.id, to) || chance.happens(this.conditions.drop)) return;
    this.#dispatch(frame);
    // Commands rely on a link that delivers at most once; Raft's own messages must tolerate duplicates.
    if (!messages.some(carriesCommands) && chance.happens(this.conditions.duplicate)) this.#dispatch(frame);
  }

  #dispatch(frame: Frame): void {
    const way = this.#way(frame.from, frame.to);
    if (way.clogged !== undefined) {
      way.clogged.push(frame);
      return;
    }
    const { time } = this.#options;
    time.schedule({ at: this.#arrival(way), owner: frame.to, run: () => this.#deliver(frame) });
  }

  /** Arrival time of a frame sent now: after earlier frames, unless it overtakes them. */
  #arrival(way: Way): Millis {
    const { chance, time } = this.#options;
    const { latency, reorder, delay, delayMs } = this.conditions;
    const spike = chance.happens(delay) ? chance.integer(0, delayMs) : 0;
    const earliest = time.now + chance.integer(latency.min, latency.max) + spike;
    if (chance.happens(reorder)) return earliest;
    way.lastArrival = Math.max(earliest, way.lastArrival);
    return way.lastArrival;
  }

  #way(from: NodeId, to: NodeId): Way {
    const ways = this.#ways.get(from) ?? new Map<NodeId, Way>();
    const way = ways.get(to) ?? { isBlocked: false, clogged: undefined, lastArrival: 0 };
    if (!ways.has(to)) this.#ways.set(from, ways.set(to, way));
    return way;
  }

  #deliver({ from, to, epoch, receiver, content }: Frame): void {
    const link = this.#link(from, to);
    if (!receiver.isAlive || epoch !== link.epoch || !link.isOpenAt(to)) return;
    const messages = content instanceof Uint8Array ? decode(content, from, to) : content;
    this.#options.onDeliver(messages);
    receiver.listener?.onMessages(from, messages);
  }

  #link(left: NodeId, right: NodeId): Link {
    const ends = left < right ? ([left, right] as const) : ([right, left] as const);
    const links = this.#links.get(ends[0]) ?? new Map<NodeId, Link>();
    const known = links.get(ends[1]);
    if (known !== undefined) return known;
    const { time, chance } = this.#options;
    const link = new Link(
      {
        time,
        endpoint: (id, peer) => this.#endpoint(id, peer),
        isPassable: (from, to) => this.isPassable(from, to),
        delay: () => chance.integer(this.conditions.latency.min, this.conditions.latency.max),
      },
      ends,
    );
    this.#links.set(ends[0], links.set(ends[1], link));
    return link;
  }

  #endpoint(id: NodeId, peer: NodeId) {
    const member = this.#members.get(id);
    if (member?.listener === undefined) return undefined;
    if (!member.peers.has(peer)) {
      // The other end tries to connect; a node that this one does not want either gets no link.
      const isWanted = this.#members.get(peer)?.peers.has(id) === true;
      if (!isWanted || member.listener.onUnknownPeer?.(peer) !== true) return undefined;
    }
    return {
      id,
      isAlive: () => member.isAlive,
      onOpened: (other: NodeId) => member.listener?.onLinkOpened(other),
      onClosed: (other: NodeId) => member.listener?.onLinkClosed(other),
    };
  }

  /** Whether `id` has an open link to `peer`. */
  isLinked(id: NodeId, peer: NodeId): boolean {
    return this.#link(id, peer).isOpenAt(id);
  }

  /** Whether messages pass from `from` to `to`. */
  isPassable(from: NodeId, to: NodeId): boolean {
    return !this.#way(from, to).isBlocked;
  }
}

function carriesCommands(message: Message): boolean {
  return message.type === 'proposal-forward';
}

function decode(bytes: Uint8Array, from: NodeId, to: NodeId): readonly Message[] {
  const decoded = decodeMessages(bytes, { from, to }, 0);
  if (!decoded.ok) throw decoded.error;
  return decoded.value;
}
