import type { Millis, NodeId } from '#base/values/ids.ts';
import type { WriterId } from '#siblings/crdt-synchronizer/update-files.ts';
import type { OpenUpdates, Updates } from '#siblings/crdt-synchronizer/update-store.ts';
import type { VirtualTime } from '../../../support/simulation/virtual-time.ts';
import type { End } from './client-network.ts';

interface DocumentDiskOptions {
  readonly id: NodeId;
  readonly time: VirtualTime;
  /** Duration of the next sync. */
  latency(): Millis;
}

type Update = readonly [name: string, update: Uint8Array];

/** The shared documents on the disk of one machine, without files: a crash loses what is not synced. */
export class DocumentDisk {
  readonly #options: DocumentDiskOptions;
  readonly #synced: Update[] = [];
  #writer: WriterId | undefined;
  #isSealed = false;

  constructor(options: DocumentDiskOptions) {
    this.#options = options;
  }

  openFor(process: End): OpenUpdates {
    return async ({ newWriterId, onUpdate }) => {
      for (const [name, update] of this.#synced) onUpdate(name, update);
      const writerId = (this.#isSealed ? this.#writer : undefined) ?? newWriterId();
      this.#writer = writerId;
      this.#isSealed = false;
      return { writerId, store: this.#store(process) };
    };
  }

  #store(process: End): Updates {
    const { id, latency, time } = this.#options;
    let queue: Update[] = [];
    let waiting: (() => void)[] = [];
    let isSyncing = false;
    let isAbandoned = false;
    const sync = (): void => {
      if (isSyncing || (queue.length === 0 && waiting.length === 0)) return;
      const [written, asked] = [queue, waiting];
      queue = [];
      waiting = [];
      isSyncing = true;
      const run = (): void => {
        if (!process.isAlive()) return;
        this.#synced.push(...written);
        isSyncing = false;
        for (const done of asked) done();
        sync();
      };
      time.schedule({ at: time.now + latency(), owner: id, run });
    };
    const flush = (done: () => void): void => {
      waiting.push(done);
      sync();
    };
    return {
      appendedBytes: 0,
      failure: undefined,
      append: (name, update) => {
        queue.push([name, update]);
        sync();
      },
      flush: (done) => flush(() => done(undefined)),
      abandonWriter: () => {
        isAbandoned = true;
      },
      compact: async () => undefined,
      recoverFromFullDisk: async () => undefined,
      close: async () => {
        await new Promise<void>((resolve) => flush(resolve));
        this.#isSealed = !isAbandoned;
      },
    };
  }
}
