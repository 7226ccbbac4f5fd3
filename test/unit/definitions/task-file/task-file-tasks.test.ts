import { describe, expect, test } from 'vitest';
import { parseTaskFile } from '#definitions/task-file/task-file.ts';
import { faults, taskA } from './task-files.ts';

describe('one task', () => {
  const duration = '`timeout` must be seconds (`90`) or a number with ms, s, m or h (`5m`), above 0 and at most 7 days';
  const keys =
    '`id`, `title`, `source`, `prompt`, `run`, `requires`, `priority`, `dependsOn`, `timeout`, `retries`, `env`, `envFrom`, `model`, `maxTurns`, `maxTokens`, `maxCostUsd` and 19 more';

  test.each([
    {
      why: 'nothing to do',
      lines: [],
      told: '2:9: task `a` has nothing to do; add `run` (a shell command) or `prompt` (instructions for a model)',
    },
    {
      why: 'an empty command',
      lines: ['run:'],
      told: '3:5: `run` must be a string, got an empty value; write it after the colon, or use `run: |` for multiple lines',
    },
    {
      why: 'a blank command',
      lines: ['run: "  "'],
      told: '3:5: `run` must be a string, got only whitespace; write it after the colon, or use `run: |` for multiple lines',
    },
    {
      why: 'a command that is a list',
      lines: ['run: [make]'],
      told: '3:5: `run` must be a string, got a list; write it after the colon, or use `run: |` for multiple lines',
    },
    {
      why: 'a NUL that YAML spells out',
      lines: ['run: "x\\0"'],
      told: '3:10: `run` contains a NUL character, which commands do not support; remove it',
    },
    {
      why: 'a title like a novel',
      lines: ['run: x', `title: ${'x'.repeat(501)}`],
      told: '4:12: `title` has 501 characters, the maximum is 500; move the text to a file and reference it',
    },
    {
      why: 'an unknown key',
      lines: ['run: x', 'colour: red'],
      told: `4:5: unknown key \`colour\` in a task; valid choices: ${keys}`,
    },
    {
      why: 'a key with a slip',
      lines: ['run: x', 'priorty: high'],
      told: '4:5: unknown key `priorty` in a task; did you mean `priority`?',
    },
    {
      why: 'a key in other letters',
      lines: ['run: x', 'depends_on: [b]'],
      told: '4:5: unknown key `depends_on` in a task; did you mean `dependsOn`?',
    },
    {
      why: 'a key of another tool',
      lines: ['run: x', 'needs: [b]'],
      told: '4:5: unknown key `needs` in a task; did you mean `dependsOn`?',
    },
    {
      why: 'a key that JavaScript knows',
      lines: ['run: x', '__proto__: b'],
      told: `4:5: unknown key \`__proto__\` in a task; valid choices: ${keys}`,
    },
    {
      why: 'a swapped priority',
      lines: ['run: x', 'priority: hihg'],
      told: '4:15: unknown priority `hihg`; did you mean `high`?',
    },
    {
      why: 'a priority as a number',
      lines: ['run: x', 'priority: 1'],
      told: '4:15: unknown priority `1`; valid choices: `critical`, `high`, `medium`, `normal`, `low`',
    },
    { why: 'no time', lines: ['run: x', 'timeout: 0'], told: `4:14: ${duration}, got \`0\`` },
    {
      why: 'too much time',
      lines: ['run: x', 'timeout: 169h'],
      told: `4:14: ${duration}, got \`169h\``,
    },
    {
      why: 'an unknown unit',
      lines: ['run: x', 'timeout: 5 min'],
      told: `4:14: ${duration}, got \`5 min\``,
    },
    {
      why: 'half a retry',
      lines: ['run: x', 'retries: 1.5'],
      told: '4:14: `retries` must be an integer from 0 to 99, got `1.5`',
    },
    {
      why: 'fewer than no retries',
      lines: ['run: x', 'retries: -1'],
      told: '4:14: `retries` must be an integer from 0 to 99, got `-1`',
    },
    {
      why: 'empty quotes, which are not 0',
      lines: ['run: x', 'retries: ""'],
      told: '4:14: `retries` must be an integer from 0 to 99, got ``',
    },
    {
      why: 'one capability, no list',
      lines: ['run: x', 'requires: b'],
      told: '4:15: `requires` must be a list, got `b`; start each item with `- `',
    },
    {
      why: 'a list of lists',
      lines: ['run: x', 'requires: [[b]]'],
      told: '4:16: `requires` must list names of 1 to 128 characters, got a list',
    },
    {
      why: 'variables as a list',
      lines: ['run: x', 'env: [A=1]'],
      told: '4:5: `env` must be a map of variables, got a list; write `env: { NAME: value }`',
    },
    {
      why: 'a variable that runs code',
      lines: ['run: x', 'env: {BASH_ENV: x}'],
      told: '4:11: `BASH_ENV` would run code before the task; move that code to `run`',
    },
    {
      why: 'a variable that starts with a digit',
      lines: ['run: x', 'env: {1A: x}'],
      told: '4:11: invalid variable name `1A`; use letters, digits and _, and do not start with a digit',
    },
    {
      why: 'a variable without value',
      lines: ['run: x', 'env: {A: }'],
      told: '4:11: variable `A` must be a string, got an empty value; quote it, or write ""',
    },
  ])('$why', ({ lines, told }) => {
    expect(faults(taskA(...lines))).toEqual([told]);
  });

  const rule = 'use 1 to 64 characters from A-Z a-z 0-9 . _ -';

  test.each([
    {
      why: 'missing',
      text: 'tasks: [{run: x}]',
      told: '1:9: this task has no `id`; add a unique one',
    },
    {
      why: 'empty',
      text: 'tasks: [{id: , run: x}]',
      told: '1:10: this task has no `id`; add a unique one',
    },
    {
      why: 'with a blank',
      text: 'tasks: [{id: a b, run: x}]',
      told: `1:14: invalid id \`a b\`; ${rule}`,
    },
    { why: 'a path', text: 'tasks: [{id: ../a, run: x}]', told: `1:14: invalid id \`../a\`; ${rule}` },
    {
      why: 'too long',
      text: `tasks: [{id: ${'x'.repeat(65)}, run: x}]`,
      told: `1:14: invalid id \`${'x'.repeat(60)}…\`; ${rule}`,
    },
    {
      why: 'with a no-break space at its end',
      text: 'tasks: [{id: "a\u00a0", run: x}]',
      told: `1:14: invalid id \`a\\u00a0\`; ${rule}`,
    },
    {
      why: 'with an escape',
      text: 'tasks: [{id: "\\e[2J", run: x}]',
      told: `1:14: invalid id \`\\u001b[2J\`; ${rule}`,
    },
  ])('an id that is $why', ({ text, told }) => {
    expect(faults(text)).toEqual([told]);
  });
});

describe('tasks among each other', () => {
  /** One task a line, from line 2: `a: b c` is task a, which depends on b and c. */
  const graph = (...lines: string[]): string => {
    const tasks = lines.map((line) => line.split(': '));
    return [
      'tasks:',
      ...tasks.map(([id, to]) => `  - {id: ${id}, run: x, dependsOn: [${to?.split(' ').join(', ') ?? ''}]}`),
    ].join('\n');
  };
  const cycle = (place: string, path: string) => `${place}: dependency cycle: ${path}; remove one of the dependencies`;

  test.each([
    {
      why: 'an id used twice',
      lines: ['a', 'b', 'a'],
      told: ['4:10: duplicate id `a`, first used on line 2; give each task a unique id'],
    },
    {
      why: 'a dependency with a slip',
      lines: ['compile', 'b: complie'],
      told: ['3:33: task `b` depends on `complie`, which does not exist; did you mean `compile`?'],
    },
    {
      why: 'a dependency on nothing',
      lines: ['compile', 'b: deploy'],
      told: ['3:33: task `b` depends on `deploy`, which does not exist; valid choices: `compile`'],
    },
    { why: 'a task that waits for itself', lines: ['a: a'], told: [cycle('2:10', 'a → a')] },
    { why: 'two that wait for each other', lines: ['a: b', 'b: a'], told: [cycle('2:10', 'a → b → a')] },
    { why: 'a longer way round', lines: ['a: b', 'b: c', 'c: a'], told: [cycle('2:10', 'a → b → c → a')] },
    {
      why: 'told from its first task',
      lines: ['z: c', 'a: b', 'b: c', 'c: a'],
      told: [cycle('3:10', 'a → b → c → a')],
    },
    {
      why: 'two cycles',
      lines: ['a: b', 'b: a', 'c: c'],
      told: [cycle('2:10', 'a → b → a'), cycle('4:10', 'c → c')],
    },
  ])('$why', ({ lines, told }) => {
    expect(faults(graph(...lines))).toEqual(told);
  });

  test('a diamond is no cycle', () => {
    expect(parseTaskFile('t.yaml', graph('a: b c', 'b: d', 'c: d', 'd')).tasks).toHaveLength(4);
  });

  test('of a knot of tasks some cycles are told, the long ones shortened', () => {
    const ids = Array.from({ length: 60 }, (_, at) => `t${at}`);
    const told = faults(graph(...ids.map((id) => `${id}: ${ids.join(' ')}`)));
    expect(told).toHaveLength(20);
    expect(told[0]).toBe(cycle('2:10', 't0 → t0'));
    const round = faults(graph(...ids.map((id, at) => `${id}: ${ids[(at + 1) % 60]}`)));
    const path = `${ids.slice(0, 29).join(' → ')} → … 31 more … → t0`;
    expect(round).toEqual([cycle('2:10', path)]);
  });

  test('what is wrong is looked for up to a bound: each dependency on nothing is compared with all ids', () => {
    const ids = Array.from({ length: 300 }, (_, at) => `${'x'.repeat(40)}${at}`);
    const told = faults(graph(...ids.map((id) => `${id}: y${id}`)));
    expect(told.at(-1)).toBe(' and at least 30 more problems');
  });

  test('all problems are told at once, in the order of the file, up to a bound', () => {
    const text = `tasks:\n${'  - {id: a, color: red}\n'.repeat(9)}`;
    const told = faults(text);
    expect(told.slice(0, 3)).toEqual([
      expect.stringContaining('2:10: task `a` has nothing to do'),
      expect.stringContaining('2:13: unknown key `color` in a task'),
      expect.stringContaining('3:10:'),
    ]);
    expect(told).toHaveLength(21);
    expect(told.at(-1)).toBe(' and 6 more problems');
  });
});
