import type { ErrorCode } from '#base/errors/errors.ts';
import type { Message } from '#base/protocol/message.ts';
import type { Configuration, Entry, LogWrite, SnapshotMeta } from '#base/protocol/state.ts';
import type { LogIndex, NodeId } from '#base/values/ids.ts';
import type { MembershipChange } from './membership.ts';

/** Input of a node's consensus. The time is passed with each event. */
export type Event =
  /** Checks all deadlines. */
  | { readonly type: 'tick' }
  /** The clock stood still for a while, and the other nodes' clocks did not: the machine slept. */
  | { readonly type: 'slept' }
  | { readonly type: 'message'; readonly message: Message }
  /** Commands were forwarded to the leader. */
  | { readonly type: 'forwarded' }
  /** Commands to append as one batch. Refused unless this node leads. */
  | { readonly type: 'propose'; readonly commands: readonly Uint8Array[] }
  /**
   * A linearizable read; `context` is unique within the process. `lease`: the leader may answer without a heartbeat
   * round while its lease holds (thesis §6.4.1); otherwise the read is treated as `quorum`.
   */
  | { readonly type: 'read'; readonly context: number; readonly trust: ReadTrust }
  | { readonly type: 'transfer'; readonly target: NodeId | undefined }
  /** Changes the election rank by `shift` from the configured value; never below 0. */
  | { readonly type: 'shift-rank'; readonly shift: number }
  /** Refused unless this node leads. */
  | { readonly type: 'change-membership'; readonly changes: readonly MembershipChange[] }
  /** A snapshot of this node's state machine is durable. */
  | { readonly type: 'snapshot-saved'; readonly snapshot: SnapshotMeta }
  /** A snapshot received from the leader is durable and its state has been verified. */
  | { readonly type: 'snapshot-received'; readonly snapshot: SnapshotMeta }
  /** All writes up to `sequence` are durable. */
  | { readonly type: 'durable'; readonly sequence: number }
  | { readonly type: 'link-opened'; readonly peer: NodeId }
  | { readonly type: 'link-closed'; readonly peer: NodeId };

export type ReadTrust = 'quorum' | 'lease';

/** Result of `change-membership`. */
export type MembershipReply =
  /** Appended at `index`. For a joint change the leader appends the second entry later. */
  | { readonly kind: 'appended'; readonly index: LogIndex; readonly configuration: Configuration }
  /** The configuration already is as requested. */
  | { readonly kind: 'unchanged'; readonly configuration: Configuration }
  | { readonly kind: 'refused'; readonly code: ErrorCode; readonly reason: string };

/** Result of `propose`. */
export type ProposalReply =
  { readonly kind: 'appended'; readonly firstIndex: LogIndex } | { readonly kind: 'refused'; readonly code: ErrorCode };

export type TransferReply =
  /** `timeout-now` was sent to the target; the following election decides. */
  | { readonly kind: 'handed-over'; readonly target: NodeId }
  /** Nothing was started. */
  | { readonly kind: 'refused'; readonly code: ErrorCode; readonly reason: string }
  /** The transfer in progress was abandoned. */
  | { readonly kind: 'failed'; readonly code: ErrorCode; readonly reason: string };

/** The read may be served once `index` is applied. Undefined: refused, the caller may retry. */
export interface ReadReply {
  readonly context: number;
  readonly index: LogIndex | undefined;
}

/** What the runtime must do after a step. */
export interface Effects {
  /** Restore the state machine from this snapshot before anything else; the log continues after it. */
  readonly restored: SnapshotMeta | undefined;
  /** Pass to storage, and report completion with a `durable` event. */
  readonly write: LogWrite | undefined;
  /** Send at once: a leader replicates in parallel with its own write. */
  readonly messages: readonly Message[];
  /** Votes and acknowledgements: send once every write so far, including this step's, is durable. */
  readonly messagesOnceDurable: readonly Message[];
  /** Newly committed entries in order, each exactly once per process. */
  readonly committed: readonly Entry[];
  /** Storage may delete the entries up to this index. */
  readonly compactTo: LogIndex | undefined;
  /** Send the latest snapshot to these peers. Their answers arrive as messages. */
  readonly snapshotsTo: readonly NodeId[];
  readonly proposal: ProposalReply | undefined;
  readonly reads: readonly ReadReply[];
  readonly transfer: TransferReply | undefined;
  readonly membership: MembershipReply | undefined;
}
