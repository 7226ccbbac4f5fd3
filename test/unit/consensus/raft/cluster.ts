import { invariant } from '#base/errors/errors.ts';
import type { Message } from '#base/protocol/message.ts';
import { configuration, type Entry, type HardState, type SnapshotMeta } from '#base/protocol/state.ts';
import { logIndex, type Millis, type NodeId, nodeId, TERM_ZERO, term } from '#base/values/ids.ts';
import { type RaftConfigOverrides, raftConfig } from '#consensus/raft/config.ts';
import type { Core, Leader } from '#consensus/raft/core.ts';
import type { Effects, Event, MembershipReply, ReadReply, TransferReply } from '#consensus/raft/effects.ts';
import type { MembershipChange } from '#consensus/raft/membership.ts';
import type { Progress } from '#consensus/raft/progress.ts';
import { createRaft, type Raft } from '#consensus/raft/raft.ts';
import { createRandom } from '#consensus/raft/random.ts';
import { checkDelta, checkState, type Observation, observe } from '../../../support/raft/invariants.ts';
import { entries } from '../../../support/raft/messages.ts';
import { HeldDisk } from './disk.ts';

export interface ClusterOptions {
  readonly voters: readonly string[];
  readonly learners?: readonly string[];
  readonly config?: RaftConfigOverrides;
  /** Overrides of `config` for single nodes. */
  readonly configs?: Readonly<Record<string, RaftConfigOverrides>>;
  /** Terms of the entries that a node's disk holds at the start. */
  readonly logs?: Readonly<Record<string, readonly number[]>>;
  /** Nodes that run without a configuration and wait to be added. */
  readonly nonMembers?: readonly string[];
  /** Terms of the nodes at the start; by default the last term of the node's log. */
  readonly terms?: Readonly<Record<string, number>>;
  readonly seed?: number;
}

/** Selects messages on the wire; a field that is left out matches anything. */
export interface MessageFilter {
  readonly from?: string;
  readonly to?: string;
  readonly type?: Message['type'];
}

interface Member {
  readonly id: NodeId;
  readonly disk: HeldDisk;
  raft: Raft;
  up: boolean;
  /** How long its machine has slept; its clock is behind by this time. */
  sleptMs: Millis;
  seen: Observation;
  /** Messages to send once the disk has completed their write. */
  waiting: { readonly sequence: number; readonly message: Message }[];
  applied: Entry[];
  /** The last index that the state machine holds, by entries or by a snapshot. */
  appliedIndex: number;
  reads: ReadReply[];
  transfers: TransferReply[];
}

/**
 * Several real cores with a network, disks and a clock that the test controls: messages stay on the wire until
 * the test delivers or drops them, a held disk completes writes on request, and time passes on request.
 *
 * After every step it checks the node (`checkState`, `checkDelta`), that no term has two leaders, and
 * that all nodes commit the same entries.
 */
export class Cluster {
  now: Millis = 0;
  readonly #options: ClusterOptions;
  readonly #members = new Map<string, Member>();
  readonly #cuts = new Set<string>();
  readonly #leaders = new Map<number, NodeId>();
  readonly #committed: Entry[] = [];
  #wire: Message[] = [];
  #starts = 0;

  constructor(options: ClusterOptions) {
    this.#options = options;
    const { voters, learners = [], nonMembers = [] } = options;
    for (const name of [...voters, ...learners, ...nonMembers]) {
      const log = entries(0, options.logs?.[name] ?? []);
      const known = term(options.terms?.[name] ?? log.at(-1)?.term ?? TERM_ZERO);
      const disk = new HeldDisk({ term: known, votedFor: undefined }, log);
      this.#members.set(name, this.#boot(nodeId(name), disk));
    }
  }

  // State of the nodes

  core(name: string): Core {
    return this.#member(name).raft.core;
  }

  role(name: string): Core['role']['kind'] {
    return this.core(name).role.kind;
  }

  /** The leader state of `name`, which must lead. */
  leaderState(name: string): Leader {
    const { role } = this.core(name);
    invariant(role.kind === 'leader', `${name} is a ${role.kind}`);
    return role;
  }

  progress(leader: string, peer: string): Progress {
    const progress = this.leaderState(leader).progress.get(nodeId(peer));
    invariant(progress !== undefined, `${leader} has no progress of ${peer}`);
    return progress;
  }

  deadline(name: string): Millis {
    return deadlineOf(this.#member(name));
  }

  /** Terms of the entries in a node's log, without those compacted into a snapshot. */
  log(name: string): number[] {
    const { log } = this.core(name);
    return log.range(log.firstIndex, log.lastIndex).map((entry) => entry.term);
  }

  commit(name: string): number {
    return this.core(name).log.commitIndex;
  }

  /** Terms on a node's disk: what a crash would preserve. */
  onDisk(name: string): { readonly hardState: HardState; readonly log: readonly number[] } {
    const { disk } = this.#member(name);
    return { hardState: disk.hardState, log: disk.entries.map((entry) => entry.term) };
  }

  /** Indexes of the entries that a node has applied since its last start. */
  applied(name: string): readonly number[] {
    return this.#member(name).applied.map((entry) => entry.index);
  }

  reads(name: string): readonly ReadReply[] {
    return this.#member(name).reads;
  }

  transfers(name: string): readonly TransferReply[] {
    return this.#member(name).transfers;
  }

  wire(filter: MessageFilter = {}): readonly Message[] {
    return this.#wire.filter((message) => matches(message, filter));
  }

  // Steps of the nodes

  step(name: string, event: Event): Effects {
    const member = this.#member(name);
    invariant(member.up, `${name} is down`);
    const effects = member.raft.step(event, this.now - member.sleptMs);
    this.#carryOut(member, effects);
    if (!member.disk.held) this.sync(name);
    return effects;
  }

  /** Delivers a message that no node sent. Returns what `message.to` sent in response. */
  receive(message: Message): readonly Message[] {
    const before = new Set(this.#wire);
    this.step(message.to, { type: 'message', message });
    return this.#wire.filter((sent) => !before.has(sent));
  }

  propose(name: string, ...commands: readonly (string | Uint8Array)[]): Effects {
    const bytes = commands.map((each) => (typeof each === 'string' ? new TextEncoder().encode(each) : each));
    return this.step(name, { type: 'propose', commands: bytes });
  }

  /** Proposes membership changes to `name`, e.g. `add-voter d`. */
  change(name: string, ...changes: readonly string[]): MembershipReply {
    const { membership } = this.step(name, {
      type: 'change-membership',
      changes: changes.map((text) => {
        const [type, id = ''] = text.split(' ');
        return { type: type as MembershipChange['type'], id: nodeId(id) };
      }),
    });
    invariant(membership !== undefined, `${name} gave no answer`);
    return membership;
  }

  /** `name` takes a snapshot of what it has applied. */
  saveSnapshot(name: string): SnapshotMeta {
    const { disk, appliedIndex } = this.#member(name);
    const { log, configurations } = this.core(name);
    const index = logIndex(appliedIndex);
    const snapshot = { index, term: log.termAt(index) ?? TERM_ZERO, configuration: configurations.at(index) };
    disk.saveSnapshot(snapshot);
    this.step(name, { type: 'snapshot-saved', snapshot });
    return snapshot;
  }

  /** Installs a snapshot on `to`, which acknowledges it to `from`. */
  sendSnapshot(from: string, to: string, snapshot = this.core(from).snapshot): void {
    invariant(snapshot !== undefined, `${from} has no snapshot`);
    this.#member(to).disk.saveSnapshot(snapshot);
    this.step(to, { type: 'snapshot-received', snapshot });
    this.#send({
      type: 'snapshot-answer',
      from: nodeId(to),
      to: nodeId(from),
      term: this.core(to).term,
      index: snapshot.index,
      status: 'installed',
      heldBytes: 0,
    });
  }

  /** Advances the clock to the node's deadline and steps it. */
  tick(name: string): Effects {
    const deadline = this.deadline(name);
    invariant(deadline < Number.POSITIVE_INFINITY, `${name} has no deadline`);
    this.now = Math.max(this.now, deadline);
    return this.step(name, { type: 'tick' });
  }

  /** Advances the clock without stepping any node. */
  wait(ms: Millis): void {
    this.now += ms;
  }

  /** Advances the clock, steps each node at its deadline, and delivers all messages at once. */
  run(ms: Millis): void {
    const end = this.now + ms;
    for (;;) {
      const due = [...this.#members.values()]
        .filter((member) => member.up)
        .sort((left, right) => deadlineOf(left) - deadlineOf(right))[0];
      if (due === undefined || deadlineOf(due) > end) break;
      this.tick(due.id);
      invariant(deadlineOf(due) > this.now, `${due.id} has a deadline in the past: a busy loop`);
      this.settle();
    }
    this.now = end;
  }

  /** Suspends the machine of `name` while `meanwhile` runs. */
  sleep(name: string, meanwhile: () => void): void {
    const member = this.#member(name);
    const begun = this.now;
    member.up = false;
    meanwhile();
    member.up = true;
    member.sleptMs += this.now - begun;
    this.step(name, { type: 'slept' });
  }

  /** The election timeout of `name` expires, and it must win the election. */
  elect(name: string): void {
    this.tick(name);
    this.settle();
    this.leaderState(name);
  }

  /** `name` campaigns until it leads; its messages as leader are not delivered yet. */
  campaign(name: string): void {
    const ballot = ['pre-vote-request', 'pre-vote-response', 'vote-request', 'vote-response'] as const;
    for (let rounds = 0; this.role(name) !== 'leader'; rounds++) {
      invariant(rounds < 20, `${name} is not elected`);
      this.tick(name);
      for (let turns = 0; turns < 3; turns++) for (const type of ballot) this.deliver({ type });
    }
  }

  // The wire

  /** Delivers the matching messages now on the wire, in order, but not the responses. Returns them. */
  deliver(filter: MessageFilter = {}): readonly Message[] {
    const chosen = this.#take(filter);
    for (const message of chosen) {
      if (this.#member(message.to).up) this.step(message.to, { type: 'message', message });
    }
    return chosen;
  }

  drop(filter: MessageFilter = {}): readonly Message[] {
    return this.#take(filter);
  }

  /** Delivers all matching messages and all matching responses. */
  settle(filter: MessageFilter = {}): void {
    for (let rounds = 0; this.wire(filter).length > 0; rounds++) {
      invariant(rounds < 1_000, 'the nodes do not stop talking');
      this.deliver(filter);
    }
  }

  /** Loses all messages between nodes of different groups from now on. */
  partition(...groups: readonly (readonly string[])[]): void {
    this.#cuts.clear();
    for (const left of groups) {
      for (const right of groups) {
        if (left !== right) for (const from of left) for (const to of right) this.#cuts.add(`${from}→${to}`);
      }
    }
    this.#wire = this.#wire.filter((message) => !this.#isCut(message));
  }

  /** Loses all messages in this direction from now on. */
  mute(from: string, to: string): void {
    this.#cuts.add(`${from}→${to}`);
  }

  heal(): void {
    this.#cuts.clear();
  }

  openLink(left: string, right: string): void {
    this.step(left, { type: 'link-opened', peer: nodeId(right) });
    this.step(right, { type: 'link-opened', peer: nodeId(left) });
  }

  /** Links each of these nodes to all others. */
  openLinks(...names: readonly string[]): void {
    for (const [at, left] of names.entries()) for (const right of names.slice(at + 1)) this.openLink(left, right);
  }

  /** Tells both nodes, if up, that their link closed, and loses the messages on it. */
  closeLink(left: string, right: string): void {
    this.drop({ from: left, to: right });
    this.drop({ from: right, to: left });
    for (const [end, peer] of [
      [left, right],
      [right, left],
    ] as const) {
      if (this.#member(end).up) this.step(end, { type: 'link-closed', peer: nodeId(peer) });
    }
  }

  // Disks, crashes and restarts

  /** Makes writes wait for `sync` from now on. */
  holdDisk(name: string): void {
    this.#member(name).disk.held = true;
  }

  releaseDisk(name: string): void {
    this.#member(name).disk.held = false;
    this.sync(name);
  }

  /** Completes the oldest `writes` that are under way, by default all, with a single event. */
  sync(name: string, writes = Number.POSITIVE_INFINITY): void {
    const member = this.#member(name);
    const completed = member.disk.complete(writes);
    if (completed === undefined) return;
    const released = member.waiting.filter(({ sequence }) => sequence <= completed);
    member.waiting = member.waiting.filter(({ sequence }) => sequence > completed);
    for (const { message } of released) this.#send(message);
    this.step(name, { type: 'durable', sequence: completed });
  }

  /** Stops a node and loses everything that was not on its disk. */
  crash(name: string): void {
    const member = this.#member(name);
    member.up = false;
    member.disk.forget();
    member.waiting = [];
  }

  /** Crashes a node and loses its log from `index` on. */
  damage(name: string, index: number): void {
    this.crash(name);
    this.#member(name).disk.damageFrom(index);
  }

  /** Starts a node from what its disk holds. */
  restart(name: string): void {
    const { disk, up } = this.#member(name);
    if (up) this.crash(name);
    this.#members.set(name, this.#boot(nodeId(name), disk));
  }

  #boot(id: NodeId, disk: HeldDisk): Member {
    const { voters, learners = [], nonMembers = [], config, configs, seed = 1 } = this.#options;
    this.#starts += 1;
    const isNonMember = nonMembers.includes(id);
    const raft = createRaft({
      id,
      config: raftConfig({ ...config, ...configs?.[id] }),
      random: createRandom(seed * 1_000 + this.#starts),
      now: this.now,
      hardState: disk.hardState,
      snapshot: disk.snapshot,
      ...disk.recover(),
      bootstrap: isNonMember ? configuration([]) : configuration(voters.map(nodeId), learners.map(nodeId)),
    });
    return {
      id,
      disk,
      raft,
      up: true,
      sleptMs: 0,
      seen: observe(raft.core),
      waiting: [],
      applied: [],
      appliedIndex: disk.snapshot?.index ?? 0,
      reads: [],
      transfers: [],
    };
  }

  #carryOut(member: Member, effects: Effects): void {
    const { core } = member.raft;
    this.#check(member);
    if (effects.restored !== undefined) member.appliedIndex = effects.restored.index;
    if (effects.write !== undefined) member.disk.push(effects.write);
    for (const message of effects.messages) this.#send(message);
    const { issued, completed } = core.durability;
    for (const message of effects.messagesOnceDurable) {
      if (issued === completed) this.#send(message);
      else member.waiting.push({ sequence: issued, message });
    }
    for (const entry of effects.committed) this.#apply(member, entry);
    member.reads.push(...effects.reads);
    if (effects.transfer !== undefined) member.transfers.push(effects.transfer);
  }

  #check(member: Member): void {
    const { core } = member.raft;
    checkState(core);
    const after = observe(core);
    checkDelta(member.seen, after);
    member.seen = after;
    if (after.role !== 'leader') return;
    const other = this.#leaders.get(after.term);
    invariant(other === undefined || other === core.id, `${other} and ${core.id} both led term ${after.term}`);
    this.#leaders.set(after.term, core.id);
  }

  #apply(member: Member, entry: Entry): void {
    invariant(entry.index === member.appliedIndex + 1, `${member.id} skips to ${entry.index}`);
    member.appliedIndex = entry.index;
    member.applied.push(entry);
    const known = this.#committed[entry.index - 1];
    invariant(
      known === undefined || known.term === entry.term,
      `entry ${entry.index} was committed in terms ${known?.term} and ${entry.term}`,
    );
    this.#committed[entry.index - 1] = entry;
  }

  #send(message: Message): void {
    if (!this.#isCut(message)) this.#wire.push(message);
  }

  #isCut({ from, to }: Message): boolean {
    return this.#cuts.has(`${from}→${to}`);
  }

  #take(filter: MessageFilter): readonly Message[] {
    const chosen = this.wire(filter);
    const taken = new Set(chosen);
    this.#wire = this.#wire.filter((message) => !taken.has(message));
    return chosen;
  }

  #member(name: string): Member {
    const member = this.#members.get(name);
    invariant(member !== undefined, `there is no node ${name}`);
    return member;
  }
}

function deadlineOf({ raft, sleptMs }: Member): Millis {
  return raft.deadline() + sleptMs;
}

function matches(message: Message, { from, to, type }: MessageFilter): boolean {
  return (
    (from === undefined || message.from === from) &&
    (to === undefined || message.to === to) &&
    (type === undefined || message.type === type)
  );
}
