import { expect, test } from 'vitest';
import { inWorktrees, parseTaskFile } from '#definitions/task-file/task-file.ts';

const plan = (size: string, workspace = 'worktree'): string =>
  `workspace: ${workspace}\nmaxFileSize: 2MiB\ntasks:\n  - {id: a, run: x}\n  - {id: b, run: x, maxFileSize: ${size}}\n`;

test.each([
  ['2048', 2048],
  ['1.5 MB', 1_500_000],
  ['"40mib"', 40 * 2 ** 20],
])('maxFileSize %s of a task replaces that of the file', (size, bytes) => {
  const { tasks } = inWorktrees(parseTaskFile('plan.yaml', plan(size)), { run: 'r', base: 'a'.repeat(40) });
  expect(tasks.map(({ worktree }) => worktree?.maxFileBytes)).toEqual([2 * 2 ** 20, bytes]);
});

test.each(['0', '-1', '10M', 'large', '[1]', '999999999999GiB'])('maxFileSize %s is rejected', (size) => {
  expect(() => parseTaskFile('plan.yaml', plan(size))).toThrow('`maxFileSize` must be bytes');
});

test('maxFileSize requires worktrees', () => {
  expect(() => parseTaskFile('plan.yaml', plan('1', 'shared'))).toThrow('`maxFileSize` applies only');
});
