import { expect, test } from 'vitest';
import { parseTaskFile } from '#definitions/task-file/task-file.ts';
import { ignoredEdits, notifyTargetIn, workerOptionsIn } from '#runs/prepare/file-options.ts';

const fileWith = (keys: string) => parseTaskFile('t.yaml', `${keys}\ntasks: [{id: a, run: x}]`);

test('a list of workers replaces `agents`', () => {
  const file = fileWith('agents: 5\nbudgetUsd: 1.5\nmodel: opus');
  expect(workerOptionsIn(file, {})).toEqual({ agents: 5, budgetUsd: 1_500_000, model: 'opus' });
  expect(workerOptionsIn(file, { worker: ['codex'] })).toEqual({ budgetUsd: 1_500_000, model: 'opus' });
});

test('`notify` reads a variable, and never prints its value', () => {
  const warnings: string[] = [];
  const targetWith = (value?: string) =>
    notifyTargetIn(fileWith('notify: $HOOK'), { environment: { HOOK: value }, warn: (text) => warnings.push(text) });
  expect(targetWith('https://example.com/hook')).toBe('https://example.com/hook');
  expect(() => targetWith('secret')).toThrow(/^`notify`: HOOK must be (?!.*secret)/);
  expect(targetWith()).toBeUndefined();
  expect(warnings).toEqual(['`notify` has no effect, because HOOK is not set']);
});

test('an edit of the budget is reported with the flag that changes it', () => {
  expect(ignoredEdits({ agents: 2, budgetUsd: 1_000_000 }, fileWith('agents: 2\nbudgetUsd: 9'))).toEqual([
    'ignoring the change of `budgetUsd` in the task file; resume with --budget-usd',
  ]);
});

test('an edit of `executor` is reported, unless the run uses that executor', () => {
  const warningsWith = (executor: 'claude-code' | 'codex') =>
    ignoredEdits({}, fileWith('executor: codex'), { executor });
  expect(warningsWith('claude-code')).toEqual([
    'ignoring the change of `executor` in the task file; resume with --executor',
  ]);
  expect(warningsWith('codex')).toEqual([]);
});
