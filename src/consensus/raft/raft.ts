import { unreachable } from '#base/errors/errors.ts';
import type { Message } from '#base/protocol/message.ts';
import type { Millis } from '#base/values/ids.ts';
import { onElectionFailed, onOwnVoteDurable, onTimeoutNow, onVoteResponse, startPreVote } from './candidate.ts';
import { type Core, type CoreOptions, checkRepaired, createCore, recordDurable, takeEffects } from './core.ts';
import type { Effects, Event } from './effects.ts';
import {
  answerVote,
  answerVoteRequest,
  becomeFollower,
  deferElection,
  electionDeadline,
  endPatience,
  isLeaderProtected,
  reachesQuorum,
  shiftRank,
  shortenElectionTimeout,
} from './election.ts';
import {
  acknowledgeLeader,
  commitUnlessRepairing,
  onAppendRequest,
  onFollowerLinkClosed,
  onFollowerLinkOpened,
  onHeartbeat,
  rejectStaleLeader,
} from './follower.ts';
import {
  leaderDeadline,
  onAppendResponse,
  onHeartbeatResponse,
  onLeaderDurable,
  onLeaderLinkClosed,
  onLeaderLinkOpened,
  onLeaderTick,
  onPatience,
  onSnapshotAnswer,
  propose,
} from './leader.ts';
import { advanceMembershipChange, changeMembership } from './membership-change.ts';
import { dropReadLease, onReadRequest, requestRead } from './reads.ts';
import { onSnapshotReceived, onSnapshotSaved } from './snapshot.ts';
import { startTransfer } from './transfer.ts';

/** One node's consensus as a pure state machine, without clock, disk or network. */
export interface Raft {
  /** The complete state, for status and tests. Only `step` may change it. */
  readonly core: Core;
  /**
   * Processes one event at time `now` (which never decreases) and returns what the runtime must do.
   *
   * @throws InvariantError when a guarantee of the algorithm is broken: the node must stop.
   */
  step(event: Event, now: Millis): Effects;
  /** When the next `tick` is due; Infinity if there is none. Changes with every step. */
  deadline(): Millis;
}

/** A node after startup: a follower without a known leader, with the state recovered from disk. §5.2 */
export function createRaft(options: CoreOptions): Raft {
  const core = createCore(options);
  checkRepaired(core);
  becomeFollower(core, core.term, undefined);
  if (reachesQuorum(core)) shortenElectionTimeout(core);
  return {
    core,
    step(event, now) {
      core.now = Math.max(core.now, now);
      handleEvent(core, event);
      if (core.role.kind === 'leader') advanceMembershipChange(core, core.role);
      return takeEffects(core);
    },
    deadline: () => nextDeadline(core),
  };
}

function handleEvent(core: Core, event: Event): void {
  switch (event.type) {
    case 'tick':
      return onTick(core);
    case 'slept':
      return dropReadLease(core);
    case 'message':
      return onMessage(core, event.message);
    case 'propose':
      if (core.role.kind === 'leader') propose(core, core.role, event.commands);
      else core.out.proposal = { kind: 'refused', code: 'NOT_LEADER' };
      return;
    case 'forwarded':
      if (core.role.kind === 'follower') endPatience(core, core.role);
      return;
    case 'read':
      return requestRead(core, event.context, event.trust);
    case 'change-membership':
      if (core.role.kind === 'leader') changeMembership(core, core.role, event.changes);
      else core.out.membership = { kind: 'refused', code: 'NOT_LEADER', reason: `${core.id} is not the leader` };
      return;
    case 'shift-rank':
      return shiftRank(core, event.shift);
    case 'snapshot-saved':
      return onSnapshotSaved(core, event.snapshot);
    case 'snapshot-received':
      return onSnapshotReceived(core, event.snapshot);
    case 'transfer':
      if (core.role.kind === 'leader') startTransfer(core, core.role, event.target);
      else core.out.transfer = { kind: 'refused', code: 'NOT_LEADER', reason: `${core.id} is not the leader` };
      return;
    case 'durable':
      recordDurable(core, event.sequence);
      checkRepaired(core);
      if (core.role.kind === 'leader') onLeaderDurable(core, core.role);
      else if (core.role.kind === 'candidate') onOwnVoteDurable(core, core.role);
      return;
    case 'link-opened':
      core.openLinks.add(event.peer);
      if (core.role.kind === 'leader') onLeaderLinkOpened(core, core.role, event.peer);
      if (core.role.kind === 'follower') onFollowerLinkOpened(core, core.role);
      return;
    case 'link-closed':
      core.openLinks.delete(event.peer);
      if (core.role.kind === 'leader') onLeaderLinkClosed(core, core.role, event.peer);
      if (core.role.kind === 'follower') onFollowerLinkClosed(core, core.role, event.peer);
      return;
    default:
      return unreachable(event);
  }
}

function onTick(core: Core): void {
  const { role } = core;
  if (role.kind === 'leader') onLeaderTick(core, role);
  else if (role.kind === 'follower') {
    if (core.now >= electionDeadline(core, role) && !deferElection(core, role)) startPreVote(core);
  } else if (core.now >= role.roundDeadline) onElectionFailed(core);
}

function nextDeadline(core: Core): Millis {
  const { role } = core;
  if (role.kind === 'leader') return leaderDeadline(core, role);
  return role.kind === 'follower' ? electionDeadline(core, role) : role.roundDeadline;
}

/** The term is handled first (Figure 2, "Rules for servers"), then the content. */
function onMessage(core: Core, message: Message): void {
  if (message.term < core.term) return onStaleMessage(core, message);
  if (message.term > core.term && !adoptNewerTerm(core, message)) return;
  onCurrentMessage(core, message);
}

const LEADER_MESSAGES: ReadonlySet<Message['type']> = new Set(['append-request', 'heartbeat', 'snapshot-chunk']);

/** Messages of older terms are ignored, but requests are answered so that the sender learns the current term. §5.1 */
function onStaleMessage(core: Core, message: Message): void {
  if (LEADER_MESSAGES.has(message.type)) rejectStaleLeader(core, message.from);
  if (message.type === 'vote-request' || message.type === 'pre-vote-request') answerVote(core, message, false);
}

/** Adopts a newer term where the message justifies it. Returns whether to process the message. */
function adoptNewerTerm(core: Core, message: Message): boolean {
  switch (message.type) {
    case 'pre-vote-request':
      return !isLeaderProtected(core, message);
    case 'vote-request':
      if (isLeaderProtected(core, message)) return false;
      becomeFollower(core, message.term, undefined);
      return true;
    case 'pre-vote-response':
      // A grant carries the requested term, which has not begun.
      if (message.granted) return message.term === core.term + 1;
      becomeFollower(core, message.term, undefined);
      return false;
    case 'append-request':
    case 'heartbeat':
    case 'commit-notice':
    case 'snapshot-chunk':
      becomeFollower(core, message.term, message.from);
      return true;
    default:
      becomeFollower(core, message.term, undefined);
      return true;
  }
}

function onCurrentMessage(core: Core, message: Message): void {
  const { role } = core;
  switch (message.type) {
    case 'vote-request':
    case 'pre-vote-request':
      return answerVoteRequest(core, message);
    case 'vote-response':
    case 'pre-vote-response':
      if (role.kind === 'candidate' || role.kind === 'pre-candidate') onVoteResponse(core, role, message);
      return;
    case 'append-request':
      acknowledgeLeader(core, message.from);
      return onAppendRequest(core, message);
    case 'heartbeat':
      acknowledgeLeader(core, message.from);
      return onHeartbeat(core, message);
    case 'commit-notice':
      acknowledgeLeader(core, message.from);
      return commitUnlessRepairing(core, message.commitIndex);
    case 'snapshot-chunk':
      // The runtime stores the bytes; here the message only proves that the leader is alive.
      return acknowledgeLeader(core, message.from);
    case 'snapshot-answer':
      if (role.kind === 'leader') onSnapshotAnswer(core, role, message);
      return;
    case 'append-response':
      if (role.kind === 'leader') onAppendResponse(core, role, message);
      return;
    case 'heartbeat-response':
      if (role.kind === 'leader') onHeartbeatResponse(core, role, message);
      return;
    case 'patience':
      if (role.kind === 'leader') onPatience(role, message);
      return;
    case 'read-request':
      return onReadRequest(core, message);
    case 'read-response':
      core.out.reads.push({ context: message.context, index: message.index });
      return;
    case 'timeout-now':
      return onTimeoutNow(core, message);
    case 'proposal-forward':
    case 'proposal-receipt':
    case 'proposal-refusal':
      // Handled by the runtime: they carry commands, not consensus.
      return;
    default:
      return unreachable(message);
  }
}
