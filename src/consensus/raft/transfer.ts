import type { HeartbeatResponse } from '#base/protocol/message.ts';
import { isVoter, type Standing } from '#base/protocol/state.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import { type Core, envelope, type Leader } from './core.ts';
import { becomeFollower } from './election.ts';
import { endRest } from './replication.ts';

/** Starts to transfer leadership to `target`, or to the best successor. Thesis §3.10 */
export function startTransfer(core: Core, leader: Leader, target: NodeId | undefined): void {
  if (leader.transfer !== undefined) {
    refuse(core, `a leadership transfer to ${leader.transfer.target} is in progress`);
    return;
  }
  const chosen = target ?? bestSuccessor(core, leader);
  if (chosen === undefined) {
    refuse(core, 'no other voter is eligible to become leader');
  } else if (chosen === core.id || !core.membership.voters.includes(chosen) || !leader.progress.has(chosen)) {
    refuse(core, `${chosen} is already the leader or is not a voter in this swarm`);
  } else if (leader.contacts.get(chosen)?.standing === 'never') {
    refuse(core, `${chosen} is not eligible to become leader`);
  } else {
    leader.transfer = { target: chosen, deadline: core.now + core.config.electionTimeoutMaxMs, sent: false };
    endRest(core, leader);
    advanceTransfer(core, leader);
  }
}

function refuse(core: Core, reason: string): void {
  core.out.transfer = { kind: 'refused', code: 'TRANSFER_FAILED', reason };
}

/** Prefers connected peers, then eligible ones, then those with the longest log. */
function bestSuccessor(core: Core, leader: Leader): NodeId | undefined {
  let best: { readonly id: NodeId; readonly score: Score } | undefined;
  for (const [id, { matchIndex }] of leader.progress) {
    const contact = leader.contacts.get(id);
    // A voter of the outgoing half would have to step down when the joint phase ends.
    if (contact === undefined || contact.standing === 'never' || !core.membership.voters.includes(id)) continue;
    // A responsive peer takes over sooner than an unreachable one with a longer log.
    const isInReach = core.now - contact.lastContactAt < core.config.electionTimeoutMinMs;
    const score: Score = [isInReach ? 1 : 0, contact.standing === 'last-resort' ? 0 : 1, matchIndex];
    if (best === undefined || outranks(score, best.score)) best = { id, score };
  }
  return best?.id;
}

type Score = readonly [reach: number, standing: number, matchIndex: number];

function outranks(left: Score, right: Score): boolean {
  const differs = left.findIndex((merit, at) => merit !== right[at]);
  return differs >= 0 && (left[differs] ?? 0) > (right[differs] ?? 0);
}

/** Sends `timeout-now` once the target has the complete log. */
export function advanceTransfer(core: Core, leader: Leader): void {
  const { transfer } = leader;
  if (transfer === undefined || transfer.sent) return;
  if (leader.progress.get(transfer.target)?.matchIndex !== core.log.lastIndex) return;
  transfer.sent = true;
  sendTimeoutNow(core, leader, transfer.target);
  core.out.transfer = { kind: 'handed-over', target: transfer.target };
}

function sendTimeoutNow(core: Core, leader: Leader, to: NodeId): void {
  leader.timeoutNowSent = true;
  core.out.messages.push({ type: 'timeout-now', ...envelope(core, to) });
}

/** Gives up leadership, and asks the best successor to campaign at once. */
export function stepDown(core: Core, leader: Leader): void {
  const successor = bestSuccessor(core, leader);
  const holdsAll = successor !== undefined && leader.progress.get(successor)?.matchIndex === core.log.lastIndex;
  if (holdsAll) sendTimeoutNow(core, leader, successor);
  becomeFollower(core, core.term, undefined);
}

/** The target disconnected: abandons the transfer. */
export function onTransferLinkClosed(core: Core, leader: Leader, peer: NodeId): void {
  if (leader.transfer?.target !== peer) return;
  leader.transfer = undefined;
  core.out.transfer = { kind: 'failed', code: 'TRANSFER_FAILED', reason: `the connection to ${peer} was closed` };
}

const PREFERENCE: Readonly<Record<Standing, number>> = { never: 0, 'last-resort': 1, eligible: 2 };

/** A leader transfers leadership to a voter with a better standing that has caught up. */
export function transferToEligible(core: Core, leader: Leader, response: HeartbeatResponse): void {
  if (PREFERENCE[response.standing] <= PREFERENCE[core.config.standing]) return;
  if (leader.transfer !== undefined || core.now < leader.transferNotBefore) return;
  const progress = leader.progress.get(response.from);
  if (progress?.mode !== 'replicate' || progress.matchIndex < core.log.commitIndex) return;
  if (!isVoter(core.membership, response.from)) return;
  leader.transferNotBefore = core.now + core.config.electionTimeoutMaxMs;
  startTransfer(core, leader, response.from);
}

/**
 * When a leader whose standing is `never` steps down because no voter that could take over responds. It accepts no
 * commands, so it must not keep others from being elected. Infinity for all other leaders.
 */
export function successorDeadline({ config, membership }: Core, leader: Leader): Millis {
  if (config.standing !== 'never') return Number.POSITIVE_INFINITY;
  const contactTimes = [...leader.contacts]
    .filter(([id, { standing }]) => standing !== 'never' && isVoter(membership, id))
    .map(([, { lastContactAt }]) => lastContactAt);
  return Math.max(0, ...contactTimes) + config.electionTimeoutMaxMs;
}
