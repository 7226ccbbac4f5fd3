import { test } from 'vitest';
import { runMany } from './many-agents.ts';

test('of fifty instances a few vote, the others are learners, and all of them work', async () => {
  await runMany(50);
});
