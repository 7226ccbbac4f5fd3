import { encodeStateVector, mergeUpdates } from 'yjs';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_CRDT_FRAME_BYTES } from '#base/limits/documents.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import { AntiEntropy, CausalStability, type MergeDone } from './anti-entropy.ts';
import type { Presence } from './blackboard.ts';
import type { DocumentStore } from './document-store.ts';
import {
  type Done,
  encodePeer,
  gossipTargets,
  isRelayed,
  type NamedUpdate,
  NOTHING_KNOWN,
  type PeerRequest,
  Peers,
  type PeersOptions,
} from './peers.ts';

export interface GossipOptions extends PeersOptions {
  readonly documents: DocumentStore;
  readonly presence: Presence;
  /** Merges updates from another instance. `done` is called when they are on disk. */
  merge(updates: readonly NamedUpdate[], done: MergeDone): void;
  /** False while the log has a checkpoint that would restore a cleared document. */
  mayCollect(name: string): boolean;
  onTrouble(error: SwarmError): void;
}

/** Interval between comparisons, while documents change and while they do not. */
const COMPARE_EVERY_MS: Millis = 400;
const COMPARE_EVERY_QUIET_MS: Millis = 1_000;
/** The same while the instance is settled: a lost update is impossible then, and only presence is passed on. */
const COMPARE_EVERY_SETTLED_MS: Millis = 5_000;

/** Share of comparisons with any reachable peer, instead of a regular gossip target. */
const ANY_PEER_SHARE = 1 / 8;

/**
 * Tombstones that every member has are removed after this: longer than any request takes, so that no update from
 * before the clear is in flight.
 */
const COLLECT_AFTER_MS: Millis = 60_000;

/**
 * Synchronizes the documents of all instances, outside the Raft log. Updates are broadcast at once; periodic
 * comparisons of two instances find what was lost, and what was written during a partition. Has no sockets, disks or
 * clock of its own.
 */
export class Gossip {
  readonly peers: Peers;
  readonly #options: GossipOptions;
  readonly #stability = new CausalStability();
  readonly #broadcaster: UpdateBroadcaster;
  readonly #antiEntropy: AntiEntropy;
  /** The time since which every member has had the tombstone of a deleted document, by the document's name. */
  readonly #stableSince = new Map<string, Millis>();
  /** The sender of the updates that are being merged. */
  #source: { readonly from: NodeId; readonly relay: boolean } | undefined;
  /** Targets that had the same documents as this instance, since it or the swarm last changed. */
  readonly #equal = new Set<NodeId>();
  /** The next comparison is further off than usual, because this instance was settled. */
  #isResting = false;
  #cancelTick: (() => void) | undefined;
  #compareAt: Millis = 0;
  /** True during a tick, before `start` and after `stop`: the timer must not be set then. */
  #isTicking = true;

  constructor(options: GossipOptions) {
    this.#options = options;
    this.peers = new Peers({ ...options, onRetryChange: () => this.#schedule() });
    const parts = { ...options, peers: this.peers, stability: this.#stability };
    this.#broadcaster = new UpdateBroadcaster({ ...parts, onOverflow: (id) => this.#compare(id) });
    this.#antiEntropy = new AntiEntropy({
      ...parts,
      // A comparison found updates that the broadcast missed, so this instance relays them.
      merge: (updates, from, done) => this.#changeAs({ from, relay: true }, () => options.merge(updates, done)),
    });
  }

  start(): void {
    this.#broadcaster.start();
    this.#tick();
  }

  stop(): void {
    this.#broadcaster.stop();
    this.#isTicking = true;
    this.#cancelTick?.();
  }

  /** Called when the swarm's members changed. */
  onMembership(): void {
    const { members, presence } = this.#options;
    const all = members();
    presence.retainOnly(all);
    this.#stability.retainOnly(all);
    this.#broadcaster.retainOnly(all);
    this.#antiEntropy.retainOnly(all);
    this.peers.retainOnly(all);
    this.onActivity();
  }

  /** Called when the swarm is at work, so that presence soon shows that. */
  onActivity(): void {
    this.#equal.clear();
    if (!this.#isResting) return;
    this.#isResting = false;
    this.#compareWithin(COMPARE_EVERY_QUIET_MS);
  }

  /** Called after every change of a document, whatever its source. */
  onUpdate(name: string, update: Uint8Array): void {
    this.onActivity();
    if (this.#source?.relay === false) return;
    this.#broadcaster.add(name, update, this.#source?.from);
    this.#compareWithin(COMPARE_EVERY_MS);
  }

  /** Pushes everything that the instance lacks of these documents, as far as is known. */
  pushTo(id: NodeId, names: readonly string[], done: MergeDone): void {
    const gives = names.map((name) => {
      const vector = this.#stability.vectorOf(id, name);
      return [name, vector === undefined ? NOTHING_KNOWN : encodeStateVector(new Map(vector))] as const;
    });
    this.#antiEntropy.push(id, { left: gives }, done);
  }

  /** Fetches everything of a document that this instance lacks. */
  fetchFrom(id: NodeId, name: string, done: MergeDone): void {
    const vector = this.#options.documents.find(name)?.stateVector ?? NOTHING_KNOWN;
    this.#antiEntropy.fetch(id, { left: [[name, vector]] }, done);
  }

  /** Changes documents without a broadcast, for updates that every member receives otherwise. */
  withoutBroadcast(change: () => void): void {
    this.#changeAs({ from: this.#options.self, relay: false }, change);
  }

  handle(request: PeerRequest, done: Done): void {
    const from = request.from as NodeId;
    const { merge, self } = this.#options;
    const members = this.#options.members();
    if (!members.includes(from)) {
      const message = `member ${from} is unknown to ${self}: it was removed or has not joined yet`;
      return done({ ok: false, error: new SwarmError('UNKNOWN_NODE', message) });
    }
    this.peers.onContact(from);
    switch (request.kind) {
      case 'pull':
        return done({ ok: true, value: encodePeer(this.#antiEntropy.answerPull(request)) });
      case 'fetch':
        return done({ ok: true, value: encodePeer(this.#antiEntropy.answerFetch(request)) });
      case 'push':
        return this.#changeAs({ from, relay: isRelayed(members) }, () => {
          merge(request.updates, (taken) => {
            done(taken.ok ? { ok: true, value: encodePeer({ refused: [...taken.value] }) } : taken);
          });
        });
    }
  }

  #changeAs(source: { readonly from: NodeId; readonly relay: boolean }, change: () => void): void {
    this.#source = source;
    try {
      change();
    } finally {
      this.#source = undefined;
    }
  }

  #tick(): void {
    const { clock, presence, random } = this.#options;
    const now = clock.now();
    this.#isTicking = true;
    const due = this.peers.takeDueRetry();
    if (due !== undefined) this.#compare(due);
    if (now >= this.#compareAt) {
      presence.beat();
      this.#isResting = this.#isSettled;
      const everyMs = this.#isResting ? COMPARE_EVERY_SETTLED_MS : COMPARE_EVERY_QUIET_MS;
      this.#compareAt = now + everyMs * (0.75 + random() / 2);
      const chosen = this.#choose();
      if (chosen !== undefined) this.#compare(chosen);
      this.#collectTombstones();
    }
    this.#isTicking = false;
    this.#schedule();
  }

  /** Every member is in reach, and those that this instance sends to have the same documents. */
  get #isSettled(): boolean {
    const { others, reachable } = this.peers;
    const isWhole = this.#equal.size > 0 && reachable.length === others.length;
    return isWhole && gossipTargets(this.#options.self, reachable).every((id) => this.#equal.has(id));
  }

  /**
   * Usually a regular target, to which a link is open; sometimes any peer, so that state vectors of all members
   * become known.
   */
  #choose(): NodeId | undefined {
    const { random, self } = this.#options;
    const { reachable } = this.peers;
    const among = random() < ANY_PEER_SHARE ? reachable : gossipTargets(self, reachable);
    return among[Math.floor(random() * among.length)];
  }

  /** Sets the timer for the next comparison or retry, whichever comes first. */
  #schedule(): void {
    if (this.#isTicking) return;
    this.#cancelTick?.();
    const at = Math.min(this.#compareAt, this.peers.nextRetryAt);
    this.#cancelTick = this.#options.clock.setTimer(at, () => this.#tick());
  }

  #compare(id: NodeId): void {
    const { documents } = this.#options;
    const { root } = documents;
    this.#antiEntropy.syncWith(id, (isEqual) => {
      if (!isEqual) this.#compareWithin(COMPARE_EVERY_MS);
      else if (root === documents.root) this.#equal.add(id);
    });
  }

  #compareWithin(ms: Millis): void {
    const { clock, random } = this.#options;
    const soon = clock.now() + ms * (0.75 + random() / 2);
    if (soon >= this.#compareAt) return;
    this.#compareAt = soon;
    this.#schedule();
  }

  /** Removes the documents that were cleared, once every member has had the tombstone for long enough. */
  #collectTombstones(): void {
    const { clock, documents, mayCollect } = this.#options;
    for (const document of documents.all) {
      const { name } = document;
      if (!document.isDeleted || !this.#stability.isStable(document, this.peers.others)) {
        this.#stableSince.delete(name);
        continue;
      }
      const since = this.#stableSince.getOrInsertComputed(name, () => clock.now());
      if (clock.now() - since < COLLECT_AFTER_MS || !mayCollect(name)) continue;
      documents.forget(name);
      this.#stability.forget(name);
      this.#stableSince.delete(name);
    }
  }
}

interface BroadcasterOptions extends Pick<GossipOptions, 'self' | 'documents' | 'clock'> {
  readonly peers: Peers;
  /** The peer receives more slowly than documents change: a comparison has to find what it lacks. */
  onOverflow(id: NodeId): void;
}

/** Changes within this time are sent together. */
const BATCH_MS: Millis = 20;

/** Maximum number of a document's updates to merge, which takes quadratic time. More are sent as one difference. */
const MAX_MERGED = 32;

interface Change {
  readonly updates: Uint8Array[];
  /** The sender, if all updates are from one peer; they are not sent back to it. */
  from: NodeId | undefined;
}

interface Outbox {
  isPushing: boolean;
  queue: NamedUpdate[];
  bytes: number;
}

/** Sends changes to other instances at once. Queues nothing for unreachable peers. */
class UpdateBroadcaster {
  readonly #options: BroadcasterOptions;
  readonly #changes = new Map<string, Change>();
  readonly #outboxes = new Map<NodeId, Outbox>();
  /** State vectors of the documents when they were last sent. */
  readonly #sentVectors = new Map<string, Uint8Array>();
  #cancel: (() => void) | undefined;

  constructor(options: BroadcasterOptions) {
    this.#options = options;
  }

  /** Existing documents count as sent: comparisons transfer them. */
  start(): void {
    for (const { name, stateVector } of this.#options.documents.all) this.#sentVectors.set(name, stateVector);
  }

  stop(): void {
    this.#cancel?.();
  }

  add(name: string, update: Uint8Array, from: NodeId | undefined): void {
    const change = this.#changes.get(name);
    if (change === undefined) this.#changes.set(name, { updates: [update], from });
    else {
      change.updates.push(update);
      if (change.from !== from) change.from = undefined;
    }
    const { clock } = this.#options;
    this.#cancel ??= clock.setTimer(clock.now() + BATCH_MS, () => this.#broadcast());
  }

  retainOnly(members: readonly NodeId[]): void {
    for (const id of [...this.#outboxes.keys()]) if (!members.includes(id)) this.#outboxes.delete(id);
  }

  #broadcast(): void {
    this.#cancel = undefined;
    const { peers, self } = this.#options;
    const targets = gossipTargets(self, peers.reachable);
    for (const [name, change] of this.#changes) {
      const update = this.#updateOf(name, change);
      if (update === undefined) continue;
      for (const id of targets) if (id !== change.from) this.#enqueue(id, [name, update]);
    }
    this.#changes.clear();
    for (const id of targets) this.#push(id);
  }

  #updateOf(name: string, { updates }: Change): Uint8Array | undefined {
    const document = this.#options.documents.find(name);
    if (document === undefined) return undefined;
    const before = this.#sentVectors.get(name) ?? NOTHING_KNOWN;
    this.#sentVectors.set(name, document.stateVector);
    return updates.length <= MAX_MERGED ? mergeUpdates(updates) : document.updateSince(before);
  }

  #enqueue(id: NodeId, update: NamedUpdate): void {
    const outbox = this.#outboxOf(id);
    outbox.queue.push(update);
    outbox.bytes += update[1].length;
    if (outbox.bytes <= MAX_CRDT_FRAME_BYTES) return;
    empty(outbox);
    this.#options.onOverflow(id);
  }

  #push(id: NodeId): void {
    const outbox = this.#outboxOf(id);
    if (outbox.isPushing || outbox.queue.length === 0) return;
    const updates = empty(outbox);
    outbox.isPushing = true;
    const { peers, self } = this.#options;
    peers.ask(id, { kind: 'push', from: self, updates }, (outcome) => {
      outbox.isPushing = false;
      if (outcome.ok) this.#push(id);
      // A comparison finds the rest once the peer is reachable.
      else empty(outbox);
    });
  }

  #outboxOf(id: NodeId): Outbox {
    return this.#outboxes.getOrInsert(id, { isPushing: false, queue: [], bytes: 0 });
  }
}

function empty(outbox: Outbox): NamedUpdate[] {
  const updates = outbox.queue;
  outbox.queue = [];
  outbox.bytes = 0;
  return updates;
}
