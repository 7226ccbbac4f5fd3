import type { VoteRequest } from '#base/protocol/message.ts';
import type { Millis, NodeId, Term } from '#base/values/ids.ts';
import { mayCampaign, recordOutdatedCandidate } from './candidacy.ts';
import type { RaftConfig } from './config.ts';
import { type Core, castVote, enterTerm, envelope, type Follower, isRepairing, writeLatency } from './core.ts';
import { voteResult } from './quorum.ts';

/** Follows `leaderId` (undefined: not known yet) in `term`, which may be the current one. §5.1 */
export function becomeFollower(core: Core, term: Term, leaderId: NodeId | undefined): void {
  if (term > core.term) enterTerm(core, term);
  dropLeadership(core);
  const before = core.role;
  core.role = followerRole(core, leaderId);
  if (leaderId !== undefined) recordLeaderContact(core, core.role);
  else if (before.kind === 'follower' && Number.isFinite(before.electionDeadline))
    keepElectionTimeout(core.role, before);
}

/** A newer term does not restart the timeout, or candidates that cannot win would keep others from campaigning. §5.2 */
function keepElectionTimeout(follower: Follower, before: Follower): void {
  follower.electionTimeoutMs = before.electionTimeoutMs;
  follower.electionDeadline = before.electionDeadline;
  follower.hasDeferred = before.hasDeferred;
}

/** A fresh follower, as at the start of a node. */
function followerRole(core: Core, leaderId: NodeId | undefined): Follower {
  const electionTimeoutMs = drawElectionTimeout(core);
  return {
    kind: 'follower',
    leaderId,
    leaderContactAt: undefined,
    electionTimeoutMs,
    electionDeadline: core.now + electionTimeoutMs,
    hasDeferred: false,
    activeAt: core.now,
    isPatient: false,
  };
}

/** Refuses pending reads, and ends a leadership transfer that has not been sent. */
function dropLeadership(core: Core): void {
  if (core.role.kind !== 'leader') return;
  for (const read of core.role.reads) {
    if (read.from === core.id) core.out.reads.push({ context: read.context, index: undefined });
  }
  if (core.role.transfer !== undefined && !core.role.transfer.sent) {
    core.out.transfer = {
      kind: 'failed',
      code: 'TRANSFER_FAILED',
      reason: 'leadership was lost while the transfer target was catching up',
    };
  }
}

/** Restarts the election timeout after a message from the leader, and forgets failed rounds. */
export function recordLeaderContact(core: Core, follower: Follower): void {
  if (core.fastElection || core.hasCampaigned || core.failedRounds > 0) {
    core.fastElection = false;
    core.hasCampaigned = false;
    core.failedRounds = 0;
    follower.electionTimeoutMs = drawElectionTimeout(core);
  }
  follower.leaderContactAt = core.now;
  follower.isPatient = false;
  core.blocksElection = false;
  if (follower.leaderId !== undefined) core.leasePromise = { leaderId: follower.leaderId, at: core.now };
  follower.electionDeadline = core.now + follower.electionTimeoutMs;
}

/**
 * While nothing happens a follower gives its leader the longest election timeout, and says so, so that the leader can
 * rest. Followers still do not time out together. A closed link ends the patience, as it ends every wait for a leader.
 */
export function bePatient(core: Core, follower: Follower, leader: NodeId): void {
  const { electionTimeoutMaxMs, electionTimeoutMinMs, leaseReads } = core.config;
  if (leaseReads || !isQuiet(core, follower.activeAt) || core.log.commitIndex < core.log.lastIndex) return;
  follower.isPatient = true;
  const { electionTimeoutMs: usualMs } = follower;
  const spreadMs = (usualMs - electionTimeoutMinMs) / 4;
  follower.electionDeadline = core.now + Math.max(usualMs, electionTimeoutMaxMs + spreadMs);
  core.out.messages.push({ type: 'patience', ...envelope(core, leader), waitMs: electionTimeoutMaxMs });
}

/** Something waits for the leader: it must answer, or be replaced, as soon as under load. */
export function endPatience(core: Core, follower: Follower): void {
  follower.activeAt = core.now;
  follower.isPatient = false;
  follower.electionDeadline = Math.min(follower.electionDeadline, core.now + follower.electionTimeoutMs);
}

/** So many heartbeats without entries and reads are quiet. */
const QUIET_HEARTBEATS = 10;

export function isQuiet({ config, now }: Core, activeAt: Millis): boolean {
  return now - activeAt >= QUIET_HEARTBEATS * config.heartbeatIntervalMs;
}

/**
 * True while a live leader is protected: vote requests are ignored. §6 (end), thesis §4.2.3
 *
 * Exceptions: the former leader itself, and the target of a leadership transfer.
 */
export function isLeaderProtected(core: Core, request: VoteRequest): boolean {
  if (request.transfer) return false;
  if (isBoundByLease(core, request)) return true;
  if (core.role.kind === 'leader') return true;
  if (core.role.kind !== 'follower') return false;
  const { isPatient, leaderId, leaderContactAt } = core.role;
  const { electionTimeoutMaxMs, electionTimeoutMinMs } = core.config;
  if (leaderId === undefined || leaderId === request.from || leaderContactAt === undefined) return false;
  return core.now - leaderContactAt < (isPatient ? electionTimeoutMaxMs : electionTimeoutMinMs);
}

/**
 * True while this node's lease promise to a leader holds. The promise outlives the leader's term here, whichever
 * message brought the newer term. Thesis §6.4.1
 */
function isBoundByLease({ config, leasePromise, now }: Core, { from, transfer }: VoteRequest): boolean {
  if (!config.leaseReads || transfer || leasePromise.leaderId === from) return false;
  return now - leasePromise.at < config.electionTimeoutMinMs;
}

/**
 * Answers a vote or pre-vote request of the current term, or a pre-vote request of a later one. A pre-vote changes
 * neither term nor vote, nor the election timeout of a regular candidate.
 */
export function answerVoteRequest(core: Core, request: VoteRequest): void {
  const { lastLogTerm, lastLogIndex } = request;
  const isOutdated = !core.log.isUpToDate(lastLogTerm, lastLogIndex);
  if (isOutdated) recordOutdatedCandidate(core);
  const upToDate = !isOutdated && !isBoundByLease(core, request) && !isRepairing(core);
  if (request.type === 'pre-vote-request') {
    answerVote(core, request, upToDate && request.term > core.term);
    return;
  }
  const granted = upToDate && isFreeToVote(core, request.from);
  if (granted) {
    castVote(core, request.from);
    // §5.2: granting a vote restarts the election timeout. The fast range would end before this vote is durable on
    // two nodes, and start a competing round.
    const minimumMs = core.fastElection ? core.config.fastRoundMs : 0;
    if (core.role.kind === 'follower') {
      core.role.electionDeadline = core.now + Math.max(minimumMs, core.role.electionTimeoutMs);
    }
  }
  answerVote(core, request, granted);
}

/** A refusal tells the voter's own term. §5.1 */
export function answerVote(core: Core, { type, from, term }: VoteRequest, granted: boolean): void {
  core.out.messagesOnceDurable.push({
    type: type === 'vote-request' ? 'vote-response' : 'pre-vote-response',
    from: core.id,
    to: from,
    term: granted ? term : core.term,
    granted,
  });
}

/** §5.2: first come, first served. No vote in a term whose leader is known. */
function isFreeToVote(core: Core, candidate: NodeId): boolean {
  if (core.votedFor !== undefined) return core.votedFor === candidate;
  return core.role.kind !== 'leader' && !(core.role.kind === 'follower' && core.role.leaderId !== undefined);
}

/** Applies to the current timeout as well, since the next election may be far off. */
export function shiftRank(core: Core, shift: number): void {
  const before = rankDelay(core);
  core.rankShift = shift;
  if (core.role.kind !== 'follower') return;
  const moreMs = rankDelay(core) - before;
  core.role.electionTimeoutMs += moreMs;
  core.role.electionDeadline += moreMs;
}

/**
 * Shortens the election timeout when there certainly is no leader (its link closed, or a quorum connects at startup).
 * Pre-vote and leader protection still apply, so this is safe.
 */
export function shortenElectionTimeout(core: Core): void {
  if (core.role.kind !== 'follower' || !mayCampaign(core)) return;
  // A closed link does not end the leader's lease.
  if (core.config.leaseReads) return;
  core.fastElection = true;
  core.failedRounds = 0;
  core.role.electionTimeoutMs = drawElectionTimeout(core);
  core.role.electionDeadline = Math.min(core.role.electionDeadline, core.now + core.role.electionTimeoutMs);
}

/**
 * Extends the election timeout once while the disk is slow. Such a node could win pre-votes, but could not make its
 * vote durable in time, and would keep others from campaigning (hashicorp/raft 503).
 */
export function deferElection(core: Core, follower: Follower): boolean {
  if (follower.hasDeferred || writeLatency(core) < core.config.electionTimeoutMinMs) return false;
  follower.hasDeferred = true;
  follower.electionDeadline = core.now + lastResortDelay(core.config);
  return true;
}

/** True when this node and its connected peers are enough to elect a leader. */
export function reachesQuorum(core: Core): boolean {
  const reachable = new Map<NodeId, boolean>([[core.id, true]]);
  for (const peer of core.openLinks) reachable.set(peer, true);
  return voteResult(core.membership, reachable) === 'won';
}

/** When this follower campaigns; Infinity if it may not. */
export function electionDeadline(core: Core, follower: Follower): Millis {
  return mayCampaign(core) ? follower.electionDeadline : Number.POSITIVE_INFINITY;
}

function range(config: RaftConfig, isFast: boolean) {
  return isFast
    ? { min: config.fastElectionTimeoutMinMs, max: config.fastElectionTimeoutMaxMs }
    : { min: config.electionTimeoutMinMs, max: config.electionTimeoutMaxMs };
}

/**
 * A random election timeout, so that votes rarely split (§5.2). Wider after each failed round, longer for a lower
 * priority, and much longer for a last-resort node's first campaign.
 */
function drawElectionTimeout(core: Core): Millis {
  const { config } = core;
  const { min, max } = range(config, core.fastElection);
  const width = (max - min) * 2 ** Math.min(core.failedRounds, config.maxBackoffDoublings);
  const resortDelay = config.standing === 'last-resort' && !core.hasCampaigned ? lastResortDelay(config) : 0;
  return min + placeInRange(core) * width + rankDelay(core) + resortDelay;
}

/**
 * Random position in the range, from 0 to 1. The voters begin a fast election at the same moment, and a split vote would
 * cost a whole round. So in its first round the connected voter with the lowest id campaigns well before the others.
 */
function placeInRange({ failedRounds, fastElection, id, membership, openLinks, random }: Core): number {
  if (!fastElection || failedRounds > 0) return random();
  const isFirst = membership.voters.every((voter) => voter >= id || !openLinks.has(voter));
  return isFirst ? 0.1 * random() : 0.3 + 0.7 * random();
}

/** Additional timeout for the node's rank. */
function rankDelay({ config, fastElection, rankShift }: Core): Millis {
  const { max, min } = range(config, fastElection);
  return (Math.max(0, config.rank + rankShift) * (max - min)) / 8;
}

/** Several election timeouts: enough for all better candidates to campaign first. */
function lastResortDelay(config: RaftConfig): Millis {
  return config.lastResortTimeouts * config.electionTimeoutMaxMs;
}

/** How long a voting round may take before it counts as failed. */
export function drawRoundTimeout(core: Core): Millis {
  const { config } = core;
  if (core.fastElection) return config.fastRoundMs * (1 + core.random());
  const { min, max } = range(config, false);
  return min + core.random() * (max - min);
}
