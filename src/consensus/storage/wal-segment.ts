import { statSync } from 'node:fs';
import { invariant } from '#base/errors/errors.ts';
import type { LogWrite } from '#base/protocol/state.ts';
import { type PlaceCheck, placeCheckOf } from '#base/shell/file-identity.ts';
import { rename, syncFolder } from '#base/shell/files.ts';
import {
  cutFile,
  type OpenWalFile,
  openWalFile,
  segmentPath,
  sparePath,
  type WalFile,
  writeDurably,
} from './wal-file.ts';
import {
  END_OF_GROUP,
  END_OF_WRITE,
  encodeSegmentHeader,
  type Owner,
  type Placement,
  putEntry,
  putHardState,
  putMark,
  putRestart,
  putTruncate,
  RECORD_HEADER_BYTES,
  REUSED_VERSION,
  type SegmentStart,
  type Target,
  target,
  WAL_VERSION,
} from './wal-record.ts';
import type { LogEnd, Segment } from './wal-replay.ts';
import type { LogExtent } from './wal-watermark.ts';

export interface SegmentWriterOptions extends Owner {
  readonly folder: string;
  /** Default: the file system. */
  readonly openFile?: OpenWalFile;
  /** False while disk space is short. Default: true. */
  readonly mayPreallocate?: () => boolean;
}

/**
 * Zeros written after small groups. A sync that does not extend the file needs no file system journal write: this
 * halves the time for groups up to 64 entries, and has no effect from half of this size on.
 */
const PREALLOCATED_BYTES = 256 * 1024;

const MARK: LogWrite = {
  sequence: 0,
  hardState: undefined,
  restartAt: undefined,
  truncateFrom: undefined,
  entries: [],
};

/** Appends groups to the log's last segment, one at a time. */
export class SegmentWriter {
  readonly #options: SegmentWriterOptions;
  readonly #encoder = new GroupEncoder();
  #file: WalFile | undefined;
  #checkPlace: PlaceCheck = () => null;
  #number = 0;
  #group: number;
  /** Offset of the next group. */
  #position = 0;
  /** Size of the file including preallocated bytes. */
  #allocated = 0;

  constructor(options: SegmentWriterOptions, group: number) {
    this.#options = options;
    this.#group = group;
  }

  /** Number of the current segment. */
  get number(): number {
    return this.#number;
  }

  /** Size of its groups. */
  get bytes(): number {
    return this.#position;
  }

  /** How far the log is durable while no write is in progress. */
  get end(): LogExtent & { readonly group: number } {
    return { segment: this.#number, bytes: this.#position, group: this.#group };
  }

  /**
   * Creates the next segment, in the file of segment `spare` if there is one. Such a file has its blocks already, and a
   * group that extends a file takes twice as long.
   */
  async begin(number: number, start: SegmentStart, spare?: number): Promise<void> {
    // In a copy of the folder, the new segment would follow one that lacks its end.
    const replaced = this.#checkPlace();
    if (replaced !== null) throw replaced;
    await this.close();
    const { folder } = this.#options;
    const path = spare === undefined ? segmentPath(folder, number) : sparePath(folder, spare);
    const file = await this.#open(number, path);
    this.#group += 1;
    const version = spare === undefined ? WAL_VERSION : REUSED_VERSION;
    const header = encodeSegmentHeader(this.#options, this.#group, start, version);
    await writeDurably(file, header, 0);
    this.#position = header.length;
    this.#allocated = statSync(path).size;
    // Under its new name only with its own header: the old one belongs to the log that was let go of.
    if (spare !== undefined) await rename(path, segmentPath(folder, number));
    this.#checkPlace = placeCheckOf(segmentPath(folder, number));
    // Without a durable directory entry the file is lost in a crash, even if it was synced (etcd 6368).
    await syncFolder(folder);
  }

  /** Continues the last segment of an earlier process. */
  async resume({ number, path, bytes }: Segment, { lastGroupAt, validBytes }: LogEnd): Promise<void> {
    if (bytes.length > validBytes) await cutFile(path, validBytes);
    const file = await this.#open(number, path);
    this.#checkPlace = placeCheckOf(path);
    // After a failed sync the kernel may consider pages clean that never reached the disk (ATC'20). This can only
    // affect the last group, so that is written again before the log continues.
    await writeDurably(file, bytes.subarray(lastGroupAt, validBytes), lastGroupAt);
    this.#position = validBytes;
    this.#allocated = validBytes;
    await this.mark();
  }

  /** Writes one group and syncs it; fails if the segment is then no longer at its path. Not called again before `done`. */
  write(writes: readonly LogWrite[], done: (error: Error | null) => void): void {
    const file = this.#file;
    invariant(file !== undefined, 'an open log must have a segment');
    this.#group += 1;
    const { bytes, length } = this.#encoder.encode(writes, this.#group, (size) => this.#padding(size));
    const position = this.#position;
    const end = (error: Error | null): void => {
      if (error !== null) return done(error);
      this.#position = position + length;
      this.#allocated = Math.max(this.#allocated, position + bytes.length);
      done(this.#checkPlace());
    };
    const isAllocated = position + bytes.length <= this.#allocated;
    if (isAllocated && file.overwrite !== undefined) return file.overwrite(bytes, position, end);
    file.write(bytes, position, (error) => {
      if (error === null) file.sync(end);
      else end(error);
    });
  }

  /** Proves that the previous group is durable, so that later damage to it is not mistaken for an interrupted write. */
  mark(): Promise<void> {
    return this.writeAlone(MARK);
  }

  /** Writes one group without preallocation. */
  async writeAlone(write: LogWrite): Promise<void> {
    invariant(this.#file !== undefined, 'an open log must have a segment');
    this.#group += 1;
    const { bytes } = this.#encoder.encode([write], this.#group, () => 0);
    await writeDurably(this.#file, bytes, this.#position);
    this.#position += bytes.length;
    this.#allocated = Math.max(this.#allocated, this.#position);
  }

  async close(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    await file?.close();
  }

  async #open(number: number, path: string): Promise<WalFile> {
    const { openFile = openWalFile } = this.#options;
    this.#number = number;
    this.#file = await openFile(path);
    return this.#file;
  }

  /** Number of zeros to write after a group of `length` bytes. */
  #padding(length: number): number {
    const end = this.#position + length;
    if (this.#options.mayPreallocate?.() === false) return 0;
    if (end <= this.#allocated || length >= PREALLOCATED_BYTES / 2) return 0;
    return Math.ceil(end / PREALLOCATED_BYTES) * PREALLOCATED_BYTES - end;
  }
}

/** A larger buffer is rarely needed, and not kept. */
const MAX_KEPT_BYTES = 4 * 1024 * 1024;
const INITIAL_BYTES = 64 * 1024;

/**
 * Encodes groups into a reusable buffer, as only one group is written at a time. Copying the entries costs less than
 * passing them to `writev` individually (1,024 entries of 256 bytes: 0.50 ms instead of 0.86 ms, including the
 * write).
 */
class GroupEncoder {
  #target: Target = target(INITIAL_BYTES);

  /**
   * Encodes `writes` as one group, followed by `padding(length)` zeros, where `length` is the size of the records alone.
   * The result is valid until the next call.
   *
   * The hard state comes first in a write. The order does not matter, as recovery applies a write completely or not
   * at all.
   */
  encode(writes: readonly LogWrite[], group: number, padding: (length: number) => number) {
    const length = groupBytes(writes);
    const total = length + padding(length);
    const to = this.#targetFor(total);
    const place: Placement = { at: 0, group, flags: 0 };
    const last = writes.at(-1);
    for (const write of writes) {
      putWrite(to, place, write, END_OF_WRITE | (write === last ? END_OF_GROUP : 0));
    }
    to.bytes.fill(0, length, total);
    return { bytes: to.bytes.subarray(0, total), length };
  }

  #targetFor(bytes: number): Target {
    if (this.#target.bytes.length >= bytes) return this.#target;
    const larger = target(2 ** Math.ceil(Math.log2(bytes)));
    if (larger.bytes.length <= MAX_KEPT_BYTES) this.#target = larger;
    return larger;
  }
}

function putWrite(to: Target, place: Placement, write: LogWrite, lastFlags: number): void {
  const { hardState, restartAt, truncateFrom, entries } = write;
  let left = recordsOf(write);
  const next = (): Placement => {
    left -= 1;
    place.flags = left === 0 ? lastFlags : 0;
    return place;
  };
  if (isEmpty(write)) putMark(to, next());
  if (hardState !== undefined) putHardState(to, next(), hardState);
  if (restartAt !== undefined) putRestart(to, next(), restartAt);
  if (truncateFrom !== undefined) putTruncate(to, next(), truncateFrom);
  for (const entry of entries) putEntry(to, next(), entry);
}

/** Every write has at least one record, which can end its group. */
function recordsOf(write: LogWrite): number {
  if (isEmpty(write)) return 1;
  return (
    (write.hardState === undefined ? 0 : 1) +
    (write.restartAt === undefined ? 0 : 1) +
    (write.truncateFrom === undefined ? 0 : 1) +
    write.entries.length
  );
}

function isEmpty({ hardState, restartAt, truncateFrom, entries }: LogWrite): boolean {
  const changesNothing = hardState === undefined && restartAt === undefined && truncateFrom === undefined;
  return changesNothing && entries.length === 0;
}

function groupBytes(writes: readonly LogWrite[]): number {
  let size = 0;
  for (const write of writes) {
    size += recordsOf(write) * RECORD_HEADER_BYTES + (write.hardState?.votedFor?.length ?? 0);
    for (const { data } of write.entries) size += data.length;
  }
  return size;
}
