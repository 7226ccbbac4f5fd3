import * as z from 'zod';
import { MAX_BLACKBOARD_NOTES } from '#base/limits/documents.ts';
import { MAX_INSTANCES, MAX_LINE_CHARS, MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import type { DocumentStore } from './document-store.ts';
import type { BlackboardJson, ClientRequest, Json, NoteJson, Operation } from './operation.ts';
import { MAX_WORKING, type PresenceJson } from './peers.ts';

/** What an instance reports about itself; the rest is added here. */
export type OwnStatus = Omit<PresenceJson, 'id' | 'beat' | 'ageMs'>;

interface PresenceOptions {
  readonly self: NodeId;
  now(): Millis;
  wallMs(): number;
  ownStatus(): OwnStatus;
}

interface Received extends Omit<PresenceJson, 'ageMs'> {
  readonly at: Millis;
}

/** An instance without a heartbeat for so long is no longer relayed. */
const EXPIRE_AFTER_MS: Millis = 10 * 60_000;

/** Heartbeats of all instances, by gossip: every instance relays the latest one that it has of each. */
export class Presence {
  readonly #options: PresenceOptions;
  readonly #latest = new Map<string, Received>();
  #beat = 0;

  constructor(options: PresenceOptions) {
    this.#options = options;
  }

  beat(): void {
    this.#beat = Math.max(this.#beat + 1, this.#options.wallMs());
  }

  /** The latest heartbeat of each instance, this one first. */
  get all(): readonly PresenceJson[] {
    const { now, self, ownStatus } = this.#options;
    const status = ownStatus();
    const own = { id: self, beat: this.#beat, ...status, working: status.working.slice(0, MAX_WORKING), ageMs: 0 };
    const others = [...this.#latest.values()].map(({ at, ...rest }) => {
      return { ...rest, ageMs: Math.max(0, Math.round(now() - at)) };
    });
    return [own, ...others.filter(({ ageMs }) => ageMs < EXPIRE_AFTER_MS)].slice(0, MAX_INSTANCES);
  }

  receive(received: readonly PresenceJson[]): void {
    const { now, self } = this.#options;
    for (const { ageMs, ...one } of received) {
      // An earlier incarnation of this instance had a higher count.
      if (one.id === self) this.#beat = Math.max(this.#beat, one.beat);
      else if (one.beat > (this.#latest.get(one.id)?.beat ?? -1)) {
        if (!this.#latest.has(one.id) && this.#latest.size >= MAX_INSTANCES) continue;
        this.#latest.set(one.id, { ...one, at: now() - ageMs });
      }
    }
  }

  retainOnly(members: readonly string[]): void {
    for (const id of [...this.#latest.keys()]) if (!members.includes(id)) this.#latest.delete(id);
  }
}

/**
 * The document on which instances, people and models report their progress. It works without a quorum: what one side
 * of a partition writes, the other side reads once the partition heals.
 */
const BLACKBOARD = 'blackboard';
const NOTES = `${BLACKBOARD}/notes`;
const PROGRESS = `${BLACKBOARD}/progress`;

const noteSchema = z.object({
  at: z.number(),
  by: z.string().max(64),
  text: z.string().max(MAX_NOTE_CHARS),
});
const progressSchema = z.object({ at: z.number(), text: z.string().max(MAX_LINE_CHARS) });

/**
 * Removes the oldest notes beyond the limit, counted by what this instance sees, so that concurrent writers remove
 * the same ones.
 */
export function noteOperations(
  documents: DocumentStore,
  { by, text }: Extract<ClientRequest, { kind: 'note' }>,
  at: number,
): readonly Operation[] {
  const surplus = read(documents, NOTES, []).length + 1 - MAX_BLACKBOARD_NOTES;
  const note: NoteJson = { at, by, text };
  const written: Operation = { op: 'insert', path: NOTES, type: 'rga-list', values: [{ ...note }] };
  return surplus > 0 ? [{ op: 'cut', path: NOTES, at: 0, count: surplus }, written] : [written];
}

export function progressOperations(
  { by, text }: Extract<ClientRequest, { kind: 'progress' }>,
  at: number,
): readonly Operation[] {
  return [{ op: 'set', path: `${PROGRESS}/${by}`, value: { at, text } }];
}

export function readBlackboard(documents: DocumentStore): Pick<BlackboardJson, 'notes' | 'progress'> {
  const notes = read(documents, NOTES, []).flatMap((note) => noteSchema.safeParse(note).data ?? []);
  const entries = Object.entries(read(documents, PROGRESS, {}));
  // Any client can write here: entries of another form are not shown.
  const progress = entries.flatMap(([by, word]) => {
    const { data } = progressSchema.safeParse(word);
    return data === undefined ? [] : [[by, data] as const];
  });
  return { notes, progress: Object.fromEntries(progress) };
}

/** The value at `path`, if it is a list or an object as `otherwise` is. */
function read<T extends readonly Json[] | { readonly [key: string]: Json }>(
  documents: DocumentStore,
  path: string,
  otherwise: T,
): T {
  const [, field = ''] = path.split('/');
  const value = documents.find(BLACKBOARD)?.peek([field]);
  const isOfForm = typeof value === 'object' && value !== null && Array.isArray(value) === Array.isArray(otherwise);
  return isOfForm ? (value as T) : otherwise;
}
