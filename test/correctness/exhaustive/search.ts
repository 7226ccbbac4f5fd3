import { invariant } from '#base/errors/errors.ts';
import type { Message } from '#base/protocol/message.ts';
import type { Term } from '#base/values/ids.ts';
import { Frontier, type World } from './frontier.ts';
import { Liveness } from './liveness.ts';
import type { NodeState } from './node-state.ts';
import { type Bounds, type KnownState, NodeSteps, type Outcome, type Subject } from './node-steps.ts';
import { brokenProperty, type Situation } from './properties.ts';
import { HASHES, hashOf, RENAMINGS, SEEDS } from './symmetry.ts';
import type { Visited } from './visited.ts';

/** A broken property, and the shortest list of events that breaks it. */
export interface Violation {
  readonly what: string;
  readonly events: readonly string[];
}

/** What an event leads to. Reused, because a search passes billions of them. */
interface Successor {
  high: number;
  low: number;
  /** Index of the node whose event it is. */
  node: number;
  readonly nodes: World['nodes'];
  outcome: Outcome;
  committed: number;
  crashes: number;
  readonly messages: number[];
}

type Visit = (world: World, successor: Successor) => void;

interface CommittedLog {
  readonly terms: readonly Term[];
  readonly hashes: readonly [high: number, low: number];
}

const NOTHING: Outcome = {
  event: '',
  from: 0,
  next: 0,
  sent: [],
  isCrash: false,
  isNotable: false,
  failure: undefined,
};

/**
 * Explores all orders of events breadth-first, so that the first violation has a shortest path. States that differ only
 * in the names of the nodes count as one.
 */
export class Search {
  readonly #steps: NodeSteps;
  readonly #bounds: Bounds;
  readonly #liveness: Liveness;
  #visited: Visited;
  readonly #logs: CommittedLog[] = [];
  readonly #logIndexes = new Map<string, number>();
  /** For the state being expanded: the sum of the hashes of its nodes and messages, for each renaming. */
  readonly #sums = new Int32Array(HASHES);
  readonly #nextSums = new Int32Array(HASHES);
  readonly #successor: Successor = {
    high: 0,
    low: 0,
    node: 0,
    committed: 0,
    crashes: 0,
    outcome: NOTHING,
    nodes: [],
    messages: [],
  };
  /** By message: the number of the latest successor that has it. */
  readonly #seenIn = new Float64Array(1 << 16);
  #updated = 0;
  #frontier = new Frontier();
  /** States that this search was the first to reach. */
  states = 1;
  /** Events with an effect. */
  events = 0;
  violation: Violation | undefined;

  constructor(subject: Subject, bounds: Bounds, visited: Visited) {
    this.#steps = new NodeSteps(subject, bounds);
    this.#bounds = bounds;
    this.#liveness = new Liveness(subject.createRaft);
    this.#visited = visited;
    const world = this.#start();
    this.#sumUp(world);
    this.#takeLeastHash(this.#sums, world);
    this.#frontier.push({ ...world, slot: this.#slotOf(this.#successor, -1) });
  }

  /** Distinct live majorities that were shown to elect a leader. */
  get elections(): number {
    return this.#liveness.elections;
  }

  /** Tries every event in every state that the last round has reached. Returns how many new states there are. */
  round(isOver: () => boolean = () => false): number {
    const frontier = this.#frontier;
    this.#frontier = new Frontier();
    const reach: Visit = (world, successor) => this.#reach(world, successor);
    for (const world of frontier) {
      this.#expand(world, reach);
      if (this.violation !== undefined || isOver()) break;
    }
    return this.#frontier.count;
  }

  /**
   * Goes on with every `of`-th state, from number `share` on, and with the states that all threads have reached. The
   * first thread has reached the present ones there.
   */
  join(visited: Visited, { share, of }: { readonly share: number; readonly of: number }): void {
    const all = this.#frontier;
    this.#frontier = new Frontier();
    if (visited !== this.#visited) {
      this.states = 0;
      this.events = 0;
    }
    let number = 0;
    for (const world of all) {
      const { high, low } = this.#visited.hashAt(world.slot);
      const slot = visited === this.#visited ? world.slot : ~visited.add(high, low, -1);
      if (number % of === share) this.#frontier.push({ ...world, slot });
      number += 1;
    }
    this.#visited = visited;
  }

  #start(): World {
    const nodes = [...this.#steps.initialStates()];
    return { slot: 0, nodes, committed: this.#indexOfLog([]), crashes: 0, messages: [] };
  }

  #expand(world: World, visit: Visit): void {
    this.#sumUp(world);
    for (let node = 0; node < world.nodes.length; node++) {
      for (const outcome of this.#steps.ownEvents(world.nodes[node] ?? 0)) {
        const isAllowed = !outcome.isCrash || world.crashes < this.#bounds.crashes;
        if (isAllowed && this.#follow(world, node, outcome)) visit(world, this.#successor);
      }
    }
    for (const message of world.messages) {
      const node = this.#steps.receivers[message] ?? 0;
      const outcome = this.#steps.deliver(world.nodes[node] ?? 0, message);
      if (this.#follow(world, node, outcome)) visit(world, this.#successor);
    }
  }

  #sumUp({ nodes, messages }: World): void {
    this.#sums.fill(0);
    for (const node of nodes) add(this.#sums, this.#stateHashes(node), 0);
    for (const message of messages) add(this.#sums, this.#steps.messageHashes, HASHES * message);
  }

  /** Puts what `event` leads to into `#successor`. False if it changes nothing. */
  #follow(world: World, node: number, event: Outcome): boolean {
    const before = world.nodes[node] ?? 0;
    const crashes = world.crashes + (event.isCrash ? 1 : 0);
    const outcome = this.#matters(event.next, crashes) ? event : this.#steps.withWrites(event);
    if (outcome.next === before && outcome.failure === undefined && !this.#says(world, outcome)) return false;
    this.events += 1;
    const successor = this.#successor;
    successor.node = node;
    successor.outcome = outcome;
    successor.committed = this.#committedAfter(world.committed, outcome.next);
    successor.crashes = crashes;
    for (let at = 0; at < world.nodes.length; at++) successor.nodes[at] = world.nodes[at] ?? 0;
    successor.nodes[node] = outcome.next;
    const sums = this.#nextSums;
    sums.set(this.#sums);
    subtract(sums, this.#stateHashes(before), 0);
    add(sums, this.#stateHashes(outcome.next), 0);
    this.#updateMessages(world, outcome);
    this.#takeLeastHash(sums, successor);
    return true;
  }

  /** Whether a node that stays as it is says something new. Answers are given at once, so that only heartbeats are left. */
  #says({ messages }: World, { sent }: Outcome): boolean {
    return this.#bounds.heartbeats && sent.some((message) => !messages.includes(message));
  }

  /**
   * Whether it makes a difference how long the writes of a node take: only if a crash may lose them after others have
   * learned of them. Leaders send entries before they are durable; all else that a write belongs to waits for it.
   */
  #matters(state: number, crashes: number): boolean {
    if (crashes === this.#bounds.crashes) return false;
    return this.#bounds.heartbeats || this.#stateOf(state).role.kind === 'leader';
  }

  #updateMessages({ messages }: World, { sent }: Outcome): void {
    const { node, nodes, messages: after } = this.#successor;
    const { receivers } = this.#steps;
    const state = nodes[node] ?? 0;
    after.length = 0;
    this.#updated += 1;
    for (const message of messages) {
      if (receivers[message] === node && this.#steps.ignores(state, message)) {
        subtract(this.#nextSums, this.#steps.messageHashes, HASHES * message);
      } else {
        after.push(message);
        this.#seenIn[message] = this.#updated;
      }
    }
    const kept = after.length;
    this.#send(sent);
    for (let at = 0; at < after.length; at++) {
      const message = after[at] ?? 0;
      if (at >= kept || receivers[message] === node) this.#answer(message);
    }
  }

  /** An answer that does not change the node that gives it is given at once. */
  #answer(message: number): void {
    const state = this.#successor.nodes[this.#steps.receivers[message] ?? 0] ?? 0;
    const { next, sent } = this.#steps.deliver(state, message);
    if (next === state && sent.length > 0) this.#send(sent);
  }

  #send(sent: readonly number[]): void {
    const { nodes, messages } = this.#successor;
    for (const message of sent) {
      if (this.#seenIn[message] === this.#updated) continue;
      const receiver = nodes[this.#steps.receivers[message] ?? 0] ?? 0;
      if (this.#steps.ignores(receiver, message)) continue;
      this.#seenIn[message] = this.#updated;
      add(this.#nextSums, this.#steps.messageHashes, HASHES * message);
      messages.push(message);
    }
  }

  /** Of the state's hashes under all renamings of the nodes, the least one stands for all. */
  #takeLeastHash(sums: Int32Array, { committed, crashes }: Pick<World, 'committed' | 'crashes'>): void {
    const [upper, lower] = this.#logs[committed]?.hashes ?? [0, 0];
    let high = sums[0] ?? 0;
    let low = sums[RENAMINGS] ?? 0;
    for (let at = 1; at < RENAMINGS; at++) {
      const [otherHigh, otherLow] = [sums[at] ?? 0, sums[at + RENAMINGS] ?? 0];
      if (otherHigh > high || (otherHigh === high && otherLow >= low)) continue;
      high = otherHigh;
      low = otherLow;
    }
    // 0 marks free slots.
    this.#successor.high = (high + upper + Math.imul(crashes, SEEDS[0])) | 0 || 1;
    this.#successor.low = (low + lower + Math.imul(crashes, SEEDS[1])) | 0 || 1;
  }

  #slotOf({ high, low }: Successor, parent: number): number {
    return this.#visited.add(high, low, parent);
  }

  #reach(world: World, successor: Successor): void {
    const { nodes, outcome, committed, crashes, messages } = successor;
    if (outcome.failure !== undefined) {
      this.#report(world, outcome, outcome.failure);
      return;
    }
    const slot = this.#slotOf(successor, world.slot);
    if (slot < 0) return;
    this.states += 1;
    this.#frontier.push({ slot, nodes, committed, crashes, messages });
    if (!outcome.isNotable) return;
    const what = this.#brokenProperty(world, successor);
    if (what !== undefined) this.#report(world, outcome, what);
  }

  #brokenProperty(world: World, { node, nodes, outcome, committed, messages }: Successor): string | undefined {
    const messageOf = (index: number) => this.#steps.messages[index] as Message;
    const situation: Situation = {
      nodes: nodes.map((state) => this.#stateOf(state)),
      after: this.#stateOf(outcome.next),
      before: this.#stateOf(world.nodes[node] ?? 0),
      committedBefore: this.#logs[world.committed]?.terms ?? [],
      committed: this.#logs[committed]?.terms ?? [],
      sent: outcome.sent.map(messageOf),
      findMessage(matches) {
        const found = messages.find((index) => matches(messageOf(index)));
        return found === undefined ? undefined : messageOf(found);
      },
    };
    return brokenProperty(situation) ?? this.#liveness.violation(situation.nodes, situation.committed);
  }

  #stateHashes(index: number): Int32Array {
    return (this.#steps.states[index] as KnownState).hashes;
  }

  #stateOf(index: number): NodeState {
    return (this.#steps.states[index] as KnownState).state;
  }

  #committedAfter(committed: number, state: number): number {
    const { commitIndex, log } = this.#stateOf(state);
    const known = this.#logs[committed]?.terms.length ?? 0;
    return commitIndex > known ? this.#indexOfLog(log.slice(0, commitIndex)) : committed;
  }

  #indexOfLog(terms: readonly Term[]): number {
    const key = terms.join();
    const known = this.#logIndexes.get(key);
    if (known !== undefined) return known;
    const hashes = [hashOf(`committed ${key}`, SEEDS[0]), hashOf(`committed ${key}`, SEEDS[1])] as const;
    this.#logIndexes.set(key, this.#logs.push({ terms, hashes }) - 1);
    return this.#logs.length - 1;
  }

  #report(world: World, { event }: Outcome, what: string): void {
    this.violation ??= { what, events: [...this.#eventsTo(world.slot), event] };
  }

  /** Finds the events again by the hashes of the states between them. */
  #eventsTo(slot: number): readonly string[] {
    const events: string[] = [];
    let world = this.#start();
    for (const { high, low } of this.#visited.pathTo(slot).slice(1)) {
      let next: World | undefined;
      this.#expand(world, (_, successor) => {
        if (next !== undefined || successor.high !== high || successor.low !== low) return;
        const { nodes, outcome, committed, crashes, messages } = successor;
        next = { slot: 0, nodes: [...nodes], committed, crashes, messages: [...messages] };
        events.push(outcome.event);
      });
      invariant(next !== undefined, 'each state on the path follows from the one before');
      world = next;
    }
    return events;
  }
}

/** Adds the hashes that start in `from` at `start`. */
function add(sums: Int32Array, from: Int32Array, start: number): void {
  for (let at = 0; at < HASHES; at++) sums[at] = (sums[at] as number) + (from[start + at] as number);
}

function subtract(sums: Int32Array, from: Int32Array, start: number): void {
  for (let at = 0; at < HASHES; at++) sums[at] = (sums[at] as number) - (from[start + at] as number);
}
