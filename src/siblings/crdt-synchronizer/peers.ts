import * as z from 'zod';
import { checked } from '#base/errors/checked.ts';
import { type ErrorCode, type Outcome, SwarmError } from '#base/errors/errors.ts';
import { MAX_CRDT_MERGED_DOCUMENTS } from '#base/limits/documents.ts';
import { MAX_INSTANCES } from '#base/limits/tasks.ts';
import type { Clock } from '#base/time/clock.ts';
import { ID_PATTERN, type Millis, type NodeId } from '#base/values/ids.ts';
import { pack, unpack } from '#swarm/client/wire.ts';
import { isStateVector } from './update-format.ts';

/** Maximum number of tasks in one instance's presence. */
export const MAX_WORKING = 20;

/** An instance's heartbeat. Spread by gossip, and stored in no document. */
const presenceSchema = z.object({
  id: z.string().max(64),
  /** Increases with every heartbeat, across restarts too. */
  beat: z.number(),
  role: z.string().max(20),
  term: z.number(),
  leader: z.string().max(64).nullable(),
  applied: z.number(),
  /** Ids of the tasks that it works on. */
  working: z.array(z.string().max(64)).max(MAX_WORKING),
  /** Milliseconds since the heartbeat, as estimated by the instance that relays it. */
  ageMs: z.number().nonnegative(),
});

export type PresenceJson = z.infer<typeof presenceSchema>;

const bytes = z.custom<Uint8Array>((given) => given instanceof Uint8Array);
const vector = z.custom<Uint8Array>((given) => given instanceof Uint8Array && isStateVector(given));
const name = z.string().regex(ID_PATTERN);
const presence = z.array(presenceSchema).max(MAX_INSTANCES);
const updates = z.array(z.tuple([name, bytes])).max(MAX_CRDT_MERGED_DOCUMENTS);

const requestSchema = z.discriminatedUnion('kind', [
  /** Asks for the receiver's state vectors, unless its root equals `root`. */
  z.object({ kind: z.literal('pull'), from: z.string(), root: z.string(), presence }),
  /** Asks for updates: per document, the state vector of the sender. */
  z.object({
    kind: z.literal('fetch'),
    from: z.string(),
    wants: z.array(z.tuple([name, vector])).max(MAX_CRDT_MERGED_DOCUMENTS),
    /** Number of parts of the first document that the sender has already. */
    part: z.int().nonnegative().optional(),
    upto: vector.optional(),
  }),
  /** Sends updates. Answered when they are on disk, with those that were refused. */
  z.object({ kind: z.literal('push'), from: z.string(), updates }),
]);

const entrySchema = z.object({ name, vector, isGone: z.boolean() });

const pulledSchema = z.object({
  presence,
  /** Undefined if the roots are equal. */
  entries: z.array(entrySchema).max(MAX_CRDT_MERGED_DOCUMENTS).optional(),
});

/** The answer to a fetch: as many of the requested documents as fit into a frame, in order. */
const fetchedSchema = z.object({
  updates,
  /** Requested documents that are not complete yet, and the number of parts sent of the first of them. */
  left: z.int().nonnegative(),
  part: z.int().nonnegative(),
  /** State vector of that document when its first part was sent. The next request repeats it. */
  upto: vector.optional(),
});

/** Documents whose update was refused. All others were merged. */
const pushedSchema = z.object({
  refused: z
    .array(z.object({ name, code: z.enum(['LIMIT_EXCEEDED', 'MALFORMED']), message: z.string() }))
    .max(MAX_CRDT_MERGED_DOCUMENTS),
});

export type PeerRequest = z.infer<typeof requestSchema>;
export type Pulled = z.infer<typeof pulledSchema>;
export type Fetched = z.infer<typeof fetchedSchema>;
export type Pushed = z.infer<typeof pushedSchema>;
export type Refusal = Pushed['refused'][number];
export type NamedUpdate = z.infer<typeof updates>[number];

export const encodePeer = (message: PeerRequest | Pulled | Fetched | Pushed): Uint8Array => pack(message);

/** @throws SwarmError MALFORMED */
export function parsePeerRequest(given: unknown): PeerRequest {
  return checked(requestSchema, given, 'invalid peer request');
}

export const parsePulled = (body: Uint8Array): Outcome<Pulled> => read(pulledSchema, body);

export const parseFetched = (body: Uint8Array): Outcome<Fetched> => read(fetchedSchema, body);

export const parsePushed = (body: Uint8Array): Outcome<Pushed> => read(pushedSchema, body);

function read<T>(schema: z.ZodType<T>, body: Uint8Array): Outcome<T> {
  try {
    return { ok: true, value: checked(schema, unpack(body), 'invalid peer response') };
  } catch (error) {
    if (error instanceof SwarmError) return { ok: false, error };
    throw error;
  }
}

/** State vector of an empty document, in Yjs's encoding. */
export const NOTHING_KNOWN = new Uint8Array([0]);

export type Done = (outcome: Outcome<Uint8Array>) => void;

export interface PeersOptions {
  readonly self: NodeId;
  readonly clock: Clock;
  /** All members of the swarm that this instance knows; needs no quorum. */
  members(): readonly NodeId[];
  /** A random number from 0 to 1. */
  random(): number;
  /**
   * Sends a request to another instance. Calls back once, never synchronously. Fails if the answer takes longer than
   * `timeoutMs` after the link was opened; the link is then closed. Further requests while no link is open yet may
   * start another connection attempt.
   */
  ask(peer: NodeId, request: Uint8Array, how: { readonly timeoutMs: Millis; readonly done: Done }): void;
}

/**
 * Interval between attempts to reach a peer, plus or minus a quarter. After a partition heals, one of its pairs
 * connects soon, and what it exchanges spreads to all. Of each pair one side retries slowly: handshakes on all links
 * at once would need more CPU than there is, and delay the first link.
 */
const RETRY_AFTER_MS: Millis = 300;
const RETRY_SLOWLY_MS: Millis = 900;
/**
 * Minimum interval between attempts, per member. In a large swarm many peers may be unreachable, or not started yet:
 * an instance tries them one after the other, and the whole swarm makes at most some 50 attempts a second. The upper
 * bound keeps the first link across a healed partition from taking long.
 */
const PAUSE_PER_MEMBER_MS: Millis = 20;
const LONGEST_PAUSE_MS: Millis = 1_000;

/** The peer answered, but has a problem of its own. */
const OF_ITS_OWN: ReadonlySet<ErrorCode> = new Set(['DISK_FAILED', 'DISK_FULL', 'LIMIT_EXCEEDED']);

/** Timeouts for small requests and for those that transfer documents. */
const SHORT_MS: Millis = 1_000;
const LONG_MS: Millis = 5_000;
const SHORT_BYTES = 64 * 1024;

/** The other members: which are reachable, and when the others are retried. */
export class Peers {
  readonly #options: ConstructorParameters<typeof Peers>[0];
  /** Unreachable peers, and when to retry each. */
  readonly #retryAt = new Map<NodeId, Millis>();
  /** No unreachable peer is tried before this time. */
  #pauseUntil: Millis = 0;

  /** `onRetryChange`: a peer is to be retried earlier than planned. */
  constructor(options: PeersOptions & { onRetryChange(): void }) {
    this.#options = options;
  }

  get others(): readonly NodeId[] {
    const { members, self } = this.#options;
    return members().filter((id) => id !== self);
  }

  isUnreachable(id: NodeId): boolean {
    return this.#retryAt.has(id);
  }

  /** Time of the next attempt; `Infinity` if every peer is reachable. */
  get nextRetryAt(): Millis {
    const times = this.others.map((id) => this.#retryAt.get(id) ?? Infinity);
    return Math.max(this.#pauseUntil, Math.min(Infinity, ...times));
  }

  get reachable(): readonly NodeId[] {
    return this.others.filter((id) => !this.#retryAt.has(id));
  }

  /** Returns the unreachable peer whose retry is due longest, and schedules its next one. */
  takeDueRetry(): NodeId | undefined {
    const now = this.#options.clock.now();
    if (now < this.#pauseUntil) return undefined;
    const { others } = this;
    const dueOf = (id: NodeId): Millis => this.#retryAt.get(id) ?? Infinity;
    const [due] = others.filter((id) => dueOf(id) <= now).sort((a, b) => dueOf(a) - dueOf(b));
    if (due === undefined) return undefined;
    this.#retryAt.set(due, this.#after(this.#pauseFor(due)));
    this.#pauseUntil = this.#after(Math.min(LONGEST_PAUSE_MS, others.length * PAUSE_PER_MEMBER_MS));
    return due;
  }

  /** Called when a peer sent something: it may be reachable again. */
  onContact(id: NodeId): void {
    const again = this.#retryAt.get(id);
    // Not at once: the peer has just started a comparison itself.
    const soon = this.#after(this.#pauseFor(id));
    if (again === undefined || again <= soon) return;
    this.#retryAt.set(id, soon);
    this.#options.onRetryChange();
  }

  ask(id: NodeId, request: PeerRequest, done: Done): void {
    const body = encodePeer(request);
    const isShort = request.kind !== 'fetch' && body.length <= SHORT_BYTES;
    this.#options.ask(id, body, {
      timeoutMs: isShort ? SHORT_MS : LONG_MS,
      done: (outcome) => {
        if (outcome.ok || OF_ITS_OWN.has(outcome.error.code)) this.#retryAt.delete(id);
        else this.#markUnreachable(id);
        done(outcome);
      },
    });
  }

  retainOnly(members: readonly NodeId[]): void {
    for (const id of [...this.#retryAt.keys()]) if (!members.includes(id)) this.#retryAt.delete(id);
  }

  #markUnreachable(id: NodeId): void {
    // The first failure of several parallel requests schedules the retry, while the others may still succeed.
    if (!this.#retryAt.has(id)) this.#retryAt.set(id, this.#after(this.#pauseFor(id)));
    this.#options.onRetryChange();
  }

  #pauseFor(id: NodeId): Millis {
    return this.#options.self < id ? RETRY_AFTER_MS : RETRY_SLOWLY_MS;
  }

  #after(pause: Millis): Millis {
    const { clock, random } = this.#options;
    return clock.now() + pause * (0.75 + random() / 2);
  }
}

/** The largest number of members with which every member sends its updates directly to all others. */
const ALL_TO_ALL = 8;

/** True if receivers relay updates, because the first sender does not reach every member. */
export function isRelayed(members: readonly NodeId[]): boolean {
  return members.length > ALL_TO_ALL;
}

/**
 * The peers to which this instance sends updates: in a large swarm those 1, 2, 4, 8 … places further in the ring of
 * reachable members. So an update reaches n members in log2 n hops, with log2 n links per instance.
 */
export function gossipTargets(self: NodeId, reachable: readonly NodeId[]): readonly NodeId[] {
  const circle = [...new Set([self, ...reachable])].sort();
  if (!isRelayed(circle)) return circle.filter((id) => id !== self);
  const here = circle.indexOf(self);
  const found = new Set<NodeId>();
  for (let step = 1; step < circle.length; step *= 2) {
    const id = circle[(here + step) % circle.length];
    if (id !== undefined && id !== self) found.add(id);
  }
  return [...found];
}
