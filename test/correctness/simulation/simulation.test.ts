import { describe, expect, test } from 'vitest';
import { SEED } from '../../support/seed.ts';
import { expectProperties } from './expect-properties.ts';
import { simulate } from './simulation.ts';

/** `npm run suite seeds` simulates many more. */
const SEEDS = 10;

describe('the node under random faults and membership changes', () => {
  test('every property holds for a few seeds', async () => {
    for (let seed = SEED; seed < SEED + SEEDS; seed++) await expectProperties({ seed });
  });

  test.each([3, 142, 2026])('seed %i produces the same trace twice', async (seed) => {
    const [first, second] = [await simulate({ seed }), await simulate({ seed })];
    expect(second.eventHash).toBe(first.eventHash);
    expect(second.events).toBe(first.events);
  });

  test('the trace does not depend on whether frames are encoded', async () => {
    const [wire, objects] = [await simulate({ seed: 7 }), await simulate({ seed: 7, encoding: 'objects' })];
    expect(objects.eventHash).toBe(wire.eventHash);
  });

  test('different seeds produce different traces', async () => {
    const hashes = await Promise.all([11, 12, 13, 14].map(async (seed) => (await simulate({ seed })).eventHash));
    expect(new Set(hashes).size).toBe(4);
  });
});
