import { expect, test } from 'vitest';
import { warningsIn } from '#runs/import/import-history.ts';
import { TASK } from '../../../support/domain/ended-task.ts';

test.each([
  { run: 'finished', task: 'completed', warnings: ['run r has already completed a;'] },
  { run: 'needs-review', task: 'blocked', warnings: ['run r has unfinished tasks'] },
  { run: 'finished', task: 'blocked', warnings: [] },
] as const)('a $task task of a run in the state $run gives the warnings $warnings', ({ run, task, warnings }) => {
  const tasks = [{ ...TASK, id: 'r/a', runId: 'r', source: 'tasks.md#a', state: task }];
  const history = { runs: [{ id: 'r', state: run }], tasks };
  const sources = new Set(['tasks.md#a']);
  expect(warningsIn(history, sources)).toEqual(warnings.map((text) => expect.stringContaining(text)));
  expect(warningsIn(history, sources, 'r')).toEqual([]);
  expect(warningsIn(history, new Set(['tasks.md#b']))).toEqual([]);
});
