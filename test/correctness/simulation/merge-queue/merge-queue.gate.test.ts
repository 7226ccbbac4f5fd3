import { describe, expect, test } from 'vitest';
import { SEED } from '../../../support/seed.ts';
import { testQueueSeeds } from './seeds.ts';
import { simulateQueue } from './simulation.ts';

/** The fixed ones find every planted bug. */
const FIRST_SEEDS = [1, 21, 41, 71, SEED + 90];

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
  'expire-queue ok',
  'cancel ok',
  'cancel WRONG_STATE',
  'cancel-run ok',
  'comment ok',
  'revise ok',
  'retry ok',
  'reserve ok',
  'approve ok',
  'record-review ok',
  ...['runSetup', 'runAgent', 'recordRound', 'commit', 'inspect', 'prepareSubmission'].map(
    (step) => `interrupted before ${step}`,
  ),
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
  testQueueSeeds(FIRST_SEEDS, REQUIRED_EVENTS);
});

// Random plans rarely meet this moment, so these have many merges and faults.
test('keeps every property when work leaves the queue just before its decision', async () => {
  const task = { verify: undefined, dependsOn: [], effect: {}, isStubborn: false, isLate: false };
  const tasks = Array.from({ length: 10 }, (_, at) => ({ ...task, id: `t${at}` }));
  const plan = { tasks, failing: [], batch: 1, capacities: [3], faultRate: 0.08, faultsUntil: 60_000 };
  let hasOccurred = false;
  for (let seed = 1; seed <= 200 && !hasOccurred; seed++) {
    const { counts, failure } = await simulateQueue({ seed, plan });
    expect(failure, `seed ${seed}`).toBeUndefined();
    hasOccurred = counts.has('decide-merge WRONG_STATE');
  }
  expect(hasOccurred).toBe(true);
});
