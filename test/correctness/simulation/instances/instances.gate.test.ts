import { describe, expect, test } from 'vitest';
import { SEED } from '../../../support/seed.ts';
import { expectProperties } from '../expect-properties.ts';
import type { Plan } from '../plan.ts';
import { simulate } from '../simulation.ts';

/** `npm run suite seeds` simulates many more. */
const SEEDS = 2;

describe('whole instances under random faults', () => {
  test('every property holds for a few seeds', async () => {
    for (let seed = SEED; seed < SEED + SEEDS; seed++) await expectProperties({ seed, instances: true });
  });

  test.each([5, 8])('seed %i repeats its run', async (seed) => {
    const [first, second] = [await simulate({ seed, instances: true }), await simulate({ seed, instances: true })];
    expect(second.eventHash).toBe(first.eventHash);
    expect(second.events).toBe(first.events);
  });
});

/** Seeds that find a bug when its fix is taken back. */
describe('seeds that found a bug', () => {
  test.each([
    { seed: 100_025, why: 'an instance that got the level of the log from a snapshot did not publish its URL' },
  ])('$seed: $why', async ({ seed }) => {
    // They were found without runs, merges and outages, which give a seed another history.
    const adjust = (plan: Plan): Plan => ({
      ...plan,
      instances: plan.instances && { ...plan.instances, hosts: 0, hasMerges: false, outages: [] },
    });
    await expectProperties({ seed, instances: true, adjust });
  });
});
