import { describe, test } from 'vitest';
import { killCoordinatorOfFanOut, pauseCoordinator } from '../../support/process/coordinator-loss.ts';
import { sample } from '../../support/seed.ts';

/** From the first executions to the last ones. */
const KILLS = Array.from({ length: 8 }, (_, at) => ({ after: 1 + at * 19 }));
const PAUSES = Array.from({ length: 2 }, (_, at) => ({ round: at + 1 }));

describe('all of two hundred tasks are completed although the coordinator is killed', () => {
  test.each(sample(KILLS, 4))('after $after executions', async ({ after }) => {
    await killCoordinatorOfFanOut(after);
  });
});

describe('all tasks are completed although the coordinator is paused until its lease expires', () => {
  test.each(sample(PAUSES, 2))('round $round', async () => {
    await pauseCoordinator();
  });
});
