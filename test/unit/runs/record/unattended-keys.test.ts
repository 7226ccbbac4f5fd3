import { expect, test } from 'vitest';
import { levelOf } from '#consensus/tasks/commands/level.ts';
import { withSupportedReview } from '#runs/delegate/delegated-plan.ts';
import { checkUnattendedKeys, supportedGoal } from '#runs/record/unattended-keys.ts';
import type { Swarm } from '#swarm/port.ts';

/** Answers with these levels in turn, and then stays at the last. */
const logAt = (...levels: number[]) =>
  ({ query: async () => ({ level: levels.length > 1 ? levels.shift() : levels[0] }) }) as unknown as Swarm;

test.each([
  ['stall', { stallMs: 0 }],
  ['hardBudget', { hardBudget: true }],
  ['review: {when: findings}', { review: { when: 'findings' } }],
] as const)('`%s` is rejected by name unless the log reaches level 7', async (key, given) => {
  await expect(checkUnattendedKeys(logAt(6), [undefined, given], 0)).rejects.toThrow(`\`${key}\` requires log level 7`);
  await expect(checkUnattendedKeys(logAt(6, 7), [given])).resolves.toBeUndefined();
});

test('`agent` is rejected by name unless the log reaches level 8', async () => {
  const given = [{ stallMs: 0 }, { agentName: 'migrations' }];
  await expect(checkUnattendedKeys(logAt(7), given, 0)).rejects.toThrow('`agent` requires log level 8');
  await expect(checkUnattendedKeys(logAt(7, 8), given)).resolves.toBeUndefined();
});

const ACP = { executor: 'acp: agent' };

test.each([
  { why: 'reviewer', keys: { review: ACP }, command: { kind: 'submit', tasks: [{ worktree: { review: ACP } }] } },
  { why: 'tester', keys: { tester: ACP }, command: { kind: 'revise', task: { role: ACP } } },
  {
    why: 'planner',
    keys: { planner: ACP },
    command: { kind: 'start-run', plan: { goal: { criteria: [], planner: ACP } } },
  },
])('no member of an earlier release gets an `acp:` $why', async ({ command, keys }) => {
  await expect(checkUnattendedKeys(logAt(8), [keys], 0)).rejects.toThrow(
    '`executor: acp: COMMAND` requires log level 9',
  );
  expect(levelOf(command as never)).toBe(9);
});

test('`coveredBy` is left out with a warning unless the log reaches level 9', async () => {
  const goal = { criteria: [{ id: 'c', text: 'It works.', coveredBy: ['a'] }], assumptions: [] };
  const warnings: string[] = [];
  const warn = (text: string) => warnings.push(text);
  expect(await supportedGoal(logAt(8, 9), goal, { warn })).toEqual(goal);
  expect((await supportedGoal(logAt(8), goal, { waitMs: 0, warn })).criteria).toEqual([{ id: 'c', text: 'It works.' }]);
  expect(warnings).toEqual([expect.stringContaining('`coveredBy` requires log level 9')]);
});

test('`area` is left out with a warning unless the log reaches level 10', async () => {
  const criterion = { id: 'c', text: 'It works.', coveredBy: ['a'] };
  const goal = { criteria: [{ ...criterion, area: 'cli' }], assumptions: [] };
  const warnings: string[] = [];
  const warn = (text: string) => warnings.push(text);
  expect(levelOf({ kind: 'start-run', plan: { goal } } as never)).toBe(10);
  expect(await supportedGoal(logAt(9, 10), goal, { warn })).toEqual(goal);
  expect((await supportedGoal(logAt(9), goal, { waitMs: 0, warn })).criteria).toEqual([criterion]);
  expect(warnings).toEqual([expect.stringContaining('one tester checks all criteria')]);
});

test('level 6 accepts a reviewer for every task', async () => {
  await expect(checkUnattendedKeys(logAt(6), [{ review: {} }])).resolves.toBeUndefined();
});

test('a run from the packaged skill starts at level 6, with a warning', { timeout: 30_000 }, async () => {
  const plan = { file: 'tasks.yaml', reviewWhen: 'findings' } as const;
  const warnings: string[] = [];
  const planAt = (level: number) => withSupportedReview(plan, logAt(level), (text) => warnings.push(text));
  expect([await planAt(7), await planAt(6)]).toEqual([plan, { file: 'tasks.yaml' }]);
  expect(warnings).toEqual([expect.stringContaining('ignoring `reviewWhen`')]);
});
