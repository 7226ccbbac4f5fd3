import { type Configuration, isJoint, members } from '#base/protocol/state.ts';
import type { LogIndex, Millis, NodeId } from '#base/values/ids.ts';
import { isInterimLeader } from './candidacy.ts';
import { type Core, hasCommittedInTerm, type Leader, type PeerContact } from './core.ts';
import {
  encodeConfiguration,
  leaveJoint,
  type MembershipChange,
  MembershipError,
  nextConfiguration,
} from './membership.ts';
import { initialProgress } from './progress.ts';
import { appendAsLeader } from './replication.ts';
import { stepDown } from './transfer.ts';

/** Appends a membership change, or refuses it. Only one may be in progress. §6, thesis §4.1 */
export function changeMembership(core: Core, leader: Leader, changes: readonly MembershipChange[]): void {
  const obstacle = refusalOf(core, leader);
  if (obstacle !== undefined) {
    core.out.membership = { kind: 'refused', ...obstacle };
    return;
  }
  const next = nextConfiguration(core.membership, changes);
  if (next instanceof MembershipError) {
    core.out.membership = { kind: 'refused', code: next.code, reason: next.message };
  } else if (isSame(core.membership, next)) {
    core.out.membership = { kind: 'unchanged', configuration: next };
  } else {
    const index = appendConfiguration(core, leader, next);
    core.out.membership = { kind: 'appended', index, configuration: next };
  }
}

function refusalOf(core: Core, leader: Leader) {
  if (leader.transfer !== undefined || isInterimLeader(core)) {
    return { code: 'TRANSFER_IN_PROGRESS', reason: 'a leadership transfer is in progress' } as const;
  }
  // An earlier leader's change that this one never received may still be in progress, and the two would share no
  // majority (Ongaro, raft-dev 2015).
  if (!hasCommittedInTerm(core)) {
    return { code: 'NOT_READY', reason: `the leader has not committed an entry in term ${core.term} yet` } as const;
  }
  if (isInFlight(core) || isJoint(core.membership)) {
    return { code: 'CHANGE_IN_FLIGHT', reason: 'another membership change is in progress' } as const;
  }
  return undefined;
}

function isInFlight(core: Core): boolean {
  return core.configurations.latestIndex > core.log.commitIndex;
}

function appendConfiguration(core: Core, leader: Leader, next: Configuration): LogIndex {
  const index = (core.log.lastIndex + 1) as LogIndex;
  // First, so that new members receive this entry too.
  trackMembers(core, leader, next);
  appendAsLeader(core, leader, [{ index, term: core.term, kind: 'config', data: encodeConfiguration(next) }]);
  return index;
}

export function trackMembers(core: Core, leader: Leader, config: Configuration): void {
  for (const id of members(config)) {
    leader.removedPeers.delete(id);
    if (id === core.id || leader.progress.has(id)) continue;
    leader.progress.set(id, initialProgress(core.log.lastIndex));
    leader.contacts.set(id, initialContact(core));
  }
}

/** Counts as just heard: check-quorum needs a starting point, and a quorum has just voted. */
function initialContact(core: Core): PeerContact {
  return {
    lastContactAt: core.now,
    answeredRound: 0,
    confirmedAt: Number.NEGATIVE_INFINITY,
    timing: { round: 0, heardAt: core.now, sentAt: core.now, roundTripMs: undefined },
    standing: undefined,
    waitMs: 0,
    sentCommit: 0 as LogIndex,
  };
}

/**
 * Runs after every step. Once a configuration is committed the leader leaves the joint phase, stops tracking removed
 * members, and steps down if it is not a voter any more.
 */
export function advanceMembershipChange(core: Core, leader: Leader): void {
  const config = core.membership;
  if (config === leader.settledConfiguration) return;
  for (const [peer, until] of leader.removedPeers) if (core.now >= until) untrack(leader, peer);
  if (isInFlight(core)) return;
  if (!isJoint(config)) {
    notifyRemovedPeers(core, leader, config);
    if (!config.voters.includes(core.id)) stepDownOnceCommitted(core, leader);
    else if (leader.removedPeers.size === 0) leader.settledConfiguration = config;
  } else if (config.autoLeave && hasCommittedInTerm(core)) {
    const next = leaveJoint(config);
    if (!(next instanceof MembershipError)) appendConfiguration(core, leader, next);
  }
}

/** An interim leader must first replicate the log that blocked the election, or it would block the next one too. */
function stepDownOnceCommitted(core: Core, leader: Leader): void {
  if (hasCommittedInTerm(core)) stepDown(core, leader);
}

/** Replicates to removed members until they know that they were removed, for an election timeout at most. */
function notifyRemovedPeers(core: Core, leader: Leader, config: Configuration): void {
  const staying = new Set(members(config));
  for (const peer of leader.progress.keys()) {
    if (staying.has(peer)) continue;
    const until = leader.removedPeers.get(peer) ?? core.now + core.config.electionTimeoutMaxMs;
    if (knowsRemoval(core, leader, peer) || core.now >= until) untrack(leader, peer);
    else leader.removedPeers.set(peer, until);
  }
}

/** The peer has the configuration and knows that it is committed, so it will not campaign. */
function knowsRemoval(core: Core, leader: Leader, peer: NodeId): boolean {
  const at = core.configurations.latestIndex;
  const told = leader.contacts.get(peer)?.sentCommit ?? 0;
  return told >= at && (leader.progress.get(peer)?.matchIndex ?? 0) >= at;
}

function untrack(leader: Leader, peer: NodeId): void {
  leader.progress.delete(peer);
  leader.contacts.delete(peer);
  leader.removedPeers.delete(peer);
}

/** When the next unresponsive removed member is dropped. */
export function removalDeadline(leader: Leader): Millis {
  return Math.min(Number.POSITIVE_INFINITY, ...leader.removedPeers.values());
}

function isSame(left: Configuration, right: Configuration): boolean {
  return hasSame(left.voters, right.voters) && hasSame(left.learners, right.learners);
}

function hasSame(left: readonly string[], right: readonly string[]): boolean {
  return left.length === right.length && left.every((id) => right.includes(id));
}
