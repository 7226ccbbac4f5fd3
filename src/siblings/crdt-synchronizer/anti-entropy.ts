import { decodeStateVector } from 'yjs';
import { type Outcome, SwarmError } from '#base/errors/errors.ts';
import { MAX_CRDT_FRAME_BYTES } from '#base/limits/documents.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import type { Presence } from './blackboard.ts';
import type { SharedDocument } from './document.ts';
import type { DocumentStore } from './document-store.ts';
import {
  type Fetched,
  type NamedUpdate,
  NOTHING_KNOWN,
  type PeerRequest,
  type Peers,
  type PeersOptions,
  type Pulled,
  parseFetched,
  parsePulled,
  parsePushed,
  type Refusal,
} from './peers.ts';
import { splitUpdate } from './update-format.ts';

interface AntiEntropyOptions extends Pick<PeersOptions, 'self' | 'clock'> {
  readonly documents: DocumentStore;
  readonly peers: Peers;
  readonly presence: Presence;
  readonly stability: CausalStability;
  merge(updates: readonly NamedUpdate[], from: NodeId, done: MergeDone): void;
  onTrouble(error: SwarmError): void;
}

/** Receives the refused updates, or the error that kept the others off the disk. */
export type MergeDone = (outcome: Outcome<readonly Refusal[]>) => void;

/** Documents to fetch or push, with the receiver's state vector of each. */
type Wanted = readonly (readonly [name: string, vector: Uint8Array])[];

/** Progress of a transfer: `part` parts of the first document of `left` are sent, as of its state vector `upto`. */
interface Progress {
  readonly left: Wanted;
  readonly part?: number;
  readonly upto?: Uint8Array | undefined;
}

/** A refused document is not offered again for this long. */
const PAUSE_MS: Millis = 60_000;

/** Maximum number of parallel requests to an unreachable peer. */
const MAX_CALLS = 4;

/**
 * Compares documents with another instance and exchanges the differences in both directions. This costs a few bytes
 * if the documents are equal, and else a list of state vectors and the missing updates, one frame after the other.
 */
export class AntiEntropy {
  readonly #options: AntiEntropyOptions;
  /** Requests in flight, by peer. */
  readonly #calls = new Map<NodeId, number>();
  readonly #exchanging = new Set<NodeId>();
  /** The time until which a document is not exchanged because one side refused it, by peer and document. */
  readonly #pausedUntil = new Map<NodeId, Map<string, Millis>>();

  constructor(options: AntiEntropyOptions) {
    this.#options = options;
  }

  /** `done` receives whether the documents were equal. Not called after a failure, or if only refused ones differ. */
  syncWith(id: NodeId, done: (isEqual: boolean) => void): void {
    const calls = this.#calls.get(id) ?? 0;
    // Unreachable peers are asked again while earlier requests are in flight: each of those may be lost.
    if (this.#exchanging.has(id) || calls >= (this.#options.peers.isUnreachable(id) ? MAX_CALLS : 1)) return;
    this.#calls.set(id, calls + 1);
    const { documents, peers, presence, self } = this.#options;
    const root = documents.root;
    peers.ask(id, { kind: 'pull', from: self, root, presence: [...presence.all] }, (outcome) => {
      const left = (this.#calls.get(id) ?? 1) - 1;
      if (left === 0) this.#calls.delete(id);
      else this.#calls.set(id, left);
      const pulled = this.#read(outcome, parsePulled);
      if (!pulled.ok) return;
      const { entries, presence: received } = pulled.value;
      presence.receive(received);
      if (entries === undefined) {
        // The documents may have changed since the request was sent.
        if (root === documents.root) this.recordEqual(id);
        return done(true);
      }
      this.#exchange(id, entries, done);
    });
  }

  #exchange(id: NodeId, entries: NonNullable<Pulled['entries']>, done: (isEqual: boolean) => void): void {
    const { offers, wants } = this.#differences(id, entries);
    if (this.#exchanging.has(id)) return;
    this.#exchanging.add(id);
    const outcomes: Outcome<readonly Refusal[]>[] = [];
    const end: MergeDone = (outcome) => {
      outcomes.push(outcome);
      if (outcomes.length < 2) return;
      this.#exchanging.delete(id);
      for (const one of outcomes) if (one.ok) this.#pause(id, one.value);
      // Refused documents are no reason to compare again soon.
      if (wants.length + offers.length > 0 && outcomes.every(({ ok }) => ok)) done(false);
    };
    // Both directions run at once, so that each side can relay early what it lacked.
    this.push(id, { left: offers }, end);
    this.fetch(id, { left: wants }, end);
  }

  answerPull({ from, presence: received, root }: PeerRequest & { readonly kind: 'pull' }): Pulled {
    const { documents, presence } = this.#options;
    presence.receive(received);
    if (root === documents.root) {
      this.recordEqual(from as NodeId);
      return { presence: [...presence.all] };
    }
    const entries = documents.all.map(({ name, stateVector, isDeleted }) => {
      return { name, vector: stateVector, isGone: isDeleted };
    });
    return { presence: [...presence.all], entries };
  }

  answerFetch({ part = 0, upto, wants }: PeerRequest & { readonly kind: 'fetch' }): Fetched {
    const { next, updates } = this.#gather({ left: wants, part, upto });
    return { updates: [...updates], left: next.left.length, part: next.part ?? 0, upto: next.upto };
  }

  retainOnly(members: readonly NodeId[]): void {
    for (const id of [...this.#pausedUntil.keys()]) if (!members.includes(id)) this.#pausedUntil.delete(id);
  }

  /** The next updates that fit into one frame, at least one. */
  #gather(progress: Progress): { readonly updates: readonly NamedUpdate[]; readonly next: Progress } {
    const updates: NamedUpdate[] = [];
    let bytes = 0;
    for (const { name, next, update } of this.#partsOf(progress)) {
      bytes += update.length;
      if (updates.length > 0 && bytes > MAX_CRDT_FRAME_BYTES) return { updates, next };
      updates.push([name, update]);
    }
    return { updates, next: { left: [] } };
  }

  /** All remaining parts; `next` is the progress if that part does not fit any more. */
  *#partsOf({ left, part = 0, upto: begun }: Progress) {
    for (const [at, [name, vector]] of left.entries()) {
      const first = at === 0 ? part : 0;
      const document = this.#options.documents.find(name);
      const upto = (first > 0 ? begun : undefined) ?? document?.stateVector ?? NOTHING_KNOWN;
      const how = { atMost: MAX_CRDT_FRAME_BYTES, upto: decodeStateVector(upto) };
      const parts = splitUpdate(document?.updateSince(vector) ?? NO_UPDATE, how).slice(first);
      for (const [index, update] of parts.entries()) {
        const number = first + index;
        yield { name, update, next: { left: left.slice(at), part: number, upto: number > 0 ? upto : undefined } };
      }
    }
  }

  recordEqual(id: NodeId): void {
    const { documents, stability } = this.#options;
    for (const { name, vector } of documents.all) stability.note(id, name, vector);
  }

  #differences(
    id: NodeId,
    entries: NonNullable<Pulled['entries']>,
  ): { readonly wants: Wanted; readonly offers: Wanted } {
    const { clock, documents, stability } = this.#options;
    const wants: Wanted[number][] = [];
    const offers: Wanted[number][] = [];
    for (const { isGone, name, vector } of entries) {
      const theirs = decodeStateVector(vector);
      const mine = documents.find(name);
      stability.note(id, name, theirs);
      // A tombstone that was removed here must not be fetched again from a peer that still has it.
      if (mine === undefined && !isGone) wants.push([name, NOTHING_KNOWN]);
      if (mine !== undefined && !covers(mine.vector, theirs)) wants.push([name, mine.stateVector]);
      if (mine !== undefined && !covers(theirs, mine.vector)) offers.push([name, vector]);
    }
    const listed = new Set(entries.map(({ name }) => name));
    for (const { name, isDeleted } of documents.all.filter((one) => !listed.has(one.name))) {
      if (isDeleted) stability.note(id, name, 'forgotten');
      else offers.push([name, NOTHING_KNOWN]);
    }
    const paused = this.#pausedUntil.get(id);
    const isOpen = ([name]: Wanted[number]): boolean => (paused?.get(name) ?? 0) <= clock.now();
    return { wants: wants.filter(isOpen), offers: offers.filter(isOpen) };
  }

  /** Fetches updates, part by part. `done` receives those refused here. */
  fetch(id: NodeId, { left, part = 0, upto }: Progress, done: MergeDone, refused: readonly Refusal[] = []): void {
    if (left.length === 0) return done({ ok: true, value: refused });
    const { peers, self, merge } = this.#options;
    peers.ask(id, { kind: 'fetch', from: self, wants: left.map(([...want]) => want), part, upto }, (outcome) => {
      const fetched = this.#read(outcome, parseFetched);
      if (!fetched.ok) return done(fetched);
      const next = { ...fetched.value, left: left.slice(left.length - fetched.value.left) };
      // The next part is fetched when this one is on disk, so that one part at a time is in memory.
      merge(fetched.value.updates, id, (taken) => {
        if (!taken.ok) return done(taken);
        const all = [...refused, ...taken.value];
        const hasProgressed = next.left.length < left.length || next.part > part;
        if (hasProgressed) this.fetch(id, next, done, all);
        else done({ ok: true, value: all });
      });
    });
  }

  /** Pushes updates, part by part. `done` receives those refused there. */
  push(id: NodeId, progress: Progress, done: MergeDone, refused: readonly Refusal[] = []): void {
    if (progress.left.length === 0) return done({ ok: true, value: refused });
    const { peers, self } = this.#options;
    const { next, updates } = this.#gather(progress);
    peers.ask(id, { kind: 'push', from: self, updates: [...updates] }, (outcome) => {
      const pushed = this.#read(outcome, parsePushed);
      if (pushed.ok) this.push(id, next, done, [...refused, ...pushed.value.refused]);
      else done(pushed);
    });
  }

  #pause(id: NodeId, refused: readonly Refusal[]): void {
    const { clock, onTrouble } = this.#options;
    const paused = this.#pausedUntil.get(id) ?? new Map<string, Millis>();
    for (const { code, message, name } of refused) {
      this.#pausedUntil.set(id, paused.set(name, clock.now() + PAUSE_MS));
      onTrouble(new SwarmError(code, `failed to sync with ${id}: ${message}`));
    }
  }

  #read<T>(outcome: Outcome<Uint8Array>, parse: (body: Uint8Array) => Outcome<T>): Outcome<T> {
    if (!outcome.ok) return outcome;
    const parsed = parse(outcome.value);
    if (!parsed.ok) this.#options.onTrouble(parsed.error);
    return parsed;
  }
}

/** An empty update in Yjs's encoding: no structs, no deletions. */
const NO_UPDATE = new Uint8Array([0, 0]);

type Vector = ReadonlyMap<number, number>;

/** `forgotten`: the member removed the document's tombstone, and does not list the document any more. */
type Known = Vector | 'forgotten';

/**
 * The last known state vector of each document at every other member. An update that all members have is causally
 * stable: no later write can be concurrent with it, so tombstones kept for such writes can be removed.
 */
export class CausalStability {
  readonly #known = new Map<NodeId, Map<string, Known>>();

  note(member: NodeId, name: string, latest: Known): void {
    this.#known.getOrInsert(member, new Map()).set(name, latest);
  }

  vectorOf(member: NodeId, name: string): Vector | undefined {
    const vector = this.#known.get(member)?.get(name);
    return vector === 'forgotten' ? undefined : vector;
  }

  /** True if each of `others` has everything that this instance has of the document, or removed its tombstone. */
  isStable({ name, vector }: Pick<SharedDocument, 'name' | 'vector'>, others: readonly NodeId[]): boolean {
    return others.every((member) => {
      const known = this.#known.get(member)?.get(name);
      return known === 'forgotten' || (known !== undefined && covers(known, vector));
    });
  }

  retainOnly(members: readonly NodeId[]): void {
    for (const member of [...this.#known.keys()]) if (!members.includes(member)) this.#known.delete(member);
  }

  forget(name: string): void {
    for (const vectors of this.#known.values()) vectors.delete(name);
  }
}

/** True if a replica at `vector` has everything that one at `other` has. */
export function covers(vector: Vector, other: Vector): boolean {
  for (const [client, clock] of other) if ((vector.get(client) ?? 0) < clock) return false;
  return true;
}
