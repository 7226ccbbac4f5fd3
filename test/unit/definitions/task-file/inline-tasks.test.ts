import { expect, test } from 'vitest';
import { admitTasks } from '#definitions/task-file/admit.ts';
import { type InlineTask, planInput } from '#definitions/task-file/inline-tasks.ts';
import { parseTaskFile } from '#definitions/task-file/task-file.ts';
import { readInlineTasks } from './task-files.ts';

test('inline tasks are read as the same tasks in a file are', () => {
  const tasks: InlineTask[] = [
    { id: 'a', run: 'make', timeout: '5m', env: { A: '1' }, envFrom: ['B'], priority: 'high', requires: ['gpu'] },
    { id: 'b', prompt: 'Fix it', dependsOn: ['a'], maxCostUsd: 0.5, workspace: 'worktree', verify: 'npm test' },
  ];
  const defaults = { retries: 1, setup: 'npm ci', verify: 'true' };
  const inline = readInlineTasks(tasks, defaults);
  expect(inline.map(({ spec }) => spec)).toEqual(
    parseTaskFile('f', JSON.stringify({ tasks }), { given: defaults }).tasks,
  );
  expect(inline.map(({ spec, steps }) => [spec.timeoutMs, spec.maxCostMicros, spec.retries, steps])).toEqual([
    [300_000, undefined, 1, undefined],
    [undefined, 500_000, 1, { setup: 'npm ci', verify: 'npm test' }],
  ]);
});

test('a task as the log stores it is kept, whatever the defaults say', () => {
  const spec = {
    ...{ id: 'a', title: '', run: ' ', requires: [], priority: 'normal' as const, dependsOn: [], env: { A: '1' } },
    ...{ envFrom: ['A'], gate: 'ann', timeoutMs: 10 ** 10, maxCostMicros: 7, worktree: { run: 'r', base: 'b' } },
  } as const;
  expect(readInlineTasks([spec], { workspace: 'worktree', verify: 'false' })).toEqual([{ spec }]);
});

test('a task without an id gets one, and undefined counts as absent', () => {
  const [task] = readInlineTasks([{ run: 'true', model: undefined } as unknown as InlineTask], {});
  expect(task?.spec.id).toMatch(/^task-[0-9a-f]{8}$/);
});

const circular: Record<string, unknown> = {};
circular.A = circular;

test.each<{ why: string; task: unknown; says: string }>([
  {
    why: 'a misspelt key',
    task: { run: 'x', depends_on: [] },
    says: 'unknown key `depends_on` in a task; did you mean `dependsOn`?',
  },
  { why: 'no work', task: { id: 'a' }, says: 'task `a` has nothing to do' },
  {
    why: 'verify without a worktree',
    task: { run: 'x', verify: 'y' },
    says: '`verify` applies only to tasks that run in a worktree',
  },
  {
    why: 'two timeouts',
    task: { run: 'x', timeout: 1, timeoutMs: 1 },
    says: '`timeout` and `timeoutMs` cannot be used together',
  },
  { why: 'no object', task: null, says: 'a task must be a map' },
  { why: 'a value that contains itself', task: { run: 'x', env: circular }, says: 'variable `A` must be a string' },
])('$why is rejected with the index of its task', ({ says, task }) => {
  expect(() => readInlineTasks([{ run: 'true' }, task as InlineTask], {})).toThrow(`tasks[1]: ${says}`);
});

test('a file may depend on known tasks, which are also suggested', () => {
  const read = (id: string) => parseTaskFile('f', `tasks: [{id: b, run: x, dependsOn: [${id}]}]`, { known: ['build'] });
  expect(read('build').tasks[0]?.dependsOn).toEqual(['build']);
  expect(() => read('biuld')).toThrow('depends on `biuld`, which does not exist; did you mean `build`?');
});

test('many blank titles, which programs may submit, cost no task its dependencies', () => {
  const tasks = Array.from({ length: 60 }, () => ({ title: '', run: 'x', dependsOn: ['build'] }));
  expect(readInlineTasks(tasks, {}).at(-1)?.spec.dependsOn).toEqual(['build']);
});

test.each([
  { why: 'on one line', layout: {}, indent: 0 },
  { why: 'indented', layout: { layout: 'indented' }, indent: 1 },
] as const)('the problems of a plan object have the positions of its JSON, $why', ({ indent, layout }) => {
  const tasks = [
    { id: 'a', title: '"\n', env: {}, files: ['a', '..'], run: null },
    { id: 'a', cmd: 'x' },
  ];
  const plan = { tasks, batch: 0 };
  const errorOf = (read: () => unknown): string => {
    try {
      return `accepted ${read()}`;
    } catch (error) {
      return String(error);
    }
  };
  const expected = errorOf(() => parseTaskFile('p', JSON.stringify(plan, null, indent)));
  expect(expected).toContain('duplicate id');
  expect(errorOf(() => admitTasks(planInput({ name: 'p', plan, ...layout })))).toBe(expected);
});
