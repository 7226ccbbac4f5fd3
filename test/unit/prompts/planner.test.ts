import { expect, test } from 'vitest';
import { planningMessage } from '#prompts/planner.ts';

const MESSAGE = planningMessage({
  request: 'Parse dates.',
  checkout: '/checkout',
  directory: undefined,
  setup: undefined,
  verify: undefined,
  verifyMs: undefined,
  agentCount: 1,
  removed: [],
  isProgram: false,
  abilities: { shells: [] },
  limits: { fixed: {}, raisable: [] },
  runtimes: {},
  agents: [],
  mayAsk: false,
});

test.each(['criteria', 'coveredBy', 'assumptions', 'tasks', 'acceptance', 'dependsOn', 'files'])(
  'the planner is told that %s is a list',
  (field) => {
    expect(MESSAGE).toContain(`"${field}": a list`);
  },
);
