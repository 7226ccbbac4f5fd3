import { expect, test } from 'vitest';
import { taskDefaults } from '#definitions/task-file/fields.ts';
import { parseTaskFile } from '#definitions/task-file/task-file.ts';
import type { PlanOptions } from '#runs/prepare/plan.ts';
import { checkNoWorktrees } from '#runs/submit/worktree-plan.ts';
import { checkOptions, planOptionsOf } from '#surfaces/api/run-options.ts';
import type { RunPlanOptions } from '#surfaces/api/run-port.ts';

function read(options: RunPlanOptions): PlanOptions {
  checkOptions('runPlan', options);
  return planOptionsOf(options, '/');
}

test('directory and maxFileSize replace those of the plan, but not those of a task', () => {
  const tasks = [
    { id: 'a', run: 'x' },
    { id: 'b', run: 'x', directory: 'docs', maxFileSize: 7 },
  ];
  const plan = JSON.stringify({ workspace: 'worktree', directory: 'api', maxFileSize: 5, tasks });
  const given = taskDefaults(read({ directory: './web/', maxFileSize: '2KiB' }));
  expect(parseTaskFile('plan', plan, { given }).origin.tasks.map(({ steps }) => steps)).toEqual([
    { directory: 'web', maxFileBytes: 2_048 },
    { directory: 'docs', maxFileBytes: 7 },
  ]);
});

test.each([
  { why: 'a directory outside the repository', options: { directory: '../web' }, message: 'invalid directory' },
  { why: 'a size of 0', options: { maxFileSize: 0 }, message: '`maxFileSize` must be bytes' },
  { why: 'a size without worktrees', options: { maxFileSize: 9 }, message: '`maxFileSize` applies only to tasks' },
])('$why is rejected', ({ message, options }) => {
  expect(() => checkNoWorktrees(read(options))).toThrow(message);
});
