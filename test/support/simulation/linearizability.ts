/** One call of one client. */
export interface Operation<Input, Output> {
  readonly input: Input;
  /** `undefined`: the client received no answer. */
  readonly output: Output | undefined;
  /** Position of the call in the history; only the order matters, and positions are unique. */
  readonly invokedAt: number;
  /** Position of the answer; Infinity without one: the call may take effect at any later time, or never. */
  readonly returnedAt: number;
}

/** Sequential behaviour of one object. */
export interface Model<State extends string | number, Input, Output> {
  readonly initial: State;
  /** True for operations that never change the state. */
  isRead(input: Input): boolean;
  /** The state afterwards, or `undefined` when `output` cannot come from `state`. */
  step(state: State, input: Input, output: Output | undefined): State | undefined;
  /** For objects whose state shows its past. Without it, a wrong order is noticed late, and the search takes longer. */
  readonly growth?: Growth<State, Input, Output>;
}

interface Growth<State, Input, Output> {
  /** True for writes whose result does not depend on the state before them. */
  isReset(input: Input): boolean;
  /** Whether other writes can turn `state` into one that a read answers with `output`. */
  leadsTo(state: State, output: Output): boolean;
}

interface Node<Input, Output> {
  readonly operation: Operation<Input, Output>;
  /** Its bit in the set of ordered operations. */
  readonly bit: number;
  readonly kind: 'call' | 'return';
  /** Of a call: its return, absent without an answer. */
  readonly match: Node<Input, Output> | undefined;
  previous: Node<Input, Output> | undefined;
  next: Node<Input, Output> | undefined;
}

/** A state in which one of several writes takes effect next. */
interface Choice<State, Input, Output> {
  readonly state: State;
  /** Number of operations that took effect before. */
  readonly depth: number;
  /** Writes that have not been tried, the most urgent last. */
  readonly writes: Node<Input, Output>[];
}

/**
 * True when the operations on one object can be put in a sequence that `model` allows, each between
 * its call and its answer.
 *
 * The search of Wing and Gong (JPDC 1993) with Lowe's cache (2017): an order of the same operations that led to
 * the same state is not tried twice. Reads take effect as soon as they fit, which is always as good as later, so only
 * the order of writes is searched, beginning with the one that was answered first.
 */
export function isLinearizable<State extends string | number, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly Operation<Input, Output>[],
): boolean {
  const search = new Search(model, operations);
  do {
    search.takeReads();
    if (search.isOver) return true;
  } while (search.takeWrite());
  return false;
}

class Search<State extends string | number, Input, Output> {
  readonly #model: Model<State, Input, Output>;
  readonly #history: EventList<Input, Output>;
  readonly #outlook: Outlook<State, Input, Output>;
  readonly #visited = new Visited<State | undefined>();
  /** Operations in the order in which they take effect. */
  readonly #path: Node<Input, Output>[] = [];
  readonly #choices: Choice<State, Input, Output>[] = [];
  #state: State;

  constructor(model: Model<State, Input, Output>, operations: readonly Operation<Input, Output>[]) {
    const telling = operations.filter(({ input, output }) => output !== undefined || !model.isRead(input));
    this.#model = model;
    this.#history = new EventList(telling);
    this.#outlook = new Outlook(model, telling);
    this.#state = model.initial;
  }

  /** Operations without an answer may never have taken effect. */
  get isOver(): boolean {
    return this.#history.openReturns === 0;
  }

  /** All reads that fit the state take effect. */
  takeReads(): void {
    let at = this.#history.first;
    while (at?.kind === 'call') {
      const { previous, operation } = at;
      const fits = this.#model.isRead(operation.input) && this.#after(this.#state, at) !== undefined;
      if (fits) this.#take(at);
      // The next event may have been its answer, which is gone as well.
      if (fits) at = previous === undefined ? this.#history.first : previous.next;
      else at = at.next;
    }
  }

  /** The next write takes effect, after undoing what led nowhere. False when all orders were tried. */
  takeWrite(): boolean {
    const { ordered } = this.#history;
    const shown = this.#outlook.isShown(this.#state) ? this.#state : undefined;
    if (this.#visited.add(ordered, shown) && this.#outlook.isOpen(this.#state, ordered)) {
      const writes = this.#history.nextWrites(this.#model);
      this.#choices.push({ state: this.#state, depth: this.#path.length, writes });
    }
    for (let choice = this.#choices.at(-1); choice !== undefined; choice = this.#choices.at(-1)) {
      for (const call of this.#path.splice(choice.depth).reverse()) this.#history.unlift(call);
      const write = choice.writes.pop();
      const after = write === undefined ? undefined : this.#after(choice.state, write);
      if (write === undefined) this.#choices.pop();
      else if (after !== undefined) {
        this.#take(write);
        this.#state = after;
        return true;
      }
    }
    return false;
  }

  #after(state: State, { operation }: Node<Input, Output>): State | undefined {
    return this.#model.step(state, operation.input, operation.output);
  }

  #take(call: Node<Input, Output>): void {
    this.#history.lift(call);
    this.#path.push(call);
  }
}

/** Reads that are looked at ahead of the search: enough to notice a wrong order, few enough for long histories. */
const LOOK_AHEAD = 64;

/** Whether the reads to come can still be answered as they were. */
class Outlook<State extends string | number, Input, Output> {
  readonly #growth: Growth<State, Input, Output> | undefined;
  /** In the order of their answers, each with the bits of the resets that its answer may have grown from. */
  readonly #reads: readonly { readonly bit: number; readonly output: Output; readonly resets: readonly number[] }[];

  readonly #shown = new Map<State, boolean>();

  constructor(model: Model<State, Input, Output>, operations: readonly Operation<Input, Output>[]) {
    const { growth } = model;
    this.#growth = growth;
    if (growth === undefined) {
      this.#reads = [];
      return;
    }
    const resets = operations.flatMap(({ input, invokedAt }, bit) => {
      const state = growth.isReset(input) ? model.step(model.initial, input, undefined) : undefined;
      return state === undefined ? [] : [{ bit, invokedAt, state }];
    });
    this.#reads = operations
      .flatMap(({ input, output, returnedAt }, bit) => {
        return output === undefined || !model.isRead(input) ? [] : [{ bit, output, returnedAt }];
      })
      .sort((a, b) => a.returnedAt - b.returnedAt)
      .map(({ bit, output, returnedAt }) => ({
        bit,
        output,
        resets: resets
          .filter(({ invokedAt, state }) => invokedAt < returnedAt && growth.leadsTo(state, output))
          .map((reset) => reset.bit),
      }));
  }

  /** False for a state that no answer can have grown from: until the next reset it is like any other such state. */
  isShown(state: State): boolean {
    const growth = this.#growth;
    if (growth === undefined) return true;
    const known = this.#shown.get(state);
    if (known !== undefined) return known;
    const isShown = this.#reads.some(({ output }) => growth.leadsTo(state, output));
    this.#shown.set(state, isShown);
    return isShown;
  }

  isOpen(state: State, ordered: Uint32Array): boolean {
    const growth = this.#growth;
    if (growth === undefined) return true;
    let left = LOOK_AHEAD;
    for (const { bit, output, resets } of this.#reads) {
      if (has(ordered, bit)) continue;
      if (!growth.leadsTo(state, output) && resets.every((reset) => has(ordered, reset))) return false;
      left -= 1;
      if (left === 0) break;
    }
    return true;
  }
}

/** Calls and returns in order of time. Calls are removed together with their returns, and restored. */
class EventList<Input, Output> {
  openReturns = 0;
  /** The operations that have taken effect, one bit each. */
  readonly ordered: Uint32Array;
  #first: Node<Input, Output> | undefined;

  constructor(operations: readonly Operation<Input, Output>[]) {
    this.ordered = new Uint32Array((operations.length + 31) >>> 5);
    const placed = operations.flatMap((operation, bit) => this.#place(operation, bit));
    placed.sort((a, b) => a.time - b.time);
    placed.forEach(({ node }, at) => {
      node.previous = placed[at - 1]?.node;
      node.next = placed[at + 1]?.node;
    });
    this.#first = placed[0]?.node;
  }

  get first(): Node<Input, Output> | undefined {
    return this.#first;
  }

  /** Writes that may take effect next: no operation was answered before they were called. */
  nextWrites({ isRead }: Pick<Model<never, Input, Output>, 'isRead'>): Node<Input, Output>[] {
    const writes: Node<Input, Output>[] = [];
    const unanswered = new Set<string>();
    for (let at = this.#first; at?.kind === 'call'; at = at.next) {
      const { input } = at.operation;
      if (isRead(input)) continue;
      // Equal calls without an answer can stand in for each other.
      const twin = at.match === undefined ? JSON.stringify(input) : undefined;
      if (twin !== undefined && unanswered.has(twin)) continue;
      if (twin !== undefined) unanswered.add(twin);
      writes.push(at);
    }
    return writes.sort((a, b) => (a.operation.returnedAt < b.operation.returnedAt ? 1 : -1));
  }

  /** `call` takes effect. */
  lift(call: Node<Input, Output>): void {
    flip(this.ordered, call.bit);
    this.#remove(call);
    if (call.match === undefined) return;
    this.#remove(call.match);
    this.openReturns -= 1;
  }

  /** Undoes the last `lift`. */
  unlift(call: Node<Input, Output>): void {
    flip(this.ordered, call.bit);
    if (call.match !== undefined) {
      this.#restore(call.match);
      this.openReturns += 1;
    }
    this.#restore(call);
  }

  #place(operation: Operation<Input, Output>, bit: number) {
    const answered = Number.isFinite(operation.returnedAt);
    const links = { previous: undefined, next: undefined };
    const answer: Node<Input, Output> | undefined = answered
      ? { operation, bit, kind: 'return', match: undefined, ...links }
      : undefined;
    const call: Node<Input, Output> = { operation, bit, kind: 'call', match: answer, ...links };
    if (answer === undefined) return [{ time: operation.invokedAt, node: call }];
    this.openReturns += 1;
    return [
      { time: operation.invokedAt, node: call },
      { time: operation.returnedAt, node: answer },
    ];
  }

  #remove(node: Node<Input, Output>): void {
    if (node.previous === undefined) this.#first = node.next;
    else node.previous.next = node.next;
    if (node.next !== undefined) node.next.previous = node.previous;
  }

  /** Undoes the last `#remove`; `node` still refers to its neighbours. */
  #restore(node: Node<Input, Output>): void {
    if (node.previous === undefined) this.#first = node;
    else node.previous.next = node;
    if (node.next !== undefined) node.next.previous = node;
  }
}

/** The pairs (set of operations, state) that were reached before. */
class Visited<State> {
  readonly #buckets = new Map<number, { readonly ordered: Uint32Array; readonly state: State }[]>();

  /** Returns false when the pair was there already. */
  add(ordered: Uint32Array, state: State): boolean {
    const hash = hashOf(ordered);
    const bucket = this.#buckets.get(hash);
    if (bucket === undefined) {
      this.#buckets.set(hash, [{ ordered: ordered.slice(), state }]);
      return true;
    }
    if (bucket.some((seen) => seen.state === state && equalSets(seen.ordered, ordered))) return false;
    bucket.push({ ordered: ordered.slice(), state });
    return true;
  }
}

function flip(set: Uint32Array, bit: number): void {
  const word = bit >>> 5;
  set[word] = (set[word] ?? 0) ^ (1 << (bit & 31));
}

function has(set: Uint32Array, bit: number): boolean {
  return (((set[bit >>> 5] ?? 0) >>> (bit & 31)) & 1) === 1;
}

function equalSets(a: Uint32Array, b: Uint32Array): boolean {
  return a.every((word, at) => word === b[at]);
}

function hashOf(set: Uint32Array): number {
  let hash = 0;
  for (const word of set) hash = Math.imul(hash ^ word, 0x9e3779b1) ^ (hash >>> 15);
  return hash;
}

/** Splits a history by object: linearizability is a local property, so each object is checked alone. */
export function partition<Input extends { readonly key: string }, Output>(
  operations: readonly Operation<Input, Output>[],
): ReadonlyMap<string, readonly Operation<Input, Output>[]> {
  const parts = new Map<string, Operation<Input, Output>[]>();
  for (const operation of operations) {
    const part = parts.get(operation.input.key);
    if (part === undefined) parts.set(operation.input.key, [operation]);
    else part.push(operation);
  }
  return parts;
}
