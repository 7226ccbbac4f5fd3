import type { Outcome, SwarmError } from '#base/errors/errors.ts';
import type { Entry, HardState, LogPosition, LogWrite, SnapshotMeta } from '#base/protocol/state.ts';
import type { LogIndex } from '#base/values/ids.ts';

export interface RecoveredLog {
  readonly hardState: HardState;
  /** The newest complete snapshot; `snapshots.load` reads its state. */
  readonly snapshot: SnapshotMeta | undefined;
  /** Position before the first entry; never after the snapshot. */
  readonly base: LogPosition;
  /** Contiguous from `base.index` + 1, and consistent with the snapshot. */
  readonly entries: readonly Entry[];
  /** Where the log ended before part of it was damaged; undefined once it is complete again. */
  readonly floor?: LogPosition | undefined;
}

export interface StorageListener {
  /**
   * All writes up to `sequence` are durable. Called in order, may skip numbers, and never from within `write`, which
   * runs during a step of the core.
   */
  onDurable(sequence: number): void;
  /** A disk error. Later writes cannot become durable, so the node must stop and not retry (ATC'20). */
  onFailed(error: Error): void;
  /** `DISK_FULL`: free space is below the reserve; undefined: it is sufficient again. */
  onRoomChanged?(shortage: SwarmError | undefined): void;
}

/** The durable log of one node. Writes are queued; each sync covers all that arrived during the previous one. */
export interface LogStorage {
  /** Only available before `start`, as the node then keeps the entries it needs. */
  readonly recovered: RecoveredLog;
  /** Must be called once, before the first `write`. */
  start(listener: StorageListener): void;
  write(write: LogWrite): void;
  /** A durable snapshot covers the entries up to `index`, so their space may be freed. */
  compact(index: LogIndex): void;
  readonly snapshots: SnapshotStore;
  /** `DISK_FULL` while free space is below the reserve: pending writes are still accepted, new commands are not. */
  readonly shortage: SwarmError | undefined;
  /** Completes pending writes and releases the folder. */
  close(): Promise<void>;
}

/** A snapshot that is being received from a peer. */
export interface SnapshotReceipt {
  /** Bytes received so far. */
  readonly heldBytes: number;
  /** Appends the next bytes. Not called again before `done`. */
  append(bytes: Uint8Array, done: (outcome: Outcome<void>) => void): void;
  /**
   * Verifies the complete file against its checksums and its announcement, and makes it the latest snapshot. An
   * invalid file is deleted (`DATA_DAMAGED`).
   */
  finish(done: (outcome: Outcome<SnapshotMeta>) => void): void;
}

/** Identifies a transfer. Only one with the same source can be resumed. */
export interface SnapshotSource extends LogPosition {
  readonly leaderTerm: number;
  readonly totalBytes: number;
}

/** A snapshot file that is being sent to a peer. Stays readable after newer ones have replaced it. */
export interface SnapshotReader {
  readonly meta: SnapshotMeta;
  readonly totalBytes: number;
  read(offset: number, length: number, done: (outcome: Outcome<Uint8Array>) => void): void;
  close(): void;
}

/**
 * The snapshots of one node. Callbacks are called once, never synchronously, and not after the storage was closed.
 * Errors: `DISK_FAILED`, `DISK_FULL`, `DATA_DAMAGED`; `DATA_FOREIGN` for a file of another cluster or format.
 */
export interface SnapshotStore {
  /** The newest complete and durable snapshot. */
  readonly latest: SnapshotMeta | undefined;
  /** Size of its file; 0 without one. */
  readonly latestBytes: number;
  /**
   * Writes a new snapshot durably and deletes older ones. Takes a few pieces per event loop turn. One at a time. A
   * snapshot older than the latest is ignored without an error.
   */
  save(meta: SnapshotMeta, pieces: Iterator<Uint8Array>, done: (outcome: Outcome<void>) => void): void;
  /** Reads the latest state in the pieces that `save` received. */
  load(onPiece: (piece: Uint8Array) => void, done: (outcome: Outcome<SnapshotMeta>) => void): void;
  /** Opens the latest for sending. */
  open(done: (outcome: Outcome<SnapshotReader>) => void): void;
  /** Resumes or starts a transfer. Data from another source is discarded. */
  receive(source: SnapshotSource, done: (outcome: Outcome<SnapshotReceipt>) => void): void;
}
