import { test } from 'vitest';
import { COPILOT, OPENCODE_ACP } from './acp-agents.ts';
import { expectGoalToLand } from './acp-goal.ts';

test.each([COPILOT, OPENCODE_ACP])('$command plans, codes, reviews and checks a goal', (agent) =>
  expectGoalToLand(agent, 'auto'),
);
