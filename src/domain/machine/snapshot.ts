import { Packr } from 'msgpackr/pack';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_SNAPSHOT_PIECE_BYTES } from '#base/limits/log.ts';
import { checkFormat } from '#base/protocol/stored-format.ts';
import type { FullId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { isWellFormed } from '../commands/codec.ts';
import type { AccountHold } from '../commands/command.ts';
import type { ResultValues, TaskResult } from '../commands/result.ts';
import type { QueueRecord } from '../queue/queue-record.ts';
import type { RunRecord } from '../run/run-record.ts';
import type { TaskRecord } from '../task/task.ts';
import type { Usage } from '../task/usage.ts';
import { RunningHash } from './hash.ts';
import { checkLevel } from './raise-level.ts';
import { storeRecord } from './records.ts';
import {
  emptyState,
  type Instance,
  type MachineState,
  type Member,
  type Reservation,
  type Session,
  type Settings,
  type StoredRecord,
} from './state.ts';

/** The complete state of a machine: everything that influences its future answers. */
interface MachineImage {
  readonly state: MachineState;
  readonly hash: RunningHash;
  /** Log index of the last applied command. */
  readonly appliedIndex: number;
}

interface Header {
  readonly format: number;
  readonly appliedIndex: number;
  readonly hash: string;
  readonly nextOrder: number;
  readonly paused: string | undefined;
  readonly settings: Settings;
  readonly level: number;
  /** Absent until the log contains usage, so that releases without it create the same image. */
  readonly usage?: Usage;
  readonly runUsage?: Usage;
  readonly allRunUsage?: Usage;
  readonly counts: Readonly<Partial<Record<Section, number>>>;
}

interface SavedSession extends Omit<Session, 'answers'> {
  readonly answers: readonly (readonly [number, TaskResult])[];
}

/**
 * The sections of a snapshot with the type of their items, in the order of the file. The items of a section keep the
 * order of their map.
 */
interface Sections {
  readonly members: Member;
  readonly tasks: TaskRecord;
  readonly instances: Instance;
  readonly reservations: Reservation;
  readonly sessions: SavedSession;
  readonly closedSessions: string;
  readonly submissions: readonly [string, readonly string[]];
  readonly claims: readonly [string, ResultValues<FullId>['claim']];
  /** Omitted if empty, because older releases do not know the section. */
  readonly records: StoredRecord;
  /** Omitted if empty, for the same reason. */
  readonly holds: AccountHold & { readonly account: string };
  /** Omitted if empty, for the same reason. */
  readonly runs: RunRecord;
  /** Omitted if empty, for the same reason. */
  readonly queues: QueueRecord;
}

type Section = keyof Sections;

const FORMAT = 1;
/** The deepest part is an answer kept in a session, at 9. */
const MAX_DEPTH = 12;
/** A piece is complete once it reaches this size. */
const PIECE_BYTES = MAX_SNAPSHOT_PIECE_BYTES / 16;

// Undefined fields are kept: their names are part of the hash.
const packr = new Packr({
  useRecords: false,
  variableMapSize: true,
  int64AsType: 'number',
  encodeUndefinedAsNil: true,
});

/**
 * Captures the current state. Records are never changed in place, so only references are taken now, and the bytes are
 * made on demand.
 *
 * The first piece is a header, each further one is `[section, item, item…]` in MessagePack.
 */
export function captureImage({ state, hash, appliedIndex }: MachineImage): Iterator<Uint8Array> {
  const sections: { readonly [Name in Section]?: readonly Sections[Name][] } = {
    members: [...state.members.values()],
    tasks: [...state.tasks.values()],
    instances: [...state.instances.values()],
    reservations: [...state.reservations.values()],
    sessions: [...state.sessions.values()].map((session) => ({ ...session, answers: [...session.answers] })),
    closedSessions: [...state.closedSessions.keys()],
    submissions: [...state.submissions],
    claims: [...state.claims],
    ...(state.records.size === 0 ? {} : { records: [...state.records.values()] }),
    ...(state.holds.size === 0 ? {} : { holds: [...state.holds.values()] }),
    ...(state.runs.size === 0 ? {} : { runs: [...state.runs.values()] }),
    ...(state.queues.size === 0 ? {} : { queues: [...state.queues.values()] }),
  };
  const counts = Object.fromEntries(
    Object.entries(sections).map(([name, items]) => [name, items.length]),
  ) as Header['counts'];
  const { nextOrder, paused, settings, level, usage, runUsage, allRunUsage } = state;
  const scalars = { nextOrder, paused, settings, level, ...present({ usage, runUsage, allRunUsage }) };
  return pieces({ format: FORMAT, appliedIndex, hash: hash.hex, ...scalars, counts }, sections);
}

function* pieces(
  header: Header,
  sections: Readonly<Partial<Record<Section, readonly unknown[]>>>,
): Generator<Uint8Array> {
  yield packr.pack(header);
  for (const [name, items] of Object.entries(sections)) {
    let batch: Uint8Array[] = [];
    let bytes = 0;
    for (const item of items) {
      const packed = packr.pack(item).slice();
      batch.push(packed);
      bytes += packed.length;
      if (bytes < PIECE_BYTES) continue;
      yield joined(name, batch);
      batch = [];
      bytes = 0;
    }
    if (batch.length > 0) yield joined(name, batch);
  }
}

/** Joins packed items into a MessagePack array of 32-bit length. */
function joined(section: string, items: readonly Uint8Array[]): Uint8Array {
  const parts = [packr.pack(section).slice(), ...items];
  const piece = new Uint8Array(LIST_HEAD_BYTES + parts.reduce((sum, part) => sum + part.length, 0));
  const view = new DataView(piece.buffer);
  view.setUint8(0, LIST_32);
  view.setUint32(1, parts.length);
  let at = LIST_HEAD_BYTES;
  for (const part of parts) {
    piece.set(part, at);
    at += part.length;
  }
  return piece;
}

const LIST_32 = 0xdd;
const LIST_HEAD_BYTES = 5;

/** Loads the output of `captureImage` into a new state. */
export class ImageReader {
  readonly #state = emptyState();
  readonly #seen = new Map<string, number>();
  /** Queued tasks that precede one of their dependencies. */
  readonly #early: TaskRecord[] = [];
  #header: Header | undefined;

  /** @throws SwarmError DATA_DAMAGED */
  add(piece: Uint8Array): void {
    if (!isWellFormed(piece, MAX_DEPTH)) throw damaged('a piece is not valid MessagePack');
    const value = withUndefined(packr.unpack(piece));
    if (this.#header === undefined) this.#header = readHeader(value);
    else if (Array.isArray(value)) this.#addItems(value as [unknown, ...unknown[]]);
    else throw damaged('a piece has no section name');
  }

  /** @throws SwarmError DATA_DAMAGED when pieces are missing. */
  finish(): MachineImage {
    const header = this.#header;
    if (header === undefined) throw damaged('missing header');
    for (const [name, count] of Object.entries(header.counts)) {
      const found = this.#seen.get(name) ?? 0;
      if (found !== count) throw damaged(`expected ${count} ${name}, found ${found}`);
    }
    for (const record of this.#early) this.#state.index.refresh(record);
    const { nextOrder, paused, settings, level, usage, runUsage, allRunUsage, hash, appliedIndex } = header;
    Object.assign(this.#state, {
      nextOrder,
      paused,
      settings,
      level,
      ...present({ usage, runUsage, allRunUsage }),
    });
    return { state: this.#state, hash: RunningHash.from(hash), appliedIndex };
  }

  #addItems([section, ...items]: readonly [unknown, ...unknown[]]): void {
    const add = this.#adders[section as Section];
    if (add === undefined) throw damaged(`unknown section ${String(section)}`);
    for (const item of items) (add as (item: unknown) => void)(item);
    this.#seen.set(String(section), (this.#seen.get(String(section)) ?? 0) + items.length);
  }

  readonly #adders: { readonly [Name in Section]: (item: Sections[Name]) => void } = {
    members: (member) => this.#state.members.set(member.id, member),
    tasks: (record) => this.#addTask(record),
    instances: (instance) => this.#state.instances.set(instance.id, instance),
    reservations: (reservation) => this.#state.reservations.set(reservation.id, reservation),
    sessions: (saved) => this.#state.sessions.set(saved.id, { ...saved, answers: new Map(saved.answers) }),
    closedSessions: (id) => this.#state.closedSessions.set(id, true),
    submissions: ([key, ids]) => this.#state.submissions.set(key, ids),
    claims: ([key, answer]) => this.#state.claims.set(key, answer),
    records: (stored) => {
      storeRecord(this.#state, stored);
      this.#state.recordChars += stored.value.length;
    },
    holds: (hold) => this.#state.holds.set(hold.account, hold),
    runs: (run) => this.#state.runs.set(run.id, run),
    queues: (queue) => this.#state.queues.set(queue.name, queue),
  };

  /** Indexed one by one: a hundred thousand records at the end would block the event loop. */
  #addTask(record: TaskRecord): void {
    const { tasks, index } = this.#state;
    tasks.set(record.id, record);
    index.update(undefined, record);
    const isEarly = record.phase.state === 'queued' && record.spec.dependsOn.some((id) => !tasks.has(id));
    if (isEarly) this.#early.push(record);
  }
}

function readHeader(value: unknown): Header {
  const header = value as Partial<Header> | undefined;
  checkFormat('the task log in a snapshot', header?.format, FORMAT);
  if (header?.format !== FORMAT) throw damaged(`invalid format version ${String(header?.format)}`);
  if (typeof header.hash !== 'string' || typeof header.counts !== 'object') throw damaged('incomplete header');
  checkLevel(header.level ?? 1);
  return header as Header;
}

/**
 * Replaces null by undefined. The only null in a state is `deliveredAt` of an undelivered message, which is never stored as
 * undefined. In place: the order of fields matters for the hash.
 */
function withUndefined(value: unknown): unknown {
  if (value === null) return undefined;
  if (typeof value !== 'object') return value;
  const fields = value as Record<string, unknown>;
  for (const name of Object.keys(fields)) {
    const field = fields[name];
    if (field === null) fields[name] = name === 'deliveredAt' ? null : undefined;
    // Copied: a view would keep the whole piece in memory.
    else if (field instanceof Uint8Array) fields[name] = new Uint8Array(field);
    else if (typeof field === 'object') withUndefined(field);
  }
  return value;
}

function damaged(what: string): SwarmError {
  return new SwarmError('DATA_DAMAGED', `cannot load the task log snapshot: ${what}`);
}
