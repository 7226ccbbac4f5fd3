import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { isCode, messageOf, SwarmError } from '#base/errors/errors.ts';
import { checkFormat, isNewerFormat } from '#base/protocol/stored-format.ts';

/** One incarnation of an instance: the name under which it writes. */
export interface WriterId {
  /** Yjs's client id: 32 bits. */
  readonly client: number;
  readonly actor: string;
}

export interface Reading {
  readonly folder: string;
  /** Called for each update, in no fixed order and possibly twice. @throws SwarmError if it cannot be applied */
  onUpdate(name: string, update: Uint8Array): void;
  /** Called with a message for the operator about each damaged file. */
  onDamage(error: SwarmError): void;
}

const FILE_NAME = /^(\d{8})\.(state|log)$/;

export const isUpdateFile = (name: string): boolean => FILE_NAME.test(name);

export function nameOf(number: number, kind: 'state' | 'log'): string {
  return `${String(number).padStart(8, '0')}.${kind}`;
}

export function numberOf(name: string): number {
  return Number.parseInt(name, 10);
}

/**
 * Reads all files of a folder, oldest first. `isSealed`: the newest one ends with a `sealed` record.
 *
 * @throws SwarmError DATA_FOREIGN if a later release wrote one of them
 */
export async function readFiles(reading: Reading) {
  const { folder, onDamage } = reading;
  const files = (await readdir(folder)).filter(isUpdateFile).sort(inOrder);
  const damaged: string[] = [];
  let writerId: WriterId | undefined;
  let isSealed = false;
  for (const name of files) {
    const file = await readOne(name, reading);
    writerId = file.writerId ?? writerId;
    isSealed = file.ending === 'whole' && (file.last === undefined ? isSealed : file.last === 'sealed');
    if (isGood(file)) continue;
    damaged.push(name);
    onDamage(damageOf(folder, file));
  }
  return { files, damaged, writerId, isSealed };
}

interface FileRead {
  readonly name: string;
  /** An error if the file cannot be read, or an update cannot be applied. */
  ending: Ending | SwarmError;
  records: number;
  last?: UpdateRecord['type'];
  writerId?: WriterId;
  /** It ends with an `end` record that has the right count. */
  isComplete: boolean;
}

async function readOne(name: string, { folder, onUpdate }: Reading): Promise<FileRead> {
  const file: FileRead = { name, ending: 'whole', records: 0, isComplete: false };
  let refused: SwarmError | undefined;
  const take = (record: UpdateRecord): void => {
    if (record.type === 'writer') file.writerId = { client: record.client, actor: record.actor };
    if (record.type === 'end') file.isComplete = record.records === file.records;
    try {
      if (record.type === 'update') onUpdate(record.name, record.update);
    } catch (error) {
      refused = readingError(folder, error);
    }
    file.records += 1;
    file.last = record.type;
  };
  const path = join(folder, name);
  try {
    const bytes = await readFile(path);
    checkFormat(path, versionOf(bytes));
    file.ending = readRecords(bytes, take);
  } catch (error) {
    if (isNewerFormat(error)) throw error;
    // The disk cannot read the file: the other instances have the data too.
    file.ending = readingError(folder, error);
  }
  file.ending = refused ?? file.ending;
  return file;
}

/** A state is renamed into place once it is complete; a log may end anywhere. */
function isGood({ ending, isComplete, name }: FileRead): boolean {
  return name.endsWith('.state') ? isComplete && ending === 'whole' : ending === 'whole' || ending === 'torn';
}

/** The log `N` continues the state `N`. */
function inOrder(one: string, other: string): number {
  return numberOf(one) - numberOf(other) || Number(one.endsWith('.log')) - Number(other.endsWith('.log'));
}

const ENDING_TEXT: Readonly<Record<Ending, string>> = { whole: 'incomplete', torn: 'truncated', damaged: 'corrupt' };

function damageOf(folder: string, { ending, name, records }: FileRead): SwarmError {
  const how = ending instanceof SwarmError ? `unreadable (${ending.message})` : ENDING_TEXT[ending];
  return new SwarmError(
    'DATA_DAMAGED',
    `${name} in ${folder} is ${how} after record ${records}: using the earlier records, keeping the file as ${name}.damaged and fetching the rest from other instances. Later changes that were stored only on this instance are lost`,
  );
}

export function diskError(folder: string, cause: unknown): SwarmError {
  if (cause instanceof SwarmError) return cause;
  const reason = messageOf(cause);
  const full = `no space left for shared documents in ${folder}: ${reason}. Client writes are rejected until space is freed`;
  if (isCode(cause, 'ENOSPC', 'EDQUOT')) return new SwarmError('DISK_FULL', full, { folder });
  const failed = `failed to write shared documents in ${folder}: ${reason}. Client writes are rejected; repair the disk, then restart this instance`;
  return new SwarmError('DISK_FAILED', failed, { folder });
}

/** Throws bugs. */
function readingError(folder: string, cause: unknown): SwarmError {
  if (cause instanceof SwarmError) return cause;
  if (cause instanceof Error && 'code' in cause) return diskError(folder, cause);
  throw cause;
}

export type UpdateRecord =
  | { readonly type: 'update'; readonly name: string; readonly update: Uint8Array }
  /** The writer of this instance's changes from here on. */
  | { readonly type: 'writer'; readonly client: number; readonly actor: string }
  /** The writer stopped cleanly: the next process may use its name. */
  | { readonly type: 'sealed' }
  /** The file is complete, and has `records` records before this one. */
  | { readonly type: 'end'; readonly records: number };

/**
 * - `whole`: the file ends with a complete record.
 * - `torn`: the process or the machine ended during a write, which was never acknowledged.
 * - `damaged`: a complete record was altered.
 */
type Ending = 'whole' | 'torn' | 'damaged';

export const FILE_HEADER = Buffer.from('rmcrdt1\n', 'latin1');

/** Format version in the header of a file; undefined if there is none. */
function versionOf(bytes: Buffer): number | undefined {
  const [, version] = /^rmcrdt(\d+)\n/.exec(bytes.toString('latin1', 0, LONGEST_HEADER)) ?? [];
  return version === undefined ? undefined : Number(version);
}

const LONGEST_HEADER = 16;

const UPDATE = 1;
const WRITER = 2;
const SEALED = 3;
const END = 4;

/** Length of the body, then its CRC-32. */
const FRAME_BYTES = 8;

export function encodeRecord(record: UpdateRecord): Buffer {
  const body = bodyOf(record);
  const frame = Buffer.alloc(FRAME_BYTES);
  frame.writeUInt32LE(body.length, 0);
  frame.writeUInt32LE(crc32(body), 4);
  return Buffer.concat([frame, body]);
}

/** Calls back with every record before the first incomplete one. */
function readRecords(bytes: Buffer, onRecord: (record: UpdateRecord) => void): Ending {
  if (!bytes.subarray(0, FILE_HEADER.length).equals(FILE_HEADER)) return beginning(bytes);
  for (let at = FILE_HEADER.length; at < bytes.length;) {
    const end = at + FRAME_BYTES > bytes.length ? Infinity : at + FRAME_BYTES + bytes.readUInt32LE(at);
    if (end > bytes.length) return endingBehind(bytes, at);
    const body = bytes.subarray(at + FRAME_BYTES, end);
    const record = crc32(body) === bytes.readUInt32LE(at + 4) ? recordOf(body) : undefined;
    // After a crash some file systems keep the length of a write but not its bytes.
    if (record === undefined) return isBlank(bytes.subarray(at)) ? 'torn' : 'damaged';
    onRecord(record);
    at = end;
  }
  return 'whole';
}

/** A length past the end is a torn write, unless a complete record follows: then the length itself is damaged. */
function endingBehind(bytes: Buffer, torn: number): Ending {
  for (let at = torn + 1; at + FRAME_BYTES < bytes.length; at += 1) {
    const begin = at + FRAME_BYTES;
    const end = begin + bytes.readUInt32LE(at);
    const kind = bytes[begin] ?? 0;
    if (end > bytes.length || end === begin || kind < UPDATE || kind > END) continue;
    if (crc32(bytes.subarray(begin, end)) === bytes.readUInt32LE(at + 4)) return 'damaged';
  }
  return 'torn';
}

/** Classifies a file without a complete header: `torn` if it is blank or holds the start of one, else `damaged`. */
function beginning(bytes: Buffer): Ending {
  return FILE_HEADER.subarray(0, bytes.length).equals(bytes) || isBlank(bytes) ? 'torn' : 'damaged';
}

function bodyOf(record: UpdateRecord): Buffer {
  switch (record.type) {
    case 'update': {
      const name = Buffer.from(record.name, 'latin1');
      return Buffer.concat([Buffer.from([UPDATE, name.length]), name, record.update]);
    }
    case 'writer':
      return Buffer.concat([numbered(WRITER, record.client), Buffer.from(record.actor, 'latin1')]);
    case 'sealed':
      return Buffer.from([SEALED]);
    case 'end':
      return numbered(END, record.records);
  }
}

function numbered(kind: number, value: number): Buffer {
  const head = Buffer.from([kind, 0, 0, 0, 0]);
  head.writeUInt32LE(value, 1);
  return head;
}

function recordOf(body: Buffer): UpdateRecord | undefined {
  const [kind, second = 0] = body;
  if (kind === UPDATE && body.length >= 2 + second) {
    const update = new Uint8Array(body.subarray(2 + second));
    return { type: 'update', name: body.toString('latin1', 2, 2 + second), update };
  }
  if (kind === WRITER && body.length > 5) {
    return { type: 'writer', client: body.readUInt32LE(1), actor: body.toString('latin1', 5) };
  }
  if (kind === SEALED && body.length === 1) return { type: 'sealed' };
  if (kind === END && body.length === 5) return { type: 'end', records: body.readUInt32LE(1) };
  return undefined;
}

function isBlank(bytes: Buffer): boolean {
  return bytes.every((byte) => byte === 0);
}
