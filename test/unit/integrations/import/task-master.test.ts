import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { itemsOfTaskMaster, taskMasterMarker } from '#integrations/import/task-master.ts';
import type { TagChoice } from '#integrations/import/task-master-file.ts';
import { locateTaskMaster } from '#integrations/import/task-master-project.ts';

type Fields = Readonly<Record<string, unknown>>;

const task = (id: number | string, more: Fields = {}): Fields => ({
  id,
  title: `Do ${id}`,
  status: 'pending',
  ...more,
});
const fileOf = (...tasks: readonly unknown[]): string => JSON.stringify({ master: { tasks } }, undefined, 2);
const read = (text: string, choice: TagChoice = {}) =>
  itemsOfTaskMaster(text, { origin: 'tasks.json', file: 'my tasks.json', ...choice });

test('a subtask has the priority of its task, and that task as context', () => {
  const subtasks = [task(1, { details: ['One', 'Two'], testStrategy: null })];
  const more = { description: 'Of users.', details: 'As CSV.', testStrategy: 'Compare.', priority: 'High', subtasks };
  const [parent, subtask] = read(fileOf(task(3, more))).items;
  const work = 'Do 3\n\nOf users.\n\nDetails:\nAs CSV.\n\nTest strategy:\nCompare.';
  expect(parent).toMatchObject({ key: '3', taskId: 'tm-3', priority: 'high', line: 4, after: ['3.1'] });
  expect(parent?.prompt).toContain(
    `${work}\n\nThis is task 3 in tasks.json (Task Master, tag \`master\`). Its subtasks`,
  );
  expect(subtask).toMatchObject({ key: '3.1', taskId: 'tm-3.1', priority: 'high', line: 13, after: [] });
  expect(subtask?.prompt).toContain(
    `Do 1\n\nDetails:\n- One\n- Two\n\nFor context, this is part of the following task:\n${work}\n\nThis is subtask 3.1`,
  );
});

test.each([
  {
    why: 'numbers and strings are the same ids',
    tasks: [task('01'), task(2, { dependencies: [1, '1'] }), task('auth', { dependencies: ['2'] })],
    after: { 1: [], 2: ['1'], auth: ['2'] },
  },
  {
    why: 'a subtask refers to siblings by number, to others with a dot, and inherits from its task',
    tasks: [
      task(1, { subtasks: [task('1.1')] }),
      task(2, { dependencies: [1], subtasks: [task(1, { dependencies: ['1.1'] }), task(2, { dependencies: [1] })] }),
    ],
    after: { 1: ['1.1'], 1.1: [], 2: ['1', '2.1', '2.2'], 2.1: ['1.1', '1'], 2.2: ['2.1', '1'] },
  },
  {
    why: 'a task that lists its own subtasks does not make them wait for each other',
    tasks: [task(1, { dependencies: ['1.1', '1.2'], subtasks: [task(1), task(2)] })],
    after: { 1: ['1.1', '1.2'], 1.1: [], 1.2: [] },
  },
  {
    why: 'a number that is no sibling is a task',
    tasks: [task(7), task(8, { subtasks: [task(1, { dependencies: [7] })] })],
    after: { 7: [], 8: ['8.1'], 8.1: ['7'] },
    warning: 'line 19: 8.1 depends on 7, which is not another subtask of 8; assuming task 7',
  },
  {
    why: 'a subtask cannot wait for its task',
    tasks: [task(8, { subtasks: [task(1, { dependencies: [8] })] })],
    after: { 8: ['8.1'], 8.1: [] },
    warning: '8.1 depends on its own parent',
  },
  {
    why: 'a cancelled task does not block',
    tasks: [task(1, { status: 'cancelled' }), task(2, { status: 'completed' }), task(3, { dependencies: [1, 2] })],
    after: { 3: [] },
    warning: '3 depends on 1, which is cancelled',
  },
  {
    why: 'a skipped task still blocks',
    tasks: [task(1, { status: 'deferred' }), task(2, { dependencies: [1] })],
    after: { 2: ['1'] },
  },
  {
    why: 'a task is in progress only because a subtask is done',
    tasks: [task(1, { status: 'in-progress', subtasks: [task(1, { status: 'done' }), { id: 2, title: 'x' }] })],
    after: { 1: ['1.2'], 1.2: [] },
  },
])('dependencies: $why', ({ after, tasks, warning }) => {
  const { items, problems, warnings } = read(fileOf(...tasks));
  expect(problems).toEqual([]);
  expect(Object.fromEntries(items.map((item) => [item.key, item.after]))).toEqual(after);
  expect(warnings).toEqual(warning === undefined ? [] : [expect.stringContaining(warning)]);
});

test('the number 1.10 is subtask 10, and 1.0 is task 1', () => {
  const text = fileOf(task(1, { subtasks: [task(1), task(10)] }), task(2, { dependencies: ['X'] }));
  expect(read(text.replace('"X"', '1.10, 1.0')).items.at(-1)?.after).toEqual(['1.10', '1']);
});

test.each([
  { fields: { status: 'in-progress' }, why: 'is in progress' },
  ...['review', 'deferred', 'blocked', 'someday'].map((status) => ({
    fields: { status },
    why: `has status \`${status}\``,
  })),
  { fields: { dependencies: [99] }, why: 'depends on 99, which does not exist' },
  { fields: { title: ' ' }, why: 'has no title or description' },
])('reports a task and its subtasks as left out: $why', ({ fields, why }) => {
  const { items, leftOut } = read(fileOf(task(1, { ...fields, subtasks: [task(1)] })));
  expect(items).toEqual([]);
  expect(leftOut).toMatchObject([
    { key: '1', line: 4, why },
    { key: '1.1', why: 'is a subtask of 1, which was not imported' },
  ]);
});

test('reports the open subtasks of a task that is done', () => {
  const { done, leftOut } = read(fileOf(task(1, { status: 'done', subtasks: [task(1)] })));
  expect([...done]).toEqual(['1']);
  expect(leftOut).toMatchObject([{ key: '1.1', why: 'is a subtask of 1, which is done' }]);
});

const TAGGED = JSON.stringify({
  master: { tasks: [task(1, { subtasks: [task(1)] })] },
  next: { tasks: [task(1, { title: 'Other' })] },
  old: { tasks: [task(1, { status: 'done' }), task(1, { status: 'done' })] },
});

test('imports one tag, and reports the others that have open tasks', () => {
  expect(read(TAGGED, { currentTag: 'next' })).toMatchObject({
    origin: 'tasks.json:next',
    items: [{ title: 'Other' }],
    leftOut: [
      {
        key: 'tag:master',
        why: 'is another tag, with 2 open tasks and subtasks',
        remedy: "raft-manager task import task-master 'my tasks.json' --tag master",
      },
    ],
  });
  expect(read(TAGGED, { tag: 'old' }).problems).toEqual([]);
  expect(read(TAGGED, { currentTag: 'gone' }).warnings).toEqual(['the file has no tag `gone`; using `master`']);
  expect(read(TAGGED, { tag: 'nxt' }).problems[0]?.message).toContain('did you mean `next`?');
});

test('a file from before tags has the origin that it keeps after its migration', () => {
  const legacy = read(JSON.stringify({ meta: { projectName: 'x' }, tasks: [task(1)] }));
  expect(legacy).toMatchObject({ origin: read(fileOf(task(1))).origin, items: [{ key: '1' }], warnings: [] });
});

test.each([
  { text: '{"tasks":[{"id":1,"title":"a"},{"id":§"1"}]}', message: 'duplicate id `1`, also used by `a`' },
  { text: '{"tasks":[{"id":1,"subtasks":[{"id":1},{"id":§"1.1"}]}]}', message: 'duplicate id `1.1`' },
  { text: '{"tasks":[§{"title":"a"}]}', message: 'expected a task' },
  { text: '{"tasks":[{"id":1,"subtasks":[§"a"]}]}', message: 'expected a subtask of 1' },
  { text: '{"tasks":[{"id":1,"title":"a","dependencies":§"2"}]}', message: '`dependencies` must be an array' },
  { text: '{"tasks":[{"id":1,"title":"a","dependencies":[§{}]}]}', message: 'expected the id of a task' },
  { text: '{"a":{"tasks":§{}}}', message: '`tasks` must be an array' },
  { text: '{"tasks":[{"id":1},§]}', message: 'invalid JSON' },
  { text: '{"tasks":[§', message: 'unexpected end of file' },
  { text: '§', message: 'unexpected end of file' },
  { text: '{\n§<<<<<<< HEAD\n', message: 'unresolved merge conflict' },
  { text: '§{"version":"2.0.0"}', message: 'specify the tasks.json of Task Master' },
  { text: `${'['.repeat(100)}§${'['.repeat(100_000)}`, message: 'limit of 100 levels' },
])('rejects a file at the position of the error: $message', ({ message, text }) => {
  expect(read(text.replace('§', '')).problems).toEqual([
    { at: text.indexOf('§'), message: expect.stringContaining(message) },
  ]);
});

function marked(text: string, key: string, title: string): string | undefined {
  const edit = taskMasterMarker({ tag: 'b' })(text, { key, title });
  return edit && `${text.slice(0, edit.at)}${edit.text}${text.slice(edit.at + edit.length)}`;
}

const withSubtask = (fields: string): string =>
  `{"a":{"tasks":[{"id":1,"subtasks":[{"id":2,"title":"Ü","status":"pending"}]}]},\r\n\t"b" : {"tasks":[{"id":2.0e0,"status":"pending"},{"id":"1","details":"\\u00fc \\"status\\": \\"pending\\"","subtasks":[{${fields} "id":2,"title":"Ü"}]}]}}`;

test.each([
  { before: '"status" :\t"pending",', after: '"status" :\t"done",' },
  { before: '"status":"in-progress",', after: '"status":"done",' },
  { before: '"status":null,', after: '"status":"done",' },
  { before: '', after: '"status": "done",' },
])('marks a subtask and changes nothing else: $before', ({ after, before }) => {
  expect(marked(withSubtask(before), '1.2', 'Ü')).toBe(withSubtask(after));
  expect(marked(withSubtask(after), '1.2', 'Ü')).toBeUndefined();
});

test('does not mark a task that a user has changed', () => {
  expect(() => marked(withSubtask(''), '1.2', 'Other')).toThrow('the title of task 1.2 has changed');
  expect(() => marked(withSubtask('"status":"cancelled",'), '1.2', 'Ü')).toThrow('now has status `cancelled`');
  expect(() => marked(withSubtask(''), '1.3', 'Ü')).toThrow('no longer in the file');
  expect(() => marked(withSubtask(','), '1.2', 'Ü')).toThrow('line 2: invalid JSON');
});

test('finds the file and the current tag as Task Master does', () => {
  const cwd = mkdtempSync(join(tmpdir(), 'task-master-'));
  onTestFinished(() => {
    rmSync(cwd, { recursive: true });
    vi.unstubAllEnvs();
  });
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(cwd, path)), { recursive: true });
    writeFileSync(join(cwd, path), text);
  };
  vi.stubEnv('TASKMASTER_TAG', '');
  expect(() => locateTaskMaster({ cwd })).toThrow('found neither');
  write('tasks/tasks.json', '');
  write('.taskmaster/config.json', '{"global":{"defaultTag":"a"}}');
  expect(locateTaskMaster({ cwd })).toEqual({ file: 'tasks/tasks.json', choice: { currentTag: 'a' } });
  write('.taskmaster/tasks/tasks.json', '');
  write('.taskmaster/state.json', '{"currentTag":"b"}');
  expect(locateTaskMaster({ cwd })).toEqual({ file: '.taskmaster/tasks/tasks.json', choice: { currentTag: 'b' } });
  write('.taskmaster/state.json', '{');
  expect(() => locateTaskMaster({ cwd })).toThrow(/state\.json: .*specify --tag/);
  expect(locateTaskMaster({ cwd, tag: 'c' }).choice).toEqual({ tag: 'c' });
  vi.stubEnv('TASKMASTER_TAG', 'd');
  expect(locateTaskMaster({ cwd }).choice).toEqual({ currentTag: 'd' });
});
