import type { Message } from '#base/protocol/message.ts';
import { configuration } from '#base/protocol/state.ts';
import type { Clock } from '#base/time/clock.ts';
import { bootTimeOf } from '#base/time/clock.ts';
import { clusterId, type NodeId } from '#base/values/ids.ts';
import type { createNode, Node } from '#consensus/node/node.ts';
import type { NodeListener, NodeStatus } from '#consensus/node/port.ts';
import { holdsReadLease } from '#consensus/raft/reads.ts';
import type { Chance } from '../../support/simulation/chance.ts';
import { createNodeClock, type VirtualTime } from '../../support/simulation/virtual-time.ts';
import type { Count } from './clients.ts';
import { type DiskBug, SimulatedDisk } from './disk.ts';
import type { Invariants } from './invariants.ts';
import { SimulatedNetwork } from './network.ts';
import type { NodePlan, Plan } from './plan.ts';
import { Violation } from './violation.ts';

type NodeOptions = Parameters<typeof createNode>[0];

/** What a machine offers to a process that starts on it. */
export interface Station {
  readonly id: NodeId;
  readonly plan: NodePlan;
  readonly disk: SimulatedDisk;
  /** All that its node needs besides the state machine and the listener. */
  readonly node: Omit<NodeOptions, 'machine' | 'listener'>;
  /** Notes and checks everything that the node does. `textOf` the results must be equal on all nodes. */
  observe<Result>(digest: () => string, textOf: (result: Result) => string): NodeListener<Result>;
}

/** A running process. */
export interface Program {
  readonly node: Pick<
    Node<unknown>,
    'abandon' | 'changeMembership' | 'inspect' | 'readBarrier' | 'shiftRank' | 'snapshot' | 'status' | 'transfer'
  >;
  /** Hash of its state. */
  readonly digest: string;
  /** The same for the state in its latest snapshot. */
  storedDigest(): string;
  /** Ends in order: transfers leadership, and closes its disk. */
  stop(): Promise<void>;
  /** It has ended, at once and without notice. */
  onEnded(): void;
}

interface Process<P> {
  readonly program: P;
  isStopping: boolean;
  /** An instance ends soon after it learns that. */
  wasRemoved: boolean;
}

/** Deliberate faults, to prove that the checks detect them. */
export interface SwarmBugs {
  readonly disk: DiskBug | undefined;
  readonly forge: ((message: Message) => Message) | undefined;
  /** A machine that lost its disk restarts under its old id. */
  readonly forgetful: boolean | undefined;
}

export interface SwarmOptions<P extends Program> {
  /** Starts a process on a machine. */
  readonly start: (station: Station) => P;
  readonly plan: Plan;
  readonly time: VirtualTime;
  readonly chance: Chance;
  readonly invariants: () => Invariants;
  readonly encoding: 'wire' | 'objects';
  readonly bugs: SwarmBugs;
  readonly note: (who: string, what: string) => void;
  /** Whether anyone reads the notes. Otherwise the most frequent ones are left out. */
  readonly isTraced: boolean;
  readonly count: Count;
  /** A process sends or receives a message. */
  readonly onMessage: (message: Message, what: 'sent' | 'received') => void;
}

const SIMULATED = clusterId('simulated');

/** The machines of a run, each with a disk, on which processes start and end. */
export class SimulatedSwarm<P extends Program = Program> {
  readonly network: SimulatedNetwork;
  readonly #options: SwarmOptions<P>;
  readonly #plans: ReadonlyMap<NodeId, NodePlan>;
  readonly #disks: Map<NodeId, SimulatedDisk>;
  /** Nodes that may run: the first members and those added since, without those that failed permanently. */
  readonly #living: Set<NodeId>;
  readonly #processes = new Map<NodeId, Process<P>>();
  readonly #sleeps: Chance;
  /** Sleep time of each machine when its process last asked for it. */
  readonly #toldOfSleep = new Map<NodeId, number>();
  /** Processes whose disk will refuse the next sync. */
  readonly #failing = new Set<NodeId>();
  readonly #stopFailures: unknown[] = [];

  constructor(options: SwarmOptions<P>) {
    this.#options = options;
    const { plan, time, chance, bugs, encoding } = options;
    this.#plans = new Map(plan.nodes.map((node) => [node.id, node]));
    this.#living = new Set(plan.nodes.filter(({ isSpare }) => !isSpare).map(({ id }) => id));
    this.#disks = new Map(plan.nodes.map(({ id }) => [id, this.#createDisk(id)]));
    this.#sleeps = chance.stream('sleeps');
    this.network = new SimulatedNetwork({
      time,
      chance: chance.stream('network'),
      encoding,
      forge: bugs.forge,
      onSend: (messages) => {
        for (const message of messages) {
          options.invariants().onSent(message);
          options.onMessage(message, 'sent');
        }
      },
      onDeliver: (messages) => {
        for (const message of messages) {
          if (options.isTraced) options.note(message.to, `hears ${describe(message)}`);
          options.onMessage(message, 'received');
        }
      },
    });
  }

  #createDisk(owner: NodeId): SimulatedDisk {
    const { plan, time, chance, bugs, count } = this.#options;
    const disk = new SimulatedDisk({
      owner,
      time,
      chance: chance.stream(`disk ${owner}`),
      bug: bugs.disk,
      onLost: (writes) => count('writes lost in a crash', writes),
      onSnapshot: (index) => {
        const digest = this.server(owner)?.storedDigest();
        if (digest !== undefined) this.#options.invariants().onSnapshot(owner, index, digest);
      },
      onFailureTold: () => this.#onFailureTold(owner),
    });
    disk.setLatency(plan.diskLatency);
    return disk;
  }

  get ids(): readonly NodeId[] {
    return [...this.#living];
  }

  /** Adds a machine that is not a member yet. */
  admit(id: NodeId): void {
    this.#living.add(id);
    this.start(id);
  }

  /** Removes a machine with its disk, permanently. */
  destroy(id: NodeId): void {
    this.crash(id);
    if (this.#options.bugs.forgetful) this.#disks.set(id, this.#createDisk(id));
    else this.#living.delete(id);
  }

  get running(): readonly NodeId[] {
    return [...this.#processes.keys()];
  }

  server(id: NodeId): P | undefined {
    return this.#processes.get(id)?.program;
  }

  /** The time on a machine's own clock, and while it slept. */
  clockOf(id: NodeId): number {
    const skew = this.#plans.get(id)?.skew;
    if (skew === undefined) throw new Error(`no machine ${id}`);
    return bootTimeOf(createNodeClock(this.#options.time, id, skew));
  }

  status(id: NodeId): NodeStatus | undefined {
    return this.server(id)?.node.status();
  }

  disk(id: NodeId): SimulatedDisk {
    const disk = this.#disks.get(id);
    if (disk === undefined) throw new Error(`no disk of ${id}`);
    return disk;
  }

  /** Of several leaders, those that would answer a read from their lease now, by their own clocks. A woken machine first learns that it slept. */
  get leaseHolders(): readonly NodeId[] {
    const { time } = this.#options;
    let leaders = 0;
    for (const { program } of this.#processes.values()) if (program.node.inspect().role.kind === 'leader') leaders += 1;
    // One alone has no rival.
    if (leaders < 2) return [];
    return this.running.filter((id) => {
      if (this.#toldOfSleep.get(id) !== time.sleptMs(id)) return false;
      const core = this.server(id)?.node.inspect();
      const plan = this.#plans.get(id);
      if (core?.role.kind !== 'leader' || plan === undefined) return false;
      return holdsReadLease(core, core.role, createNodeClock(this.#options.time, id, plan.skew).now());
    });
  }

  /** Starts a process on the disk of `id`, unless one runs. */
  start(id: NodeId): void {
    const plan = this.#plans.get(id);
    if (plan === undefined || !this.#living.has(id) || this.#processes.has(id)) return;
    const { plan: all, chance, note, invariants } = this.#options;
    note(id, 'starts');
    const program = this.#options.start({
      id,
      plan,
      disk: this.disk(id),
      node: {
        id,
        clusterId: SIMULATED,
        bootstrap: plan.isSpare ? configuration([]) : all.bootstrap,
        snapshotEveryEntries: all.snapshotEveryEntries,
        maxAppliedAtOnce: all.maxAppliedAtOnce,
        config: plan.config,
        seed: chance.integer(0, 0xffffffff),
        requestTimeoutMs: all.requestTimeoutMs,
        storage: this.disk(id).open(),
        transport: this.network.join(id),
        clock: this.#clock(id, plan),
      },
      observe: (digest, textOf) => this.#observer(id, digest, textOf),
    });
    this.#processes.set(id, { program, isStopping: false, wasRemoved: false });
    invariants().onStarted(program.node.inspect(), program.digest);
  }

  #observer<Result>(
    id: NodeId,
    digest: () => string,
    textOf: (result: Result) => string,
  ): Required<Omit<NodeListener<Result>, 'onRoomChanged'>> {
    const { note, count, invariants, isTraced } = this.#options;
    return {
      onApplied: (entry, result) => {
        if (isTraced) note(id, `applies ${entry.index} of term ${entry.term}`);
        invariants().onApplied(id, entry, result === undefined ? '' : textOf(result), digest());
      },
      onRestored: (index) => {
        note(id, `restores the state at ${index}`);
        count('snapshots installed', 1);
        invariants().onRestored(id, index, digest());
      },
      onRemoved: () => {
        note(id, 'learns that it was removed');
        const process = this.#processes.get(id);
        if (process !== undefined) process.wasRemoved = true;
        count('removals learned', 1);
      },
      onTrouble: (error) => {
        throw new Violation('No trouble', `${id}: ${error.message}`);
      },
      onRoleChanged: ({ role, term, leaderId }) =>
        note(id, `is ${role} in term ${term}, leader ${leaderId ?? 'unknown'}`),
      onStopped: (error) => this.#onStopped(id, error),
    };
  }

  /** Ends the process at once. Its unsynced writes are lost, but for a prefix. */
  crash(id: NodeId): void {
    const process = this.#processes.get(id);
    if (process === undefined) return;
    this.#options.note(id, 'crashes');
    this.#remove(id);
  }

  /** Stops the process gracefully: it transfers leadership and closes its disk. */
  stop(id: NodeId): void {
    const process = this.#processes.get(id);
    if (process === undefined || process.isStopping) return;
    this.#options.note(id, 'stops');
    process.isStopping = true;
    process.program.stop().then(
      () => {
        if (this.#processes.get(id) === process) this.#remove(id);
      },
      (error: unknown) => {
        this.#stopFailures.push(error);
      },
    );
  }

  /** Throws an error that occurred in a graceful stop. */
  rethrow(): void {
    if (this.#stopFailures.length > 0) throw this.#stopFailures.shift();
  }

  #clock(id: NodeId, { skew }: NodePlan): Clock {
    const clock = createNodeClock(this.#options.time, id, skew, this.#options.plan.turnMs);
    const sleptMs = (): number => {
      this.#toldOfSleep.set(id, clock.sleptMs());
      return clock.sleptMs();
    };
    return { ...clock, sleptMs };
  }

  /** Stops the process, or suspends the whole machine. */
  pause(id: NodeId): void {
    const { count, note, plan, time } = this.#options;
    if (!this.#processes.has(id)) return;
    const sleeps = plan.sleeps && this.#sleeps.happens(0.5);
    note(id, sleeps ? 'sleeps' : 'is paused');
    if (!sleeps) return time.pause(id);
    count('sleep', 1);
    time.sleep(id);
  }

  resume(id: NodeId): void {
    if (!this.#options.time.isPaused(id)) return;
    this.#options.note(id, 'goes on');
    this.#options.time.resume(id);
    this.network.onResumed(id);
  }

  /** Makes the next sync of the process fail, after which it must stop by itself. */
  failDisk(id: NodeId): void {
    if (!this.#processes.has(id)) return;
    this.#options.note(id, 'has a disk that fails');
    this.#failing.add(id);
    this.disk(id).failNextSync();
  }

  #onStopped(id: NodeId, error: Error): void {
    // A check that fails within a step also stops the node; its error is thrown on.
    if (error instanceof Violation) return;
    if (!this.#failing.has(id)) {
      throw new Violation('Never stops by itself', `${id} stopped: ${error.message}`);
    }
    this.#options.note(id, `stops by itself: ${error.message}`);
    this.#options.count('stops by a failed disk', 1);
    this.#remove(id);
  }

  #onFailureTold(id: NodeId): void {
    const process = this.#processes.get(id);
    if (process === undefined || process.isStopping || process.wasRemoved) return;
    throw new Violation('Disk failure stops', `${id} still runs after its disk failed`);
  }

  #remove(id: NodeId): void {
    const process = this.#processes.get(id);
    this.#processes.delete(id);
    this.#failing.delete(id);
    this.#options.time.endPause(id);
    this.network.crash(id);
    this.disk(id).crash();
    this.#options.invariants().onEnded(id);
    process?.program.onEnded();
  }
}

/** A message in one line of the trace. */
function describe(message: Message): string {
  const { from, type, term } = message;
  switch (message.type) {
    case 'append-request': {
      const { prevLogIndex, prevLogTerm, entries, commitIndex } = message;
      return `${from}: append ${entries.length} after ${prevLogIndex}/${prevLogTerm}, commit ${commitIndex}, term ${term}`;
    }
    case 'append-response': {
      const { result } = message;
      const place =
        result.kind === 'accepted' ? result.matchIndex : `${result.rejectedIndex}, hint ${result.hintIndex}`;
      return `${from}: ${result.kind} ${place}, term ${term}`;
    }
    case 'vote-request':
    case 'pre-vote-request':
      return `${from}: ${type} with log ${message.lastLogIndex}/${message.lastLogTerm}, term ${term}`;
    case 'vote-response':
    case 'pre-vote-response':
      return `${from}: ${type} ${message.granted ? 'yes' : 'no'}, term ${term}`;
    case 'heartbeat':
      return `${from}: heartbeat ${message.round}, commit ${message.commitIndex}, term ${term}`;
    case 'snapshot-chunk': {
      const { index, offset, data, totalBytes } = message;
      return `${from}: snapshot ${index}, bytes ${offset}+${data.length} of ${totalBytes}, term ${term}`;
    }
    case 'snapshot-answer':
      return `${from}: snapshot ${message.index} ${message.status} ${message.heldBytes}, term ${term}`;
    case 'read-response':
      return `${from}: read ${message.context} at ${message.index ?? 'nowhere'}, term ${term}`;
    case 'proposal-forward':
      return `${from}: batch ${message.batch} of ${message.commands.length} commands, term ${term}`;
    case 'proposal-receipt':
      return `${from}: batch ${message.batch} at ${message.firstIndex ?? 'nowhere'}, term ${term}`;
    case 'proposal-refusal':
      return `${from}: batch ${message.batch} refused, ${message.code}, term ${term}`;
    default:
      return `${from}: ${type}, term ${term}`;
  }
}
