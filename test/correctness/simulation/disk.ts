import type { HardState, LogPosition, LogWrite } from '#base/protocol/state.ts';
import { clusterId, type LogIndex, type NodeId, TERM_ZERO, type Term } from '#base/values/ids.ts';
import type { StateMachine } from '#consensus/node/port.ts';
import type { LogStorage, SnapshotStore, StorageListener } from '#consensus/storage/port.ts';
import { SnapshotDecoder } from '#consensus/storage/snapshot-file.ts';
import type { Chance } from '../../support/simulation/chance.ts';
import type { VirtualTime } from '../../support/simulation/virtual-time.ts';
import { MemoryDisk } from '../../support/storage/memory-disk.ts';
import { type MemoryStorage, openMemoryStorage } from '../../support/storage/memory-storage.ts';

/** What survives a crash. */
export interface DurableImage {
  readonly hardState: HardState;
  readonly lastIndex: LogIndex;
  /** The position before the first entry, which a snapshot covers. */
  readonly base: LogPosition;
  /** Term of the base or of an entry after it. */
  termAt(index: LogIndex): Term | undefined;
}

/** Deliberate faults, to prove that the checks detect them. */
export type DiskBug = 'acknowledges-early' | 'forgets-votes' | 'loses-synced-tail';

export interface DiskOptions {
  readonly owner: NodeId;
  readonly time: VirtualTime;
  readonly chance: Chance;
  readonly bug: DiskBug | undefined;
  /** Called with the number of writes that a crash lost. */
  readonly onLost: (writes: number) => void;
  /** The process has stored a snapshot of its state up to `index`. */
  readonly onSnapshot: (index: LogIndex) => void;
  /** The process was told that its disk failed. */
  readonly onFailureTold: () => void;
}

/** The memory storage with a latency. A crash keeps a random prefix of the unsynced writes. */
export class SimulatedDisk {
  readonly #options: DiskOptions;
  readonly #platter = new MemoryDisk();
  #storage: MemoryStorage | undefined;
  #latency = { min: 0, max: 3 };
  /** Terms of the entries that were damaged. */
  readonly #damaged = new Map<number, Term>();

  readonly durable: DurableImage;

  constructor(options: DiskOptions) {
    this.#options = options;
    const platter = this.#platter;
    this.durable = {
      get hardState() {
        return platter.hardState;
      },
      get lastIndex() {
        return platter.lastIndex;
      },
      get base() {
        return platter.base;
      },
      termAt: (index) =>
        (index === platter.base.index ? platter.base.term : platter.entryAt(index)?.term) ?? this.#damagedTermAt(index),
    };
  }

  /** True until the disk holds again what it held before the damage. */
  get isRepairing(): boolean {
    return this.#platter.floor !== undefined;
  }

  /** Makes part of the synced log unreadable while no process runs. The next process learns of it. */
  damage(): number {
    const { chance } = this.#options;
    const platter = this.#platter;
    const { base, lastIndex } = platter;
    if (lastIndex === base.index) return 0;
    const from = chance.integer(base.index + 1, lastIndex) as LogIndex;
    if (!this.isRepairing) this.#damaged.clear();
    for (let index: number = from; index <= lastIndex; index += 1) {
      this.#damaged.set(index, platter.entryAt(index as LogIndex)?.term ?? TERM_ZERO);
    }
    platter.damage(from);
    return lastIndex - from + 1;
  }

  /** The last entry before the damage. The node does not vote before it holds that again. */
  #damagedTermAt(index: LogIndex): Term | undefined {
    return this.isRepairing ? this.#damaged.get(index) : undefined;
  }

  /** Sets the latency of syncs that start from now on. */
  setLatency(latency: { readonly min: number; readonly max: number }): void {
    this.#latency = latency;
  }

  /** Opens the storage for a new process. */
  open(): LogStorage {
    const { time, chance, owner, bug } = this.#options;
    const storage = openMemoryStorage(this.#platter, {
      scheduleSync: (complete) => {
        const at = time.now + chance.integer(this.#latency.min, this.#latency.max);
        time.schedule({ at, owner, run: complete });
      },
    });
    this.#storage = storage;
    const honest: LogStorage = {
      recovered: storage.recovered,
      start: (listener) => storage.start(this.#watched(listener)),
      write: (write) => storage.write(write),
      compact: (index) => storage.compact(index),
      snapshots: this.#observed(storage.snapshots),
      get shortage() {
        return storage.shortage;
      },
      close: () => storage.close(),
    };
    return bug === 'acknowledges-early' ? this.#acknowledgingEarly(honest) : honest;
  }

  /** Restores `machine` from the newest snapshot. */
  loadInto(machine: Pick<StateMachine, 'restore'>): void {
    const { snapshot } = this.#platter;
    if (snapshot === undefined) return;
    const restoration = machine.restore();
    const decoder = new SnapshotDecoder({
      path: 'snapshot',
      clusterId: clusterId(''),
      onPiece: (piece) => restoration.add(piece),
    });
    decoder.add(snapshot.bytes);
    decoder.finish();
    restoration.finish();
  }

  /** The process has ended; a prefix of its unsynced writes may be on the disk. */
  crash(): void {
    const storage = this.#storage;
    if (storage === undefined) return;
    const { chance, bug, onLost } = this.#options;
    const survivors = chance.integer(0, storage.unsynced);
    onLost(storage.unsynced - survivors);
    storage.crash(survivors);
    this.#storage = undefined;
    const { lastIndex } = this.#platter;
    if (bug === 'forgets-votes') this.#tamper({ hardState: { term: TERM_ZERO, votedFor: undefined } });
    if (bug === 'loses-synced-tail' && lastIndex > 0) this.#tamper({ truncateFrom: lastIndex });
  }

  /** Makes the next sync fail, after which the process must stop. */
  failNextSync(): void {
    this.#storage?.failNextSync(new Error('fdatasync: input/output error'));
  }

  #watched(listener: StorageListener): StorageListener {
    return {
      onDurable: (sequence) => listener.onDurable(sequence),
      onFailed: (error) => {
        listener.onFailed(error);
        this.#options.onFailureTold();
      },
    };
  }

  #observed(snapshots: SnapshotStore): SnapshotStore {
    return {
      get latest() {
        return snapshots.latest;
      },
      get latestBytes() {
        return snapshots.latestBytes;
      },
      save: (meta, pieces, done) =>
        snapshots.save(meta, pieces, (outcome) => {
          if (outcome.ok && snapshots.latest !== undefined) this.#options.onSnapshot(snapshots.latest.index);
          done(outcome);
        }),
      load: (onPiece, done) => snapshots.load(onPiece, done),
      open: (done) => snapshots.open(done),
      receive: (source, done) => snapshots.receive(source, done),
    };
  }

  #acknowledgingEarly(honest: LogStorage): LogStorage {
    const { time, owner } = this.#options;
    const opened = this.#storage;
    let told: StorageListener | undefined;
    return {
      ...honest,
      start: (listener) => {
        told = listener;
        honest.start({ onDurable: () => undefined, onFailed: listener.onFailed });
      },
      write: (write) => {
        honest.write(write);
        const run = (): void => {
          if (this.#storage === opened) told?.onDurable(write.sequence);
        };
        time.schedule({ at: time.now, owner, run });
      },
    };
  }

  #tamper(change: Partial<LogWrite>): void {
    this.#platter.commit({
      sequence: 0,
      hardState: undefined,
      restartAt: undefined,
      truncateFrom: undefined,
      entries: [],
      ...change,
    });
  }
}
