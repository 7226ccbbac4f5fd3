import { expect, test } from 'vitest';
import { levelOf } from '#domain/commands/level.ts';

const ACP = { executor: 'acp: agent' };
const start = (goal: object) => ({ kind: 'start-run', plan: { goal: { criteria: [], ...goal } } });

test.each([
  { why: 'an `acp:` reviewer', level: 9, command: { kind: 'submit', tasks: [{ worktree: { review: ACP } }] } },
  { why: 'an `acp:` tester', level: 9, command: { kind: 'revise', task: { role: ACP } } },
  { why: 'an `acp:` planner', level: 9, command: start({ planner: ACP }) },
  { why: '`coveredBy`', level: 9, command: start({ criteria: [{ coveredBy: ['a'] }] }) },
  { why: '`area`', level: 10, command: start({ criteria: [{ area: 'cli' }] }) },
  { why: 'a landing that needs setup', level: 7, command: { kind: 'land-run', result: { setup: 'npm ci' } } },
])('$why belongs to level $level', ({ command, level }) => {
  expect(levelOf(command as never)).toBe(level);
});
