import { expect, test } from 'vitest';
import { SEED } from '../../../support/seed.ts';
import { MAIN_VERIFY } from './plan.ts';
import { simulateQueue } from './simulation.ts';

const SEEDS = 20;

const REQUIRED_EVENTS = ['second pass done', 'second pass not-done', 'worktree lost', 'interrupted before recordPass'];

const tasks = [{}, { weakens: true } as const, { breaks: 'test' }, { file: 'a.ts' }, { file: 'a.ts' }, {}].map(
  (effect, at) => ({
    ...{ id: `t${at}`, verify: MAIN_VERIFY, dependsOn: [], isStubborn: false, isLate: false, hasSecondPass: true },
    effect,
    hasReviewer: at < 4,
    asks: at === 0,
  }),
);

test('no fault repeats a finished pass, or lets work land that has had neither a pass nor its review', async () => {
  const faults = { faultRate: 0.08, faultsUntil: 60_000, recordLossRate: 0.02 };
  const plan = { ...faults, tasks, failing: [], capacities: [2, 2], hasChecks: true, hasRepairTurns: true } as const;
  const seen = new Set<string>();
  for (let seed = SEED; seed < SEED + SEEDS; seed++) {
    const { counts, failure } = await simulateQueue({ seed, plan });
    expect(failure, `seed ${seed}: ${failure?.message}\n${failure?.tail.join('\n')}`).toBeUndefined();
    for (const name of counts.keys()) seen.add(name);
  }
  expect(REQUIRED_EVENTS.filter((name) => !seen.has(name))).toEqual([]);
});
