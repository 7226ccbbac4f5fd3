import { expect, test } from 'vitest';
import { planningMessage } from '#prompts/planner.ts';

const BRIEF = {
  request: 'Parse dates.',
  checkout: '/checkout',
  directory: undefined,
  setup: undefined,
  verify: undefined,
  verifyMs: undefined,
  checks: {},
  agentCount: 1,
  removed: [],
  isProgram: false,
  abilities: { shells: [] },
  limits: { fixed: {}, raisable: [] },
  runtimes: {},
  agents: [],
  mayAsk: false,
};

test.each(['criteria', 'coveredBy', 'assumptions', 'tasks', 'acceptance', 'dependsOn', 'files'])(
  'the planner is told that %s is a list',
  (field) => {
    expect(planningMessage(BRIEF)).toContain(`"${field}": a list`);
  },
);

test('without second passes, the testers search, so a smaller goal gets areas', () => {
  expect(planningMessage(BRIEF)).toContain('many separate fixes');
  expect(planningMessage({ ...BRIEF, checks: { secondPass: true } })).toContain(
    'thousands of new lines from one task.',
  );
});
