import type { Entry, HardState, LogPosition, LogWrite, SnapshotMeta } from '#base/protocol/state.ts';
import type { CoreOptions } from '#consensus/raft/core.ts';
import { LOG_START } from '#consensus/raft/log.ts';

/** What a node's disk holds, and the writes on their way to it. */
export class HeldDisk {
  hardState: HardState;
  base: LogPosition = LOG_START;
  entries: readonly Entry[];
  /** Snapshots are durable at once: the core hears of them only then. */
  snapshot: SnapshotMeta | undefined;
  /** While true, writes wait until the test completes them. */
  held = false;
  #queue: LogWrite[] = [];
  #floor: LogPosition | undefined;

  constructor(hardState: HardState, entries: readonly Entry[]) {
    this.hardState = hardState;
    this.entries = entries;
  }

  push(write: LogWrite): void {
    this.#queue.push(write);
  }

  /** Makes the oldest `writes` durable. Returns the sequence of the last, if any was under way. */
  complete(writes: number): number | undefined {
    const group = this.#queue.splice(0, Math.min(writes, this.#queue.length));
    for (const write of group) this.#commit(write);
    return group.at(-1)?.sequence;
  }

  /** A crash: writes under way are lost. */
  forget(): void {
    this.#queue = [];
  }

  saveSnapshot(snapshot: SnapshotMeta): void {
    this.snapshot = snapshot;
  }

  /** Entries from `index` on can no longer be read; where the log ended is still known. */
  damageFrom(index: number): void {
    this.#floor = this.entries.at(-1);
    this.entries = this.entries.filter((entry) => entry.index < index);
  }

  /** What a new life finds: the log, or where it falls short of the snapshot or contradicts it, the snapshot. */
  recover(): Pick<CoreOptions, 'entries' | 'floor'> & { readonly base: LogPosition } {
    const { base, entries, snapshot } = this;
    const floor = this.#floor;
    if (floor !== undefined || snapshot === undefined || snapshot.index === base.index) return { base, entries, floor };
    const last = entries.find(({ index }) => index === snapshot.index);
    return last?.term === snapshot.term ? { base, entries } : { base: snapshot, entries: [] };
  }

  #commit(write: LogWrite): void {
    if (write.restartAt !== undefined) {
      this.base = write.restartAt;
      this.entries = [];
    }
    const { truncateFrom = Number.POSITIVE_INFINITY } = write;
    this.entries = [...this.entries.filter(({ index }) => index < truncateFrom), ...write.entries];
    this.hardState = write.hardState ?? this.hardState;
  }
}
