/** Numbers of a state besides its nodes and messages. */
const HEADER = 5;

/** A state of the nodes and everything between them. Indexes refer to `NodeSteps` and `CommittedLogs`. */
export interface World {
  /** Where `Visited` has it. */
  slot: number;
  readonly nodes: number[];
  committed: number;
  crashes: number;
  /**
   * Everything that was ever sent. It may arrive at any time, in any order, again and again, or never. Only what can
   * have no effect any more is removed.
   */
  readonly messages: number[];
}

/** States to be expanded, packed: there may be millions. */
export class Frontier {
  count = 0;
  #data = new Uint32Array(1 << 12);
  #end = 0;

  push({ slot, nodes, committed, crashes, messages }: World): void {
    const { length } = messages;
    if (this.#end + HEADER + nodes.length + length > this.#data.length) this.#grow();
    const data = this.#data;
    let at = this.#end;
    data[at++] = slot;
    data[at++] = committed;
    data[at++] = crashes;
    data[at++] = nodes.length;
    for (const node of nodes) data[at++] = node;
    data[at++] = length;
    for (const message of messages) data[at++] = message;
    this.#end = at;
    this.count += 1;
  }

  /** All states, each in the same object. */
  *[Symbol.iterator](): Generator<World> {
    const world: World = { slot: 0, nodes: [], committed: 0, crashes: 0, messages: [] };
    const data = this.#data;
    for (let at = 0; at < this.#end;) {
      world.slot = data[at++] ?? 0;
      world.committed = data[at++] ?? 0;
      world.crashes = data[at++] ?? 0;
      for (const list of [world.nodes, world.messages]) {
        const length = data[at++] ?? 0;
        list.length = length;
        for (let item = 0; item < length; item++) list[item] = data[at++] ?? 0;
      }
      yield world;
    }
  }

  #grow(): void {
    const larger = new Uint32Array(2 * this.#data.length);
    larger.set(this.#data);
    this.#data = larger;
  }
}
