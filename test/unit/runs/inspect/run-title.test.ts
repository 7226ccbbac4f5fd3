import { expect, test } from 'vitest';
import type { TaskSpec } from '#domain/commands/command.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { runTitleOf } from '#runs/inspect/run-title.ts';

test.each<{ titles: string[]; spec: object; expected: string | null | undefined }>([
  { titles: ['Revert "Add "x""'], spec: { worktree: { reverts: 'c' } }, expected: 'Revert: Add "x"' },
  { titles: ['Also parse times', 'Added later'], spec: { continues: 'a' }, expected: 'Follow-up: Also parse times' },
  { titles: ['Revert "by hand"'], spec: { worktree: {} }, expected: null },
  { titles: [], spec: {}, expected: undefined },
])('a run with the tasks $titles has the title $expected', async ({ expected, spec, titles }) => {
  const tasks = titles.map((title) => ({ id: 'run/a', title }) as TaskJson);
  expect(await runTitleOf({ tasks: async () => tasks, spec: async () => spec as TaskSpec })).toBe(expected);
});
