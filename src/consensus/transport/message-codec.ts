import { invariant, type Outcome } from '#base/errors/errors.ts';
import { MAX_SNAPSHOT_CHUNK_BYTES } from '#base/limits/log.ts';
import type { AppendRequest, AppendResponse, Envelope, Message, SnapshotChunk } from '#base/protocol/message.ts';
import type { Entry, EntryKind } from '#base/protocol/state.ts';
import { type LogIndex, logIndex, type NodeId, type Term, term } from '#base/values/ids.ts';
import { type ByteReader, ByteWriter, readAll } from './bytes.ts';
import { SEQUENCE_BYTES } from './sequence.ts';

// `docs/internals/wire.md` describes the frames. A change to them needs a new log level, by which releases refuse each other.

/** First byte of every frame between peers. */
const FRAME_FORMAT = 2;

/** First bytes of appends and their answers, which are the only messages with parts of their own. */
const APPEND_REQUEST = 1;
const APPEND_ACCEPTED = 2;
const APPEND_REJECTED = 3;

/** How a field of a message is written. */
interface Field<T> {
  read(reader: ByteReader): T;
  write(writer: ByteWriter, value: T): void;
}

const u64: Field<number> = { read: (reader) => reader.u64(), write: (writer, value) => writer.u64(value) };
const u32: Field<number> = { read: (reader) => reader.u32(), write: (writer, value) => writer.u32(value) };
const flag: Field<boolean> = { read: (reader) => reader.flag(), write: (writer, value) => writer.u8(value ? 1 : 0) };
const block: Field<Uint8Array> = { read: (reader) => reader.block(), write: (writer, value) => writer.block(value) };
const index: Field<LogIndex> = { ...u64, read: readIndex };
const termOf: Field<Term> = { ...u64, read: readTerm };

const optionalIndex: Field<LogIndex | undefined> = {
  read: (reader) => (reader.flag() ? readIndex(reader) : undefined),
  write(writer, value) {
    writer.u8(value === undefined ? 0 : 1);
    if (value !== undefined) writer.u64(value);
  },
};

const blocks: Field<readonly Uint8Array[]> = {
  read: (reader) => Array.from({ length: reader.count(BLOCK_HEADER_BYTES) }, () => reader.block()),
  write(writer, values) {
    writer.u32(values.length);
    for (const value of values) writer.block(value);
  },
};

/** The position of a name is its number on the wire. */
function oneOf<Name extends string>(...names: readonly Name[]): Field<Name> {
  return { read: (reader) => readName(reader, names), write: (writer, name) => writer.u8(names.indexOf(name)) };
}

type FieldsOf<Type, Any = Message> = Any extends Message
  ? Type extends Any['type']
    ? { readonly [Name in Exclude<keyof Any, keyof Envelope | 'type'>]: Field<Any[Name]> }
    : never
  : never;

const CANDIDACY = { lastLogIndex: index, lastLogTerm: termOf, transfer: flag };

/** The first byte of every other message, and its fields in their order on the wire. */
const LAYOUTS: {
  readonly [Type in Exclude<Message['type'], `append-${string}`>]: readonly [code: number, fields: FieldsOf<Type>];
} = {
  'vote-request': [4, CANDIDACY],
  'pre-vote-request': [5, CANDIDACY],
  'vote-response': [6, { granted: flag }],
  'pre-vote-response': [7, { granted: flag }],
  heartbeat: [8, { commitIndex: index, round: u64 }],
  'heartbeat-response': [9, { round: u64, standing: oneOf('eligible', 'last-resort', 'never') }],
  'read-request': [10, { context: u64 }],
  'read-response': [11, { context: u64, index: optionalIndex }],
  'timeout-now': [12, {}],
  'proposal-forward': [13, { batch: u64, commands: blocks }],
  'proposal-receipt': [14, { batch: u64, firstIndex: optionalIndex }],
  'commit-notice': [15, { commitIndex: index }],
  'snapshot-chunk': [16, { index, snapshotTerm: termOf, totalBytes: u64, offset: u64, crc: u32, data: block }],
  'snapshot-answer': [17, { index, heldBytes: u64, status: oneOf('receiving', 'installed', 'refused') }],
  'proposal-refusal': [18, { batch: u64, code: oneOf('DISK_FULL') }],
  patience: [19, { waitMs: u64 }],
};

/**
 * The message layouts with their fields as lists. The lists are made once, because heartbeats are read and written all
 * the time.
 */
const LISTED = Object.entries(LAYOUTS).map(([type, [code, fields]]) => {
  return { type, code, fields: Object.entries<Field<unknown>>(fields) };
});
const BY_CODE = new Map(LISTED.map((layout) => [layout.code, layout]));
const BY_TYPE = new Map(LISTED.map((layout) => [layout.type, layout]));

const NOOP_ENTRY = 0;
const COMMAND_ENTRY = 1;
const CONFIG_ENTRY = 2;

/** The position of a name is its number on the wire. */
const ENTRY_KINDS: readonly EntryKind[] = ['noop', 'command', 'config'];

const FRAME_HEADER_BYTES = 1;

/** Message type, term. */
const MESSAGE_HEADER_BYTES = 1 + 8;

/** Term, kind, length. The index is implied, since the entries of one append are contiguous. */
const ENTRY_HEADER_BYTES = 8 + 1 + 4;

const BLOCK_HEADER_BYTES = 4;

/** Sender and receiver of a link's frames. */
interface LinkEnds {
  readonly from: NodeId;
  readonly to: NodeId;
}

/**
 * Decodes the untrusted bytes of a peer. Errors: `MALFORMED` with the offset; `OUT_OF_SEQUENCE` unless the frame has
 * number `expected`.
 *
 * Never throws and never allocates more than a small multiple of `bytes`. Entry data and commands are views of
 * `bytes`, which the caller must not reuse.
 */
export function decodeMessages(bytes: Uint8Array, ends: LinkEnds, expected: number): Outcome<readonly Message[]> {
  return readAll(bytes, (reader) => {
    const format = reader.u8();
    if (format !== FRAME_FORMAT) throw reader.malformed(`expected frame format ${FRAME_FORMAT}, got ${format}`);
    reader.sequenceNumber(expected);
    const messages: Message[] = [];
    while (reader.remaining > 0) messages.push(readMessage(reader, ends));
    return messages;
  });
}

function readMessage(reader: ByteReader, { from, to }: LinkEnds): Message {
  const code = reader.u8();
  const envelope = { from, to, term: readTerm(reader) };
  if (code === APPEND_REQUEST) return readAppend(reader, envelope);
  if (code === APPEND_ACCEPTED) {
    const result = { kind: 'accepted', matchIndex: readIndex(reader) } as const;
    return { type: 'append-response', ...envelope, result };
  }
  if (code === APPEND_REJECTED) {
    const rejectedIndex = readIndex(reader);
    const hintIndex = readIndex(reader);
    const result = { kind: 'rejected', rejectedIndex, hintIndex, hintTerm: readTerm(reader) } as const;
    return { type: 'append-response', ...envelope, result };
  }
  const layout = BY_CODE.get(code);
  if (layout === undefined) throw reader.malformed(`unknown message type ${code}`);
  const fields = layout.fields.map(([name, field]) => [name, field.read(reader)]);
  const message = { type: layout.type, ...envelope, ...Object.fromEntries(fields) } as Message;
  if (message.type === 'snapshot-chunk') checkChunk(reader, message);
  return message;
}

function readAppend(reader: ByteReader, envelope: Envelope): AppendRequest {
  const prevLogIndex = readIndex(reader);
  const prevLogTerm = readTerm(reader);
  const commitIndex = readIndex(reader);
  const entries = readEntries(reader, prevLogIndex);
  return { type: 'append-request', ...envelope, prevLogIndex, prevLogTerm, entries, commitIndex };
}

function readEntries(reader: ByteReader, prevLogIndex: LogIndex): readonly Entry[] {
  const count = reader.count(ENTRY_HEADER_BYTES);
  if (prevLogIndex > Number.MAX_SAFE_INTEGER - count) throw reader.malformed('log index exceeds 2^53-1');
  const entries: Entry[] = [];
  for (let i = 1; i <= count; i++) {
    const entryTerm = readTerm(reader);
    const kind = readName(reader, ENTRY_KINDS);
    entries.push({ index: logIndex(prevLogIndex + i), term: entryTerm, kind, data: reader.block() });
  }
  return entries;
}

function checkChunk(reader: ByteReader, { data, offset, totalBytes }: SnapshotChunk): void {
  if (data.length > MAX_SNAPSHOT_CHUNK_BYTES)
    throw reader.malformed(`snapshot chunk is too large: ${data.length} bytes`);
  if (offset > totalBytes - data.length) throw reader.malformed('chunk extends past the end of the snapshot');
}

function readName<Name extends string>(reader: ByteReader, names: readonly Name[]): Name {
  const code = reader.u8();
  const name = names[code];
  if (name === undefined) throw reader.malformed(`expected one of ${names.join(', ')}, got code ${code}`);
  return name;
}

function readIndex(reader: ByteReader): LogIndex {
  return logIndex(reader.u64());
}

function readTerm(reader: ByteReader): Term {
  return term(reader.u64());
}

/** Most that the numbers of a message take: those of a snapshot chunk. */
const MAX_FIELD_BYTES = 4 * 8 + 4 + BLOCK_HEADER_BYTES;

/**
 * Encodes all of `messages` into one frame with one allocation. Sender and receiver are not part of it: the link
 * implies them, so a peer cannot send in another's name. `number`: the frame's sequence number.
 */
export function encodeMessages(messages: readonly Message[], number: number): Buffer {
  let size = FRAME_HEADER_BYTES + SEQUENCE_BYTES;
  for (const message of messages) size += roomFor(message);
  const writer = new ByteWriter(size);
  writer.u8(FRAME_FORMAT);
  writer.u64(number);
  for (const message of messages) writeMessage(writer, message);
  return writer.finish();
}

/** Room for a message: its data, and at most `MAX_FIELD_BYTES` for its numbers. */
function roomFor(message: Message): number {
  let size = MESSAGE_HEADER_BYTES + MAX_FIELD_BYTES;
  if (message.type === 'snapshot-chunk') return size + message.data.length;
  if (message.type === 'append-request') {
    for (const { data } of message.entries) size += ENTRY_HEADER_BYTES + data.length;
  }
  if (message.type === 'proposal-forward') {
    for (const command of message.commands) size += BLOCK_HEADER_BYTES + command.length;
  }
  return size;
}

function writeMessage(writer: ByteWriter, message: Message): void {
  if (message.type === 'append-request') return writeAppend(writer, message);
  if (message.type === 'append-response') return writeAppendResponse(writer, message);
  const layout = BY_TYPE.get(message.type);
  invariant(layout !== undefined, 'every message type must have a layout');
  writer.u8(layout.code);
  writer.u64(message.term);
  const values = message as unknown as Readonly<Record<string, unknown>>;
  for (const [name, field] of layout.fields) field.write(writer, values[name]);
}

function writeAppend(writer: ByteWriter, message: AppendRequest): void {
  writer.u8(APPEND_REQUEST);
  writer.u64(message.term);
  writer.u64(message.prevLogIndex);
  writer.u64(message.prevLogTerm);
  writer.u64(message.commitIndex);
  writer.u32(message.entries.length);
  let last: number = message.prevLogIndex;
  for (const entry of message.entries) {
    last += 1;
    invariant(entry.index === last, 'entries of an append must follow prevLogIndex without a gap');
    writer.u64(entry.term);
    writer.u8(entryKindCode(entry.kind));
    writer.block(entry.data);
  }
}

function writeAppendResponse(writer: ByteWriter, { result, term: sent }: AppendResponse): void {
  writer.u8(result.kind === 'accepted' ? APPEND_ACCEPTED : APPEND_REJECTED);
  writer.u64(sent);
  if (result.kind === 'accepted') return writer.u64(result.matchIndex);
  writer.u64(result.rejectedIndex);
  writer.u64(result.hintIndex);
  writer.u64(result.hintTerm);
}

function entryKindCode(kind: EntryKind): number {
  // Runs for every entry, where `indexOf` would cost three times as much.
  if (kind === 'command') return COMMAND_ENTRY;
  return kind === 'noop' ? NOOP_ENTRY : CONFIG_ENTRY;
}
