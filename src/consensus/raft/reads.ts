import type { ReadRequest, ReadResponse } from '#base/protocol/message.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import { type Core, envelope, hasCommittedInTerm, type Leader } from './core.ts';
import type { ReadTrust } from './effects.ts';
import { endPatience } from './election.ts';
import { quorumValue } from './quorum.ts';
import { broadcastHeartbeat, endRest } from './replication.ts';

interface ReadWanted {
  readonly context: number;
  readonly from: NodeId;
}

/** Starts a read on this node: a leader confirms its leadership, a follower asks its leader. Thesis §6.4 */
export function requestRead(core: Core, context: number, trust: ReadTrust): void {
  if (core.role.kind === 'leader') {
    const wanted = { context, from: core.id };
    if (trust === 'lease' && holdsReadLease(core, core.role, core.now)) answer(core, wanted, core.log.commitIndex);
    else acceptRead(core, core.role, wanted);
  } else if (core.role.kind === 'follower' && core.role.leaderId !== undefined) {
    endPatience(core, core.role);
    core.out.messages.push({ type: 'read-request', ...envelope(core, core.role.leaderId), context });
  } else {
    core.out.reads.push({ context, index: undefined });
  }
}

/** A follower asks for a read index. */
export function onReadRequest(core: Core, request: ReadRequest): void {
  const wanted = { context: request.context, from: request.from };
  if (core.role.kind === 'leader') acceptRead(core, core.role, wanted);
  else answer(core, wanted, undefined);
}

function acceptRead(core: Core, leader: Leader, wanted: ReadWanted): void {
  // Until this term has committed an entry, the commit index may be lower than what an earlier leader acknowledged.
  // §8
  if (!hasCommittedInTerm(core) || leader.reads.length >= core.config.maxPendingReads) {
    answer(core, wanted, undefined);
    return;
  }
  endRest(core, leader);
  broadcastHeartbeat(core, leader);
  leader.reads.push({ ...wanted, round: leader.round, index: core.log.commitIndex });
  releaseReads(core, leader);
}

/**
 * True while no other leader can have been elected: a quorum promised this leader not to vote for an election
 * timeout, and clocks diverge by no more than the margin. Thesis §6.4.1
 *
 * Never after a leadership transfer in this term, because its target is exempt from the promise.
 */
export function holdsReadLease(core: Readonly<Core>, leader: Leader, now: Millis): boolean {
  const { leaseReads, electionTimeoutMinMs, clockDriftPercent } = core.config;
  if (!leaseReads || leader.transfer !== undefined || leader.timeoutNowSent || !hasCommittedInTerm(core)) return false;
  const confirmedAt = quorumValue(core.membership, (id) =>
    id === core.id ? now : (leader.contacts.get(id)?.confirmedAt ?? Number.NEGATIVE_INFINITY),
  );
  return now < confirmedAt + electionTimeoutMinMs * (1 - clockDriftPercent / 100);
}

/**
 * Ends the leader's lease after its machine slept: the promises of its followers may have run out while its clock stood
 * still. Only answers to heartbeats sent from now on renew the lease; an older answer may have waited in a socket.
 */
export function dropReadLease({ role }: Core): void {
  if (role.kind !== 'leader') return;
  role.sentRounds = [];
  for (const contact of role.contacts.values()) contact.confirmedAt = Number.NEGATIVE_INFINITY;
}

/** Answers the reads whose heartbeat round a quorum has confirmed. */
export function releaseReads(core: Core, leader: Leader): void {
  if (leader.reads.length === 0) return;
  const confirmed = quorumValue(core.membership, (id) =>
    id === core.id ? Number.POSITIVE_INFINITY : (leader.contacts.get(id)?.answeredRound ?? 0),
  );
  while (leader.reads[0] !== undefined && leader.reads[0].round <= confirmed) {
    const read = leader.reads.shift();
    if (read !== undefined) answer(core, read, read.index);
  }
}

/** The peer's link closed: it has given up on its reads, or restarted. */
export function dropReadsOf(leader: Leader, peer: NodeId): void {
  leader.reads = leader.reads.filter(({ from }) => from !== peer);
}

function answer(core: Core, wanted: ReadWanted, index: ReadResponse['index']): void {
  const { context, from } = wanted;
  if (from === core.id) core.out.reads.push({ context, index });
  else core.out.messages.push({ type: 'read-response', ...envelope(core, from), context, index });
}
