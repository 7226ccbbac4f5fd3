/** Ordered by `major`, then `minor`. The pair is unique within a set. */
export interface Slot {
  readonly major: number;
  readonly minor: number;
  readonly id: string;
}

/** Sorted chunks: adding and removing cost a binary search and a move within one chunk. */
export class OrderedSet {
  readonly #chunks: Slot[][] = [];
  #size = 0;

  get size(): number {
    return this.#size;
  }

  first(): Slot | undefined {
    return this.#chunks[0]?.[0];
  }

  last(): Slot | undefined {
    return this.#chunks.at(-1)?.at(-1);
  }

  /** False if the set contains the slot already. */
  add(slot: Slot): boolean {
    if (this.#chunks.length === 0) this.#chunks.push([]);
    const at = Math.min(this.#chunkFor(slot), this.#chunks.length - 1);
    const chunk = this.#chunks[at] ?? [];
    const position = lowerBound(chunk, slot);
    if (isSame(chunk[position], slot)) return false;
    chunk.splice(position, 0, slot);
    this.#size++;
    if (chunk.length > MAX_CHUNK) this.#chunks.splice(at + 1, 0, chunk.splice(MAX_CHUNK / 2));
    return true;
  }

  /** False if the set does not contain the slot. */
  delete(slot: Slot): boolean {
    const at = this.#chunkFor(slot);
    const chunk = this.#chunks[at];
    if (chunk === undefined) return false;
    const position = lowerBound(chunk, slot);
    if (!isSame(chunk[position], slot)) return false;
    chunk.splice(position, 1);
    this.#size--;
    if (chunk.length === 0) this.#chunks.splice(at, 1);
    return true;
  }

  /** Yields the slots in order. The set must not change during the iteration. */
  *[Symbol.iterator](): Generator<Slot> {
    for (const chunk of this.#chunks) yield* chunk;
  }

  /** Index of the first chunk whose last slot is not before `slot`. */
  #chunkFor(slot: Slot): number {
    let low = 0;
    let high = this.#chunks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const last = this.#chunks[middle]?.at(-1);
      if (last !== undefined && compareSlots(last, slot) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** Maximum number of slots in a chunk. Moving so few is cheaper than a more complex structure. */
const MAX_CHUNK = 256;

export function compareSlots(left: Slot, right: Slot): number {
  return left.major - right.major || left.minor - right.minor;
}

function isSame(found: Slot | undefined, slot: Slot): boolean {
  return found !== undefined && compareSlots(found, slot) === 0;
}

function lowerBound(chunk: readonly Slot[], slot: Slot): number {
  let low = 0;
  let high = chunk.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const at = chunk[middle];
    if (at !== undefined && compareSlots(at, slot) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
