import * as z from 'zod';
import { hasCode, SwarmError } from '#base/errors/errors.ts';
import { MAX_AUDIT_BATCH, MAX_AUDIT_RECORDS } from '#base/limits/security.ts';
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { sha256Of } from '#base/shell/digest.ts';
import type { RecordWrite } from '#domain/commands/command.ts';
import { soundJson } from '#swarm/data-dir/checked-json.ts';
import type { Swarm } from '#swarm/port.ts';
import type { PluginHost } from '#swarm/server/instance-plugin.ts';
import type { RawRecord } from './records.ts';

/** Namespace of the audit log among the records of the log. */
export const AUDIT_NAMESPACE = 'audit';
/** Sequence number and hash of the latest record, where the next one continues. */
const HEAD_KEY = 'head';
/** Sequence number and hash of the last record that was removed. */
const ANCHOR_KEY = 'anchor';

/** Hash before the first record. */
const NO_HASH = '0'.repeat(64);

const line = z.string().max(MAX_LINE_CHARS);
const hash = z.string().regex(/^[0-9a-f]{64}$/);

/** An action of an operator or a member, or an observation. */
export interface AuditEvent {
  /** The member or client that acted or observed. */
  readonly by: string;
  /** What it concerns: `member n2`, `address 10.0.0.7`, `token 7f3a`. */
  readonly subject: string;
  /** A kind of misconduct, or an action: `membership`, `quarantine`, `token-issued`. */
  readonly kind: string;
  /** Occurrences since this member's last record of the same subject and kind. */
  readonly count: number;
  /** Free text; never a secret. */
  readonly detail: string;
}

const recordSchema = z.strictObject({
  sequence: z.int().positive(),
  /** Wall clock of the writer, in milliseconds. */
  at: z.int().min(0),
  by: line,
  subject: line,
  kind: z.string().regex(/^[a-z-]{1,32}$/),
  count: z.int().positive(),
  detail: line,
  /** SHA-256 of the stored text of the record before. */
  prev: hash,
});

export type AuditRecord = Readonly<z.output<typeof recordSchema>>;

/** The latest record, or (as anchor) the last one that was removed. */
const endSchema = z.strictObject({ sequence: z.int().min(0), hash });

type ChainEnd = Readonly<z.output<typeof endSchema>>;

const EMPTY_CHAIN: ChainEnd = { sequence: 0, hash: NO_HASH };

export function parseRecord(value: string): AuditRecord | undefined {
  return soundJson(value, recordSchema);
}

/** Chains `events` to `head`; returns the texts to store and the new head. */
function chainRecords(head: ChainEnd, events: readonly AuditEvent[], at: number) {
  let end = head;
  const texts = events.map((event) => {
    const { by, subject, kind, count, detail } = event;
    const sequence = end.sequence + 1;
    const words = { by: truncate(by), subject: truncate(subject), kind, count, detail: truncate(detail) };
    const text = JSON.stringify({ sequence, at, ...words, prev: end.hash } satisfies AuditRecord);
    end = { sequence, hash: sha256Of(text) };
    return { sequence, text };
  });
  return { texts, head: end };
}

function truncate(text: string): string {
  return text.length <= MAX_LINE_CHARS ? text : `${text.slice(0, MAX_LINE_CHARS - 1)}…`;
}

export type StoredValue = Pick<RawRecord, 'key' | 'value'>;

type ChainVerdict =
  | { readonly kind: 'whole'; readonly records: number; readonly dropped: number; readonly head: string }
  /** `at`: sequence number of the first record that does not fit. */
  | { readonly kind: 'broken'; readonly at: number; readonly why: string };

/** The audit records, oldest first, without anything that is not one. */
export function readAuditRecords(stored: readonly StoredValue[]): readonly AuditRecord[] {
  return inSequence(stored).flatMap(({ value }) => parseRecord(value) ?? []);
}

/**
 * Checks that every record holds the hash of the one before it, from the anchor to the head, without gaps. To
 * change, remove or insert a record, all later ones would have to be written again, and a copy of the head's
 * hash would reveal even that.
 */
export function verifyChain(stored: readonly StoredValue[]): ChainVerdict {
  const anchor = findEnd(stored, ANCHOR_KEY);
  const head = findEnd(stored, HEAD_KEY);
  const broken = (at: number, why: string): ChainVerdict => ({ kind: 'broken', at, why });
  if (anchor === undefined) return broken(1, 'the anchor (the hash of the last pruned record) is unreadable');
  if (head === undefined) return broken(1, 'the head (the hash of the latest record) is unreadable');
  let end = anchor;
  for (const { place, value } of inSequence(stored)) {
    const why = whyBroken(end, { place, value });
    if (why !== undefined) return broken(end.sequence + 1, why);
    end = { sequence: place, hash: sha256Of(value) };
  }
  if (end.sequence < head.sequence) {
    return broken(end.sequence + 1, `the latest records are missing, up to record ${head.sequence}`);
  }
  if (end.hash !== head.hash) {
    return broken(end.sequence, 'the hash of the latest record does not match the head');
  }
  const dropped = anchor.sequence;
  return { kind: 'whole', records: end.sequence - dropped, dropped, head: end.hash };
}

function whyBroken(
  before: ChainEnd,
  { place, value }: { readonly place: number; readonly value: string },
): string | undefined {
  if (place <= before.sequence) return `record ${place} precedes the start of the log`;
  if (place > before.sequence + 1) return `record ${before.sequence + 1} is missing`;
  const record = parseRecord(value);
  if (record === undefined) return 'not a valid audit record';
  if (record.sequence !== place) return `unexpected sequence number ${record.sequence}`;
  if (record.prev === before.hash) return undefined;
  return `its previous hash does not match ${before.sequence === 0 ? 'the start of the log' : `record ${before.sequence}`}`;
}

function inSequence(stored: readonly StoredValue[]): readonly { readonly place: number; readonly value: string }[] {
  return stored
    .filter(({ key }) => key !== HEAD_KEY && key !== ANCHOR_KEY)
    .map(({ key, value }) => ({ place: /^[1-9]\d*$/.test(key) ? Number(key) : 0, value }))
    .sort((left, right) => left.place - right.place);
}

/** Undefined: unreadable. Without a record the chain begins at its first one. */
function findEnd(stored: readonly StoredValue[], name: string): ChainEnd | undefined {
  const found = stored.find(({ key }) => key === name);
  return found === undefined ? EMPTY_CHAIN : soundJson(found.value, endSchema);
}

/** Access to the records of the audit log, from a member or from a client. */
export interface AuditStore {
  /** All records, no older than their versions claim. */
  read(): Promise<readonly RawRecord[]>;
  /** @throws SwarmError STALE_VERSION if another writer was faster */
  write(writes: readonly RecordWrite[]): Promise<void>;
}

/** Several members may append at once; each failure means that another one succeeded. */
const MAX_ATTEMPTS = 50;

/**
 * Appends `events` to the end of the audit log, exactly once.
 *
 * @throws SwarmError DATA_DAMAGED if the end of the audit log is unreadable: see `security audit --verify`
 */
export async function appendToAudit(store: AuditStore, events: readonly AuditEvent[], at: number): Promise<void> {
  for (let from = 0; from < events.length; from += MAX_AUDIT_BATCH) {
    await appendBatch(store, events.slice(from, from + MAX_AUDIT_BATCH), at);
  }
}

/**
 * Changes records and appends the event that explains it, in one entry of the log: neither exists without the other.
 *
 * @throws SwarmError STALE_VERSION if one of `writes` expects an older version
 */
export function writeWithAudit(
  store: AuditStore,
  action: Omit<AuditEvent, 'count'>,
  writes: readonly RecordWrite[],
): Promise<void> {
  return appendBatch(store, [{ ...action, count: 1 }], Date.now(), writes);
}

/**
 * An operator's action from outside the swarm: `token-issued`, `revoked`, and so on. `writes`: see `writeWithAudit`.
 */
export function recordOperatorAction(
  swarm: Pick<Swarm, 'execute' | 'query'>,
  action: Omit<AuditEvent, 'count'>,
  acts: readonly RecordWrite[] = [],
): Promise<void> {
  const store: AuditStore = {
    read: () => swarm.query({ kind: 'records', namespace: AUDIT_NAMESPACE }),
    write: async (writes) => void (await swarm.execute({ kind: 'record', writes })),
  };
  return writeWithAudit(store, action, acts);
}

/** The audit log as a member sees it. */
export function memberStore({
  execute,
  machine,
  readBarrier,
}: Pick<PluginHost, 'execute' | 'machine' | 'readBarrier'>): AuditStore {
  return {
    async read() {
      await readBarrier();
      return [...machine.records.values()].filter(({ namespace }) => namespace === AUDIT_NAMESPACE);
    },
    write: async (writes) => void (await execute({ kind: 'record', writes })),
  };
}

/** `writes`: other records, for the same entry of the log. */
async function appendBatch(
  store: AuditStore,
  events: readonly AuditEvent[],
  at: number,
  writes: readonly RecordWrite[] = [],
): Promise<void> {
  let stored = await store.read();
  for (let tries = 1; ; tries++) {
    try {
      return await store.write([...writes, ...writesFor(stored, events, at)]);
    } catch (error) {
      if (!hasCode(error, 'STALE_VERSION') || tries === MAX_ATTEMPTS) throw error;
      const before = versionOfHead(stored);
      stored = await store.read();
      // The audit log has not changed: one of `writes` is outdated.
      if (versionOfHead(stored) === before) throw error;
    }
  }
}

function versionOfHead(stored: readonly RawRecord[]): number {
  return stored.find(({ key }) => key === HEAD_KEY)?.version ?? 0;
}

/** The new records, the new head, and the removal of the oldest records beyond the limit. */
function writesFor(stored: readonly RawRecord[], events: readonly AuditEvent[], at: number): readonly RecordWrite[] {
  const find = (key: string): RawRecord | undefined => stored.find((record) => record.key === key);
  const before = requireEnd(stored, HEAD_KEY);
  const anchor = requireEnd(stored, ANCHOR_KEY);
  const { texts, head } = chainRecords(before, events, at);
  const appended = texts.map(({ sequence, text }) => put(`${sequence}`, text, 0));
  const ends = [put(HEAD_KEY, JSON.stringify(head), find(HEAD_KEY)?.version ?? 0)];
  let last = anchor;
  const dropped: RecordWrite[] = [];
  while (head.sequence - last.sequence > MAX_AUDIT_RECORDS) {
    const oldest = find(`${last.sequence + 1}`);
    if (oldest === undefined || dropped.length >= MAX_AUDIT_BATCH) break;
    last = { sequence: last.sequence + 1, hash: sha256Of(oldest.value) };
    dropped.push({ namespace: AUDIT_NAMESPACE, key: oldest.key, expect: oldest.version });
  }
  if (dropped.length > 0) ends.push(put(ANCHOR_KEY, JSON.stringify(last), find(ANCHOR_KEY)?.version ?? 0));
  return [...appended, ...ends, ...dropped];
}

function put(key: string, value: string, expect: number): RecordWrite {
  return { namespace: AUDIT_NAMESPACE, key, value, expect };
}

function requireEnd(stored: readonly RawRecord[], name: string): ChainEnd {
  const end = findEnd(stored, name);
  if (end !== undefined) return end;
  throw new SwarmError('DATA_DAMAGED', `cannot append to the audit log: its ${name} is unreadable`);
}
