import { describe } from 'vitest';
import { SEED } from '../../../support/seed.ts';
import { testQueueSeeds } from './seeds.ts';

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
  'decide-merge WRONG_STATE',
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
  ...['prepare', 'runAgent', 'recordRound', 'commit', 'inspect', 'clear'].map((step) => `interrupted before ${step}`),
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
