import { describe, expect, test } from 'vitest';
import { SEED } from '../../../support/seed.ts';
import type { SimulationReport } from '../simulation.ts';
import { simulateQueue } from './simulation.ts';

const SEEDS_PER_PART = 20;
/** The fixed ones find every planted bug. */
const FIRST_SEEDS = [1, 21, 41, 71, SEED + 90];

function describeFailure({ seed, failure }: SimulationReport): string {
  if (failure === undefined) return `seed ${seed}: all properties hold`;
  return `seed ${seed}: ${failure.message}\n${failure.tail.join('\n')}\nnpm run test:sim -- --queue --seed ${seed} --trace`;
}

/** Each of these must have occurred, or a green run would prove nothing. */
const REQUIRED_EVENTS = [
  'batch merged',
  'restacked',
  'flaky',
  'base fixed by several tasks',
  'rejected VERIFY_FAILED',
  'rejected MERGE_CONFLICT',
  'rejected BASE_FAILING',
  'rejected TESTS_LOST',
  'decide-merge STALE_FENCE',
  'decide-merge WRONG_STATE',
  'expire-queue ok',
  'cancel ok',
  'cancel WRONG_STATE',
  'cancel-run ok',
  'comment ok',
  'revise ok',
  'retry ok',
  'reserve ok',
  'foreign commit',
  'kill',
  'stop',
  'pause',
  'partition',
  'outage',
  'election',
  'response lost',
  'snapshot installed',
];

describe('the merge queue under random faults', () => {
  const seen = new Set<string>();

  test.each(FIRST_SEEDS)('keeps every property from seed %i on', async (first) => {
    for (let seed = first; seed < first + SEEDS_PER_PART; seed++) {
      const report = await simulateQueue({ seed });
      expect(report.failure, describeFailure(report)).toBeUndefined();
      for (const name of report.counts.keys()) seen.add(name);
    }
  });

  test('every kind of event has occurred', () => {
    expect(REQUIRED_EVENTS.filter((name) => !seen.has(name))).toEqual([]);
  });

  test('a seed repeats its run', async () => {
    const run = () => simulateQueue({ seed: 3, plan: { faultRate: 0.05 } });
    expect(await run()).toEqual(await run());
  });
});
