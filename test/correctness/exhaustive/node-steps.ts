import { InvariantError } from '#base/errors/errors.ts';
import type { Message } from '#base/protocol/message.ts';
import { members, NO_DATA } from '#base/protocol/state.ts';
import type { createRaft } from '#consensus/raft/raft.ts';
import { formatMessage } from '../../support/raft/messages.ts';
import { LiveNode } from './live-node.ts';
import { bootstrapFor, configurationAt, countChanges, IDS, possibleChanges } from './membership.ts';
import {
  boot,
  type DiskImage,
  describeMessage,
  describeState,
  emptyDisk,
  HEARTBEAT_AT,
  type NodeState,
  plainName,
} from './node-state.ts';
import { HASHES, hashes } from './symmetry.ts';

export interface Bounds {
  /** No node campaigns for a later term. */
  readonly terms: number;
  /** Entries in a log. */
  readonly log: number;
  /** Crashes of all nodes together. */
  readonly crashes: number;
  /** Membership changes in a log. With any, there is a learner besides the three voters. */
  readonly changes: number;
  /** Writes of one node under way at once. */
  readonly writes: number;
  readonly heartbeats: boolean;
}

/** The core that is checked, and its disks; tests break either. */
export interface Subject {
  readonly createRaft: typeof createRaft;
  /** What a disk holds after a crash. */
  readonly afterCrash: (disk: DiskImage) => DiskImage;
}

/** A state of one node, and what its events lead to as far as that is known. */
export interface KnownState {
  readonly state: NodeState;
  readonly hashes: Int32Array;
  /** By index of the message. */
  readonly deliveries: (Outcome | undefined)[];
  ownEvents: readonly Outcome[] | undefined;
  /** By index of the message: whether it can have no effect on this node, now or later. */
  readonly ignores: (boolean | undefined)[];
}

/** A search that needs more has left every bound behind. */
const MAX_MESSAGES = 1 << 16;

export interface Outcome {
  readonly event: string;
  /** Indexes of the states before and after it. */
  readonly from: number;
  readonly next: number;
  /** Indexes of the messages sent. */
  readonly sent: readonly number[];
  readonly isCrash: boolean;
  /** Something changed that properties of the cluster are about: logs, disks, votes or leaders. */
  readonly isNotable: boolean;
  /** The broken invariant of the node. */
  readonly failure: string | undefined;
  /** See `withWrites`. */
  settled?: Outcome;
}

function describeHeld({ role, hardState, log, disk, commitIndex }: NodeState): string {
  return `${role.kind === 'leader'} ${hardState.term} ${log} ${disk.log} ${commitIndex}`;
}

/**
 * What is of an earlier term than the disk has only tells its sender of the newer term, which it also learns from the
 * candidate. Answers to a candidate or leader matter while it is one, and it never is again in the same term. A refused
 * vote only makes a candidate give up.
 */
function isIgnored({ hardState, disk, role }: NodeState, message: Message): boolean {
  const { type, term, from } = message;
  if (disk.hardState.term !== term) return disk.hardState.term > term;
  if (!type.endsWith('-response')) return false;
  if (hardState.term > term) return true;
  if (type === 'vote-response') return role.kind !== 'candidate' || !message.granted || role.votes.has(from);
  return role.kind !== 'leader';
}

/**
 * Steps of single nodes, by the real core. It is a function of state and input, so each step is computed once, in
 * however many states of the cluster it occurs.
 */
export class NodeSteps {
  readonly states: KnownState[] = [];
  readonly messages: Message[] = [];
  /** By index of the message: the index of its receiver in `IDS`. */
  readonly receivers = new Uint8Array(MAX_MESSAGES);
  /** By index of the message: its hashes, one after the other. */
  readonly messageHashes = new Int32Array(HASHES * MAX_MESSAGES);
  readonly #subject: Subject;
  readonly #bounds: Bounds;
  readonly #stateIndexes = new Map<string, number>();
  readonly #messageIndexes = new Map<string, number>();

  constructor(subject: Subject, bounds: Bounds) {
    this.#subject = subject;
    this.#bounds = bounds;
  }

  /** Indexes of the nodes' states before the first event. */
  initialStates(): readonly number[] {
    const bootstrap = bootstrapFor(this.#bounds.changes);
    return members(bootstrap).map((id) => this.#indexOf(boot(this.#subject.createRaft, id, emptyDisk(bootstrap))));
  }

  deliver(stateIndex: number, messageIndex: number): Outcome {
    const known = this.states[stateIndex] as KnownState;
    const earlier = known.deliveries[messageIndex];
    if (earlier !== undefined) return earlier;
    const message = this.messages[messageIndex] as Message;
    const event = `${message.to} receives ${formatMessage(message)}`;
    const outcome = this.#run(stateIndex, event, (node) => node.step({ type: 'message', message }));
    known.deliveries[messageIndex] = outcome;
    return outcome;
  }

  /** `outcome`, and all writes that are under way then are completed. */
  withWrites(outcome: Outcome): Outcome {
    if (outcome.settled !== undefined) return outcome.settled;
    let settled = outcome;
    while (settled.failure === undefined && this.states[settled.next]?.state.writes.length !== 0) {
      const durable = this.#run(settled.next, '', (node) => node.completeWrite());
      if (durable.next === settled.next && durable.failure === undefined) {
        settled = { ...outcome, next: outcome.from, sent: [] };
        break;
      }
      const sent = [...new Set([...settled.sent, ...durable.sent])];
      settled = { ...settled, next: durable.next, sent, isNotable: true, failure: durable.failure };
    }
    outcome.settled = settled;
    return settled;
  }

  /** Whether a message to a node in this state can be forgotten. */
  ignores(stateIndex: number, messageIndex: number): boolean {
    const { state, ignores } = this.states[stateIndex] as KnownState;
    const known = ignores[messageIndex];
    if (known !== undefined) return known;
    const ignored = isIgnored(state, this.messages[messageIndex] as Message);
    ignores[messageIndex] = ignored;
    return ignored;
  }

  /** What the node may do without a message. */
  ownEvents(stateIndex: number): readonly Outcome[] {
    const known = this.states[stateIndex] as KnownState;
    known.ownEvents ??= this.#computeOwnEvents(stateIndex);
    return known.ownEvents;
  }

  #computeOwnEvents(stateIndex: number): readonly Outcome[] {
    const { state } = this.states[stateIndex] as KnownState;
    const { id, hardState, role, writes, log, configurations } = state;
    const outcomes: Outcome[] = [];
    const add = (event: string, act: (node: LiveNode) => void): void => {
      outcomes.push(this.#run(stateIndex, `${id} ${event}`, act));
    };
    if (hardState.term < this.#bounds.terms) add('campaigns', (node) => node.campaign());
    if (writes.length > 0) add('has completed a write', (node) => node.completeWrite());
    if (role.kind === 'leader') {
      if (log.length < this.#bounds.log) {
        add('appends a command', (node) => node.step({ type: 'propose', commands: [NO_DATA] }));
      }
      if (countChanges(configurations) < this.#bounds.changes) {
        for (const changes of possibleChanges(configurationAt(configurations))) {
          const event = `appends the change ${changes.map((change) => `${change.type} ${change.id}`).join(', ')}`;
          add(event, (node) => node.step({ type: 'change-membership', changes }));
        }
      }
      if (this.#bounds.heartbeats) add('sends heartbeats', (node) => node.step({ type: 'tick' }, HEARTBEAT_AT));
    }
    const { createRaft: create, afterCrash } = this.#subject;
    const next = this.#indexOf(boot(create, id, afterCrash(state.disk)));
    outcomes.push({
      event: `${id} crashes and starts again`,
      from: stateIndex,
      next,
      sent: [],
      isCrash: true,
      isNotable: true,
      failure: undefined,
    });
    return outcomes.filter((one) => one.failure !== undefined || one.sent.length > 0 || one.next !== stateIndex);
  }

  /** Without an effect if it would leave the bounds. */
  #run(stateIndex: number, event: string, act: (node: LiveNode) => void): Outcome {
    const { state } = this.states[stateIndex] as KnownState;
    const none = {
      event,
      from: stateIndex,
      next: stateIndex,
      sent: [],
      isCrash: false,
      isNotable: false,
      failure: undefined,
    };
    try {
      const node = new LiveNode(this.#subject.createRaft, state);
      act(node);
      const after = node.state;
      if (after.log.length > this.#bounds.log || after.writes.length > this.#bounds.writes) return none;
      const sent = [...new Set(node.sent.map((message) => this.#indexOfMessage(message)))];
      const isNotable =
        describeHeld(after) !== describeHeld(state) || node.sent.some(({ type }) => type.startsWith('vote'));
      return { ...none, next: this.#indexOf(after), sent, isNotable };
    } catch (error) {
      if (!(error instanceof Error && error.name === InvariantError.name)) throw error;
      return { ...none, failure: error.message };
    }
  }

  #indexOf(state: NodeState): number {
    const key = describeState(state, plainName);
    const known = this.#stateIndexes.get(key);
    if (known !== undefined) return known;
    const index = this.states.length;
    this.#stateIndexes.set(key, index);
    const ofState = hashes((rename) => describeState(state, rename));
    this.states.push({ state, hashes: ofState, deliveries: [], ownEvents: undefined, ignores: [] });
    return index;
  }

  #indexOfMessage(message: Message): number {
    const key = describeMessage(message, plainName);
    const known = this.#messageIndexes.get(key);
    if (known !== undefined) return known;
    const index = this.messages.length;
    this.#messageIndexes.set(key, index);
    this.messages.push(message);
    this.receivers[index] = IDS.indexOf(message.to);
    this.messageHashes.set(
      hashes((rename) => describeMessage(message, rename)),
      HASHES * index,
    );
    return index;
  }
}
