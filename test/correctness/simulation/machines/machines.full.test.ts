import { expect, test } from 'vitest';
import { SEED } from '../../../support/seed.ts';
import { Chance } from '../../../support/simulation/chance.ts';
import { planOf } from './plan.ts';
import { simulateMachines } from './simulation.ts';

const SEEDS_PER_PART = 10;
const EVENTS = [
  ...['broken agent', 'failing agent', 'usage limit', 'expired login', 'broken verify', 'dead host'],
  ...['declined', 'stands aside', 'take-run ok'],
];

const seen = new Set<string>();

test.each([0, 1, 2])('while one worker is healthy, the run finishes with no decision: part %i', async (part) => {
  const first = SEED + part * SEEDS_PER_PART;
  for (let seed = first; seed < first + SEEDS_PER_PART; seed++) {
    const { counts, failure } = await simulateMachines({ seed });
    const command = `npm run suite sim -- --machines --seed ${seed} --trace`;
    expect(failure, `seed ${seed}: ${failure?.message}\n${failure?.tail.join('\n')}\n${command}`).toBeUndefined();
    for (const name of counts.keys()) seen.add(name);
  }
});

test('every kind of event has occurred', () => {
  expect(EVENTS.filter((name) => !seen.has(name))).toEqual([]);
});

test('a tester that has failed leaves the machine on which the head has passed', async () => {
  // With this plan, the tester meets a failing agent on that machine in about every second seed.
  const plan = planOf(new Chance(770082).stream('plan'));
  for (let seed = 1; seed <= 5; seed++) expect((await simulateMachines({ seed, plan })).failure).toBeUndefined();
});

test('a second stand-in finishes the run after the first has died too', async () => {
  const { counts, failure } = await simulateMachines({ seed: 92 });
  expect([failure, counts.get('second stand-in')]).toEqual([undefined, 1]);
});
