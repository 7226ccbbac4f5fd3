import { expect, test } from 'vitest';
import { SEED } from '../../../support/seed.ts';
import { expectBacklogSeed } from './seeds.ts';
import { simulateBacklog } from './simulation.ts';

const PARTS = 12;
const SEEDS_PER_PART = 10;

/** Each must occur, or a green run would prove nothing. */
const EVENTS = [
  ...['first landing of a part', 'further landing of a part', 'further landing at the end', 'rests as needs-review'],
  ...['unmet item taken out', 'blocked item taken out', 'item goes with another', 'item left out', 'docs unmet'],
  ...['clean revert', 'revert conflicts', 'removal from a shared commit', 'held by a removal'],
  ...['planner for criteria', 'planner for task', 'planner for defects', 'repair waits', 'repair abandoned'],
  ...['approve task', 'retry task', 'answer task', 'drop task', 'resume', 'revert', 'revert of landed work'],
  ...['follow-up after a removal', 'commit between two landings', 'restacked', 'landing task'],
  ...['crash before advance', 'crash before record', 'crash between two landings', 'interrupt', 'kill', 'tester fails'],
  ...['budget raised', 'held by the budget'],
];

const seen = new Set<string>();

test.each(Array.from({ length: PARTS }, (_, part) => SEED + 100 + part * SEEDS_PER_PART))(
  'keeps every property from seed %i on',
  async (first) => {
    for (let seed = first; seed < first + SEEDS_PER_PART; seed++)
      for (const event of await expectBacklogSeed(seed)) seen.add(event);
  },
);

test('every kind of event has occurred', () => {
  expect(EVENTS.filter((name) => !seen.has(name))).toEqual([]);
});

test('a seed repeats its run', async () => {
  expect(await simulateBacklog({ seed: 3 })).toEqual(await simulateBacklog({ seed: 3 }));
});
