import type { AppendResponse, HeartbeatResponse, Patience, SnapshotAnswer } from '#base/protocol/message.ts';
import { type Entry, entrySize, NO_DATA } from '#base/protocol/state.ts';
import type { LogIndex, Millis, NodeId } from '#base/values/ids.ts';
import { isInterimLeader } from './candidacy.ts';
import { type Core, type Leader, smoothed } from './core.ts';
import { becomeFollower } from './election.ts';
import { removalDeadline, trackMembers } from './membership-change.ts';
import { onAccepted, onHeartbeatAnswered, onRejected, toProbe, toUnverified } from './progress.ts';
import { quorumValue } from './quorum.ts';
import { dropReadsOf, releaseReads } from './reads.ts';
import {
  appendAsLeader,
  broadcastHeartbeat,
  endRest,
  heartbeatIntervalMs,
  replicateTo,
  replicateToAll,
  verifyPipeline,
} from './replication.ts';
import { advanceTransfer, onTransferLinkClosed, stepDown, successorDeadline, transferToEligible } from './transfer.ts';

/** Regular heartbeats whose answers are still measured. */
const MAX_SENT_HEARTBEATS = 16;

/** Starts replication with a no-op entry of the new term. §5.2, §8 */
export function becomeLeader(core: Core): void {
  const leader: Leader = {
    kind: 'leader',
    progress: new Map(),
    contacts: new Map(),
    removedPeers: new Map(),
    settledConfiguration: undefined,
    heartbeatDeadline: core.now + core.config.heartbeatIntervalMs,
    activeAt: core.now,
    round: 0,
    sentRounds: [],
    sentHeartbeats: [],
    reads: [],
    transfer: undefined,
    timeoutNowSent: false,
    transferNotBefore: core.now + (core.config.standing === 'never' ? 0 : core.config.electionTimeoutMaxMs),
    uncommittedBytes: 0,
  };
  trackMembers(core, leader, core.membership);
  // Members removed by an uncommitted change must still learn about it.
  trackMembers(core, leader, core.configurations.at(core.log.commitIndex));
  core.role = leader;
  core.fastElection = false;
  core.hasCampaigned = false;
  core.blocksElection = false;
  core.failedRounds = 0;
  const index = (core.log.lastIndex + 1) as LogIndex;
  appendAsLeader(core, leader, [{ index, term: core.term, kind: 'noop', data: NO_DATA }]);
}

/** Appends `commands` as one batch, or refuses all of them. */
export function propose(core: Core, leader: Leader, commands: readonly Uint8Array[]): void {
  if (leader.transfer !== undefined || isInterimLeader(core)) {
    core.out.proposal = { kind: 'refused', code: 'TRANSFER_IN_PROGRESS' };
    return;
  }
  if (leader.uncommittedBytes > core.config.maxUncommittedBytes) {
    core.out.proposal = { kind: 'refused', code: 'BUSY' };
    return;
  }
  const firstIndex = (core.log.lastIndex + 1) as LogIndex;
  const entries = commands.map(
    (data, at): Entry => ({ index: (firstIndex + at) as LogIndex, term: core.term, kind: 'command', data }),
  );
  core.out.proposal = { kind: 'appended', firstIndex };
  appendAsLeader(core, leader, entries);
}

export function onAppendResponse(core: Core, leader: Leader, response: AppendResponse): void {
  const progress = leader.progress.get(response.from);
  if (progress === undefined) return;
  recordContact(core, leader, response.from);
  const { result } = response;
  if (result.kind === 'accepted') onMatch(core, leader, response.from, result.matchIndex);
  else {
    const { log } = core;
    // The logs may agree only below the start of this one: the peer then needs a snapshot.
    const isBelow = result.hintIndex < log.base.index;
    const agreement = isBelow ? result.hintIndex : log.agreementBelow(result.hintIndex, result.hintTerm).index;
    leader.progress.set(response.from, onRejected(progress, result.rejectedIndex, agreement));
  }
  replicateTo(core, leader, response.from);
}

/** `peer` has durably stored everything up to `matchIndex`. */
function onMatch(core: Core, leader: Leader, peer: NodeId, matchIndex: LogIndex): void {
  const progress = leader.progress.get(peer);
  if (progress === undefined) return;
  leader.progress.set(peer, onAccepted(progress, matchIndex, core.log.base.index));
  if (advanceCommit(core, leader)) replicateToAll(core, leader);
  advanceTransfer(core, leader);
}

/** Progress of a snapshot transfer. Only the runtime acts while chunks are being sent. */
export function onSnapshotAnswer(core: Core, leader: Leader, answer: SnapshotAnswer): void {
  if (!leader.progress.has(answer.from)) return;
  recordContact(core, leader, answer.from);
  if (answer.status !== 'installed') return;
  onMatch(core, leader, answer.from, answer.index);
  const progress = leader.progress.get(answer.from);
  // The log was compacted further meanwhile, so the peer needs the next snapshot.
  if (progress?.mode === 'snapshot') leader.progress.set(answer.from, toProbe(progress));
  replicateTo(core, leader, answer.from);
}

export function onHeartbeatResponse(core: Core, leader: Leader, response: HeartbeatResponse): void {
  const progress = leader.progress.get(response.from);
  const contact = leader.contacts.get(response.from);
  if (progress === undefined || contact === undefined) return;
  recordContact(core, leader, response.from);
  recordTiming(core, leader, response);
  contact.answeredRound = Math.max(contact.answeredRound, response.round);
  contact.confirmedAt = Math.max(contact.confirmedAt, sentAt(leader, response.round));
  contact.standing = response.standing;
  contact.waitMs = 0;
  releaseReads(core, leader);
  leader.progress.set(response.from, onHeartbeatAnswered(progress));
  if (progress.mode === 'probe') replicateTo(core, leader, response.from);
  else if (progress.mode === 'replicate' && progress.matchIndex < core.log.lastIndex) {
    verifyPipeline(core, leader, response.from);
  }
  transferToEligible(core, leader, response);
}

export function onPatience(leader: Leader, { from, waitMs }: Patience): void {
  const contact = leader.contacts.get(from);
  if (contact !== undefined) contact.waitMs = waitMs;
}

/** Measures the first answer to a heartbeat, unless a later one was answered already. */
function recordTiming(core: Core, leader: Leader, { from, round }: HeartbeatResponse): void {
  const contact = leader.contacts.get(from);
  const sent = leader.sentHeartbeats.find((beat) => beat.round === round);
  if (contact === undefined || sent === undefined || round <= contact.answeredRound) return;
  const roundTripMs = smoothed(contact.timing.roundTripMs, core.now - sent.at);
  contact.timing = { round, heardAt: core.now, sentAt: sent.at, roundTripMs };
}

function sentAt(leader: Leader, round: number): Millis {
  return leader.sentRounds.find((sent) => sent.round === round)?.at ?? Number.NEGATIVE_INFINITY;
}

/** This node's own log counts towards the quorum like any other. */
export function onLeaderDurable(core: Core, leader: Leader): void {
  if (advanceCommit(core, leader)) replicateToAll(core, leader);
}

/**
 * Everything sent while the link was down is lost, including a probe that a paused peer should answer. The peer may
 * also have restarted and lost data.
 */
export function onLeaderLinkOpened(core: Core, leader: Leader, peer: NodeId): void {
  const progress = leader.progress.get(peer);
  const contact = leader.contacts.get(peer);
  if (progress !== undefined) leader.progress.set(peer, toUnverified(progress));
  if (contact !== undefined) contact.waitMs = 0;
  endRest(core, leader);
  replicateTo(core, leader, peer);
}

export function onLeaderLinkClosed(core: Core, leader: Leader, peer: NodeId): void {
  const progress = leader.progress.get(peer);
  if (progress !== undefined) leader.progress.set(peer, toProbe(progress));
  dropReadsOf(leader, peer);
  onTransferLinkClosed(core, leader, peer);
}

function recordContact(core: Core, leader: Leader, peer: NodeId): void {
  const contact = leader.contacts.get(peer);
  if (contact !== undefined) contact.lastContactAt = core.now;
}

/** Commits what a quorum has stored durably. True if the commit index advanced. */
function advanceCommit(core: Core, leader: Leader): boolean {
  const { log, durability } = core;
  const held = quorumValue(core.membership, (id) =>
    id === core.id ? durability.durableIndex : (leader.progress.get(id)?.matchIndex ?? 0),
  );
  const index = Math.min(held, log.lastIndex) as LogIndex;
  if (index <= log.commitIndex) return false;
  // Counting replicas commits only entries of our own term; older ones commit with them. Otherwise
  // Figure 8 could erase a committed entry. §5.4.2
  if (log.termAt(index) !== core.term) return false;
  for (const entry of log.range((log.commitIndex + 1) as LogIndex, index)) {
    if (entry.term === core.term) leader.uncommittedBytes -= entrySize(entry);
  }
  log.commit(index);
  return true;
}

/** When a leader without contact to a quorum must step down. Thesis §6.2 */
function quorumDeadline(core: Core, leader: Leader): Millis {
  const heardAt = quorumValue(core.membership, (id) =>
    id === core.id ? Number.POSITIVE_INFINITY : (leader.contacts.get(id)?.lastContactAt ?? 0),
  );
  return heardAt + core.config.electionTimeoutMaxMs;
}

/**
 * When a leader whose disk completes no writes must step down: heartbeats do not need the disk, so followers would
 * never notice (hashicorp/raft 503, 612). Never for a single voter.
 */
function diskDeadline({ durability, membership, config, id }: Core): Millis {
  const oldest = durability.pending[0];
  const isAlone = membership.voters.every((voter) => voter === id);
  if (oldest === undefined || isAlone) return Number.POSITIVE_INFINITY;
  return oldest.issuedAt + config.electionTimeoutMaxMs;
}

/** Handles due deadlines: check-quorum, a stalled disk, a leadership transfer, the heartbeat. */
export function onLeaderTick(core: Core, leader: Leader): void {
  if (core.now >= quorumDeadline(core, leader)) return becomeFollower(core, core.term, undefined);
  if (core.now >= diskDeadline(core)) return stepDown(core, leader);
  if (core.now >= successorDeadline(core, leader)) return becomeFollower(core, core.term, undefined);
  if (leader.transfer !== undefined && core.now >= leader.transfer.deadline) {
    const { target, sent } = leader.transfer;
    const reason = `timed out waiting for ${target} to ${sent ? 'become leader' : 'catch up'}`;
    core.out.transfer = { kind: 'failed', code: 'TRANSFER_FAILED', reason };
    leader.transfer = undefined;
  }
  if (core.now >= leader.heartbeatDeadline) {
    leader.heartbeatDeadline = core.now + heartbeatIntervalMs(core, leader);
    broadcastHeartbeat(core, leader);
    leader.sentHeartbeats = [
      ...leader.sentHeartbeats.slice(1 - MAX_SENT_HEARTBEATS),
      { round: leader.round, at: core.now },
    ];
  }
}

export function leaderDeadline(core: Core, leader: Leader): Millis {
  if (leader.progress.size === 0) return Number.POSITIVE_INFINITY;
  return Math.min(
    leader.heartbeatDeadline,
    quorumDeadline(core, leader),
    diskDeadline(core),
    successorDeadline(core, leader),
    removalDeadline(leader),
    leader.transfer?.deadline ?? Number.POSITIVE_INFINITY,
  );
}
