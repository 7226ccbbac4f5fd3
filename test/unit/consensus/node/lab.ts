import { invariant, type Outcome } from '#base/errors/errors.ts';
import type { Message } from '#base/protocol/message.ts';
import { configuration, type Entry } from '#base/protocol/state.ts';
import type { Clock } from '#base/time/clock.ts';
import { clusterId, type LogIndex, type Millis, nodeId } from '#base/values/ids.ts';
import { createNode, type Node } from '#consensus/node/node.ts';
import type { Applied, NodeStatus } from '#consensus/node/port.ts';
import { type RaftConfigOverrides, raftConfig } from '#consensus/raft/config.ts';
import type { Transport, TransportListener } from '#consensus/transport/port.ts';
import { VirtualTime } from '../../../support/simulation/virtual-time.ts';
import { MemoryDisk } from '../../../support/storage/memory-disk.ts';
import { readSnapshot } from '../../../support/storage/memory-snapshots.ts';
import { type MemoryStorage, openMemoryStorage } from '../../../support/storage/memory-storage.ts';
import { createMemoryHub, type MemoryHub } from '../transport/memory-hub.ts';

export interface LabOptions {
  readonly voters: readonly string[];
  readonly learners?: readonly string[];
  readonly config?: RaftConfigOverrides;
  readonly requestTimeoutMs?: Millis;
  /** Called with every command that a node applies, while it applies it. */
  readonly onApplied?: (name: string, text: string) => void;
  /** A clock shared with other code under test. */
  readonly time?: VirtualTime;
}

/** One frame that a node sent. */
export interface Frame {
  readonly at: Millis;
  readonly from: string;
  readonly to: string;
  readonly messages: readonly Message[];
}

/** A running node, and what it has done since its start. */
export interface RunningNode {
  readonly node: Node<string>;
  readonly storage: MemoryStorage;
  readonly listener: TransportListener;
  /** Commands that its state machine has applied. */
  readonly applied: string[];
  readonly roles: NodeStatus['role'][];
  readonly failures: Error[];
  transportClosings: number;
}

/** The nodes of most tests. */
export const voters = ['a', 'b', 'c'];

/** Three voters with an elected leader that all of them know. */
export function settled(options: Partial<LabOptions> = {}): Lab {
  const lab = new Lab({ voters, ...options });
  lab.settle();
  return lab;
}

/** Events at one instant that indicate a busy loop. */
const MAX_EVENTS_AT_ONCE = 20_000;
const DELIVERY_MS = 1;
const SYNC_MS = 2;

/** Real nodes on memory disks and links, with a clock that the test controls. */
export class Lab {
  readonly frames: Frame[] = [];
  readonly hub: MemoryHub;
  wakeUps = 0;
  readonly #time: VirtualTime;
  readonly #options: LabOptions;
  readonly #running = new Map<string, RunningNode>();
  readonly #disks = new Map<string, MemoryDisk>();
  readonly #heldSyncs = new Map<string, (() => void)[]>();
  readonly #sleptMs = new Map<string, Millis>();
  #starts = 0;

  constructor(options: LabOptions) {
    this.#options = options;
    this.#time = options.time ?? new VirtualTime();
    this.hub = createMemoryHub((callback) => this.#after(DELIVERY_MS, callback));
    for (const name of [...options.voters, ...(options.learners ?? [])]) this.start(name);
  }

  get now(): Millis {
    return this.#time.now;
  }

  at(name: string): RunningNode {
    const running = this.#running.get(name);
    invariant(running !== undefined, `there is no node ${name}`);
    return running;
  }

  /** The leader of the highest term. */
  leader(): string {
    const leaders = [...this.#running.values()]
      .map(({ node }) => node.status())
      .filter(({ role }) => role === 'leader')
      .sort((left, right) => right.term - left.term);
    invariant(leaders[0] !== undefined, 'there is no leader');
    return leaders[0].id;
  }

  follower(): string {
    const leader = this.leader();
    const follower = this.#options.voters.find((name) => name !== leader);
    invariant(follower !== undefined, 'there is no follower');
    return follower;
  }

  /** Starts `name` from what its disk holds. */
  start(name: string): void {
    const { voters: founders, learners = [], config, requestTimeoutMs = 10_000 } = this.#options;
    const isFounder = [...founders, ...learners].includes(name);
    const disk = this.#disks.get(name) ?? new MemoryDisk();
    this.#disks.set(name, disk);
    this.#starts += 1;
    const storage = openMemoryStorage(disk, { scheduleSync: (complete) => this.#sync(name, complete) });
    const transport = this.#join(name);
    const state = { applied: [] as string[], roles: [] as NodeStatus['role'][], failures: [] as Error[] };
    if (disk.snapshot !== undefined) {
      readSnapshot(disk.snapshot.bytes, (piece) => {
        state.applied.push(...(JSON.parse(new TextDecoder().decode(piece)) as string[]));
      });
    }
    const node = createNode<string>({
      id: nodeId(name),
      clusterId: clusterId('lab'),
      // A node that joins later reads the members from the log.
      bootstrap: isFounder ? configuration(founders.map(nodeId), learners.map(nodeId)) : configuration([]),
      config: raftConfig(config),
      seed: this.#starts,
      requestTimeoutMs,
      storage,
      transport,
      clock: this.#clock(name),
      machine: {
        apply(entry: Entry): string {
          const text = new TextDecoder().decode(entry.data);
          state.applied.push(text);
          return `did ${text}`;
        },
        capture: () => [new TextEncoder().encode(JSON.stringify(state.applied))].values(),
        restore() {
          const taken: string[] = [];
          return {
            add: (piece) => taken.push(...(JSON.parse(new TextDecoder().decode(piece)) as string[])),
            finish: () => state.applied.splice(0, state.applied.length, ...taken),
          };
        },
      },
      listener: {
        onApplied: ({ kind, data }) => {
          if (kind === 'command') this.#options.onApplied?.(name, new TextDecoder().decode(data));
        },
        onRoleChanged: ({ role }) => state.roles.push(role),
        onStopped: (error) => state.failures.push(error),
      },
    });
    this.#running.set(name, {
      ...state,
      node,
      storage,
      listener: transport.listener(),
      transportClosings: 0,
    });
  }

  /** As a kill: unsynced writes are lost, and links close without notice. */
  crash(name: string): void {
    const { node, storage } = this.at(name);
    node.abandon();
    storage.crash(0);
    void this.#transports.get(name)?.close();
  }

  /** The machine of `name` wakes up after `ms`, during which its clock stood still. */
  wake(name: string, ms: Millis): void {
    this.#sleptMs.set(name, (this.#sleptMs.get(name) ?? 0) + ms);
  }

  /** Cuts all links of `name`. */
  isolate(name: string): void {
    for (const other of this.#running.keys()) {
      if (other !== name) this.hub.cut(nodeId(name), nodeId(other));
    }
  }

  mend(name: string): void {
    for (const other of this.#running.keys()) {
      if (other !== name) this.hub.mend(nodeId(name), nodeId(other));
    }
  }

  /** Makes syncs of `name` wait from now on. */
  holdDisk(name: string): void {
    if (!this.#heldSyncs.has(name)) this.#heldSyncs.set(name, []);
  }

  releaseDisk(name: string): void {
    const held = this.#heldSyncs.get(name) ?? [];
    this.#heldSyncs.delete(name);
    for (const complete of held) this.#after(0, complete);
  }

  run(ms: Millis): void {
    let arrived = false;
    this.#time.schedule({
      at: this.#time.now + ms,
      owner: undefined,
      run: () => {
        arrived = true;
      },
    });
    let instant = this.#time.now;
    let events = 0;
    while (!arrived) {
      this.#time.step();
      events = this.#time.now === instant ? events + 1 : 0;
      instant = this.#time.now;
      invariant(events < MAX_EVENTS_AT_ONCE, `time stands still at ${instant}: a busy loop`);
    }
  }

  /** Runs until all running nodes know a leader. */
  settle(): void {
    this.run(3_000);
    this.leader();
  }

  /** Runs until `promise` is fulfilled. */
  async drive<T>(promise: Promise<T>): Promise<T> {
    let done = false;
    const watched = promise.finally(() => {
      done = true;
    });
    for (let turns = 0; !done && turns < 10_000; turns++) {
      this.run(1);
      await Promise.resolve();
    }
    invariant(done, 'the promise is still open after ten seconds');
    return watched;
  }

  /** Proposes a command and collects its answers. */
  propose(name: string, command: string): Outcome<Applied<string>>[] {
    const answers: Outcome<Applied<string>>[] = [];
    this.at(name).node.propose(new TextEncoder().encode(command), (outcome) => answers.push(outcome));
    return answers;
  }

  read(name: string): Outcome<LogIndex>[] {
    const answers: Outcome<LogIndex>[] = [];
    this.at(name).node.readBarrier((outcome) => answers.push(outcome));
    return answers;
  }

  transfer(name: string, target: string | undefined): Outcome<string>[] {
    const answers: Outcome<string>[] = [];
    const to = target === undefined ? undefined : nodeId(target);
    this.at(name).node.transfer(to, (outcome) => answers.push(outcome));
    return answers;
  }

  /** All sent messages of one type. */
  sent<Type extends Message['type']>(type: Type): readonly Extract<Message, { readonly type: Type }>[] {
    const isOfType = (message: Message): message is Extract<Message, { readonly type: Type }> => message.type === type;
    return this.frames.flatMap(({ messages }) => messages).filter(isOfType);
  }

  readonly #transports = new Map<string, Transport>();

  /** A transport that records the sent messages. */
  #join(name: string): Transport & { listener(): TransportListener } {
    const inner = this.hub.join(nodeId(name));
    let listening: TransportListener | undefined;
    const transport = {
      start: (listener: TransportListener): void => {
        listening = listener;
        inner.start(listener);
      },
      listener: (): TransportListener => {
        invariant(listening !== undefined, `${name} never started its transport`);
        return listening;
      },
      setPeers: inner.setPeers.bind(inner),
      send: (to: ReturnType<typeof nodeId>, messages: readonly Message[]): void => {
        for (const message of messages) this.#checkIsDurable(name, message);
        this.frames.push({ at: this.now, from: name, to, messages: [...messages] });
        inner.send(to, messages);
      },
      close: async (): Promise<void> => {
        this.at(name).transportClosings += 1;
        await inner.close();
      },
    };
    this.#transports.set(name, transport);
    return transport;
  }

  /** Checks that what a message acknowledges is on the disk when it is sent. */
  #checkIsDurable(name: string, message: Message): void {
    const disk = this.#disks.get(name);
    invariant(disk !== undefined, `${name} has no disk`);
    const { hardState } = disk.recover();
    if (message.type === 'append-response' && message.result.kind === 'accepted') {
      const { matchIndex } = message.result;
      invariant(matchIndex <= disk.lastIndex, `${name} acknowledged ${matchIndex}, which is not durable`);
    }
    if (message.type === 'vote-response' && message.granted && hardState.term === message.term) {
      invariant(hardState.votedFor === message.to, `${name} sent a vote that is not durable`);
    }
    const speaksOfTerm = message.type === 'vote-request' || message.type === 'append-response';
    invariant(!speaksOfTerm || message.term <= hardState.term, `${name} sent a term that is not durable`);
  }

  /** An exact clock: a timer in the past fires at once, and again until the node moves its deadline. */
  #clock(name: string): Clock {
    return {
      now: () => this.#time.now,
      sleptMs: () => this.#sleptMs.get(name) ?? 0,
      setTimer: (at, callback) => {
        const wake = (): void => {
          this.wakeUps += 1;
          callback();
        };
        return this.#time.schedule({ at: Math.max(at, this.#time.now), owner: undefined, run: wake });
      },
      defer: (callback) => this.#time.defer(undefined, callback),
    };
  }

  #sync(name: string, complete: () => void): void {
    const held = this.#heldSyncs.get(name);
    if (held === undefined) this.#after(SYNC_MS, complete);
    else held.push(complete);
  }

  #after(ms: Millis, run: () => void): void {
    this.#time.schedule({ at: this.#time.now + ms, owner: undefined, run });
  }
}
