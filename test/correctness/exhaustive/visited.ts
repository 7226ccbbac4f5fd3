/** Share of the slots that may be taken: beyond it, looking for a free one takes long. */
const MAX_LOAD = 0.85;

interface StateHash {
  readonly high: number;
  readonly low: number;
}

/**
 * The states that were reached, by a 64-bit hash each, and which state each was reached from: 12 bytes a slot. Threads
 * may share one.
 *
 * Two states with one hash would be taken for one: among n states that happens with a probability of about n² / 2⁶⁵.
 */
export class Visited {
  readonly buffer: SharedArrayBuffer;
  readonly #low: Int32Array;
  readonly #high: Int32Array;
  readonly #parents: Int32Array;
  readonly #mask: number;

  /** `slots`: a power of two, or the buffer of another thread. */
  constructor(slots: number | SharedArrayBuffer) {
    this.buffer = typeof slots === 'number' ? new SharedArrayBuffer(12 * slots) : slots;
    const size = this.buffer.byteLength / 12;
    this.#low = new Int32Array(this.buffer, 0, size);
    this.#high = new Int32Array(this.buffer, 4 * size, size);
    this.#parents = new Int32Array(this.buffer, 8 * size, size);
    this.#mask = size - 1;
  }

  /** How many states fit. */
  get capacity(): number {
    return Math.floor(MAX_LOAD * (this.#mask + 1));
  }

  /**
   * The slot of a state that was reached from the one in slot `parent`; negative if it was reached before. Neither half
   * of the hash may be 0, which marks free slots.
   */
  add(high: number, low: number, parent: number): number {
    for (let slot = low & this.#mask; ; slot = (slot + 1) & this.#mask) {
      const found = Atomics.compareExchange(this.#low, slot, 0, low);
      if (found === 0) {
        this.#parents[slot] = parent;
        Atomics.store(this.#high, slot, high);
        return slot;
      }
      if (found === low && this.#highOf(slot) === high) return ~slot;
    }
  }

  /** The hashes from the first state to the one in `slot`. */
  pathTo(slot: number): readonly StateHash[] {
    const path: StateHash[] = [];
    for (let at = slot; at >= 0; at = this.#parents[at] ?? -1) path.push(this.hashAt(at));
    return path.reverse();
  }

  hashAt(slot: number): StateHash {
    return { high: this.#high[slot] ?? 0, low: this.#low[slot] ?? 0 };
  }

  /** Another thread may have taken the slot and be about to write this half. */
  #highOf(slot: number): number {
    for (;;) {
      const high = Atomics.load(this.#high, slot);
      if (high !== 0) return high;
    }
  }
}
