import { describe, test } from 'vitest';
import { killCoordinatorWhileSubmitting, killEverythingWhileSubmitting } from '../../support/process/submissions.ts';
import { sample } from '../../support/seed.ts';

const ROUNDS = Array.from({ length: 4 }, (_, at) => ({ round: at + 1 }));

describe('no acknowledged submission is lost', () => {
  test.each(sample(ROUNDS, 4))('after the coordinator was killed, round $round', async () => {
    await killCoordinatorWhileSubmitting();
  });

  test.each(sample(ROUNDS, 4))('after all processes were killed, round $round', async () => {
    await killEverythingWhileSubmitting();
  });
});
