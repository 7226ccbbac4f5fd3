import type { Outcome } from '#base/errors/errors.ts';
import type { Configuration, Entry, SnapshotMeta } from '#base/protocol/state.ts';
import type { LogIndex, NodeId } from '#base/values/ids.ts';
import type { ReadTrust } from '../raft/effects.ts';
import type { MembershipChange } from '../raft/membership.ts';
import type { PhaseTimer } from './phases.ts';
import type { Applied, NodeStatus } from './port.ts';

/**
 * The replicated log as an instance sees it: one member's view of it, with the state machine that it leads to. Callbacks
 * are called exactly once, and get an error when the member stops.
 */
export interface ReplicatedLog<Result> {
  readonly id: NodeId;
  /** Times commands while this member leads. Absent where another program replicates them. */
  readonly phases?: Pick<PhaseTimer, 'add'>;
  /**
   * Replicates one command through the leader. Waits while there is none. Errors:
   *
   * - `PROPOSAL_DROPPED`: the command was not applied and may be proposed again.
   * - `OUTCOME_UNKNOWN`: the command may still be applied. The state machine must be able to recognise a retry
   *   (client session, idempotency key).
   * - `NO_QUORUM`: no leader was found in time; nothing was proposed.
   * - `BUSY`, `DISK_FULL` (`details.retryAfterMs`), `PROPOSAL_TOO_LARGE`, `STOPPED`: nothing was proposed.
   */
  propose(command: Uint8Array, done: (outcome: Outcome<Applied<Result>>) => void): void;
  /**
   * Linearizable read: calls back once the local state machine has applied everything committed before the call. §8
   *
   * `lease`: a leader may rely on its lease instead of a heartbeat round. Needs `leaseReads`, and is only correct
   * while the clocks stay within their margin. Thesis §6.4.1
   */
  readBarrier(done: (outcome: Outcome<LogIndex>) => void, trust?: ReadTrust): void;
  /**
   * Leader only: changes the members of the cluster. Calls back when the new configuration is committed. Errors:
   *
   * - `NOT_LEADER`, `NOT_READY` (nothing committed in this term), `CHANGE_IN_FLIGHT`, `TRANSFER_IN_PROGRESS`,
   *   `NO_VOTERS_LEFT`: nothing has changed.
   * - `OUTCOME_UNKNOWN`: the change may still be committed.
   */
  changeMembership(changes: readonly MembershipChange[], done: (outcome: Outcome<Configuration>) => void): void;
  /** Takes a snapshot now and compacts the log. Errors: `DISK_FAILED`, `DISK_FULL`, `NOT_READY`. */
  snapshot(done: (outcome: Outcome<SnapshotMeta>) => void): void;
  /** Leader only: transfers leadership to `target`, or to the best eligible voter. Thesis §3.10 */
  transfer(target: NodeId | undefined, done: (outcome: Outcome<NodeId>) => void): void;
  /** Added to the configured election rank. The higher the sum (at least 0), the later this member campaigns. */
  shiftRank(shift: number): void;
  status(): NodeStatus;
  /** Returns at most `limit` committed entries, starting at `from` or at the first that this member still has. */
  committed(from: LogIndex, limit: number): readonly Entry[];
  /**
   * Stops in order. `hand-over`: a leader first transfers leadership to a connected voter. `at-once`: skips that, for
   * when the whole swarm stops.
   */
  stop(manner: 'hand-over' | 'at-once'): Promise<void>;
}
