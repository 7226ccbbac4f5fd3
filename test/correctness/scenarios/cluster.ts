import { invariant } from '#base/errors/errors.ts';
import type { Message } from '#base/protocol/message.ts';
import { configuration } from '#base/protocol/state.ts';
import { type Millis, type NodeId, nodeId } from '#base/values/ids.ts';
import type { RaftConfig } from '#consensus/raft/config.ts';
import type { Core } from '#consensus/raft/core.ts';
import type { Effects, Event } from '#consensus/raft/effects.ts';
import { checkDelta, checkState, observe } from '../../support/raft/invariants.ts';
import type { MemoryDisk } from '../../support/storage/memory-disk.ts';
import { Invariants } from '../simulation/invariants.ts';
import { ControlledDisk, type InitialDisk } from './controlled-disk.ts';
import { describeMessage } from './describe-state.ts';
import { describeStep, stateOf } from './describe-step.ts';
import type { Output } from './output.ts';
import { RunningNode } from './running-node.ts';
import { type MessageFilter, Wire } from './wire.ts';

interface ClusterOptions {
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  /** Running, but in no configuration yet. */
  readonly nonmembers: readonly string[];
  readonly seed: number;
  readonly output: Output;
  configOf(name: string): RaftConfig;
  initialDiskOf(name: string): InitialDisk | undefined;
}

/** A node's machine, which keeps its disk and links while the node is down. */
interface Host {
  readonly id: NodeId;
  readonly disk: ControlledDisk;
  readonly links: Set<NodeId>;
  node: RunningNode | undefined;
}

const MAX_TURNS = 1_000;

/**
 * Nodes, disks, network and clock, which the scenario controls. Everything visible goes to the output, and after
 * every step the properties of Figure 3 are checked, as in the simulation.
 */
export class Cluster {
  now: Millis = 0;
  /** While true, messages stay on the wire until the scenario delivers them. */
  isNetworkHeld = false;
  readonly wire = new Wire();
  /** Types of message that are printed when they are delivered. */
  shown: ReadonlySet<Message['type']> = new Set();
  readonly #options: ClusterOptions;
  readonly #hosts = new Map<string, Host>();
  readonly #invariants: Invariants;
  #starts = 0;

  constructor(options: ClusterOptions) {
    this.#options = options;
    this.#invariants = new Invariants({
      bootstrap: this.#bootstrap,
      durable: (id) => this.#host(id).disk.durable,
      onCommitted: () => undefined,
    });
    const { voters, learners, nonmembers, initialDiskOf } = options;
    for (const name of [...voters, ...learners, ...nonmembers]) {
      const disk = new ControlledDisk(initialDiskOf(name));
      this.#hosts.set(name, { id: nodeId(name), disk, links: new Set(), node: undefined });
      this.#boot(name);
    }
  }

  get names(): readonly string[] {
    return [...this.#hosts.keys()];
  }

  isUp(name: string): boolean {
    return this.#host(name).node !== undefined;
  }

  /** The running node `name`, which must be up. */
  node(name: string): RunningNode {
    const { node } = this.#host(name);
    invariant(node !== undefined, `${name} is down`);
    return node;
  }

  core(name: string): Core {
    return this.node(name).core;
  }

  disk(name: string): MemoryDisk {
    return this.#host(name).disk.memory;
  }

  // Steps of the nodes

  step(name: string, event: Event): Effects {
    const host = this.#host(name);
    const { core } = this.node(name);
    const before = stateOf(core);
    const seen = observe(core);
    const effects = this.node(name).step(event, this.now);
    for (const line of describeStep({ event, before, core, effects })) this.#options.output.addEvent(host.id, line);
    checkState(core);
    checkDelta(seen, observe(core));
    this.#invariants.check(host.id);
    host.disk.work();
    return effects;
  }

  /** Advances the clock to the election timeout of `name`, without stepping any other node. */
  campaign(name: string): void {
    const { role } = this.core(name);
    invariant(role.kind !== 'leader', `${name} leads already`);
    const { electionDeadline } = this.node(name);
    invariant(electionDeadline < Number.POSITIVE_INFINITY, `${name} never stands for election`);
    this.now = Math.max(this.now, electionDeadline);
    this.step(name, { type: 'tick' });
  }

  // Time

  /** Advances the clock and steps each node at its deadline. Messages arrive at once unless the network is held. */
  elapse(ms: Millis): void {
    const end = this.now + ms;
    for (;;) {
      const due = this.#firstDue();
      if (due === undefined || due.deadline > end) break;
      this.now = Math.max(this.now, due.deadline);
      this.step(due.id, { type: 'tick' });
      this.settleUnlessHeld();
      const next = this.#host(due.id).node?.deadline ?? Number.POSITIVE_INFINITY;
      invariant(next > this.now, `${due.id} has a deadline in the past: a busy loop`);
    }
    this.now = end;
  }

  #firstDue(): RunningNode | undefined {
    let first: RunningNode | undefined;
    for (const { node } of this.#hosts.values()) {
      if (node !== undefined && (first === undefined || node.deadline < first.deadline)) first = node;
    }
    return first;
  }

  // The wire

  /** Delivers the matching messages now on the wire, but not the responses. Returns how many there were. */
  deliver(filter: MessageFilter): number {
    return this.#deliverAll(this.wire.take(filter));
  }

  /** Delivers the copies that `copy` has kept back. */
  deliverLate(): number {
    return this.#deliverAll(this.wire.takeLate());
  }

  /** Delivers all matching messages and all matching responses. */
  settle(filter: MessageFilter = {}): void {
    for (let turns = 0; this.wire.find(filter).length > 0; turns++) {
      invariant(turns < MAX_TURNS, 'the nodes do not stop talking');
      this.deliver(filter);
    }
  }

  settleUnlessHeld(): void {
    if (!this.isNetworkHeld) this.settle();
  }

  #deliverAll(messages: readonly Message[]): number {
    for (const message of messages) {
      if (!this.isUp(message.to)) continue;
      if (this.shown.has(message.type)) this.#options.output.addLine(describeMessage(message));
      this.step(message.to, { type: 'message', message });
    }
    return messages.length;
  }

  link(left: string, right: string): void {
    for (const [end, peer] of bothWays(this.#host(left), this.#host(right))) {
      if (end.links.has(peer.id)) continue;
      end.links.add(peer.id);
      this.step(end.id, { type: 'link-opened', peer: peer.id });
    }
  }

  /** Tells both nodes, if up, that their link closed, and loses the messages on it. */
  unlink(left: string, right: string): void {
    const ends = bothWays(this.#host(left), this.#host(right));
    if (!ends.some(([end, peer]) => end.links.has(peer.id))) return;
    this.wire.take({ from: left, to: right });
    this.wire.take({ from: right, to: left });
    for (const [end, peer] of ends) {
      if (!end.links.delete(peer.id) || end.node === undefined) continue;
      this.step(end.id, { type: 'link-closed', peer: peer.id });
    }
  }

  // Disks, crashes and restarts

  holdDisk(name: string): void {
    this.#host(name).disk.isHeld = true;
  }

  /** Completes all writes of a disk, although it may be held. */
  sync(name: string): void {
    this.#host(name).disk.workOnce();
  }

  releaseDisk(name: string): void {
    this.#host(name).disk.isHeld = false;
    this.sync(name);
  }

  snapshot(name: string): void {
    const host = this.#host(name);
    this.node(name).takeSnapshot((outcome) => {
      // A node that crashes meanwhile takes no snapshot; any other failure is a bug.
      if (!outcome.ok && outcome.error.code !== 'STOPPED') throw outcome.error;
    });
    host.disk.work();
  }

  /** Stops a node and loses everything that was not on its disk. Its peers see no closed link. */
  crash(name: string): void {
    const host = this.#host(name);
    const lost = this.node(name).crash();
    if (lost > 0) this.#options.output.addEvent(host.id, `lost ${lost} ${lost === 1 ? 'write' : 'writes'}`);
    host.node = undefined;
    host.disk.forget();
    host.links.clear();
    this.#invariants.onEnded(host.id);
  }

  /** Crashes the process only: its machine closes the links. */
  kill(name: string): void {
    this.crash(name);
    this.#resetLinks(name);
  }

  /** Starts a node from what its disk holds. */
  restart(name: string): void {
    invariant(!this.isUp(name), `${name} is up; crash it first`);
    this.#resetLinks(name);
    this.#boot(name);
  }

  #resetLinks(name: string): void {
    for (const peer of this.names) if (peer !== name) this.unlink(peer, name);
  }

  #boot(name: string): void {
    const host = this.#host(name);
    const { id, disk } = host;
    const { seed, configOf, nonmembers } = this.#options;
    this.#starts += 1;
    const node: RunningNode = new RunningNode({
      id,
      config: configOf(name),
      seed: seed * 1_000 + this.#starts,
      now: this.now,
      bootstrap: nonmembers.includes(name) ? configuration([]) : this.#bootstrap,
      disk: disk.memory,
      scheduleDisk: (work) => disk.give(work),
      step: (event) => this.step(name, event),
      send: (message) => {
        this.#invariants.onSent(message);
        this.wire.send(message);
      },
      onApplied: (entry, result) => this.#invariants.onApplied(id, entry, result, node.machine.digest),
      onRestored: (index) => this.#invariants.onRestored(id, index, node.machine.digest),
    });
    host.node = node;
    this.#invariants.onStarted(node.core, node.machine.digest);
    this.step(name, { type: 'tick' });
  }

  get #bootstrap() {
    const { voters, learners } = this.#options;
    return configuration(voters.map(nodeId), learners.map(nodeId));
  }

  #host(name: string): Host {
    const host = this.#hosts.get(name);
    invariant(host !== undefined, `there is no node ${name}`);
    return host;
  }
}

function bothWays(left: Host, right: Host): readonly (readonly [Host, Host])[] {
  return [
    [left, right],
    [right, left],
  ];
}
