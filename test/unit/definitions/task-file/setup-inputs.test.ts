import { expect, test } from 'vitest';
import { inWorktrees, parseTaskFile } from '#definitions/task-file/task-file.ts';
import { levelOf } from '#domain/commands/level.ts';

function tasksOf(inputs: string, keys = '') {
  const text = `workspace: worktree\nsetup: make\nsetupInputs: ${inputs}\ntasks: [{id: a, run: x, ${keys}}]`;
  return inWorktrees(parseTaskFile('plan.yaml', text), { run: 'r', base: 'a'.repeat(40) }).tasks;
}

test.each([
  ['[./a, b/]', 'setup: make', ['a', 'b/**']],
  ['[a]', 'setup: make all', undefined],
  ['[a]', 'directory: web', undefined],
  ['[a]', 'setup: make all, setupInputs: [b]', ['b']],
  ['false', 'setup: npm ci', false],
])('under setupInputs %s, a task with {%s} has %j', (inputs, keys, expected) => {
  expect(tasksOf(inputs, keys)[0]?.worktree?.setupInputs).toEqual(expected);
});

test.each(['[]', 'true', 'a', '[../a]', '[/a]', '["!a"]', '["{a,b}"]'])('setupInputs %s is rejected', (inputs) => {
  expect(() => tasksOf(inputs)).toThrow(/plan.yaml:3:\d+: .*`setupInputs`/);
});

test.each(['[a]', 'false'])('setupInputs %s requires level 7', (inputs) => {
  const tasks = tasksOf(inputs);
  expect(levelOf({ kind: 'submit', key: 'k', tasks })).toBe(7);
});
