import { SwarmError } from '#base/errors/errors.ts';
import { decodeRecord, groupAt, RECORD_HEADER_BYTES, REUSED_VERSION } from './wal-record.ts';

/** The smallest unit that a disk writes. After a crash whole sectors are missing. */
const SECTOR_BYTES = 512;

/** The largest header group: three records, two names of at most 64 characters with a length, and a vote. */
const MAX_SEGMENT_HEADER_BYTES = 3 * RECORD_HEADER_BYTES + 1 + 64 + 64 + 64;

interface UnreadableTail {
  /** Position of the unreadable record. */
  readonly offset: number;
  /** The group it should belong to. */
  readonly openGroup: number;
  /** End of the last complete write before it. */
  readonly validBytes: number;
}

/**
 * Distinguishes a write that a crash interrupted from later corruption. A torn group was never acknowledged, so it can be
 * removed. The record at `offset` is unreadable and should be the next one of `openGroup`.
 *
 * - A later group follows: this one had been synced, so it is corrupt.
 * - A later record of the same group follows: the sectors of one sync reach the disk in any order. Missing ones are
 *   still zero; if none is, all were written and one is corrupt. In a reused file, missing sectors keep their previous
 *   contents, so only the watermark reveals corruption of the last group.
 * - Nothing follows: the write was interrupted.
 */
export function isTornTail(bytes: Buffer, { offset, openGroup, validBytes }: UnreadableTail): boolean {
  const next = findRecord(bytes, offset + 1, openGroup);
  // Nothing is written to a segment before its header is durable, and no header is longer than this.
  if (validBytes === 0) return next === undefined && bytes.length <= MAX_SEGMENT_HEADER_BYTES;
  if (next === undefined) return true;
  if (next.group > openGroup) return false;
  if (!isReused(bytes) && !hasMissingSector(bytes, offset, next.at)) return false;
  return findRecord(bytes, next.at, openGroup + 1) === undefined;
}

/** True if the file was reused from an earlier segment. */
export function isReused(bytes: Buffer): boolean {
  const first = decodeRecord(bytes, 0)?.record;
  return first?.kind === 'segment' && first.version === REUSED_VERSION;
}

/** True when only preallocated zeros follow. */
export function isCleanEnd(bytes: Buffer, offset: number): boolean {
  return isZero(bytes, offset, bytes.length);
}

/** A `DATA_DAMAGED` error for this file and byte offset. */
export function damaged(path: string, offset: number, what: string): SwarmError {
  return damageError(`${path} at byte ${offset}: ${what}`, { path, offset });
}

const REMEDY = '. Restore this directory from a backup, or do not use it in the swarm';

/** A `DATA_DAMAGED` error that says what to do. */
export function damageError(finding: string, place: { readonly path: string; readonly offset?: number }): SwarmError {
  return new SwarmError('DATA_DAMAGED', finding + REMEDY, place);
}

/** The message of a `damageError` if peers repair the data, so that the user has nothing to do. */
export function withoutRemedy({ message }: SwarmError): string {
  return message.replace(REMEDY, '');
}

/** The first valid record from `from` on with at least this group number. */
export function findRecord(
  bytes: Buffer,
  from: number,
  group: number,
): { readonly at: number; readonly group: number } | undefined {
  const lastAt = bytes.length - RECORD_HEADER_BYTES;
  const most = group + MAX_GROUPS_AHEAD;
  const top = Math.floor(group / TWO_32);
  const highest = top === Math.floor(most / TWO_32) ? Buffer.from([top % 256, top >>> 8]) : undefined;
  for (let at = from; at <= lastAt; at += 1) {
    // Most positions are in zeros or in the middle of a record.
    if (bytes[at + 8] === 0) continue;
    at = nextWith(highest, bytes, at);
    const found = at > lastAt ? 0 : groupAt(bytes, at);
    if (found >= group && found < most && decodeRecord(bytes, at) !== undefined) return { at, group: found };
  }
  return undefined;
}

/** The next offset from `at` whose group number would have these two highest bytes. `indexOf` is faster than a loop. */
function nextWith(highest: Buffer | undefined, bytes: Buffer, at: number): number {
  if (highest === undefined || (bytes[at + 14] === highest[0] && bytes[at + 15] === highest[1])) return at;
  const next = bytes.indexOf(highest, at + 15);
  return next === -1 ? bytes.length : next - 14;
}

/** More groups than one segment can contain. */
const MAX_GROUPS_AHEAD = 2 ** 24;
const TWO_32 = 2 ** 32;

/** True when `[from, to)` contains a sector of zeros. The first sector starts at `from`. */
function hasMissingSector(bytes: Buffer, from: number, to: number): boolean {
  for (let start = from; ;) {
    const end = (Math.floor(start / SECTOR_BYTES) + 1) * SECTOR_BYTES;
    if (end > to) return false;
    if (isZero(bytes, start, end)) return true;
    start = end;
  }
}

function isZero(bytes: Buffer, from: number, to: number): boolean {
  for (let at = from; at < to; at += 1) if (bytes[at] !== 0) return false;
  return true;
}
