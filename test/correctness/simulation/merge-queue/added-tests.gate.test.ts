import { expect, test } from 'vitest';
import { SEED } from '../../../support/seed.ts';
import { Chance } from '../../../support/simulation/chance.ts';
import { planOf, withAddedTests } from './plan.ts';
import { simulateQueue } from './simulation.ts';

const SEEDS = 20;

test('random plans keep every property when the queue runs the earlier tests', async () => {
  let returned = 0;
  for (let seed = SEED; seed < SEED + SEEDS; seed++) {
    const chance = new Chance(seed);
    const plan = withAddedTests(planOf(chance.stream('plan')), chance.stream('added tests'));
    const { counts, failure } = await simulateQueue({ seed, plan });
    expect(failure, `seed ${seed}`).toBeUndefined();
    returned += counts.get('returned unchecked') ?? 0;
  }
  expect(returned).toBeGreaterThan(0);
});
