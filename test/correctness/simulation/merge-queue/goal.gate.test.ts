import { expect, test } from 'vitest';
import { SEED } from '../../../support/seed.ts';
import { simulateQueue } from './simulation.ts';

const SEEDS_PER_PART = 10;
const EVENTS = [
  'landed met',
  'landed accepted',
  'not landed',
  'last round',
  'task replanned',
  'review resolved',
  'review inherited',
  'role lost',
  'early tester on unmerged work',
  'further round of areas',
  'host replaced',
  'landed beside open items',
  'answer landed',
];

const seen = new Set<string>();

test.each([0, 1, 2])(
  'despite faults, a run ends, and lands only a goal that is met or accepted: part %i',
  async (part) => {
    const first = SEED + part * SEEDS_PER_PART;
    for (let seed = first; seed < first + SEEDS_PER_PART; seed++) {
      const plan = { hasRun: true, hasRepairTurns: true, unmetCriteria: seed % 6, faultsUntil: 150_000 } as const;
      const { counts, failure } = await simulateQueue({ seed, plan: { ...plan, areas: part + 1 } });
      expect(failure, `seed ${seed}: ${failure?.message}\n${failure?.tail.join('\n')}`).toBeUndefined();
      for (const name of counts.keys()) seen.add(name);
    }
  },
);

test("despite faults, a reviewer's last request goes to the planner once, and no work escapes it", async () => {
  const task = {
    verify: undefined,
    dependsOn: [],
    effect: { weakens: true },
    isStubborn: false,
    isLate: false,
  } as const;
  const tasks = Array.from({ length: 6 }, (_, at) => ({ ...task, id: `t${at}` }));
  const plan = { tasks, hasRun: true, hasChecks: true, hasStrictReviewer: true, unmetCriteria: 0 } as const;
  for (let seed = SEED; seed < SEED + SEEDS_PER_PART / 2; seed++) {
    const { counts, failure } = await simulateQueue({ seed, plan: { ...plan, faultsUntil: 150_000 } });
    expect(failure, `seed ${seed}: ${failure?.message}\n${failure?.tail.join('\n')}`).toBeUndefined();
    for (const name of counts.keys()) seen.add(name);
  }
});

test('despite faults, open items keep nothing from landing, and an answer lands only with a verdict', async () => {
  // Most users answer before the run lands.
  const seeds = () => (seen.has('landed beside open items') ? 1 : 5) * SEEDS_PER_PART;
  for (let seed = SEED; seed < SEED + seeds(); seed++) {
    const plan = { hasRun: true, hasItems: true, unmetCriteria: seed % 3, areas: 1 + (seed % 2), faultsUntil: 150_000 };
    const { counts, failure } = await simulateQueue({ seed, plan });
    expect(failure, `seed ${seed}: ${failure?.message}\n${failure?.tail.join('\n')}`).toBeUndefined();
    for (const name of counts.keys()) seen.add(name);
  }
});

test('every kind of event has occurred', () => {
  expect(EVENTS.filter((name) => !seen.has(name))).toEqual([]);
});
