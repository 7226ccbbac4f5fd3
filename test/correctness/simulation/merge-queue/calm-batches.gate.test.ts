import { expect, test } from 'vitest';
import { SEED } from '../../../support/seed.ts';
import { Chance } from '../../../support/simulation/chance.ts';
import { calmPlan, planOf } from './plan.ts';
import { simulateQueue } from './simulation.ts';

const SEEDS = 30;

test('batches that pass cost no more runs than a serial queue, and hide no lost test', async () => {
  const seen = new Set<string>();
  for (let seed = SEED; seed < SEED + SEEDS; seed++) {
    const chance = new Chance(seed);
    const plan = calmPlan(planOf(chance.stream('plan')), chance.stream('calm'));
    const { counts, failure } = await simulateQueue({ seed, plan });
    expect(failure, `seed ${seed}`).toBeUndefined();
    for (const name of counts.keys()) seen.add(name);
  }
  expect([...seen]).toEqual(expect.arrayContaining(['batch merged', 'suite tried', 'rejected TESTS_LOST']));
});
