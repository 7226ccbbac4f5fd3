import type { Configuration } from '#base/protocol/state.ts';
import type { NodeId } from '#base/values/ids.ts';
import { isHealthy, isPresumedDead, type Observation, votersIn } from './observer.ts';
import { SUSPECT_PHI } from './phi-accrual.ts';
import type { Policy } from './policy.ts';
import type { Plan, PlanStep } from './requests.ts';
import { neighbourCount, type SelectionInputs, type Strength, selectVoters, strengthOf } from './voter-selection.ts';

/** Computes the voters that `policy` asks for, and the steps to get there. Changes nothing. */
export function plan(
  observations: readonly Observation[],
  policy: Policy,
  coolingDown: ReadonlySet<NodeId> = new Set(),
): Plan {
  const present = votersIn(observations);
  const learners = observations.filter(({ voter }) => !voter).map(({ id }) => id);
  const { reasons, voters } = selectVoters(observations, policy, coolingDown);
  const steps = stepsBetween(present, voters, { observations, policy });
  const before = strengthOf(present, observations);
  const after = strengthOf(voters, observations);
  return {
    recommendedVoters: voters,
    learners: observations.map(({ id }) => id).filter((id) => !voters.includes(id)),
    strategy: policy.strategy,
    confidence: confidenceOf(observations),
    reasoning: [...reasons, ...describeOutcome(before, after, { steps, policy })],
    expectedImpact: {
      survives: { before: before.survives, after: after.survives },
      survivesDomains: { before: before.survivesDomains, after: after.survivesDomains },
      quorum: { before: before.majority, after: after.majority },
      commitMs: { before: tenthsOrNull(before.commitMs), after: tenthsOrNull(after.commitMs) },
    },
    steps,
    madeFor: { voters: present, learners },
  };
}

/**
 * Replacements first, as they strengthen the quorum at once; then additions, then removals. Votes go to the failure
 * domain with the fewest and leave the one with the most, so that no step in between gives one of them a majority.
 */
function stepsBetween(
  present: readonly NodeId[],
  wanted: readonly NodeId[],
  { observations, policy }: SelectionInputs,
): readonly PlanStep[] {
  const membersOf = (ids: readonly NodeId[]): Observation[] =>
    ids.flatMap((id) => observations.find((one) => one.id === id) ?? []);
  const added = membersOf(wanted.filter((id) => !present.includes(id)));
  const removed = membersOf(present.filter((id) => !wanted.includes(id)));
  let voters = membersOf(present);
  const crowding = (one: Observation): number => neighbourCount(one, voters);
  const badness = (one: Observation): number =>
    isPresumedDead(one, policy.replaceAfterMs) ? 2 : isHealthy(one) ? 0 : 1;
  const promote = (): readonly NodeId[] => {
    const next = added.sort((a, b) => crowding(a) - crowding(b)).splice(0, 1);
    voters = [...voters, ...next];
    return next.map(({ id }) => id);
  };
  const demote = (): readonly NodeId[] => {
    const next = removed.sort((a, b) => badness(b) - badness(a) || crowding(b) - crowding(a)).splice(0, 1);
    voters = voters.filter((one) => !next.includes(one));
    return next.map(({ id }) => id);
  };
  // Two at a time keep the number of voters odd; one alone if it is even now.
  const untilOdd = (change: () => readonly NodeId[]): readonly NodeId[] =>
    voters.length % 2 === 0 ? change() : [...change(), ...change()];
  const steps: PlanStep[] = [];
  while (added.length + removed.length > 0) {
    const isSwap = added.length > 0 && removed.length > 0;
    const [come, go] = isSwap ? [promote(), demote()] : [untilOdd(promote), untilOdd(demote)];
    steps.push({ changes: changesOf(come, go), voters: voters.map(({ id }) => id), why: describeStep(come, go) });
  }
  return steps;
}

function describeStep(come: readonly NodeId[], go: readonly NodeId[]): string {
  if (come.length === 0) return describeRoleChange(go, 'learner');
  return go.length === 0 ? describeRoleChange(come, 'voter') : `${come[0]} replaces ${go[0]} as a voter`;
}

function describeRoleChange(ids: readonly NodeId[], role: 'voter' | 'learner'): string {
  return ids.length === 1 ? `${ids[0]} becomes a ${role}` : `${ids.join(' and ')} become ${role}s`;
}

function changesOf(promoted: readonly NodeId[], demoted: readonly NodeId[]): PlanStep['changes'] {
  return [
    ...promoted.map((id) => ({ type: 'add-voter', id }) as const),
    ...demoted.map((id) => ({ type: 'add-learner', id }) as const),
  ];
}

function* describeOutcome(
  before: Strength,
  after: Strength,
  { steps, policy }: { readonly steps: readonly PlanStep[]; readonly policy: Policy },
) {
  if (steps.length === 0) yield 'No changes to the voters.';
  for (const { why } of steps) yield `${why}.`;
  if (after.survives < policy.survive) {
    yield `The new voters have a fault tolerance of ${after.survives}, but the policy requires ${policy.survive}; add healthy members.`;
  }
  if (before.voters === 2 && after.voters === 2) yield 'A swarm with two voters cannot tolerate a voter failure.';
  if (after.survivesDomains < 1 && after.voters > 1) {
    yield 'Losing one failure domain would cause quorum loss: too many voters share a host or label.';
  }
}

type Bounds = Pick<Policy, 'survive'>;

/**
 * Why changing to these voters is unsafe now; undefined if it is safe. A majority of all voters must be
 * healthy before and after the change, and it must tolerate as many losses as the policy asks for, or as now.
 */
export function whyUnsafe(
  voters: readonly NodeId[],
  observations: readonly Observation[],
  { survive }: Bounds,
): string | undefined {
  const before = strengthOf(votersIn(observations), observations);
  const after = strengthOf(voters, observations);
  if (before.survives < 0) return `only ${before.majority + before.survives} of ${before.voters} voters are reachable`;
  if (after.survives < 0) return `only ${after.majority + after.survives} of ${after.voters} voters would be reachable`;
  if (after.survives >= Math.min(survive, before.survives)) return undefined;
  return `fault tolerance would drop from ${before.survives} to ${after.survives}`;
}

/**
 * The change back to the voters of `before`, after a change that did not work out; undefined if it improves
 * nothing. Voters that return must be healthy: the change needs a majority of both sets, and swapping a slow
 * voter for a dead one can cost the quorum.
 */
export function rollbackTo(
  { voters }: Configuration,
  observations: readonly Observation[],
  bounds: Bounds,
): { readonly changes: PlanStep['changes']; readonly voters: readonly NodeId[] } | undefined {
  const present = votersIn(observations);
  const returning = voters.filter((id) => !present.includes(id));
  const leaving = present.filter((id) => !voters.includes(id));
  if (returning.length + leaving.length === 0) return undefined;
  const isThere = (id: NodeId): boolean => observations.some((one) => one.id === id && isHealthy(one));
  if (!returning.every(isThere)) return undefined;
  const survives = (ids: readonly NodeId[]): number => strengthOf(ids, observations).survives;
  if (survives(voters) < survives(present) || whyUnsafe(voters, observations, bounds) !== undefined) return undefined;
  return { changes: changesOf(returning, leaving), voters };
}

/** Time for which a leader must have observed the members to have full confidence in a plan. */
const SETTLED_MS = 60_000;

/** The value of phi from which a member's silence is unusual, but not yet suspicious. */
const DOUBTFUL_PHI = 1;

/**
 * How well the facts support a plan, from 0 to 1. The product of: the share of members whose link, disk and
 * domain are known; how much of a minute this leader has observed (at least one half); and the share of
 * members that are clearly reachable or clearly not, with no repeated loss of contact. It is no forecast.
 */
function confidenceOf(observations: readonly Observation[]): number {
  const others = observations.filter(({ isLeader }) => !isLeader);
  if (others.length === 0) return 1;
  const share = (holds: (one: Observation) => boolean): number => others.filter(holds).length / others.length;
  const isKnown = ({ domain, roundTripMs, writeMs }: Observation): boolean =>
    roundTripMs !== undefined && writeMs !== undefined && domain !== undefined;
  const known = share((one) => isKnown(one) || !one.reachable);
  const clear = share(({ flaps, phi }) => flaps <= 1 && (phi < DOUBTFUL_PHI || phi >= SUSPECT_PHI));
  const longest = Math.max(...others.map(({ silentMs, steadyMs }) => steadyMs + silentMs));
  const settled = 0.5 + 0.5 * Math.min(1, longest / SETTLED_MS);
  return Math.round(known * settled * clear * 100) / 100;
}

/** Rounds a measurement for people. */
export function tenths(value: number): number {
  return Math.round(value * 10) / 10;
}

export function tenthsOrNull(value: number | undefined): number | null {
  return value === undefined ? null : tenths(value);
}
