import type { LogWrite } from '#base/protocol/state.ts';
import { type LogIndex, TERM_ZERO } from '#base/values/ids.ts';
import type { RecoveredLog } from './port.ts';
import { lastPosition, type ReplayedLog, reconcile } from './reconcile.ts';
import { checkFloor, finishSalvage, isDamage, readSalvageNote, type Salvaged, salvage } from './salvage.ts';
import { cleanSnapshots, findSnapshot } from './snapshot-folder.ts';
import { SnapshotFiles } from './snapshot-store.ts';
import { damaged } from './wal-damage.ts';
import { cutFile, readSegments, removeSegment, removeSpares } from './wal-file.ts';
import { type SegmentStart, WAL_VERSION } from './wal-record.ts';
import { type LogEnd, replaySegments, type Segment } from './wal-replay.ts';
import type { SegmentRetention } from './wal-retention.ts';
import { SegmentWriter, type SegmentWriterOptions } from './wal-segment.ts';
import { DurableWatermark, readWatermark, truncationOf, type WatermarkOptions } from './wal-watermark.ts';

export interface RecoveryOptions extends SegmentWriterOptions {
  /** Other nodes have the log too, so damage to this copy need not stop the node. Default: false. */
  readonly hasPeers?: boolean;
}

/** The state that the next segment's header must contain. */
export type LogTail = SegmentStart;

export interface Recovery {
  readonly recovered: RecoveredLog;
  readonly writer: SegmentWriter;
  readonly watermark: DurableWatermark;
  readonly retention: SegmentRetention;
  readonly tail: LogTail;
  readonly snapshots: SnapshotFiles;
  /** Set if the log was damaged and has been salvaged. */
  readonly salvaged: Salvaged | undefined;
}

/**
 * Reads a locked folder, repairs the effects of a crash, and opens the log for writing.
 *
 * @throws SwarmError DATA_DAMAGED, DATA_FOREIGN; file system errors.
 */
export async function recoverLog(options: RecoveryOptions, logFiles: LogFiles): Promise<Recovery> {
  const note = await readSalvageNote(options.folder);
  if (note !== undefined) await finishSalvage(options, logFiles, note);
  try {
    return await recoverSound(options, logFiles);
  } catch (error) {
    if (options.hasPeers !== true || !isDamage(error)) throw error;
    const salvaged = await salvage(options, logFiles, error);
    return { ...(await recoverSound(options, logFiles)), salvaged };
  }
}

interface LogFiles extends Pick<SegmentWriterOptions, 'openFile' | 'mayPreallocate'> {
  readonly watermark: WatermarkOptions;
}

async function recoverSound(options: RecoveryOptions, logFiles: LogFiles): Promise<Recovery> {
  const { folder } = options;
  const segments = await readSegments(folder);
  const { log, end, retention, leftovers } = replaySegments(segments, options);
  const found = { segment: segments.at(-1)?.number ?? 0, bytes: end.validBytes };
  const loss = truncationOf(folder, found, await readWatermark(folder));
  if (loss !== undefined) throw loss;
  const snapshot = await findSnapshot(options, log);
  if (snapshot !== undefined && segments.length === 0) {
    throw damaged(folder, 0, 'found a snapshot, but its log is missing');
  }
  for (const number of leftovers) await removeSegment(folder, number);
  await removeSpares(folder);
  const recovered = reconcile(log, snapshot?.meta);
  const writer = new SegmentWriter({ ...options, ...logFiles }, end.group);
  try {
    await openWriter(writer, retention, { log, end, last: segments.at(-1) });
    if (recovered.entries !== log.entries) await restart(writer, retention, recovered);
    await cleanSnapshots(folder, snapshot?.meta);
    const tail = { hardState: recovered.hardState, last: lastPosition(recovered) };
    const watermark = await DurableWatermark.open(folder, options, { ...writer.end, tail }, logFiles.watermark);
    const snapshots = new SnapshotFiles(options, snapshot);
    const floor = await checkFloor(folder, tail.last);
    const parts = { writer, watermark, retention, tail, snapshots };
    return { recovered: { ...recovered, floor }, ...parts, salvaged: undefined };
  } catch (error) {
    await writer.close();
    throw error;
  }
}

interface FoundLog {
  readonly log: ReplayedLog;
  readonly end: LogEnd;
  readonly last: Segment | undefined;
}

/** Continues the last segment, or starts a new one. */
async function openWriter(
  writer: SegmentWriter,
  retention: SegmentRetention,
  { log, end, last }: FoundLog,
): Promise<void> {
  const isTorn = last !== undefined && end.validBytes === 0;
  if (isTorn) await cutFile(last.path, 0);
  if (last !== undefined && !isTorn) {
    await writer.resume(last, end);
    if (end.version >= WAL_VERSION) return;
  }
  // A segment in an older format is not continued, as its release does not know the newer records.
  const number = isTorn ? last.number : (last?.number ?? 0) + 1;
  const tail = { hardState: log.hardState, last: lastPosition(log) };
  await writer.begin(number, tail);
  retention.begin(number, tail.last.index);
}

/** Restarts the log after the snapshot durably, before a later entry would leave a gap. */
async function restart(writer: SegmentWriter, retention: SegmentRetention, { base }: RecoveredLog): Promise<void> {
  const write: LogWrite = {
    sequence: 0,
    hardState: undefined,
    restartAt: base,
    truncateFrom: undefined,
    entries: [],
  };
  await writer.writeAlone(write);
  retention.apply(write);
}

/** The state of the log after `write`. */
export function tailAfter(tail: LogTail, { hardState, restartAt, truncateFrom, entries }: LogWrite): LogTail {
  let last = restartAt ?? tail.last;
  // The term of the entry before the truncation is not known here.
  if (truncateFrom !== undefined && truncateFrom <= last.index) {
    last = { index: (truncateFrom - 1) as LogIndex, term: TERM_ZERO };
  }
  const entry = entries.at(-1);
  if (entry !== undefined) last = { index: entry.index, term: entry.term };
  return { hardState: hardState ?? tail.hardState, last };
}
