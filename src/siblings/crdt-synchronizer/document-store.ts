import { createHash } from 'node:crypto';
import * as z from 'zod';
import { invariant, SwarmError } from '#base/errors/errors.ts';
import {
  MAX_CRDT_CHECKPOINT_BYTES,
  MAX_CRDT_DOCUMENT_BYTES,
  MAX_CRDT_DOCUMENTS,
  MAX_CRDT_MERGED_BYTES,
  MAX_CRDT_MERGED_DOCUMENTS,
  MAX_CRDT_WATCHERS,
} from '#base/limits/documents.ts';
import { BUSY_RETRY_AFTER_MS } from '#base/limits/log.ts';
import type { Clock } from '#base/time/clock.ts';
import type { Millis } from '#base/values/ids.ts';
import { soundJson } from '#swarm/data-dir/checked-json.ts';
import { type Origin, type Reading, SharedDocument } from './document.ts';
import { DATA_TYPES, type Operation, parsePath, typeMadeBy } from './operation.ts';
import type { NamedUpdate, Refusal } from './peers.ts';
import type { Writer } from './replicated-types.ts';

interface DocumentStoreOptions {
  /** Called once after every change. `update` is the change in Yjs's encoding. */
  onUpdate(name: string, update: Uint8Array, origin: Origin): void;
  /**
   * Another process writes under this writer's name: from a copy of the folder, or this instance before it lost data.
   */
  onDuplicateWriter?(): void;
}

export class DocumentStore {
  readonly #options: DocumentStoreOptions;
  readonly #documents = new Map<string, SharedDocument>();
  #root: string | undefined;
  #writer: Writer | undefined;

  constructor(options: DocumentStoreOptions) {
    this.#options = options;
  }

  /** Sets the name under which changes are made. A store without a writer is read-only. */
  setWriter(writer: Writer): void {
    this.#writer = writer;
  }

  /** Hash of all documents: stores with equal roots are equal. */
  get root(): string {
    if (this.#root === undefined) {
      const hash = createHash('sha256');
      for (const { name, digest } of this.all) hash.update(`${name} ${digest}\n`);
      this.#root = hash.digest('base64url');
    }
    return this.#root;
  }

  /** Sorted by name. Includes tombstones. */
  get all(): readonly SharedDocument[] {
    return [...this.#documents.values()].sort((one, other) => (one.name < other.name ? -1 : 1));
  }

  find(name: string): SharedDocument | undefined {
    return this.#documents.get(name);
  }

  /** @throws SwarmError BAD_INPUT, UNKNOWN_DOCUMENT */
  read(path: string): Reading {
    const { name, fields } = parsePath(path);
    const document = this.#documents.get(name);
    if (document === undefined) throw unknown(name);
    return document.read(fields);
  }

  /** @throws SwarmError BAD_INPUT, UNKNOWN_DOCUMENT, LIMIT_EXCEEDED; nothing is changed then */
  mutate(operation: Operation): void {
    const { fields, name } = parsePath(operation.path);
    const writer = this.#writer;
    invariant(writer !== undefined, 'the writer must be set before the first change');
    const known = this.#documents.get(name);
    checkBytes(known, operation);
    if (known !== undefined) return known.mutate(fields, operation, writer);
    if (typeMadeBy(operation) === undefined) throw unknown(name);
    this.#checkCount(MAX_CRDT_DOCUMENTS);
    const made = this.#create(name);
    try {
      made.mutate(fields, operation, writer);
    } finally {
      // A refused operation must not leave an empty document behind.
      if (made.type === undefined) this.forget(name);
    }
  }

  /** Merges updates from another replica. Returns those that were refused; the others are applied. */
  merge(updates: readonly NamedUpdate[]): readonly Refusal[] {
    return updates.flatMap(([name, update]) => {
      try {
        this.apply(name, update);
        return [];
      } catch (error) {
        if (!(error instanceof SwarmError)) throw error;
        const { code, message } = error;
        return [{ name, code: code === 'LIMIT_EXCEEDED' ? code : 'MALFORMED', message }];
      }
    });
  }

  /** Merges one update from another replica. @throws SwarmError MALFORMED, LIMIT_EXCEEDED */
  apply(name: string, update: Uint8Array): void {
    const known = this.#documents.get(name);
    if (known === undefined) this.#checkCount(MAX_CRDT_MERGED_DOCUMENTS);
    else checkMerged(known, update);
    const document = known ?? this.#create(name);
    const own = this.#writer === undefined ? 0 : document.clockOf(this.#writer.client);
    try {
      document.apply(update);
    } finally {
      if (known === undefined && document.isBlank) this.forget(name);
    }
    if (this.#writer !== undefined && document.clockOf(this.#writer.client) > own) this.#options.onDuplicateWriter?.();
  }

  /** Removes a document without a tombstone. */
  forget(name: string): void {
    this.#documents.get(name)?.destroy();
    this.#documents.delete(name);
    this.#root = undefined;
  }

  #checkCount(limit: number): void {
    if (this.#documents.size < limit) return;
    throw new SwarmError('LIMIT_EXCEEDED', `the limit of ${limit} documents is reached; clear a document first`);
  }

  #create(name: string): SharedDocument {
    const { onUpdate } = this.#options;
    const document = new SharedDocument({
      name,
      onUpdate: (update, origin) => {
        this.#root = undefined;
        onUpdate(name, update, origin);
      },
    });
    this.#documents.set(name, document);
    this.#root = undefined;
    return document;
  }
}

function unknown(name: string): SwarmError {
  return new SwarmError(
    'UNKNOWN_DOCUMENT',
    `document ${name} does not exist; run "raft-manager crdt list" to list documents`,
  );
}

/** Operations that free space are always allowed. */
function checkBytes(document: SharedDocument | undefined, operation: Operation): void {
  if (typeMadeBy(operation) === undefined) return;
  const added = Buffer.byteLength(JSON.stringify(operation));
  if ((document?.bytes ?? 0) + added <= MAX_CRDT_DOCUMENT_BYTES) return;
  const bytes = document?.updateSince().length ?? 0;
  if (bytes + added <= MAX_CRDT_DOCUMENT_BYTES) return;
  throw new SwarmError(
    'LIMIT_EXCEEDED',
    `cannot add ${added} bytes to ${operation.path}: the document has ${bytes} bytes and the limit is ${MAX_CRDT_DOCUMENT_BYTES}; remove data or use another document`,
  );
}

/** Counts only what the document lacks. */
function checkMerged(document: SharedDocument, update: Uint8Array): void {
  if (document.bytes + update.length <= MAX_CRDT_MERGED_BYTES) return;
  const bytes = document.updateSince().length;
  if (bytes + update.length <= MAX_CRDT_MERGED_BYTES) return;
  const { length } = document.newIn(update);
  if (bytes + length <= MAX_CRDT_MERGED_BYTES) return;
  throw new SwarmError(
    'LIMIT_EXCEEDED',
    `cannot merge ${length} bytes into ${document.name}: the document has ${bytes} bytes and the limit is ${MAX_CRDT_MERGED_BYTES}`,
  );
}

/**
 * A checkpoint of a document in the Raft log: its version, and its state unless that is too large. Instances that
 * join or lost their data start from it, and a strong read sees at least as much.
 */
const schema = z.object({
  type: z.literal('CRDT_OPERATION'),
  operation: z.literal('checkpoint'),
  name: z.string(),
  docType: z.enum(DATA_TYPES),
  /** Digest of the state. */
  version: z.string(),
  /** Base64. */
  stateVector: z.string(),
  /** Base64; null if it is too large, and only the instances have it. */
  update: z.string().nullable(),
  by: z.string(),
});

export type CheckpointRecord = z.infer<typeof schema>;

export function checkpointOf(document: SharedDocument, by: string): CheckpointRecord | undefined {
  const docType = document.type;
  if (docType === undefined || document.isDeleted) return undefined;
  const update = document.updateSince();
  return {
    type: 'CRDT_OPERATION',
    operation: 'checkpoint',
    name: document.name,
    docType,
    version: document.digest,
    by,
    stateVector: base64(document.stateVector),
    update: update.length > MAX_CRDT_CHECKPOINT_BYTES ? null : base64(update),
  };
}

/** The state in a record; undefined if it has none. */
export function stateIn(value: string): Uint8Array | undefined {
  const update = soundJson(value, schema)?.update;
  return typeof update === 'string' ? new Uint8Array(Buffer.from(update, 'base64')) : undefined;
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64');
}

/** Requests that wait for a document to change. */
export class Watchers {
  readonly #waiting = new Map<string, Set<() => void>>();
  readonly #clock: Clock;
  #count = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves on the next change of the document, or after `waitMs`. @throws SwarmError BUSY */
  next(name: string, waitMs: Millis): Promise<void> {
    if (this.#count >= MAX_CRDT_WATCHERS) {
      const message = `too many requests are waiting for document changes (limit: ${MAX_CRDT_WATCHERS}); retry or use another instance`;
      throw new SwarmError('BUSY', message, { retryAfterMs: BUSY_RETRY_AFTER_MS });
    }
    this.#count += 1;
    return new Promise((resolve) => {
      const waiting = this.#waiting.getOrInsert(name, new Set());
      const wake = (): void => {
        cancel();
        waiting.delete(wake);
        if (waiting.size === 0) this.#waiting.delete(name);
        this.#count -= 1;
        resolve();
      };
      const cancel = this.#clock.setTimer(this.#clock.now() + waitMs, wake);
      waiting.add(wake);
    });
  }

  wake(name: string): void {
    for (const wake of [...(this.#waiting.get(name) ?? [])]) wake();
  }

  wakeAll(): void {
    for (const name of [...this.#waiting.keys()]) this.wake(name);
  }
}
