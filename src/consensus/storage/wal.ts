import { InvariantError, invariant, SwarmError } from '#base/errors/errors.ts';
import { MAX_SEGMENT_BYTES, MAX_SYNC_MS } from '#base/limits/log.ts';
import { isBefore, type LogPosition, type LogWrite } from '#base/protocol/state.ts';
import { unlink } from '#base/shell/files.ts';
import type { LogIndex } from '#base/values/ids.ts';
import { DiskSpace, diskFailed, diskNearlyFull, retryWhenFull, type SpaceOptions } from './disk-space.ts';
import type { LogStorage, RecoveredLog, StorageListener } from './port.ts';
import { compactableTo, requireRecovered } from './reconcile.ts';
import { removeSalvageNote, type Salvaged } from './salvage.ts';
import type { SnapshotFiles } from './snapshot-store.ts';
import {
  boundedSyncs,
  claimFolder,
  keepAsSpare,
  type OpenWalFile,
  openWalFile,
  removeSegment,
  removeSpares,
  sparePath,
} from './wal-file.ts';
import { isKnown } from './wal-record.ts';
import { type LogTail, type Recovery, type RecoveryOptions, recoverLog, tailAfter } from './wal-recovery.ts';
import type { SegmentRetention } from './wal-retention.ts';
import type { SegmentWriter } from './wal-segment.ts';
import type { DurableWatermark, WatermarkOptions } from './wal-watermark.ts';

export interface WalOptions extends RecoveryOptions {
  readonly watermark?: WatermarkOptions;
  /** Size at which a new segment is started. Default `MAX_SEGMENT_BYTES`. */
  readonly maxSegmentBytes?: number;
  /** Options for watching the free disk space. */
  readonly space?: SpaceOptions;
  /** Default `MAX_SYNC_MS`. */
  readonly maxSyncMs?: number;
  /** Whether the file of a segment is kept for the next one. Default: while the log is busy and the disk has space. */
  mayReuse?(): boolean;
  /** The log was damaged, and was opened without the damaged part because of `hasPeers`. */
  onSalvaged?(salvaged: Salvaged): void;
  /** The log is complete again. */
  onRepaired?(): void;
}

/**
 * Opens one node's write-ahead log and its snapshots, and creates the folder if necessary.
 *
 * @throws SwarmError DATA_LOCKED, DATA_DAMAGED, DATA_FOREIGN; DISK_FAILED when the folder cannot be used.
 */
export async function openWal(options: WalOptions): Promise<LogStorage> {
  const { folder } = options;
  let unlock: (() => void) | undefined;
  try {
    unlock = await claimFolder(folder);
    const space = new DiskSpace({ folder, ...options.space });
    const { maxSyncMs = MAX_SYNC_MS } = options;
    const careful = (openFile = openWalFile): OpenWalFile => retryWhenFull(space, boundedSyncs(openFile, maxSyncMs));
    const found = await recoverLog(options, {
      openFile: careful(options.openFile),
      mayPreallocate: () => !space.isShort,
      watermark: { ...options.watermark, openFile: careful(options.watermark?.openFile) },
    });
    const wal = new Wal(options, { ...found, space, unlock });
    await wal.watchSpace();
    if (found.salvaged !== undefined) options.onSalvaged?.(found.salvaged);
    return wal;
  } catch (error) {
    unlock?.();
    if (error instanceof SwarmError || error instanceof InvariantError) throw error;
    throw diskFailed(folder, error);
  }
}

interface WalStart extends Recovery {
  readonly space: DiskSpace;
  readonly unlock: () => void;
}

/** How full a segment must be for compaction to end it. The current segment itself cannot be deleted. */
const COMPACTION_SHARE = 1 / 8;

/** A segment that is let go of so soon after the start of another one is used again: the log is busy. */
const REUSED_WITHIN_MS = 30_000;

/** Writes one group at a time. Writes that arrive during its sync form the next group. */
class Wal implements LogStorage {
  readonly snapshots: SnapshotFiles;
  readonly #folder: string;
  readonly #maxSegmentBytes: number;
  readonly #writer: SegmentWriter;
  readonly #retention: SegmentRetention;
  readonly #watermark: DurableWatermark;
  readonly #space: DiskSpace;
  readonly #unlock: () => void;
  #recovered: RecoveredLog | undefined;
  /** State after the last durable group. */
  #tail: LogTail;
  #listener: StorageListener | undefined;
  #queue: LogWrite[] = [];
  /** Being written. */
  #group: readonly LogWrite[] = [];
  #phase: 'idle' | 'flushing' | 'failed' = 'idle';
  #compactTo = 0 as LogIndex;
  #segmentIsFull = false;
  #segmentBegunAt = performance.now();
  readonly #mayReuse: () => boolean;
  /** Numbers of the segments whose files are kept for the next ones. */
  readonly #spares: number[] = [];
  /** Deletes segments; never rejects. */
  #removal: Promise<void> | undefined;
  /** An error outside of a group, reported after the current one. */
  #backgroundFailure: SwarmError | undefined;
  #onIdle: () => void = () => undefined;
  #closed: Promise<void> | undefined;
  /** The position that the log must reach again after damage. */
  #floor: LogPosition | undefined;
  readonly #onRepaired: (() => void) | undefined;
  /** Deletes the salvage note; never rejects. */
  #floorRemoval: Promise<void> | undefined;

  constructor(options: WalOptions, start: WalStart) {
    const { folder, maxSegmentBytes = MAX_SEGMENT_BYTES } = options;
    this.#folder = folder;
    this.#floor = start.recovered.floor;
    this.#onRepaired = options.onRepaired;
    this.#maxSegmentBytes = maxSegmentBytes;
    const isBusy = (): boolean => performance.now() - this.#segmentBegunAt < REUSED_WITHIN_MS;
    this.#mayReuse = options.mayReuse ?? (() => isBusy() && !this.#space.isShort);
    this.#recovered = start.recovered;
    this.#writer = start.writer;
    this.#retention = start.retention;
    this.#tail = start.tail;
    this.snapshots = start.snapshots;
    this.#watermark = start.watermark;
    this.#space = start.space;
    this.#unlock = start.unlock;
  }

  get recovered(): RecoveredLog {
    return requireRecovered(this.#recovered);
  }

  get shortage(): SwarmError | undefined {
    return this.#space.isShort ? diskNearlyFull(this.#folder) : undefined;
  }

  /** Completes before the first command can arrive. */
  watchSpace(): Promise<void> {
    return this.#space.begin(() => {
      if (!this.#mayReuse()) this.#dropSpares();
      this.#listener?.onRoomChanged?.(this.shortage);
    });
  }

  start(listener: StorageListener): void {
    invariant(this.#listener === undefined, 'the log is already started');
    this.#listener = listener;
    this.#recovered = undefined;
    if (this.#space.isShort) listener.onRoomChanged?.(this.shortage);
  }

  write(write: LogWrite): void {
    if (this.#phase === 'failed' || this.#closed !== undefined) return;
    this.#queue.push(write);
    if (this.#phase !== 'idle') return;
    this.#phase = 'flushing';
    // Delayed, so that all writes of one turn form one group.
    queueMicrotask(() => this.#flush());
  }

  compact(index: LogIndex): void {
    invariant(index <= (this.snapshots.latest?.index ?? 0), 'cannot compact entries that no snapshot covers');
    if (index <= this.#compactTo || this.#closed !== undefined) return;
    this.#compactTo = index;
    this.#segmentIsFull ||= this.#writer.bytes >= this.#maxSegmentBytes * COMPACTION_SHARE;
    this.#free();
  }

  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    // Writes that wait for disk space fail now.
    this.#space.stop();
    await this.snapshots.close();
    if (this.#phase === 'flushing') {
      await new Promise<void>((resolve) => {
        this.#onIdle = resolve;
      });
    }
    await this.#watermark.whenIdle();
    await this.#removal;
    await this.#floorRemoval;
    await removeSpares(this.#folder).catch(() => undefined);
    try {
      const isSound = this.#phase === 'idle';
      if (isSound) await this.#writer.mark();
      await this.#writer.close();
      await this.#watermark.close(isSound ? { ...this.#writer.end, tail: this.#tail } : undefined);
    } catch (error) {
      throw diskFailed(this.#folder, error);
    } finally {
      await this.#release();
    }
  }

  /** Releases the folder even if a file could not be closed. */
  async #release(): Promise<void> {
    try {
      await this.#writer.close();
      await this.#watermark.close(undefined);
    } finally {
      this.#unlock();
    }
  }

  #flush(): void {
    this.#group = this.#queue;
    const last = this.#group.at(-1);
    if (last === undefined) return this.#rest('idle');
    this.#queue = [];
    if (!this.#segmentIsFull && this.#writer.bytes < this.#maxSegmentBytes) {
      return this.#writeGroup(last.sequence);
    }
    this.#beginSegment().then(
      () => this.#writeGroup(last.sequence),
      (error: unknown) => this.#fail(error),
    );
  }

  #writeGroup(sequence: number): void {
    const begunAt = this.#writer.bytes;
    this.#writer.write(this.#group, (error) => {
      const failure = error ?? this.#backgroundFailure;
      if (failure !== undefined) return this.#fail(failure);
      this.#space.recordWritten(this.#writer.bytes - begunAt);
      for (const write of this.#group) {
        this.#retention.apply(write);
        this.#compactTo = Math.max(this.#compactTo, write.restartAt?.index ?? 0) as LogIndex;
        this.#tail = tailAfter(this.#tail, write);
      }
      const end = { ...this.#writer.end, tail: this.#tail };
      // The next group is started before this one is acknowledged.
      this.#flush();
      this.#free();
      this.#watermark.advance(end, (watermarkError) => {
        if (watermarkError !== null) return this.#failInBackground(watermarkError);
        this.#checkRepaired();
        if (this.#phase !== 'failed') this.#listener?.onDurable(sequence);
      });
    });
  }

  /** Deletes the salvage note once the log is complete again. */
  #checkRepaired(): void {
    if (this.#floor === undefined || isBefore(this.#tail.last, this.#floor)) return;
    this.#floor = undefined;
    this.#floorRemoval = removeSalvageNote(this.#folder).then(
      () => this.#onRepaired?.(),
      (error: unknown) => this.#fail(error),
    );
  }

  async #beginSegment(): Promise<void> {
    const spare = this.#spares.shift();
    this.#segmentIsFull = false;
    this.#segmentBegunAt = performance.now();
    await this.#writer.begin(this.#writer.number + 1, this.#tail, spare);
    const { last } = this.#tail;
    this.#retention.begin(this.#writer.number, isKnown(last) ? last.index : undefined);
  }

  /** Deletes unneeded segments in parallel with writing. */
  #free(): void {
    if (this.#removal !== undefined || this.#nextFree() === undefined) return;
    this.#removal = this.#removeFree().then(
      () => {
        this.#removal = undefined;
      },
      (error: unknown) => {
        this.#removal = undefined;
        this.#failInBackground(error);
      },
    );
  }

  async #removeFree(): Promise<void> {
    for (let number = this.#nextFree(); number !== undefined; number = this.#nextFree()) {
      // The next segment, which is about to begin, takes the first one.
      const wanted = this.#segmentIsFull ? 2 : 1;
      if (this.#spares.length < wanted && this.#mayReuse()) {
        await keepAsSpare(this.#folder, number);
        this.#spares.push(number);
        if (!this.#mayReuse()) this.#dropSpares();
      } else await removeSegment(this.#folder, number);
      this.#retention.removeOldest();
    }
  }

  #dropSpares(): void {
    // What is left is deleted when the log is closed or opened.
    for (const number of this.#spares.splice(0)) unlink(sparePath(this.#folder, number)).catch(() => undefined);
  }

  /** The oldest segment, if it can be deleted. */
  #nextFree(): number | undefined {
    if (this.#phase === 'failed' || this.#backgroundFailure !== undefined) return undefined;
    if (this.#retention.oldestFree(this.#compactTo) === undefined) return undefined;
    return this.#retention.oldestFree(compactableTo(this.#compactTo, [...this.#group, ...this.#queue]));
  }

  #failInBackground(cause: unknown): void {
    this.#backgroundFailure ??= diskFailed(this.#folder, cause);
    if (this.#phase === 'idle') this.#fail(this.#backgroundFailure);
  }

  /** The state of the kernel's pages is unknown after an error, so nothing is retried (ATC'20). */
  #fail(cause: unknown): void {
    this.#rest('failed');
    this.#listener?.onFailed(cause instanceof SwarmError ? cause : diskFailed(this.#folder, cause));
  }

  #rest(phase: 'idle' | 'failed'): void {
    this.#phase = phase;
    this.#queue = [];
    this.#group = [];
    this.#onIdle();
  }
}
