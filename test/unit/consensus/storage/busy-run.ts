import type { SnapshotMeta } from '#base/protocol/state.ts';
import { logIndex } from '#base/values/ids.ts';
import type { SpaceOptions } from '#consensus/storage/disk-space.ts';
import { openWal, type WalOptions } from '#consensus/storage/wal.ts';
import type { Chance } from '../../../support/simulation/chance.ts';
import {
  entry,
  hardState,
  OWNER,
  position,
  replayed,
  snapshotAt,
  startWriter,
  type WriteParts,
  type Writer,
} from '../../../support/storage/log-writes.ts';
import { got, pieces, save } from '../../../support/storage/snapshots.ts';
import { lastOf, termIn } from './reference-log.ts';

/** What a folder must hold after a crash at this moment of a run. */
export interface Claim {
  /** Number of writes that were acknowledged. */
  readonly acknowledged: number;
  /** Number of writes that were queued. */
  readonly queued: number;
  /** The last snapshot that was reported durable. */
  readonly saved: SnapshotMeta | undefined;
  /** The snapshot being saved since then. */
  readonly saving: SnapshotMeta | undefined;
}

const AMPLE: SpaceOptions = { measure: async () => ({ freeBytes: 1e12, totalBytes: 1e12 }) };
/** Disables preallocation, so that images are small. */
export const SHORT: SpaceOptions = {
  measure: async () => ({ freeBytes: 0, totalBytes: 1e12 }),
  intervalMs: 1e6,
};
/** One start in so many preallocates. */
const AMPLE_EVERY = 6;
/** One start in so many syncs its watermark. */
const SYNCED_EVERY = 8;
/** Longer than any run. */
const NEVER_MS = 2 ** 31 - 1;

const SMALL_SEGMENTS = 4_000;

/** A log over several starts, with everything that a node does to it and a list of all its writes. */
export class BusyRun {
  readonly writes: WriteParts[] = [];
  readonly #folder: string;
  readonly #chance: Chance;
  readonly #onClaim: (claim: Claim) => void;
  #writer: Writer | undefined;
  #lives = 0;
  /** Writes before the current start. */
  #before = 0;
  #saved: SnapshotMeta | undefined;
  #saving: SnapshotMeta | undefined;
  #underWay: Promise<void> = Promise.resolve();

  constructor(folder: string, chance: Chance, onClaim: (claim: Claim) => void) {
    this.#folder = folder;
    this.#chance = chance;
    this.#onClaim = onClaim;
  }

  async go(actions: number): Promise<void> {
    for (let count = 0; count < actions; count += 1) {
      const writer = this.#writer ?? (await this.#open());
      await this.#act(writer);
      this.#tell();
    }
    await this.#close();
  }

  async #act(writer: Writer): Promise<void> {
    const chance = this.#chance;
    const dice = chance.integer(1, 100);
    if (dice <= 80) {
      for (let count = chance.pick([1, 1, 1, 2, 3]); count > 0; count -= 1) this.#queue(writer, this.#anyWrite());
      if (chance.happens(0.8)) await writer.settled(this.writes.length - this.#before);
    } else if (dice <= 90) this.#beginSnapshot(writer);
    else if (dice <= 95) await this.#underWay;
    else if (dice <= 97) await this.#takeForeignSnapshot(writer);
    else await this.#close();
  }

  async #open(): Promise<Writer> {
    this.#lives += 1;
    const space = this.#lives % AMPLE_EVERY === 0 ? AMPLE : SHORT;
    // Never by the clock: the number of images must not depend on the speed of the machine.
    const watermark = { syncAfterMs: this.#lives % SYNCED_EVERY === 0 ? 0 : NEVER_MS };
    const options: WalOptions = {
      ...OWNER,
      maxSegmentBytes: SMALL_SEGMENTS,
      space,
      watermark,
      folder: this.#folder,
      // Also where disk space is short, unlike the product.
      mayReuse: () => true,
    };
    this.#before = this.writes.length;
    this.#writer = startWriter(await openWal(options));
    return this.#writer;
  }

  async #close(): Promise<void> {
    await this.#underWay;
    await this.#writer?.storage.close();
    this.#writer = undefined;
    this.#before = this.writes.length;
    this.#tell();
  }

  #queue(writer: Writer, write: WriteParts): void {
    this.writes.push(write);
    this.#tell();
    const sequence = writer.queue(write);
    void writer.settled(sequence).then(() => this.#tell());
  }

  #tell(): void {
    this.#onClaim({
      acknowledged: this.#before + (this.#writer?.durable.at(-1) ?? 0),
      queued: this.writes.length,
      saved: this.#saved,
      saving: this.#saving,
    });
  }

  /** Entries that a snapshot covers are committed, and never truncated. */
  #anyWrite(): WriteParts {
    const chance = this.#chance;
    const last = lastOf(replayed(this.writes));
    const covered = (this.#saving ?? this.#saved)?.index ?? 0;
    const cuts = last > covered && chance.happens(0.1);
    const left = cuts ? chance.integer(covered, last - 1) : last;
    const count = chance.pick([0, 1, 1, 1, 2, 4]);
    const term = 1 + Math.floor(this.writes.length / 10);
    const size = (): number => chance.pick([0, 20, 100, 300, 700, 1_400]);
    return {
      ...(chance.happens(0.2) ? { hardState: hardState(term, chance.pick(['n1', 'n2'])) } : {}),
      ...(cuts ? { truncateFrom: left + 1 } : {}),
      entries: Array.from({ length: count }, (_, at) => entry(left + at + 1, term, size())),
    };
  }

  #beginSnapshot({ storage }: Writer): void {
    const log = replayed(this.writes);
    const first = Math.max(log.base[0], this.#saved?.index ?? 0);
    const index = this.#chance.integer(first, lastOf(log));
    const term = termIn(log, index);
    if (this.#saving !== undefined || term === undefined || index <= (this.#saved?.index ?? 0)) return;
    const meta = snapshotAt(index, term);
    this.#underWay = this.#save(storage, meta).then(() => {
      storage.compact(logIndex(this.#chance.integer(0, index)));
    });
  }

  /** Installs a snapshot of a leader that is ahead, after which the log starts. */
  async #takeForeignSnapshot(writer: Writer): Promise<void> {
    await this.#underWay;
    await writer.settled(this.writes.length - this.#before);
    const index = lastOf(replayed(this.writes)) + this.#chance.integer(1, 5);
    const term = 1_000 + this.writes.length;
    await this.#save(writer.storage, snapshotAt(index, term));
    this.#queue(writer, { restartAt: position(index, term), entries: [entry(index + 1, term, 50)] });
  }

  async #save({ snapshots }: Writer['storage'], meta: SnapshotMeta): Promise<void> {
    this.#saving = meta;
    this.#tell();
    got(await save(snapshots, meta, pieces(3, 600)));
    this.#saved = meta;
    this.#saving = undefined;
    this.#tell();
  }
}
