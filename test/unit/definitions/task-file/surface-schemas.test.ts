import { expect, test } from 'vitest';
import * as z from 'zod';
import { keysOf, TASK_KEYS, writeKeys } from '#definitions/task-file/fields.ts';
import { readOptions, shapeOf } from '#definitions/task-file/surface-schemas.ts';

test.each([
  { why: 'turn off the sandbox of a run', surface: 'mcpRun', keys: { sandbox: 'off' } },
  { why: 'open hosts for a run', surface: 'mcpRun', keys: { sandboxHosts: ['example.com'] } },
  { why: 'open paths for a run', surface: 'mcpRun', keys: { sandboxPaths: ['~/'] } },
  { why: 'open paths for a task', surface: 'mcpTask', keys: { sandboxPaths: ['~/'] } },
  { why: 'choose the executor', surface: 'mcpRun', keys: { executor: 'exec: sh' } },
  { why: 'turn off the sandbox of a task', surface: 'mcpTask', keys: { sandbox: 'off' } },
  { why: 'open hosts for a task', surface: 'mcpTask', keys: { sandboxHosts: ['example.com'] } },
  { why: 'choose the reviewer', surface: 'mcpTask', keys: { review: { executor: 'codex' } } },
  { why: 'choose when setup is skipped', surface: 'mcpTask', keys: { setupInputs: ['a'] } },
  { why: 'allow larger files', surface: 'mcpTask', keys: { maxFileSize: '1GB' } },
] as const)('the arguments of a model cannot $why', ({ keys, surface }) => {
  expect(z.strictObject(shapeOf(surface)).safeParse(keys).success).toBe(false);
});

test('keys with a unit are read into their fields, and written back', () => {
  const keys = { timeout: '1.5s', maxCostUsd: 0.25, retries: 0, stall: 'off' };
  const fields = readOptions('mcpTask', keys);
  expect(fields).toEqual({ timeoutMs: 1_500, maxCostMicros: 250_000, retries: 0, stallMs: 0 });
  expect(writeKeys(TASK_KEYS, fields)).toEqual(keys);
  expect(() => readOptions('mcpTask', { timeout: 'soon' })).toThrow('`timeout` must be seconds');
});

test.each([
  { surface: 'planner', keys: 'id title prompt agent acceptance dependsOn files priority' },
  {
    surface: 'mcpRun',
    keys: 'goal workspace setup verify review secondPass sandbox into history batch outageLimit pr follow hardBudget',
  },
  { surface: 'board', keys: 'retries workspace setup verify review into pr follow followBots hardBudget' },
  { surface: 'boardPlan', keys: 'setup verify sandbox into' },
] as const)('$surface accepts only $keys', ({ keys, surface }) => {
  expect(keysOf(surface)).toEqual(keys.split(' '));
});
