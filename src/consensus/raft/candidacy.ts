import { isVoter } from '#base/protocol/state.ts';
import { type Core, isRepairing } from './core.ts';

/**
 * True for the nodes that campaign when their election timeout expires: voters, unless their standing is `never`. A
 * voter that a change removes or demotes counts until it knows that the change is committed, because it may be the only
 * node that holds the change. Thesis §4.2.2
 */
export function isRegularCandidate({ config, configurations, id, log, membership }: Core): boolean {
  if (config.standing === 'never') return false;
  return isVoter(membership, id) || configurations.since(log.commitIndex).some((each) => isVoter(each, id));
}

/** True for regular candidates and for a node that blocks an election, unless its log is being repaired. */
export function mayCampaign(core: Core): boolean {
  return !isRepairing(core) && (core.blocksElection || isRegularCandidate(core));
}

/**
 * Records that this node rejected a candidate whose log is behind its own (§5.4.1). The candidate counts this node as a
 * voter, perhaps by a change that only it holds (thesis §4.1), and may be unable to win without it. So even a node
 * that is not a regular candidate campaigns once, unless a leader appears within its election timeout.
 */
export function recordOutdatedCandidate(core: Core): void {
  if (core.role.kind !== 'follower' || core.blocksElection || isRegularCandidate(core)) return;
  // Without known voters there is no majority to ask.
  if (core.membership.voters.length === 0) return;
  core.blocksElection = true;
  core.role.electionDeadline = core.now + core.role.electionTimeoutMs;
}

/**
 * True for a leader that was elected only because its log blocked the election. It accepts no commands or changes: it
 * replicates its log and transfers leadership.
 */
export function isInterimLeader(core: Core): boolean {
  return !isRegularCandidate(core);
}
