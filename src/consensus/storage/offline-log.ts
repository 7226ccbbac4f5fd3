import { existsSync, readdirSync, readFileSync, type Stats, statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { ifMissing, SwarmError } from '#base/errors/errors.ts';
import type { Entry, HardState, LogPosition, SnapshotMeta } from '#base/protocol/state.ts';
import { cp, mkdir, rename, rm, syncFolder, withFile } from '#base/shell/files.ts';
import type { ClusterId } from '#base/values/ids.ts';
import { measureSpace, reserveOf } from './disk-space.ts';
import { holderOf } from './folder-lock.ts';
import { lastPosition, type ReplayedLog, reconcile, usablePart } from './reconcile.ts';
import { isDamage, writeSegment } from './salvage.ts';
import { SnapshotDecoder } from './snapshot-file.ts';
import { findSnapshot, type StoredSnapshot, searchSnapshots, streamSnapshot } from './snapshot-folder.ts';
import { openWal } from './wal.ts';
import { findRecord, isCleanEnd, isReused, isTornTail } from './wal-damage.ts';
import { openWalFile, readSegments } from './wal-file.ts';
import {
  decodeRecord,
  groupAt,
  type Owner,
  type PlacedRecord,
  RECORD_HEADER_BYTES,
  type WalRecord,
} from './wal-record.ts';
import { replayPrefix, replaySegments } from './wal-replay.ts';
import { type LogExtent, readWatermark, truncationOf } from './wal-watermark.ts';

const SEGMENT_NAME = /^\d{8}\.wal$/;

export type { LogExtent };

/** A node's log, read by another process. */
export interface OfflineLog {
  readonly folder: string;
  /** Paths, oldest first. */
  readonly segments: readonly string[];
  /** The process that is using the folder. The end of the log changes while it is read. */
  readonly heldBy: number | undefined;
  /** The durable watermark: how much of the log was certainly durable. */
  readonly durable: LogExtent | undefined;
}

/**
 * Finds the log at `path`, which may be a folder with segments, a node's folder, or a single segment. Writes nothing.
 *
 * @throws SwarmError BAD_INPUT when there is none.
 */
export async function findOfflineLog(path: string): Promise<OfflineLog> {
  const isFile = !statPath(path).isDirectory();
  const folder = isFile ? dirname(path) : folderWithSegments(path);
  if (isFile) readOfflineSegment(path);
  const segments = isFile ? [path] : segmentNames(folder).map((name) => join(folder, name));
  return { folder, segments, heldBy: holderOf(folder), durable: await readWatermark(folder) };
}

/**
 * The bytes of one segment, and whether another one follows it.
 *
 * @throws SwarmError BAD_INPUT for a file that has neither the name nor the header of a segment.
 */
export function readOfflineSegment(path: string) {
  const name = basename(path);
  const bytes = readFileSync(path);
  const isCalledSo = SEGMENT_NAME.test(name);
  if (!isCalledSo && decodeRecord(bytes, 0)?.record.kind !== 'segment') {
    throw new SwarmError(
      'BAD_INPUT',
      `${path} is not a log segment: it has neither a segment name (such as 00000001.wal) nor a segment header`,
    );
  }
  const hasSuccessor = isCalledSo && segmentNames(dirname(path)).some((other) => other > name);
  return { bytes, hasSuccessor };
}

function statPath(path: string): Stats {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (stats !== undefined) return stats;
  throw new SwarmError(
    'BAD_INPUT',
    `${path}: no such file or directory; specify a directory that contains *.wal files`,
  );
}

function folderWithSegments(path: string): string {
  const found = [path, join(path, 'wal')].find((place) => existsSync(place) && segmentNames(place).length > 0);
  if (found !== undefined) return found;
  throw new SwarmError('BAD_INPUT', `${path} contains no log (no *.wal files); specify the data directory of a node`);
}

function segmentNames(folder: string): readonly string[] {
  return readdirSync(folder)
    .filter((name) => SEGMENT_NAME.test(name))
    .sort();
}

/**
 * Verifies a node's log and snapshots as at startup, but writes nothing. A torn tail is not reported, since the next
 * start removes it: it continues at `validBytes` of the last segment.
 *
 * @throws SwarmError DATA_DAMAGED, DATA_FOREIGN; file system errors.
 */
export async function checkData(folder: string, owner: Owner) {
  // Read before the log: while a node is writing, the watermark must not be ahead of the segments that were read.
  const watermark = await readWatermark(folder);
  const segments = await readSegments(folder);
  const { log, end } = replaySegments(segments, owner);
  const loss = truncationOf(folder, { segment: segments.at(-1)?.number ?? 0, bytes: end.validBytes }, watermark);
  if (loss !== undefined) throw loss;
  const snapshot = await findSnapshot({ folder, clusterId: owner.clusterId }, log);
  if (snapshot !== undefined && segments.length === 0) {
    throw new SwarmError('DATA_DAMAGED', `${folder}: found a snapshot, but its log is missing`);
  }
  const recovered = reconcile(log, snapshot?.meta);
  return {
    segments: segments.length,
    validBytes: end.validBytes,
    lastIndex: lastPosition(recovered).index,
    term: recovered.hardState.term,
    snapshotIndex: snapshot?.meta.index ?? 0,
  };
}

/** The log's owner according to its first readable header. */
export function ownerOf(segments: readonly string[]): Owner | undefined {
  for (const path of segments) {
    const record = decodeRecord(readFileSync(path), 0)?.record;
    if (record?.kind === 'segment') return record.owner;
  }
  return undefined;
}

/** Free space on a folder's disk, and the reserve below which commands are refused; undefined if not reported. */
export async function spaceAt(folder: string) {
  const space = await measureSpace(folder);
  if (space.totalBytes === 0) return undefined;
  return { freeBytes: space.freeBytes, reserveBytes: reserveOf(space) };
}

export type RawRecord = WalRecord;

/** A part of a segment. Together the stretches cover every byte of it. */
export type Stretch =
  /** A complete record with a valid checksum. */
  | ({ readonly type: 'record'; readonly offset: number; readonly bodyBytes: number } & PlacedRecord)
  /** Preallocated, or not written yet. */
  | { readonly type: 'zeros'; readonly offset: number; readonly end: number }
  /** What an earlier segment had in the same file. */
  | { readonly type: 'former'; readonly offset: number; readonly end: number }
  /** Interrupted by a crash, and never acknowledged. */
  | { readonly type: 'torn'; readonly offset: number; readonly end: number; readonly why: string }
  /** Was written once, and is not readable. */
  | { readonly type: 'damaged'; readonly offset: number; readonly end: number; readonly why: string };

interface SegmentToRead {
  readonly bytes: Buffer;
  /** Another segment follows, so all of this one was durable. */
  readonly hasSuccessor: boolean;
  /** How much of the segment was certainly durable. */
  readonly durableBytes: number;
}

/**
 * Reads one segment and continues after unreadable parts. Each part is judged by this segment alone; `checkData`
 * checks whether the segments fit together.
 */
export function* readStretches(segment: SegmentToRead): Generator<Stretch> {
  const { bytes, durableBytes } = segment;
  const hasFormer = isReused(bytes);
  let before: ReadState = { openGroup: 1, validBytes: 0 };
  for (let offset = 0; offset < bytes.length;) {
    const placed = decodeRecord(bytes, offset);
    const isPastEnd = offset > 0 && offset >= durableBytes;
    if (hasFormer && isPastEnd && findRecord(bytes, offset, before.openGroup) === undefined) {
      return yield { type: 'former', offset, end: bytes.length };
    }
    if (placed === undefined) {
      const stretch = describeUnreadable(segment, offset, before);
      yield stretch;
      offset = stretch.end;
    } else {
      yield { type: 'record', offset, bodyBytes: placed.end - offset - RECORD_HEADER_BYTES, ...placed };
      before = advance(before, placed);
      offset = placed.end;
    }
  }
}

interface ReadState {
  /** The group of the next record. */
  readonly openGroup: number;
  /** End of the last complete write. */
  readonly validBytes: number;
}

function advance({ validBytes }: ReadState, { end, endsGroup, endsWrite, group }: PlacedRecord): ReadState {
  return { openGroup: endsGroup ? group + 1 : group, validBytes: endsWrite ? end : validBytes };
}

/** The unreadable stretch from `offset` to the next valid record. */
function describeUnreadable(
  { bytes, durableBytes, hasSuccessor }: SegmentToRead,
  offset: number,
  before: ReadState,
): Stretch {
  if (isCleanEnd(bytes, offset)) return { type: 'zeros', offset, end: bytes.length };
  const why = describeFault(bytes, offset);
  const mayBeTorn = !hasSuccessor && offset >= durableBytes;
  // A torn group may have readable records after a missing sector; they belong to the torn part.
  if (mayBeTorn && isTornTail(bytes, { offset, ...before })) return { type: 'torn', offset, end: bytes.length, why };
  return { type: 'damaged', offset, end: findRecord(bytes, offset + 1, 0)?.at ?? bytes.length, why };
}

/** Describes the problem, from the header fields at the position of the record. */
function describeFault(bytes: Buffer, offset: number): string {
  const left = bytes.length - offset;
  if (left < RECORD_HEADER_BYTES) return `truncated record header: only ${left} bytes remain`;
  const length = bytes.readUInt32LE(offset + 4);
  const kind = bytes[offset + 8] ?? 0;
  if (offset + RECORD_HEADER_BYTES + length > bytes.length) {
    return `truncated record: its length of ${length} bytes extends past the end of the file`;
  }
  return `checksum mismatch (kind ${kind}, group ${groupAt(bytes, offset)}, ${length} bytes)`;
}

/** Everything readable of a node's data, read by another process. */
export interface OfflineState {
  readonly hardState: HardState;
  readonly last: LogPosition;
  /** The newest complete one. */
  readonly snapshot: StoredSnapshot | undefined;
  /** Position before the first of `entries`. */
  readonly base: LogPosition;
  /** The entries in the log. The first ones may also be covered by the snapshot. */
  readonly entries: readonly Entry[];
  /** Why some of the node's data is missing. */
  readonly damage: SwarmError | undefined;
}

/**
 * Reads the log and the snapshots as far as possible, and writes nothing. Undefined without a log.
 *
 * @throws SwarmError DATA_FOREIGN; file system errors.
 */
export async function readOfflineState(folder: string, owner: Owner): Promise<OfflineState | undefined> {
  const segments = (await readSegments(folder).catch(ifMissing)) ?? [];
  if (segments.length === 0) return undefined;
  const watermark = await readWatermark(folder);
  let damage: SwarmError | undefined;
  let log: ReplayedLog;
  try {
    const replayed = replaySegments(segments, owner);
    log = replayed.log;
    damage = truncationOf(folder, { segment: segments.at(-1)?.number ?? 0, bytes: replayed.end.validBytes }, watermark);
  } catch (error) {
    if (!isDamage(error)) throw error;
    damage = error;
    log = replayPrefix(segments, owner);
  }
  const found = await searchSnapshots({ folder, clusterId: owner.clusterId });
  const snapshot = found.whole;
  const whole = usablePart(log, snapshot?.meta);
  return {
    hardState: log.hardState,
    last: lastPosition(whole),
    snapshot,
    base: whole.base,
    entries: whole.entries,
    damage: damage ?? found.damaged[0]?.error,
  };
}

/** Reads a snapshot file piece by piece. @throws SwarmError DATA_DAMAGED, DATA_FOREIGN */
export async function readSnapshot(
  { path }: StoredSnapshot,
  clusterId: ClusterId,
  onPiece: (piece: Uint8Array) => void,
): Promise<SnapshotMeta> {
  return (await withFile(path, 'r', (file) => streamSnapshot(file, { path, clusterId, onPiece }))).meta;
}

/** The bytes and position of a node's newest snapshot. The node may be running and replace it meanwhile. */
export async function copySnapshot(
  folder: string,
  clusterId: ClusterId,
): Promise<{ readonly meta: SnapshotMeta; readonly bytes: Buffer } | undefined> {
  const { whole } = await searchSnapshots({ folder, clusterId });
  return whole === undefined ? undefined : { meta: whole.meta, bytes: await readFile(whole.path) };
}

/** Decodes a snapshot. `path` is used in messages. @throws SwarmError DATA_DAMAGED, DATA_FOREIGN */
export function decodeSnapshot(
  bytes: Uint8Array,
  reading: { readonly path: string; readonly clusterId: ClusterId; onPiece(piece: Uint8Array): void },
): SnapshotMeta {
  const decoder = new SnapshotDecoder(reading);
  decoder.add(bytes);
  return decoder.finish();
}

/** Creates a log that starts at a snapshot, in a new folder. */
export async function plantSnapshot(
  owner: Owner & { readonly folder: string },
  meta: SnapshotMeta,
  pieces: Iterator<Uint8Array>,
): Promise<void> {
  const storage = await openWal(owner);
  await new Promise<void>((resolve, reject) => {
    storage.snapshots.save(meta, pieces, (outcome) => (outcome.ok ? resolve() : reject(outcome.error)));
  }).finally(() => storage.close());
}

/** Replaces a stopped node's log, if it has one, by `state`. The former log is kept in `FOLDER.replaced`. */
export async function replaceLog(folder: string, owner: Owner, state: OfflineState): Promise<void> {
  const [draft, kept] = [`${folder}.draft`, `${folder}.replaced`];
  for (const path of [draft, kept]) await rm(path, { recursive: true, force: true });
  await mkdir(draft, { recursive: true, mode: 0o700 });
  await writeSegment({ ...owner, folder: draft, openFile: openWalFile }, 1, state);
  if (state.snapshot !== undefined) {
    const copy = join(draft, basename(state.snapshot.path));
    await cp(state.snapshot.path, copy);
    await withFile(copy, 'r+', (file) => file.sync());
  }
  await syncFolder(draft);
  await rename(folder, kept).catch(ifMissing);
  await renameDurably(draft, folder);
}

/** Renames within one file system, durably. */
export async function renameDurably(from: string, to: string): Promise<void> {
  await rename(from, to);
  for (const folder of new Set([dirname(to), dirname(from)])) await syncFolder(folder);
}
