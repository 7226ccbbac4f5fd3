import { expect, test } from 'vitest';
import { SEED } from '../../../support/seed.ts';
import { expectProperties } from '../expect-properties.ts';
import type { SimulationOptions } from '../simulation.ts';

/** Separate tests, so that none comes near the timeout on a busy machine. */
const PARTS = 10;

/**
 * Declares tests that simulate `count` seeds from `SEED` on; `count` is a multiple of ten. Each of `requiredEvents` must
 * occur in one of them, or a green run would prove nothing.
 */
export function testRandomSeeds(
  count: number,
  requiredEvents: readonly string[],
  options: Omit<SimulationOptions, 'seed'> = {},
): void {
  const occurred = new Set<string>();
  const firstSeeds = Array.from({ length: PARTS }, (_, part) => SEED + (part * count) / PARTS);

  test.each(firstSeeds)('every property holds from seed %i on', async (first) => {
    for (let seed = first; seed < first + count / PARTS; seed++) {
      const { counts } = await expectProperties({ ...options, seed });
      for (const [name, occurrences] of counts) if (occurrences > 0) occurred.add(name);
    }
  });

  test('every kind of fault and event has occurred', () => {
    expect(requiredEvents.filter((name) => !occurred.has(name))).toEqual([]);
  });
}
