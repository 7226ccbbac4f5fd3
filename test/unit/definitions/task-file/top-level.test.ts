import { expect, test } from 'vitest';
import { MAX_ENV_VARIABLES } from '#base/limits/tasks.ts';
import { parseTaskFile } from '#definitions/task-file/task-file.ts';
import { faults, refusal } from './task-files.ts';

const TASK = 'tasks: [{id: a, run: x}]';
const MODELS = `model: opus
maxTurns: 9
timeout: 5m
tasks: [{id: a, prompt: x}, {id: b, prompt: x, model: haiku, timeout: 1}, {id: c, run: x}]`;

test.each([
  { why: 'without options', given: {}, first: ['opus', 9, 300_000] },
  { why: 'unless an option gives the workers a model', given: { model: 'sonnet' }, first: [undefined, 9, 300_000] },
])('prompts inherit the model of the top level $why', ({ first, given }) => {
  const { tasks } = parseTaskFile('t.yaml', MODELS, { given });
  expect(tasks.map(({ maxTurns, model, timeoutMs }) => [model, maxTurns, timeoutMs])).toEqual([
    first,
    ['haiku', 9, 1_000],
    [undefined, undefined, 300_000],
  ]);
});

test('variables are inherited by name, and the nearest definition wins', () => {
  const text = `env: {A: file, B: file, C: file}
envFrom: [D, E]
tasks: [{id: a, run: x, env: {A: task, D: task}, envFrom: [B, G]}]`;
  const otherwise = { env: { C: 'run', F: 'run' }, envFrom: ['G'] };
  const [task] = parseTaskFile('t.yaml', text, { otherwise }).tasks;
  expect(task?.env).toEqual({ A: 'task', C: 'file', D: 'task', F: 'run' });
  expect(task?.envFrom).toEqual(['E', 'B', 'G']);
});

test('inherited variables count towards the limit', () => {
  const names = Array.from({ length: MAX_ENV_VARIABLES }, (_, at) => `V${at}`);
  expect(faults(`envFrom: [${names}]\ntasks: [{id: a, run: x, envFrom: [W]}]`)).toEqual([
    expect.stringMatching(/^2:14: with the inherited ones/),
  ]);
});

test.each([
  ['agents: 0', /^1:9: `agents` must be an integer from 1/],
  ['budget: 5', /^1:1: .*did you mean `budgetUsd`/],
  ['budgetUsd: $5', /^1:12: `budgetUsd` must be a dollar amount/],
  ['pr: true', /^1:1: `pr` applies only to tasks that run in a worktree/],
  ['notify: https://user:secret@example.com', /^1:9: `notify` must be (?!.*secret)/],
])('`%s` is rejected at its position', (line, message) => {
  expect(faults(`${line}\n${TASK}`)).toEqual([expect.stringMatching(message)]);
});

test('under --sandbox strict, a task file can notify only the desktop', () => {
  const read = (target: string) =>
    parseTaskFile('t.yaml', `notify: ${target}\n${TASK}`, { given: { sandbox: 'strict' } });
  expect(read('desktop').notify).toBe('desktop');
  expect(refusal(() => read('https://example.com/hook'))).toEqual([expect.stringContaining('cannot add a webhook')]);
});
