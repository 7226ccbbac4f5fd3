import { type Configuration, majority } from '#base/protocol/state.ts';
import type { NodeId } from '#base/values/ids.ts';

/** `won` and `lost` are final, whatever the remaining votes. */
type VoteResult = 'won' | 'pending' | 'lost';

type Halves = Pick<Configuration, 'voters' | 'votersOutgoing'>;

/**
 * The highest value that a majority of each half has reached. Infinity without voters.
 *
 * Used for match indexes (§5.3), read rounds and times of last contact (thesis §6.4, §6.2). `reached` returns 0 for
 * an unknown voter.
 */
export function quorumValue(config: Halves, reached: (id: NodeId) => number): number {
  // §6: in a joint phase both configurations need a majority.
  return Math.min(majorityValue(config.voters, reached), majorityValue(config.votersOutgoing, reached));
}

function majorityValue(voters: readonly NodeId[], reached: (id: NodeId) => number): number {
  if (voters.length === 0) return Number.POSITIVE_INFINITY;
  const ascending = voters.map(reached).sort((a, b) => a - b);
  return ascending[voters.length - majority(voters.length)] ?? 0;
}

/** The state of an election: lost or pending if either half is. §5.2, §6 */
export function voteResult(config: Halves, votes: ReadonlyMap<NodeId, boolean>): VoteResult {
  const halves = [majorityVote(config.voters, votes), majorityVote(config.votersOutgoing, votes)];
  if (halves.includes('lost')) return 'lost';
  return halves.includes('pending') ? 'pending' : 'won';
}

function majorityVote(voters: readonly NodeId[], votes: ReadonlyMap<NodeId, boolean>): VoteResult {
  if (voters.length === 0) return 'won';
  let granted = 0;
  let rejected = 0;
  for (const id of voters) {
    const vote = votes.get(id);
    if (vote === true) granted += 1;
    if (vote === false) rejected += 1;
  }
  const needed = majority(voters.length);
  if (granted >= needed) return 'won';
  return voters.length - rejected < needed ? 'lost' : 'pending';
}
