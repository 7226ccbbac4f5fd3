import { expect, test } from 'vitest';
import { simulate } from '../simulation/simulation.ts';

/** Ten times as many as the mutants in question took. */
const SEEDS = 60;

// Run by `mutants.test.ts`, always with the same seeds.
test('every property holds', async () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { failure } = await simulate({ seed });
    expect(failure?.message, `${seed} seeds`).toBeUndefined();
  }
});
