import { expect, test } from 'vitest';
import { MAX_GOAL_CHARS, MAX_SPECIFICATION_CHARS } from '#base/limits/tasks.ts';
import { parseTaskFile } from '#definitions/task-file/task-file.ts';
import { levelOf } from '#domain/commands/level.ts';
import { parseCommand } from '#domain/commands/schema.ts';

test.each([
  { length: MAX_SPECIFICATION_CHARS, level: 10 },
  { length: MAX_SPECIFICATION_CHARS + 1, level: 13 },
])('a specification of $length characters belongs to level $level', ({ length, level }) => {
  const goal = { text: 'g'.repeat(MAX_GOAL_CHARS), criteria: [], assumptions: [], specification: 's'.repeat(length) };
  const plan = { settings: '{}', goal };
  expect(levelOf(parseCommand({ kind: 'start-run', key: 'k', name: 'r', taken: [], plan }))).toBe(level);
});

test('a task file whose specification would not fit a command is rejected, unless level 12 accepts it', () => {
  const parse = (length: number) =>
    parseTaskFile(
      'plan.yaml',
      JSON.stringify({ specification: '検'.repeat(length), tasks: [{ id: 'a', prompt: 'Do it.' }] }),
    );
  expect(parse(MAX_SPECIFICATION_CHARS).runGoal.specification).toHaveLength(MAX_SPECIFICATION_CHARS);
  expect(() => parse(MAX_SPECIFICATION_CHARS + 1)).toThrow('more than 800 KiB');
});
