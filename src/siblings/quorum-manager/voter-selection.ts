import { majority } from '#base/protocol/state.ts';
import { durationText } from '#base/values/duration.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import { isHealthy, isPresumedDead, type Observation, votersIn } from './observer.ts';
import type { Policy, Strategy } from './policy.ts';

/** The members by their fitness to vote. */
interface Candidates {
  readonly leader: Observation;
  /** Healthy voters other than the leader. */
  readonly healthy: readonly Observation[];
  /** Voters that are unreachable or behind, but not for long enough to be presumed dead. */
  readonly missing: readonly Observation[];
  readonly dead: readonly Observation[];
  /** Learners that may become voters. */
  readonly newcomers: readonly Observation[];
}

/**
 * Chooses the voters: the leader, voters that are missing for a short time only, and the best of the others; as many as
 * the policy asks for, and an odd number. Members in `coolingDown` are not promoted. Gives the reasons in sentences for
 * the operator.
 *
 * The present voters stay if the choice would tolerate fewer losses than the policy asks for, or than now. This holds
 * for single members, and for whole failure domains unless the choice tolerates more losses of members.
 */
export function selectVoters(
  observations: readonly Observation[],
  policy: Policy,
  coolingDown: ReadonlySet<NodeId>,
): { readonly voters: readonly NodeId[]; readonly reasons: readonly string[] } {
  const present = votersIn(observations);
  const candidates = findCandidates(observations, policy, coolingDown);
  if (candidates === undefined) return { voters: present, reasons: ['No changes: this node is not the leader.'] };
  const reasons = [...describeCandidates(candidates, policy)];
  const first = chooseVoters(candidates, policy, rankByScore);
  const losesDomains = (voters: readonly NodeId[]): boolean =>
    isLosingDomains(present, voters, { observations, policy });
  const spread = losesDomains(first)
    ? BY_DOMAIN.map((rank) => chooseVoters(candidates, policy, rank)).find((one) => !losesDomains(one))
    : undefined;
  if (spread !== undefined) {
    reasons.push(
      `Voters are spread across failure domains: the ${policy.strategy} strategy alone would tolerate fewer domain failures.`,
    );
  }
  const chosen = spread ?? first;
  const why = whyUnchanged(present, chosen, { observations, policy });
  if (why === undefined) return { voters: chosen, reasons };
  return { voters: present, reasons: [...reasons, why] };
}

/** Orders candidates, the best first, given the voters already chosen. */
type Ranking = (
  candidates: readonly Observation[],
  seated: readonly Observation[],
  strategy: Strategy,
) => readonly NodeId[];

/** Rankings that put failure domains first; the second keeps healthy voters in place. */
const BY_DOMAIN: readonly Ranking[] = [
  (candidates, seated) => rankByScore(candidates, seated, 'fault-tolerance'),
  (candidates, seated) => {
    const voters = candidates.filter(({ voter }) => voter);
    const others = candidates.filter(({ voter }) => !voter);
    const beside = [...seated, ...voters];
    return [...voters.map(({ id }) => id), ...rankByScore(others, beside, 'fault-tolerance')];
  },
];

function findCandidates(
  observations: readonly Observation[],
  { replaceAfterMs, stableMs }: Policy,
  coolingDown: ReadonlySet<NodeId>,
): Candidates | undefined {
  const leader = observations.find(({ isLeader }) => isLeader);
  if (leader === undefined) return undefined;
  const voters = observations.filter(({ isLeader, voter }) => voter && !isLeader);
  const dead = voters.filter((one) => isPresumedDead(one, replaceAfterMs));
  return {
    leader,
    dead,
    healthy: voters.filter(isHealthy),
    missing: voters.filter((one) => !isHealthy(one) && !dead.includes(one)),
    newcomers: observations.filter((one) => {
      const isFit = !one.voter && !one.transient && isHealthy(one) && one.steadyMs >= stableMs;
      return isFit && !coolingDown.has(one.id);
    }),
  };
}

function chooseVoters(
  { missing, leader, newcomers, healthy }: Candidates,
  { strategy, voters }: Policy,
  rank: Ranking,
): readonly NodeId[] {
  const held = 1 + healthy.length + missing.length;
  const most = Math.min(voters, held + newcomers.length);
  const size = most - ((most + 1) % 2);
  const missed = missing.map(({ id }) => id);
  if (held <= size) {
    const seated = [leader, ...missing];
    // While a voter is missing, swapping a healthy one may need both it and its successor, and tolerates no more losses.
    const order =
      missing.length > 0
        ? [...healthy.map(({ id }) => id), ...rank(newcomers, [...seated, ...healthy], strategy)]
        : rank([...healthy, ...newcomers], seated, strategy);
    return [leader.id, ...missed, ...order].slice(0, size);
  }
  // Some voters are demoted: the missing ones first. No learner is promoted.
  return [leader.id, ...rank(healthy, [leader], strategy), ...missed].slice(0, size);
}

export interface SelectionInputs {
  readonly observations: readonly Observation[];
  readonly policy: Policy;
}

/** The choice tolerates the loss of fewer failure domains than the policy asks for, and than now. */
function isLosingDomains(
  present: readonly NodeId[],
  chosen: readonly NodeId[],
  { observations, policy }: SelectionInputs,
): boolean {
  const before = strengthOf(present, observations).survivesDomains;
  return strengthOf(chosen, observations).survivesDomains < Math.min(policy.survive, before);
}

/** Why the present voters are better; undefined if the choice is an improvement. */
function whyUnchanged(
  present: readonly NodeId[],
  chosen: readonly NodeId[],
  known: SelectionInputs,
): string | undefined {
  const { observations, policy } = known;
  const before = strengthOf(present, observations);
  const after = strengthOf(chosen, observations);
  if (before.survives < 0) {
    return `Only ${before.majority + before.survives} of ${before.voters} voters are healthy, and a quorum requires ${before.majority}: nothing can be committed until more voters recover.`;
  }
  const isForced = chosen.length < present.length && present.length <= policy.voters;
  if (isForced && after.survives <= before.survives) {
    return `Reducing the voters from ${present.length} to ${chosen.length} would not improve fault tolerance, and no learner is available as a replacement; start more members.`;
  }
  if (after.survives <= before.survives && isLosingDomains(present, chosen, known)) {
    return `No changes: the alternative would reduce the tolerated domain failures from ${before.survivesDomains} to ${after.survivesDomains}.`;
  }
  if (after.survives >= Math.min(policy.survive, before.survives)) return undefined;
  return `No changes: the alternative would reduce fault tolerance from ${before.survives} to ${after.survives}.`;
}

function* describeCandidates({ missing, dead, newcomers }: Candidates, { replaceAfterMs, stableMs, voters }: Policy) {
  for (const { id, silentMs } of dead) {
    yield `${id} has not responded for ${durationText(silentMs)} and is presumed dead.`;
  }
  for (const { id, lag, reachable, silentMs } of missing) {
    if (reachable) yield `${id} is ${lag} entries behind; it remains a voter while it catches up.`;
    else
      yield `${id} has not responded for ${durationText(silentMs)}; it remains a voter until the ${durationText(replaceAfterMs)} timeout.`;
  }
  const fit = newcomers.map(({ id }) => id).join(', ') || 'none';
  yield `Learners eligible for promotion (caught up, reachable for ${durationText(stableMs)}): ${fit}; target number of voters: ${voters}.`;
}

/** A score halves at these values: the round trip within a region, a disk write with its sync, an hour of uptime. */
const HALF_ROUND_TRIP_MS = 20;
const HALF_ACK_MS = 20;
const HALF_UPTIME_MS = 3_600_000;

/** `spread`: the share of a failure domain without other chosen voters. */
const SHARES = {
  network: { link: 0.7, speed: 0.1, uptime: 0.1, spread: 0.1 },
  performance: { link: 0.1, speed: 0.7, uptime: 0.1, spread: 0.1 },
  'fault-tolerance': { link: 0.1, speed: 0.05, uptime: 0.15, spread: 0.7 },
  hybrid: { link: 0.25, speed: 0.25, uptime: 0.1, spread: 0.4 },
} as const satisfies Record<Strategy, object>;

/** Measurements fluctuate: a healthy voter is replaced only by a member that is better by this much. */
const INCUMBENT_BONUS = 0.15;

/**
 * Outweighs all other scores: if none of the voters can lead, the death of the leader leaves the swarm without one.
 */
const NEVER_LEADS_PENALTY = -2;

/** Neutral score for an unknown value. */
const UNKNOWN = 0.5;

/**
 * The score of a member as a voter beside those in `chosen`: 0 to 1, more for present voters, negative for
 * members that never lead.
 */
function voterScore(one: Observation, chosen: readonly Observation[], strategy: Strategy): number {
  const shares = SHARES[strategy];
  const link = decayingScore(one.isLeader ? 0 : one.roundTripMs, HALF_ROUND_TRIP_MS) / (1 + one.flaps);
  const speed = decayingScore(ackTime(one), HALF_ACK_MS);
  const uptime = one.uptimeMs === undefined ? UNKNOWN : 1 - decayingScore(one.uptimeMs, HALF_UPTIME_MS);
  const bonus = one.voter ? INCUMBENT_BONUS : 0;
  const penalty = one.standing === 'never' ? NEVER_LEADS_PENALTY : 0;
  return (
    shares.link * link +
    shares.speed * speed +
    shares.uptime * uptime +
    shares.spread * spreadScore(one, chosen) +
    bonus +
    penalty
  );
}

/** 1 at 0, one half at `half`, approaching 0 beyond. */
function decayingScore(value: number | undefined, half: number): number {
  return value === undefined ? UNKNOWN : half / (half + value);
}

/** 1 in a domain without other voters, one half beside one, and so on. */
function spreadScore({ domain, id }: Observation, chosen: readonly Observation[]): number {
  if (domain === undefined) return chosen.length === 0 ? 1 : UNKNOWN;
  return 1 / (1 + chosen.filter((other) => other.id !== id && other.domain === domain).length);
}

/** Member ids by descending score, each scored beside those before it; ties in order of the ids. */
function rankByScore(
  candidates: readonly Observation[],
  beside: readonly Observation[],
  strategy: Strategy,
): readonly NodeId[] {
  const chosen = [...beside];
  const left = [...candidates].sort((a, b) => (a.id < b.id ? -1 : 1));
  const order: NodeId[] = [];
  while (left.length > 0) {
    const scores = left.map((one) => voterScore(one, chosen, strategy));
    const [best] = left.splice(scores.indexOf(Math.max(...scores)), 1);
    if (best === undefined) break;
    chosen.push(best);
    order.push(best.id);
  }
  return order;
}

/**
 * How well a set of voters holds up now. The majority is always that of all voters, including those that are
 * down: if only the ones in reach counted, each half of a partitioned swarm would have a majority.
 */
export interface Strength {
  readonly voters: number;
  readonly majority: number;
  /**
   * Voters that can be lost in addition to those that are unreachable or behind already; negative: there is no quorum.
   */
  readonly survives: number;
  /** Whole failure domains that can be lost, largest first. Each member of unknown domain counts as a domain. */
  readonly survivesDomains: number;
  /** Time from the leader's append until a majority has stored it; undefined while too little is known. */
  readonly commitMs: Millis | undefined;
}

export function strengthOf(voters: readonly NodeId[], observations: readonly Observation[]): Strength {
  const seen = new Map(observations.map((one) => [one.id, one]));
  const up = voters.flatMap((id) => {
    const one = seen.get(id);
    return one !== undefined && isHealthy(one) ? [one] : [];
  });
  const needed = majority(voters.length);
  return {
    voters: voters.length,
    majority: needed,
    survives: up.length - needed,
    survivesDomains: spareDomains(up, needed),
    commitMs: commitTime(up, needed),
  };
}

/** Removes the domains with the most voters first. */
function spareDomains(up: readonly Observation[], needed: number): number {
  const sizes = new Map<string, number>();
  for (const { domain, id } of up) {
    // No label begins with a space.
    const name = domain ?? ` ${id}`;
    sizes.set(name, (sizes.get(name) ?? 0) + 1);
  }
  let left = up.length;
  let spared = 0;
  for (const size of [...sizes.values()].sort((a, b) => b - a)) {
    left -= size;
    if (left < needed) break;
    spared += 1;
  }
  return up.length < needed ? -1 : spared;
}

/** A commit waits for the slowest member of the fastest majority; the leader's own disk counts like any other. */
function commitTime(up: readonly Observation[], needed: number): Millis | undefined {
  const times = up.flatMap((one) => ackTime(one) ?? []).sort((a, b) => a - b);
  return times[needed - 1];
}

/** Time from an append until the leader knows that this member has stored it. */
function ackTime({ isLeader, roundTripMs, writeMs }: Observation): Millis | undefined {
  if (writeMs === undefined) return undefined;
  if (isLeader) return writeMs;
  return roundTripMs === undefined ? undefined : roundTripMs + writeMs;
}
