import { test } from 'vitest';
import { expectProgress, historyOf } from '../../../support/forge/team-history.ts';
import { SEED } from '../../../support/seed.ts';

/** The gate has the two before these. */
const SEEDS = Array.from({ length: 30 }, (_, at) => SEED + 2 + at);

test.each(SEEDS)('following makes progress in the history of seed %i', async (seed) => {
  await expectProgress(historyOf(seed));
});

test('a repair that breaks the verify of another task is not pushed, and later comments are addressed', async () => {
  await expectProgress([
    ['idle', 'a person asks for what is invalid'],
    ['after reply', 'a person asks for a change'],
  ]);
});

test('a check that its last round has fixed gets its rerun', async () => {
  await expectProgress([
    ['idle', 'the base breaks the merge'],
    ['idle', 'the base fails'],
    ['idle', 'a job is flaky'],
    ['agent', 'a person asks for a change'],
  ]);
});
