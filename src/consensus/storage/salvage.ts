import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import * as z from 'zod';
import { hasCode, ifMissing, type SwarmError } from '#base/errors/errors.ts';
import { type Entry, entrySize, type HardState, isBefore, type LogPosition } from '#base/protocol/state.ts';
import { parseStored } from '#base/protocol/stored-format.ts';
import { rename, rm, syncFolder, unlink } from '#base/shell/files.ts';
import type { LogIndex, NodeId, Term } from '#base/values/ids.ts';
import { type ReplayedLog, usablePart } from './reconcile.ts';
import { searchSnapshots } from './snapshot-folder.ts';
import { damaged, isCleanEnd, isReused, isTornTail } from './wal-damage.ts';
import { openWalFile, readSegments, segmentPath, writeDurably } from './wal-file.ts';
import { decodeRecord, isKnown, type Owner, type SegmentStart, type WalRecord } from './wal-record.ts';
import { replayPrefix, type Segment } from './wal-replay.ts';
import { SegmentWriter, type SegmentWriterOptions } from './wal-segment.ts';
import { type RecoveredWatermark, readWatermark, WATERMARK_NAME } from './wal-watermark.ts';

interface SalvageOptions extends Owner {
  readonly folder: string;
}

/** The result of a salvage. The missing part of the log must come from other nodes. */
export interface Salvaged {
  /** The damage, with file and offset. */
  readonly damage: SwarmError;
  /** The original files under their new names. */
  readonly kept: readonly string[];
  readonly floor: LogPosition;
}

/** Entries that are written and synced at a time. */
const SLICE_BYTES = 4 * 1024 * 1024;

/**
 * Replaces a damaged log by a shorter valid one with everything that is still readable. The original files are kept.
 * Where the log ended is recorded: until it reaches as far again, the node neither votes nor leads (FAST'18).
 *
 * After a crash `finishSalvage` continues from the recorded stage.
 *
 * @throws `damage` when the node's promises are not certain: its term, its vote, the end of its log.
 */
export async function salvage(
  options: SalvageOptions,
  files: Pick<SegmentWriterOptions, 'openFile'>,
  damage: SwarmError,
): Promise<Salvaged> {
  const { folder } = options;
  const segments = await readSegments(folder);
  const end = endOfLog(options, segments, await readWatermark(folder));
  if (end === undefined) throw damage;
  const before = await readSalvageNote(folder);
  const { damaged: damagedSnapshots } = await searchSnapshots(options);
  const note: SalvageNote = {
    stage: 'begun',
    // An earlier salvage may still be waiting for more entries.
    floor: before !== undefined && isBefore(end.floor, before.floor) ? before.floor : end.floor,
    hardState: end.hardState,
    segment: (segments.at(-1)?.number ?? 0) + 1,
    replaced: [
      ...segments.map(({ number }) => segmentPath('', number)),
      ...damagedSnapshots.map(({ name }) => name),
      WATERMARK_NAME,
    ],
    number: await nextNumber(folder),
  };
  await writeSalvageNote(folder, note);
  await finishSalvage(options, files, note);
  const kept = note.replaced.map((name) => join(folder, damagedName(name, note.number)));
  return { damage, kept, floor: note.floor };
}

/** Completes an interrupted salvage. */
export async function finishSalvage(
  options: SalvageOptions,
  files: Pick<SegmentWriterOptions, 'openFile'>,
  note: SalvageNote,
): Promise<void> {
  const { folder } = options;
  if (note.stage === 'done') return;
  if (note.stage === 'begun') {
    await rewriteReadable(options, files, note);
    await writeSalvageNote(folder, { ...note, stage: 'written' });
  }
  await renameReplaced(folder, note);
  await writeSalvageNote(folder, { ...note, stage: 'done' });
}

/** Deletes the note once the log is complete again; until then returns the position it must reach. */
export async function checkFloor(folder: string, last: LogPosition): Promise<LogPosition | undefined> {
  const note = await readSalvageNote(folder);
  if (note === undefined) return undefined;
  if (isBefore(last, note.floor)) return note.floor;
  await removeSalvageNote(folder);
  return undefined;
}

/** Writes a new segment with everything readable from the previous ones, and the node's term and vote. */
async function rewriteReadable(
  options: SalvageOptions,
  files: Pick<SegmentWriterOptions, 'openFile'>,
  { segment, hardState }: SalvageNote,
): Promise<void> {
  const { folder } = options;
  await rm(segmentPath(folder, segment), { force: true });
  await writeSegment({ ...options, ...files }, segment, { ...(await readableLog(options)), hardState });
}

/** Writes a whole log durably, as one new segment with this number. */
export async function writeSegment(options: SegmentWriterOptions, segment: number, log: ReplayedLog): Promise<void> {
  const { base, entries, hardState } = log;
  const writer = new SegmentWriter(options, 0);
  try {
    await writer.begin(segment, { hardState, last: base });
    for (const slice of slices(entries)) {
      const write = { sequence: 0, hardState: undefined, restartAt: undefined, truncateFrom: undefined };
      await writer.writeAlone({ ...write, entries: slice });
    }
    await writer.mark();
  } finally {
    await writer.close();
  }
}

/**
 * The log up to the first damage, combined with the newest complete snapshot. Later truncations may be lost in the
 * damaged part, so some entries may be outdated; a leader replaces them.
 */
async function readableLog(options: SalvageOptions): Promise<Pick<ReplayedLog, 'base' | 'entries'>> {
  const log = replayPrefix(await readSegments(options.folder), options);
  const { whole } = await searchSnapshots(options);
  return usablePart(log, whole?.meta);
}

function* slices(entries: readonly Entry[]): Generator<readonly Entry[]> {
  let slice: Entry[] = [];
  let bytes = 0;
  for (const entry of entries) {
    slice.push(entry);
    bytes += entrySize(entry);
    if (bytes < SLICE_BYTES) continue;
    yield slice;
    slice = [];
    bytes = 0;
  }
  if (slice.length > 0) yield slice;
}

/** Keeps the original files for later analysis. */
async function renameReplaced(folder: string, { replaced, number }: SalvageNote): Promise<void> {
  for (const name of replaced) {
    // Missing if it never existed, or was renamed before a crash.
    await rename(join(folder, name), join(folder, damagedName(name, number))).catch(ifMissing);
  }
  await syncFolder(folder);
}

const DAMAGED_SUFFIX = /\.damaged-(\d+)$/;

function damagedName(name: string, number: number): string {
  return `${name}.damaged-${number}`;
}

async function nextNumber(folder: string): Promise<number> {
  const numbers = (await readdir(folder)).map((name) => Number(DAMAGED_SUFFIX.exec(name)?.[1] ?? 0));
  return Math.max(0, ...numbers) + 1;
}

/** Whether `salvage` may help. */
export function isDamage(error: unknown): error is SwarmError {
  return hasCode(error, 'DATA_DAMAGED');
}

/** The state of a salvage, written before any file is changed. */
interface SalvageNote {
  /**
   * - `begun`: the readable part is being written to a new segment.
   * - `written`: that segment is durable, and the replaced files are being renamed.
   * - `done`: the log is valid again, but incomplete up to `floor`.
   */
  readonly stage: 'begun' | 'written' | 'done';
  /** Where the log ended before the damage, or later. */
  readonly floor: LogPosition;
  readonly hardState: HardState;
  readonly segment: number;
  /** Files that the new segment replaces, and unreadable ones. */
  readonly replaced: readonly string[];
  /** Counts the salvages of this folder; part of the new names of replaced files. */
  readonly number: number;
}

const FILE_NAME = 'floor';
const TEMPORARY_NAME = 'floor.tmp';

const index = z.int().nonnegative();
const noteSchema = z.object({
  stage: z.enum(['begun', 'written', 'done']),
  floor: z.object({ index, term: index }),
  hardState: z.object({ term: index, votedFor: z.string().optional() }),
  segment: index,
  replaced: z.array(z.string().regex(/^[\w.-]+$/)),
  number: index,
});

/** @throws SwarmError DATA_DAMAGED when the file is unreadable. */
export async function readSalvageNote(folder: string): Promise<SalvageNote | undefined> {
  const path = join(folder, FILE_NAME);
  const text = await readFile(path, 'utf8').catch(ifMissing);
  if (text === undefined) return undefined;
  const [checksum = '', json = ''] = text.split('\n');
  if (checksum !== checksumOf(json)) throw damaged(path, 0, 'checksum mismatch');
  const { floor, hardState, ...rest } = noteSchema.parse(parseStored(path, json));
  return {
    ...rest,
    floor: { index: floor.index as LogIndex, term: floor.term as Term },
    hardState: { term: hardState.term as Term, votedFor: hardState.votedFor as NodeId | undefined },
  };
}

/** Replaces the previous note durably. */
async function writeSalvageNote(folder: string, note: SalvageNote): Promise<void> {
  const json = JSON.stringify(note);
  const temporary = join(folder, TEMPORARY_NAME);
  await rm(temporary, { force: true });
  const file = await openWalFile(temporary);
  await writeDurably(file, Buffer.from(`${checksumOf(json)}\n${json}\n`), 0).finally(() => file.close());
  await rename(temporary, join(folder, FILE_NAME));
  await syncFolder(folder);
}

/** The log is complete again. */
export async function removeSalvageNote(folder: string): Promise<void> {
  await unlink(join(folder, FILE_NAME));
  await syncFolder(folder);
}

function checksumOf(json: string): string {
  return crc32(json).toString(16).padStart(8, '0');
}

/** The end of the log, and the term and vote, before the damage. */
type FinalState = Pick<SalvageNote, 'floor' | 'hardState'>;

/**
 * Determines the final state of a damaged log from the durable watermark and the records after it. Undefined when
 * those are unreadable too, as they may contain a vote.
 */
function endOfLog(
  owner: Owner,
  segments: readonly Segment[],
  watermark: RecoveredWatermark | undefined,
): FinalState | undefined {
  if (watermark === undefined || !isOwnedBy(owner, watermark)) return undefined;
  const first = segments.findIndex(({ number }) => number === watermark.segment);
  if (first < 0 || (segments[first]?.bytes.length ?? 0) < watermark.bytes) return undefined;
  let end: Reading = { ...initialState(watermark.tail), group: watermark.group };
  let offset = watermark.bytes;
  for (const [at, segment] of segments.slice(first).entries()) {
    if (segment.number !== watermark.segment + at) return undefined;
    const next = readSegmentFrom(segment.bytes, offset, { end, isLast: first + at === segments.length - 1 });
    if (next === undefined) return undefined;
    end = next;
    offset = 0;
  }
  return { floor: end.floor, hardState: end.hardState };
}

/** The folder may belong to another node, with the header that says so among the unreadable parts. */
function isOwnedBy({ clusterId, nodeId }: Owner, { owner }: RecoveredWatermark): boolean {
  return owner.clusterId === clusterId && owner.nodeId === nodeId;
}

interface Reading extends FinalState {
  readonly group: number;
}

/** Applies the records of a segment from `from` on; undefined if that part is damaged. */
function readSegmentFrom(
  bytes: Buffer,
  from: number,
  { end, isLast }: { readonly end: Reading; readonly isLast: boolean },
): Reading | undefined {
  let { group, ...promises } = end;
  let [offset, validBytes] = [from, from];
  let isOpen = false;
  const hasFormer = isReused(bytes);
  for (let placed = decodeRecord(bytes, offset); placed !== undefined; placed = decodeRecord(bytes, offset)) {
    if (hasFormer && placed.group < group) break;
    promises = applyRecord(promises, placed.record);
    group = placed.group;
    isOpen = !placed.endsGroup;
    offset = placed.end;
    if (placed.endsWrite) validBytes = offset;
  }
  const openGroup = isOpen ? group : group + 1;
  const isSound = isLast
    ? isTornTail(bytes, { offset, openGroup, validBytes })
    : hasFormer || isCleanEnd(bytes, offset);
  return isSound ? { ...promises, group } : undefined;
}

function initialState({ hardState, last }: SegmentStart): FinalState {
  // If the term of the last entry is unknown, it is at most the node's own term.
  return { hardState, floor: isKnown(last) ? last : { ...last, term: hardState.term } };
}

/**
 * Updates the hard state and the floor with one record of the log. In case of doubt the floor is too high, which only
 * keeps the node from voting for longer.
 */
function applyRecord({ hardState, floor }: FinalState, record: WalRecord): FinalState {
  switch (record.kind) {
    case 'hard-state':
      return { hardState: record.hardState, floor };
    case 'entry':
      return { hardState, floor: laterOf(floor, { index: record.entry.index, term: record.entry.term }) };
    case 'restart':
    // Where the log ended when the segment began, also if the end of the one before is lost.
    case 'start':
      return { hardState, floor: laterOf(floor, record.at) };
    default:
      return { hardState, floor };
  }
}

function laterOf(left: LogPosition, right: LogPosition): LogPosition {
  return isBefore(left, right) ? right : left;
}
