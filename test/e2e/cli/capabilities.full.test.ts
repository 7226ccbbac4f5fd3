import { test } from 'vitest';
import { expectRoutingByCapability } from '../../support/agents/mixed-agents.ts';
import { AGENTS_WITH_HOOKS } from '../../support/agents/with-hooks.ts';

test('different agents form one swarm, and each gets the task that requires its capabilities', async () => {
  await expectRoutingByCapability(AGENTS_WITH_HOOKS);
});
