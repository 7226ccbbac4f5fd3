import { term } from '#base/values/ids.ts';
import { entries } from '../../support/raft/messages.ts';
import { MemoryDisk } from '../../support/storage/memory-disk.ts';
import type { DurableImage } from '../simulation/disk.ts';

/** What a disk holds when the scenario begins. */
export interface InitialDisk {
  /** Terms of its entries. */
  readonly log: readonly number[];
  readonly term: number;
}

/** A node's disk, which outlives the node and completes writes when the scenario lets it. */
export class ControlledDisk {
  readonly memory = new MemoryDisk();
  /** While true, writes wait. */
  isHeld = false;
  #work: (() => void)[] = [];
  #isBusy = false;

  constructor(initial: InitialDisk | undefined) {
    if (initial === undefined) return;
    this.memory.commit({
      sequence: 0,
      hardState: { term: term(initial.term), votedFor: undefined },
      restartAt: undefined,
      truncateFrom: undefined,
      entries: entries(0, initial.log),
    });
  }

  give(work: () => void): void {
    this.#work.push(work);
  }

  /** Completes all writes, those added meanwhile included, unless the disk is held. */
  work(): void {
    if (!this.isHeld) this.workOnce();
  }

  /** Completes them although the disk is held. */
  workOnce(): void {
    if (this.#isBusy) return;
    this.#isBusy = true;
    for (let next = this.#work.shift(); next !== undefined; next = this.#work.shift()) next();
    this.#isBusy = false;
  }

  /** A crash: writes under way are lost. */
  forget(): void {
    this.#work = [];
  }

  /** What would survive a crash now. */
  get durable(): DurableImage {
    const { memory } = this;
    return {
      hardState: memory.recover().hardState,
      lastIndex: memory.lastIndex,
      base: memory.base,
      termAt: (index) => (index === memory.base.index ? memory.base.term : memory.entryAt(index)?.term),
    };
  }
}
