import type { TimeoutNow, VoteResponse } from '#base/protocol/message.ts';
import { isVoter, members } from '#base/protocol/state.ts';
import type { NodeId, Term } from '#base/values/ids.ts';
import { isRegularCandidate } from './candidacy.ts';
import { type Campaign, type Core, castVote, currentWriteSequence, enterTerm, isRepairing } from './core.ts';
import { becomeFollower, drawRoundTimeout } from './election.ts';
import { becomeLeader } from './leader.ts';
import { voteResult } from './quorum.ts';

/** Asks whether an election could be won, without disturbing a working leader. Thesis §9.6 */
export function startPreVote(core: Core): void {
  core.hasCampaigned = true;
  const campaign: Campaign = {
    kind: 'pre-candidate',
    votes: new Map([[core.id, true]]),
    transfer: false,
    roundDeadline: core.now + drawRoundTimeout(core),
    ownVoteSequence: 0,
  };
  core.role = campaign;
  if (voteResult(core.membership, campaign.votes) === 'won') startCampaign(core, { transfer: false });
  else requestVotes(core, campaign, (core.term + 1) as Term);
}

/** Becomes a candidate in a new term. §5.2 */
function startCampaign(core: Core, { transfer }: { readonly transfer: boolean }): void {
  enterTerm(core, (core.term + 1) as Term);
  castVote(core, core.id);
  const campaign: Campaign = {
    kind: 'candidate',
    votes: new Map(),
    transfer,
    roundDeadline: core.now + drawRoundTimeout(core),
    // A candidate's own vote also counts only once it is durable.
    ownVoteSequence: currentWriteSequence(core),
  };
  core.role = campaign;
}

function requestVotes(core: Core, campaign: Campaign, term: Term): void {
  for (const to of members(core.membership)) {
    if (to === core.id || !isVoter(core.membership, to)) continue;
    // Sent once durable: the log position in the request must survive a crash.
    core.out.messagesOnceDurable.push({
      type: campaign.kind === 'candidate' ? 'vote-request' : 'pre-vote-request',
      from: core.id,
      to,
      term,
      lastLogIndex: core.log.lastIndex,
      lastLogTerm: core.log.lastTerm,
      transfer: campaign.transfer,
    });
  }
}

/** Counts a vote if it belongs to the current round. */
export function onVoteResponse(core: Core, campaign: Campaign, response: VoteResponse): void {
  const expected = campaign.kind === 'candidate' ? 'vote-response' : 'pre-vote-response';
  if (response.type !== expected) return;
  countVote(core, campaign, response.from, response.granted);
}

/** A write is durable; counts the candidate's own vote if it was part of it. */
export function onOwnVoteDurable(core: Core, campaign: Campaign): void {
  if (campaign.kind !== 'candidate' || campaign.votes.has(core.id)) return;
  if (core.durability.completed < campaign.ownVoteSequence) return;
  // Requests leave only now, and only while the round lasts. A candidate that lost its term in a crash must not be
  // elected by earlier votes, and requests delayed by a slow disk would reset the election timeouts of better
  // candidates.
  requestVotes(core, campaign, core.term);
  countVote(core, campaign, core.id, true);
}

function countVote(core: Core, campaign: Campaign, from: NodeId, granted: boolean): void {
  if (!campaign.votes.has(from)) campaign.votes.set(from, granted);
  const result = voteResult(core.membership, campaign.votes);
  const isSplit = !granted && core.openLinks.has(from) && !mayHearMore(core, campaign);
  if (result === 'pending' && !isSplit) return;
  if (result !== 'won') onElectionFailed(core);
  else if (campaign.kind === 'candidate') becomeLeader(core);
  else startCampaign(core, { transfer: false });
}

/** The round was lost or timed out: waits longer than before, and starts over with a pre-vote. §5.2 */
export function onElectionFailed(core: Core): void {
  core.failedRounds += 1;
  core.blocksElection = false;
  // No quorum is reachable, so further short rounds are pointless.
  if (core.fastElection && core.failedRounds > core.config.maxFastRounds) {
    core.fastElection = false;
    core.failedRounds = 0;
  }
  becomeFollower(core, core.term, undefined);
}

/** False once all connected voters have answered. The others may be down, as a former leader is. */
function mayHearMore({ id, membership, openLinks }: Core, { votes }: Campaign): boolean {
  const voters = members(membership).filter((member) => isVoter(membership, member));
  return voters.some((voter) => !votes.has(voter) && (voter === id || openLinks.has(voter)));
}

/** The leader asks this node to take over. No pre-vote: the leader wants to be replaced. */
export function onTimeoutNow(core: Core, request: TimeoutNow): void {
  if (core.role.kind !== 'follower' || core.role.leaderId !== request.from) return;
  if (!isRegularCandidate(core) || isRepairing(core)) return;
  startCampaign(core, { transfer: true });
}
