import { expect, test } from 'vitest';
import { SEED } from '../../../support/seed.ts';
import { MAIN_VERIFY } from './plan.ts';
import { simulateQueue } from './simulation.ts';

const SEEDS = 12;

const REQUIRED_EVENTS = [
  'message after approval',
  'worktree lost',
  ...['runSetup', 'runAgent', 'recordRound', 'commit', 'inspect', 'prepareSubmission', 'beginRevision'].map(
    (step) => `record lost before ${step}`,
  ),
];

/** Every task needs an approval. */
const tasks = Array.from({ length: 6 }, (_, at) => ({
  ...{ id: `t${at}`, verify: MAIN_VERIFY, dependsOn: [], isStubborn: false, isLate: false },
  effect: { weakens: true } as const,
  hasReviewer: at === 0,
  asks: at === 1,
}));

test("the user's last word counts when records and machines are lost", async () => {
  const faults = { faultRate: 0.08, faultsUntil: 60_000, recordLossRate: 0.05 };
  const plan = { ...faults, tasks, failing: [], capacities: [2, 2], hasChecks: true, hasRepairTurns: true } as const;
  const seen = new Set<string>();
  const missing = () => REQUIRED_EVENTS.filter((name) => !seen.has(name));
  // A rare event may need further seeds.
  for (let seed = SEED; seed < SEED + (missing().length > 0 ? 5 : 1) * SEEDS; seed++) {
    const { counts, failure } = await simulateQueue({ seed, plan });
    expect(failure, `seed ${seed}: ${failure?.message}\n${failure?.tail.join('\n')}`).toBeUndefined();
    for (const name of counts.keys()) seen.add(name);
  }
  expect(missing()).toEqual([]);
});
