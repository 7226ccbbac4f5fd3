import type { Millis } from '#base/values/ids.ts';
import { raftConfig } from '#consensus/raft/config.ts';
import type { Chance } from '../../../support/simulation/chance.ts';
import { drawOutages, type PlannedOutage } from '../outages.ts';
import { drawPlan, type Plan } from '../plan.ts';

/** Machines that run whole instances. They have the timing of the product, which its siblings rely on. */
export function drawInstancePlan(chance: Chance): Plan {
  const drawn = drawPlan(chance.stream('world'));
  // A busy swarm lives through as many events as a calm one in a longer time.
  const pace = chance.pick([
    { pauseMs: 200, phaseMs: 6_000 },
    { pauseMs: 1_000, phaseMs: 12_000 },
    { pauseMs: 4_000, phaseMs: 20_000 },
  ]);
  // A handicap is made for the first voters.
  const movesVoters = drawn.handicap === undefined && chance.happens(0.5);
  const pipeline = {
    maxInflightAppends: chance.pick([1, 2, 64]),
    maxAppendBytes: chance.pick([500, 512 * 1024]),
    snapshotTailEntries: chance.pick([0, 3, 30]),
  };
  return {
    ...drawn,
    nodes: drawn.nodes.map((node) => {
      const { rank, standing } = node.config;
      return { ...node, config: raftConfig({ ...pipeline, rank, standing }) };
    }),
    faultEveryMs: chance.pick([
      { min: 200, max: 2_000 },
      { min: 1_000, max: 5_000 },
    ]),
    faultPhaseMs: pace.phaseMs,
    recoveryMs: 120_000,
    // Members that are silent for ten seconds lose their tasks.
    longestFaultMs: chance.pick([2_000, 5_000, 15_000]),
    bearsDamage: drawn.bearsDamage && !movesVoters,
    requestTimeoutMs: 10_000,
    snapshotEveryEntries: chance.pick([10, 40, 200, Number.POSITIVE_INFINITY]),
    changeEveryMs: drawn.changeEveryMs && { min: 200, max: chance.pick([2_000, 6_000]) },
    leaseReadShare: 0,
    instances: {
      leaseMs: chance.pick([500, 2_000, 10_000]),
      verifyEveryMs: chance.pick([0, 2_000, 10_000]),
      snapshotEveryMs: chance.happens(0.3) ? undefined : chance.pick([100, 1_000]),
      movesVoters,
      users: chance.integer(1, 4),
      userPauseMs: { min: 1, max: pace.pauseMs },
      clockJumpEveryMs: chance.happens(0.3) ? 4_000 : undefined,
      hosts: chance.pick([0, 0, 0, 2, 3]),
      hasMerges: chance.stream('merges').happens(0.3),
      outages: outagesOf(chance.stream('outages'), pace.phaseMs),
    },
  };
}

/** The first is one of the model API, because the other kinds delay only tasks in worktrees. */
function outagesOf(chance: Chance, phaseMs: Millis): readonly PlannedOutage[] {
  const outages = chance.happens(0.4) ? drawOutages(chance, { latestStart: phaseMs, maxMs: phaseMs }) : [];
  return outages.map((outage, at) => (at === 0 ? { ...outage, kind: 'model' } : outage));
}
