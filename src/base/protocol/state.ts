import type { LogIndex, NodeId, Term } from '../values/ids.ts';

/**
 * - `noop`: appended by a leader at the start of its term, so that it can commit. §8
 * - `command`: opaque bytes for the state machine.
 * - `config`: a membership change (encoded `Configuration`).
 */
export type EntryKind = 'noop' | 'command' | 'config';

/** One entry of the replicated log. `data` is never copied or changed. §5.3 */
export interface Entry {
  readonly index: LogIndex;
  readonly term: Term;
  readonly kind: EntryKind;
  readonly data: Uint8Array;
}

/** Bytes that an entry counts towards `limits`: its data and a fixed overhead. */
export function entrySize(entry: Entry): number {
  // `length`, not `byteLength`: the same number here, and V8 reads it several times faster.
  return entry.data.length + ENTRY_OVERHEAD_BYTES;
}

const ENTRY_OVERHEAD_BYTES = 32;

export const NO_DATA: Uint8Array = new Uint8Array(0);

/** The index and term of an entry; (0, 0) is before the first one. */
export interface LogPosition {
  readonly index: LogIndex;
  readonly term: Term;
}

/** Whether a log ending at `left` is less up to date than one ending at `right`. §5.4.1 */
export function isBefore(left: LogPosition, right: LogPosition): boolean {
  return left.term < right.term || (left.term === right.term && left.index < right.index);
}

/** Must be durable before a vote or an answer is sent. Figure 2, "Persistent state". */
export interface HardState {
  readonly term: Term;
  readonly votedFor: NodeId | undefined;
}

/**
 * One write of the Raft core. Absent parts do not change.
 *
 * Applied in this order: restart at `restartAt`, truncate from `truncateFrom` on, append `entries`, replace the hard
 * state. After a crash a prefix of all writes remains.
 */
export interface LogWrite {
  /** Increases by one per write of a process; `onDurable` reports it. */
  readonly sequence: number;
  readonly hardState: HardState | undefined;
  /** Deletes the whole log, which continues after this position of a durable snapshot. Never with `truncateFrom`. §7 */
  readonly restartAt: LogPosition | undefined;
  /** Deletes the entries from this index on. */
  readonly truncateFrom: LogIndex | undefined;
  /** Contiguous; the first one follows the remaining log. */
  readonly entries: readonly Entry[];
}

/**
 * The members of the cluster. While `votersOutgoing` is not empty the configuration is joint, and every decision
 * needs a majority of both halves. §6
 */
export interface Configuration {
  readonly voters: readonly NodeId[];
  readonly votersOutgoing: readonly NodeId[];
  readonly learners: readonly NodeId[];
  /** Outgoing voters that become learners when the joint phase ends. */
  readonly learnersNext: readonly NodeId[];
  readonly autoLeave: boolean;
}

/** The state after all entries up to `index`, with the configuration in force there, which may be joint. §7 */
export interface SnapshotMeta extends LogPosition {
  readonly configuration: Configuration;
}

/** A configuration that is not joint. */
export function configuration(voters: readonly NodeId[], learners: readonly NodeId[] = []): Configuration {
  return { voters, votersOutgoing: [], learners, learnersNext: [], autoLeave: false };
}

/** The number of nodes in a majority of `size`. */
export function majority(size: number): number {
  return Math.floor(size / 2) + 1;
}

/** True if `ids` include a majority of the voters; of both halves in a joint configuration. §6 */
export function haveMajority(
  { voters, votersOutgoing }: Pick<Configuration, 'voters' | 'votersOutgoing'>,
  ids: ReadonlySet<string>,
): boolean {
  const halves = [voters, votersOutgoing].filter((half) => half.length > 0);
  return halves.every((half) => half.filter((id) => ids.has(id)).length >= majority(half.length));
}

/** True from entering a joint phase to leaving it. */
export function isJoint(config: Configuration): boolean {
  return config.votersOutgoing.length > 0;
}

/** True when `id` votes in either half. */
export function isVoter(config: Configuration, id: NodeId): boolean {
  return config.voters.includes(id) || config.votersOutgoing.includes(id);
}

/** All nodes that receive the log, each once: voters of both halves, then learners. */
export function members(config: Configuration): readonly NodeId[] {
  return [...new Set([...config.voters, ...config.votersOutgoing, ...config.learners, ...config.learnersNext])];
}

/**
 * Whether a node stands for election.
 *
 * - `eligible`: campaigns after its own election timeout.
 * - `last-resort`: waits several timeouts longer, and transfers leadership once an eligible voter has caught up.
 * - `never`: votes, but never accepts commands as a leader. It campaigns only if its log blocks an election, and then
 *   transfers leadership as soon as another voter has that log.
 */
export type Standing = 'eligible' | 'last-resort' | 'never';
