import { describe, expect, test } from 'vitest';
import { SEED } from '../../../support/seed.ts';
import { OUTAGE_KINDS } from '../outages.ts';
import { type Effect, MAIN_VERIFY, OUTAGE_LIMIT_MS, type PlannedTask } from './plan.ts';
import { testQueueSeeds } from './seeds.ts';
import { simulateQueue } from './simulation.ts';

/** The fixed ones find every planted bug. */
const FIRST_SEEDS = [1, SEED + 20];

const REQUIRED_EVENTS = [
  ...OUTAGE_KINDS.map((kind) => `${kind} outage in attempt`),
  ...OUTAGE_KINDS.filter((kind) => kind !== 'model').map((kind) => `${kind} outage in queue`),
  'reason seen',
  'limit reached',
  'kill',
  'partition',
];

function tasksWith(effect: Effect, length: number): readonly PlannedTask[] {
  const task = { effect, verify: MAIN_VERIFY, dependsOn: [], isStubborn: false, isLate: false };
  return Array.from({ length }, (_, at) => ({ ...task, id: `t${at}` }));
}

describe('an outage beyond the limit stops the run', () => {
  const until = 2 * OUTAGE_LIMIT_MS;

  test.each([
    {
      why: 'work waits for the repair of a conflict',
      seeds: 3,
      plan: { faultRate: 0, tasks: tasksWith({ file: 'a.ts' }, 6), outages: [{ kind: 'model', from: 5_000, until }] },
      events: ['limit reached', 'feedback repeated'],
    },
    {
      why: 'responses are lost, and the coordinator and the holder change',
      seeds: 10,
      plan: { faultRate: 0.03, tasks: tasksWith({}, 2), outages: [{ kind: 'registry', from: 700, until }] },
      events: ['limit after a new coordinator', 'limit after a new holder'],
    },
  ] as const)('although $why', async ({ events, plan, seeds }) => {
    const swarm = { hasRun: true, failing: [], capacities: [1, 1], faultsUntil: until };
    const seen: string[] = [];
    for (let seed = 1; seed <= seeds; seed++) {
      const { counts, failure } = await simulateQueue({ seed, hasOutages: true, plan: { ...swarm, ...plan } });
      expect(failure?.message, `seed ${seed}`).toBeUndefined();
      seen.push(...counts.keys());
    }
    expect(events.filter((name) => !seen.includes(name))).toEqual([]);
  });
});

describe('a run under outages of random kind, time and length', () => {
  testQueueSeeds(FIRST_SEEDS, REQUIRED_EVENTS, { hasOutages: true });
});
