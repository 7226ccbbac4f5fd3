import { invariant } from '#base/errors/errors.ts';
import {
  type Entry,
  type HardState,
  isBefore,
  type LogPosition,
  type LogWrite,
  type SnapshotMeta,
} from '#base/protocol/state.ts';
import { type LogIndex, TERM_ZERO } from '#base/values/ids.ts';
import type { RecoveredLog } from '#consensus/storage/port.ts';
import { LOG_START, lastPosition, reconcile } from '#consensus/storage/reconcile.ts';

interface SavedSnapshot {
  readonly meta: SnapshotMeta;
  /** As a file would contain it. */
  readonly bytes: Uint8Array;
}

/** The durable content of a disk in memory, which outlives the storages that are opened on it. */
export class MemoryDisk {
  #hardState: HardState = { term: TERM_ZERO, votedFor: undefined };
  #base: LogPosition = LOG_START;
  #entries: Entry[] = [];
  #snapshot: SavedSnapshot | undefined;
  /** The end of the log before part of it was damaged, until the log reaches it again. */
  #floor: LogPosition | undefined;
  /** Number of the storage that may write; writes of earlier ones are ignored. */
  #life = 0;

  get life(): number {
    return this.#life;
  }

  get snapshot(): SavedSnapshot | undefined {
    return this.#snapshot;
  }

  get hardState(): HardState {
    return this.#hardState;
  }

  /** The durable state, as a starting node finds it. */
  recover(): RecoveredLog {
    const log = { hardState: this.#hardState, base: this.#base, entries: [...this.#entries] };
    const recovered = reconcile(log, this.#snapshot?.meta);
    return { ...recovered, floor: this.#floorOf(recovered) };
  }

  get floor(): LogPosition | undefined {
    return this.#floor;
  }

  /** Makes entries from `from` on unreadable. Only while no storage is open on the disk. */
  damage(from: LogIndex): void {
    const last = lastPosition(this.recover());
    if (this.#floor === undefined || isBefore(this.#floor, last)) this.#floor = last;
    this.#entries.splice(Math.max(0, from - this.#base.index - 1));
  }

  /** Makes the result of `recover` the content of the log. */
  beginLife(): number {
    const { base, entries } = this.recover();
    this.#base = base;
    this.#entries = [...entries];
    this.#life += 1;
    return this.#life;
  }

  /** Makes one write durable. */
  commit({ restartAt, truncateFrom, entries, hardState }: LogWrite): void {
    if (restartAt !== undefined) {
      this.#base = restartAt;
      this.#entries = [];
    }
    if (truncateFrom !== undefined) this.#entries.splice(Math.max(0, truncateFrom - this.#base.index - 1));
    for (const entry of entries) {
      invariant(entry.index === this.lastIndex + 1, `entry ${entry.index} leaves a gap on disk`);
      this.#entries.push(entry);
    }
    if (hardState !== undefined) this.#hardState = hardState;
    this.#floor = this.#floorOf({ base: this.#base, entries: this.#entries });
  }

  /** The floor while the log does not reach it. */
  #floorOf(log: Pick<RecoveredLog, 'base' | 'entries'>): LogPosition | undefined {
    return this.#floor !== undefined && isBefore(lastPosition(log), this.#floor) ? this.#floor : undefined;
  }

  /** Drops entries that a snapshot covers. */
  compact(upTo: LogIndex): void {
    const index = Math.min(upTo, this.lastIndex) as LogIndex;
    const term = this.#termAt(index);
    if (index <= this.#base.index || term === undefined) return;
    this.#entries.splice(0, index - this.#base.index);
    this.#base = { index, term };
  }

  /** Ignores a snapshot that is older than the current one. */
  saveSnapshot(meta: SnapshotMeta, bytes: Uint8Array): void {
    if (this.#snapshot === undefined || meta.index > this.#snapshot.meta.index) {
      this.#snapshot = { meta, bytes };
    }
  }

  /** The last index that would survive a crash. */
  get lastIndex(): LogIndex {
    return (this.#base.index + this.#entries.length) as LogIndex;
  }

  get base(): LogPosition {
    return this.#base;
  }

  entryAt(index: LogIndex): Entry | undefined {
    return this.#entries[index - this.#base.index - 1];
  }

  #termAt(index: LogIndex): LogPosition['term'] | undefined {
    return index === this.#base.index ? this.#base.term : this.entryAt(index)?.term;
  }
}
