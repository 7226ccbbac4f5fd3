import { expect, test } from 'vitest';
import { SEED } from '../../../support/seed.ts';
import { simulateQueue } from './simulation.ts';

const SEEDS = 15;

test.each([
  { why: 'faults', options: {}, plan: {} },
  { why: 'one agent', options: {}, plan: { capacities: [1] } },
  { why: 'outages', options: { hasOutages: true }, plan: {} },
])('agents are released for checks, and batches wait for those, with $why', async ({ options, plan }) => {
  let waits = 0;
  for (let seed = SEED; seed < SEED + SEEDS; seed++) {
    const { counts, failure } = await simulateQueue({
      ...options,
      seed,
      plan: { ...plan, hasChecks: true, hasRepairTurns: true },
    });
    expect(failure, `seed ${seed}`).toBeUndefined();
    waits += counts.get('agent awaited') ?? 0;
  }
  expect(waits).toBeGreaterThan(0);
});
