import type { LogIndex, Millis, NodeId, Term } from '../values/ids.ts';
import type { Entry, Standing } from './state.ts';

export interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  /** The sender's term; in a pre-vote request the term of the possible election. */
  readonly term: Term;
}

/**
 * RequestVote (§5.2), and the pre-vote that changes no state (thesis §9.6).
 *
 * `transfer`: the leader itself asked for this election, so it is not protected.
 */
export interface VoteRequest extends Envelope {
  readonly type: 'vote-request' | 'pre-vote-request';
  readonly lastLogIndex: LogIndex;
  readonly lastLogTerm: Term;
  readonly transfer: boolean;
}

/** The `term` of a granted pre-vote is the requested one; a refusal has the voter's own. */
export interface VoteResponse extends Envelope {
  readonly type: 'vote-response' | 'pre-vote-response';
  readonly granted: boolean;
}

/** AppendEntries; without entries it is a probe. §5.3 */
export interface AppendRequest extends Envelope {
  readonly type: 'append-request';
  readonly prevLogIndex: LogIndex;
  readonly prevLogTerm: Term;
  readonly entries: readonly Entry[];
  readonly commitIndex: LogIndex;
}

/**
 * `accepted`: everything up to `matchIndex` is durable on the sender and equals the leader's log. `rejected`: the
 * sender has no entry with `rejectedIndex` and its term. `hintIndex` and `hintTerm` are the highest position at which
 * the logs may agree, so that one answer skips a whole term. §5.3 (end)
 */
export interface AppendResponse extends Envelope {
  readonly type: 'append-response';
  readonly result:
    | { readonly kind: 'accepted'; readonly matchIndex: LogIndex }
    | {
        readonly kind: 'rejected';
        readonly rejectedIndex: LogIndex;
        readonly hintIndex: LogIndex;
        readonly hintTerm: Term;
      };
}

/**
 * Restarts the followers' election timeouts and confirms reads (thesis §6.4). `commitIndex` never exceeds what the
 * receiver has acknowledged. `round` increases within a term.
 */
export interface Heartbeat extends Envelope {
  readonly type: 'heartbeat';
  readonly commitIndex: LogIndex;
  readonly round: number;
}

export interface HeartbeatResponse extends Envelope {
  readonly type: 'heartbeat-response';
  readonly round: number;
  /** Tells a last-resort leader which voters may take over. */
  readonly standing: Standing;
}

/**
 * Follows the answer to a heartbeat while nothing happens: the sender waits at least `waitMs` for the next one before it
 * stands for election. A leader does without it, and then sends more heartbeats.
 */
export interface Patience extends Envelope {
  readonly type: 'patience';
  readonly waitMs: Millis;
}

/** Announces a new commit index when there is no append to carry it. Not answered. §5.3 */
export interface CommitNotice extends Envelope {
  readonly type: 'commit-notice';
  readonly commitIndex: LogIndex;
}

/** A follower asks its leader for a read index. `context` is unique per attempt. Thesis §6.4 */
export interface ReadRequest extends Envelope {
  readonly type: 'read-request';
  readonly context: number;
}

export interface ReadResponse extends Envelope {
  readonly type: 'read-response';
  readonly context: number;
  /** `undefined`: refused (no leader, or nothing committed in this term); the reader may retry. */
  readonly index: LogIndex | undefined;
}

/**
 * InstallSnapshot in chunks (§7): the bytes from `offset` on of the snapshot file at (`index`, `snapshotTerm`), which
 * has `totalBytes`. Without data it asks how much the receiver has, to resume an interrupted transfer.
 */
export interface SnapshotChunk extends Envelope {
  readonly type: 'snapshot-chunk';
  readonly index: LogIndex;
  readonly snapshotTerm: Term;
  readonly totalBytes: number;
  readonly offset: number;
  readonly data: Uint8Array;
  /** CRC-32 of `data`. */
  readonly crc: number;
}

/**
 * - `receiving`: the receiver has the first `heldBytes` of the snapshot at `index`.
 * - `installed`: its state is at `index` or later, and replication continues from there.
 * - `refused`: the file was invalid and must be sent again from the start.
 */
export interface SnapshotAnswer extends Envelope {
  readonly type: 'snapshot-answer';
  readonly index: LogIndex;
  readonly status: 'receiving' | 'installed' | 'refused';
  readonly heldBytes: number;
}

/** The leader asks a follower that has caught up to campaign at once. Thesis §3.10 */
export interface TimeoutNow extends Envelope {
  readonly type: 'timeout-now';
}

/** A follower forwards commands to its leader. `batch` is unique within the sender's process. */
export interface ProposalForward extends Envelope {
  readonly type: 'proposal-forward';
  readonly batch: number;
  readonly commands: readonly Uint8Array[];
}

/**
 * The position of a forwarded batch: entries from `firstIndex` on of `term`, or undefined if nothing was appended.
 * The follower takes the outcome from its own log when it applies them.
 */
export interface ProposalReceipt extends Envelope {
  readonly type: 'proposal-receipt';
  readonly batch: number;
  readonly firstIndex: LogIndex | undefined;
}

/**
 * A lasting reason why a leader refuses forwarded commands. Sent before the receipt, which says that nothing
 * was appended.
 */
export interface ProposalRefusal extends Envelope {
  readonly type: 'proposal-refusal';
  readonly batch: number;
  readonly code: 'DISK_FULL';
}

/** All messages between nodes. */
export type Message =
  | VoteRequest
  | VoteResponse
  | AppendRequest
  | AppendResponse
  | Heartbeat
  | HeartbeatResponse
  | Patience
  | CommitNotice
  | ReadRequest
  | ReadResponse
  | SnapshotChunk
  | SnapshotAnswer
  | TimeoutNow
  | ProposalForward
  | ProposalReceipt
  | ProposalRefusal;

/**
 * Violations of the protocol, accidental or deliberate.
 *
 * - `refused-hello`: a missing, wrong or unreadable hello.
 * - `malformed-frame`, `replayed-frame`: after a valid hello, an unreadable frame, or one that is repeated or out of
 *   order.
 * - `flood`: more requests or links than one address may have.
 * - `term-flood`: terms that rise faster than elections can be held, or too many messages of past terms.
 * - `two-votes`: one node voted for two candidates in one term.
 * - `divergence`: a state or log that differs from the majority's at the same index.
 */
export type MisconductKind =
  'refused-hello' | 'malformed-frame' | 'replayed-frame' | 'flood' | 'term-flood' | 'two-votes' | 'divergence';

export interface Misconduct {
  readonly kind: MisconductKind;
  /** The sender, as far as known: `member n2`, `address 10.0.0.7`. */
  readonly subject: string;
  /** Text for people. */
  readonly detail: string;
}

/** A vote as seen by another node. Candidates and leaders have voted for themselves. */
export interface Ballot {
  readonly term: Term;
  readonly voter: NodeId;
  readonly candidate: NodeId;
}
