import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  MAX_ATTEMPTS,
  MAX_ENV_CHARS,
  MAX_LINE_CHARS,
  MAX_TURNS,
  MAX_USAGE,
  MAX_WORK_CHARS,
} from '#base/limits/tasks.ts';
import { checkCapabilities, checkWork, parseTaskFile, readTaskText } from '#definitions/task-file/task-file.ts';
import { parseCommand } from '#domain/commands/schema.ts';
import { commandExecutor } from '#work/executors/command.ts';
import { chain, faults, refusal, taskA } from './task-files.ts';

const readTaskFile = async (path: string) => parseTaskFile(path, await readTaskText(path));

describe('a sound task file', () => {
  test('becomes tasks with their defaults', () => {
    expect(parseTaskFile('t.yaml', taskA('run: make')).tasks).toEqual([
      { id: 'a', title: 'a', run: 'make', requires: [], priority: 'normal', dependsOn: [], env: {} },
    ]);
  });

  test('keeps all that is said', () => {
    const text = [
      'tasks:',
      '  - id: v1.0_x-y',
      '    title: Build it',
      '    run: |',
      '      make',
      '      make check',
      '    prompt: Look at it: again',
      '    requires: [leader_election]',
      '    priority: critical',
      '    dependsOn:',
      '      - first',
      '    timeout: 90',
      '    retries: 0',
      '    env: { LEVEL: 1.10, DEBUG: true, HEX: 0x1F, EMPTY: "" }',
      '  - { id: first, prompt: think }',
    ].join('\n');
    expect(parseTaskFile('t.yaml', text.replace('it: again', 'it')).tasks[0]).toEqual({
      id: 'v1.0_x-y',
      title: 'Build it',
      run: 'make\nmake check\n',
      prompt: 'Look at it',
      requires: ['leader_election'],
      priority: 'critical',
      dependsOn: ['first'],
      timeoutMs: 90_000,
      retries: 0,
      env: { LEVEL: '1.10', DEBUG: 'true', HEX: '0x1F', EMPTY: '' },
    });
  });

  test('says how much a model may use up', () => {
    const text = taskA('prompt: think', 'model: haiku', 'maxTurns: 8', 'maxTokens: 20000', 'maxCostUsd: 0.25');
    expect(parseTaskFile('t.yaml', text).tasks[0]).toMatchObject({
      model: 'haiku',
      maxTurns: 8,
      maxTokens: 20_000,
      maxCostMicros: 250_000,
    });
  });

  test('may go as far as the log allows', () => {
    const text = taskA(
      `title: ${'x'.repeat(MAX_LINE_CHARS)}`,
      `prompt: ${'x'.repeat(MAX_WORK_CHARS)}`,
      `requires: [${'x'.repeat(128)}]`,
      'timeout: 168h',
      `retries: ${MAX_ATTEMPTS - 1}`,
      `env: {${'X'.repeat(128)}: ${'x'.repeat(MAX_ENV_CHARS)}}`,
      `model: ${'x'.repeat(128)}`,
      `maxTurns: ${MAX_TURNS}`,
      `maxTokens: ${MAX_USAGE}`,
      `maxCostUsd: ${MAX_USAGE / 1e6}`,
    );
    const { tasks } = parseTaskFile('t.yaml', text);
    expect(parseCommand({ kind: 'submit', key: 'k', tasks })).toMatchObject({ tasks });
  });

  test.each([
    { why: 'no turns', line: 'maxTurns: 0', told: '`maxTurns` must be an integer from 1 to 10000, got `0`' },
    {
      why: 'a fraction in quotes',
      line: 'maxTurns: "5.5"',
      told: '`maxTurns` must be an integer from 1 to 10000, got `5.5`',
    },
    {
      why: 'tokens in words',
      line: 'maxTokens: many',
      told: '`maxTokens` must be an integer from 1 to 1000000000000, got `many`',
    },
    { why: 'a free lunch', line: 'maxCostUsd: 0', told: '`maxCostUsd` must be a dollar amount such as `0.5`, got `0`' },
    { why: 'a currency', line: 'maxCostUsd: $5', told: '`maxCostUsd` must be a dollar amount such as `0.5`, got `$5`' },
    {
      why: 'no end of money',
      line: 'maxCostUsd: .inf',
      told: '`maxCostUsd` must be a dollar amount such as `0.5`, got `.inf`',
    },
    { why: 'a model without name', line: 'model: ""', told: '`model` must be a string' },
  ])('may not say $why', ({ line, told }) => {
    expect(() => parseTaskFile('t.yaml', taskA('prompt: think', line))).toThrow(told);
  });

  test.each([
    { why: 'JSON', text: '{"tasks": [{"id": "a", "run": "x"}]}' },
    { why: 'JSON with tabs', text: '{\n\t"tasks": [\n\t\t{ "id": "a", "run": "x" }\n\t]\n}\n' },
    { why: 'Windows line ends', text: taskA('run: x').replaceAll('\n', '\r\n') },
    { why: 'a document start', text: `---\n${taskA('run: x')}` },
    { why: 'a name that is a number', text: taskA('run: x').replace('id: a', 'id: 1.10') },
    { why: 'names given twice', text: '{tasks: [{id: a, run: x}, {id: b, run: x, dependsOn: [a, a]}]}' },
    { why: 'a long chain', text: chain(2_000) },
  ])('may be $why', ({ text }) => {
    expect(parseTaskFile('t.yaml', text).tasks).not.toHaveLength(0);
  });

  test.each([
    { why: 'seconds', timeout: '30', ms: 30_000 },
    { why: 'parts of a second', timeout: '0.25', ms: 250 },
    { why: 'seconds with unit', timeout: '30s', ms: 30_000 },
    { why: 'minutes', timeout: '5m', ms: 300_000 },
    { why: 'parts of an hour', timeout: '1.5 h', ms: 5_400_000 },
    { why: 'milliseconds, quoted', timeout: '"250ms"', ms: 250 },
    { why: 'the longest', timeout: '168h', ms: 604_800_000 },
  ])('understands a timeout in $why', ({ timeout, ms }) => {
    expect(parseTaskFile('t.yaml', taskA('run: x', `timeout: ${timeout}`)).tasks[0]?.timeoutMs).toBe(ms);
  });
});
describe('the shape of the file', () => {
  const begin = 'start with `tasks:` followed by a list of tasks';

  test.each([
    { why: 'empty', text: '', told: [`1:1: the file is empty; ${begin}`] },
    { why: 'only a comment', text: '# to do\n', told: [`1:1: the file is empty; ${begin}`] },
    {
      why: 'no list',
      text: 'tasks:\n',
      told: ['1:7: `tasks` must be a list, got an empty value; start each item with `- `'],
    },
    { why: 'an empty list', text: 'tasks: []', told: ['1:1: `tasks` is empty; list at least one task'] },
    {
      why: 'a list at the top',
      text: '- id: a',
      told: ['1:1: a task file must be a map of `key: value` pairs, got a list'],
    },
    {
      why: 'prose',
      text: 'hello',
      told: ['1:1: a task file must be a map of `key: value` pairs, got `hello`'],
    },
    {
      why: 'something else at the top',
      text: 'version: 1\ntasks: [{id: a, run: x}]',
      told: [
        '1:1: unknown key `version` in a task file; valid choices: `tasks`, `retries`, `workspace`, `directory`, `setup`, `verify`, `maxFileSize`, `into`, `history`, `batch`, `review`, `testChanges`, `checkChanges`, `testReport`, `goal`, `executor` and 35 more',
      ],
    },
    {
      why: 'keys of a task and of an agent file at the top',
      text: 'agent: db\nskills: [a]\ntasks: [{id: a, run: x}]',
      told: [
        '1:1: `agent` applies to one task; set it in each task, or name the agent `coder` to give it every task',
        '2:1: `skills` belongs in an agent file, such as .claude/agents/coder.md; a task chooses one with `agent`',
      ],
    },
    {
      why: 'a slip at the top',
      text: 'Task:\n  - id: a',
      told: ['1:1: unknown key `Task` in a task file; did you mean `tasks`?', `1:1: missing \`tasks\`; ${begin}`],
    },
    {
      why: 'a proof that no task would get',
      text: 'verify: npm test\ntasks: [{id: a, run: x}]',
      told: ['1:1: `verify` applies only to tasks that run in a worktree; add `workspace: worktree`'],
    },
    {
      why: 'an unknown history and a batch of zero',
      text: 'workspace: worktree\nhistory: liner\nbatch: 0\ntasks: [{id: a, run: x}]',
      told: [
        '2:10: unknown history `liner`; did you mean `linear`?',
        '3:8: `batch` must be an integer from 1 to 100, got `0`',
      ],
    },
    {
      why: 'a batch without worktrees',
      text: 'batch: 1\ntasks: [{id: a, run: x}]',
      told: ['1:1: `batch` applies only to tasks that run in a worktree; add `workspace: worktree`'],
    },
    {
      why: 'a history for one task',
      text: 'workspace: worktree\ntasks: [{id: a, run: x, history: merge}]',
      told: ['2:25: `history` applies to the whole result, not to one task; set it at the top level, beside `tasks`'],
    },
    {
      why: 'a task that is none',
      text: 'tasks: [go]',
      told: ['1:9: a task must be a map of `key: value` pairs, got `go`'],
    },
  ])('$why', ({ text, told }) => {
    expect(faults(text)).toEqual(told);
  });

  test('too many tasks', () => {
    expect(faults(chain(2_001))).toEqual(['1:1: too many tasks in one file (2001); the maximum is 2000']);
  });
});

describe('syntax', () => {
  test.each([
    {
      why: 'a colon in a plain value',
      text: taskA('run: echo a: b'),
      told: '3:10: a second `: ` on the line starts a nested map; quote the value if it contains `: `, or use `key: |`',
    },
    {
      why: 'a key that is indented too deep',
      text: 'tasks:\n  - id: a\n     run: x\n',
      told: '3:6: this key is indented more than the previous key, which already has a value; align the keys of each map, or use `key: |` for multi-line text',
    },
    {
      why: 'an open quote',
      text: `${taskA('run: "say \\"x\\"')}\n  - id: b\n    run: y\n`,
      told: '3:10: unclosed quote; end the value with "',
    },
    {
      why: 'an open single quote',
      text: `${taskA("run: 'it''s")}\n  - id: b\n    run: y\n`,
      told: "3:10: unclosed quote; end the value with '",
    },
    {
      why: 'a tab',
      text: 'tasks:\n\t- id: a\n',
      told: '2:1: Tabs are not allowed as indentation; indent with spaces',
    },
    {
      why: 'a Markdown code fence around the file',
      text: `\`\`\`yaml\n${taskA('run: x')}\n\`\`\``,
      told: '1:1: the file starts with a Markdown code fence; remove the lines with ```',
    },
    {
      why: 'line ends without a line feed',
      text: taskA('run: x').replaceAll('\n', '\r'),
      told: '1:7: CR line endings are not supported; save the file with LF or CRLF line endings',
    },
    {
      why: 'a comment before JSON',
      text: '// today\n{"tasks": [{"id": "a", "run": "x"}]}',
      told: '1:1: JSON does not allow comments; remove the comment, or use YAML with `#` comments',
    },
    {
      why: 'a comment inside JSON',
      text: '{"tasks": [\n  /* first */ {"id": "a", "run": "x"}]}',
      told: '2:3: JSON does not allow comments; remove the comment, or use YAML with `#` comments',
    },
    {
      why: 'a no-break space after a colon',
      text: taskA('run:\u00a0make'),
      told: '3:9: the character U+00A0 looks like a space, but is not whitespace in YAML; replace it with a regular space',
    },
    {
      why: 'a tag that wants to run something',
      text: taskA('run: !!js/function "x"'),
      told: '3:10: Unresolved tag: tag:yaml.org,2002:js/function; remove the tag, or quote a value that starts with `!`',
    },
    {
      why: 'a second document',
      text: `${taskA('run: x')}\n---\ntasks: []`,
      told: '4:1: unexpected second YAML document; use a single document, without `---` or `...` separators',
    },
    {
      why: 'an alias, which could grow without end',
      text: taskA('run: &x y', 'prompt: *x'),
      told: '4:13: `*x` is a YAML alias; replace the alias with its value, and remove the anchor',
    },
    {
      why: 'a list that is too long to parse, before its end is read',
      text: `envFrom:\n${'- a\n'.repeat(10_001)}[`,
      told: '10002:1: a list or map has more than 10000 items; move data into a separate file',
    },
    {
      why: 'a key given twice',
      text: taskA('run: x', 'env: {A: 1, B: 2, A: 3}', 'run: y'),
      told: '4:23: duplicate key `A`, first used on line 4; remove one of them',
    },
    {
      why: 'a NUL character',
      text: 'tasks:\n\n  - id: a\0',
      told: '3:10: unexpected NUL character: not a text file; remove it, or save the file as UTF-8 text',
    },
  ])('$why', ({ text, told }) => {
    expect(faults(text)[0]).toBe(told);
  });

  test('a tab is the only problem reported, because others follow from it', () => {
    expect(faults('tasks:\n\t- id: a\n    run: x\n')).toHaveLength(1);
  });

  test.each([
    { why: 'brackets', text: '['.repeat(100_000) },
    { why: 'dashes', text: '- '.repeat(100_000) },
    { why: 'keys', text: 'a: '.repeat(100_000) },
    {
      why: 'levels',
      text: Array.from({ length: 3_000 }, (_, level) => `${' '.repeat(level)}a:\n`).join(''),
    },
  ])('nesting by $why is refused before it can end the process', ({ text }) => {
    expect(faults(text)).toEqual([expect.stringContaining('nested more than 32 levels deep; reduce the nesting')]);
  });
});

describe('checks against the swarm', () => {
  const file = parseTaskFile(
    't.yaml',
    'tasks:\n  - {id: a, run: x, requires: [read]}\n  - {id: b, prompt: x, requires: [read, write]}',
  );

  test.each([
    {
      why: 'no agent can do it, but one has a similar capability',
      instances: [['raed', 'write']],
      told: [
        '2:32: task `a` requires `read`, which no agent in this swarm has; did you mean `raed`?',
        '3:35: task `b` requires `read`, which no agent in this swarm has; did you mean `raed`?',
      ],
    },
    {
      why: 'only two together can do it',
      instances: [['read'], ['write']],
      told: [
        '3:10: no agent in this swarm has all the capabilities that task `b` requires (`read`, `write`); split the task, or add an agent',
      ],
    },
    {
      why: 'the agents have no capabilities',
      instances: [[]],
      told: [
        '2:32: task `a` requires `read`, which no agent in this swarm has; none are defined',
        '3:35: task `b` requires `read`, which no agent in this swarm has; none are defined',
        '3:41: task `b` requires `write`, which no agent in this swarm has; none are defined',
      ],
    },
  ])('$why', ({ instances, told }) => {
    const swarm = instances.map((capabilities, index) => ({ id: `n${index}`, capabilities }));
    expect(refusal(() => checkCapabilities(file, swarm))).toEqual(told);
  });

  test('one agent that can do everything is enough', () => {
    const swarm = [
      { id: 'n1', capabilities: [] },
      { id: 'n2', capabilities: ['write', 'read', 'think'] },
    ];
    expect(() => checkCapabilities(file, swarm)).not.toThrow();
  });

  test('a task without run has nothing for the executor command', () => {
    const told =
      '3:10: task `b` has no `run`, which the command executor requires; add a shell command, or choose an --executor for prompts';
    expect(refusal(() => checkWork(file, commandExecutor))).toEqual([told]);
  });
});

describe('the file on disk', () => {
  let folder = '';
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'task-file-'));
    mkdirSync(join(folder, 'folder'));
    writeFileSync(join(folder, 'bom.yaml'), `\uFEFF${taskA('run: x')}`);
    writeFileSync(join(folder, 'latin.yaml'), Buffer.from('tasks: [{id: a, run: caf\xe9}]', 'latin1'));
    writeFileSync(join(folder, 'huge.yaml'), `#${'x'.repeat(4 * 1024 * 1024)}`);
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  test.each([
    { why: 'missing', name: 'none.yaml', told: 'no such file; specify the path of a task file' },
    { why: 'under a file', name: 'bom.yaml/x', told: 'no such file; specify the path of a task file' },
    { why: 'a folder', name: 'folder', told: 'is a directory; specify the path of a task file' },
    {
      why: 'not UTF-8',
      name: 'latin.yaml',
      told: 'invalid UTF-8; save the file as UTF-8',
    },
    {
      why: 'too large',
      name: 'huge.yaml',
      told: 'file exceeds the limit of 4 MiB; split it into several runs',
    },
  ])('$why', async ({ name, told }) => {
    const path = join(folder, name);
    await expect(readTaskFile(path)).rejects.toMatchObject({ code: 'BAD_INPUT', message: `${path}: ${told}` });
  });

  test.each(['utf-16le', 'utf-16be'])('may be %s with a byte order mark, as PowerShell writes it', async (encoding) => {
    const bytes = Buffer.from(`\uFEFF${taskA('run: café')}`, 'utf16le');
    const path = join(folder, `${encoding}.yaml`);
    writeFileSync(path, encoding === 'utf-16be' ? bytes.swap16() : bytes);
    expect((await readTaskFile(path)).tasks).toMatchObject([{ id: 'a', run: 'café' }]);
  });

  test('may have CR line ends', async () => {
    const path = join(folder, 'cr.yaml');
    writeFileSync(path, 'tasks:\r  - id: a\r    run: |\r      one\r      two\r');
    expect((await readTaskFile(path)).tasks).toMatchObject([{ id: 'a', run: 'one\ntwo\n' }]);
    writeFileSync(path, '# a comment\r\rtasks: 1\r');
    await expect(readTaskFile(path)).rejects.toThrow(`${path}:3:8: `);
  });

  test('names itself as it was given', async () => {
    writeFileSync(join(folder, 'bad.yaml'), 'tasks: 1');
    const path = join(folder, 'bad.yaml');
    await expect(readTaskFile(path)).rejects.toMatchObject({
      code: 'BAD_INPUT',
      message: `${path}:1:8: \`tasks\` must be a list, got \`1\`; start each item with \`- \``,
    });
  });

  test('may begin with a byte order mark', async () => {
    expect((await readTaskFile(join(folder, 'bom.yaml'))).tasks).toHaveLength(1);
  });

  test.each(['release.yaml', 'map-reduce.yaml', 'fan-out.yaml'])('the example %s is sound', async (name) => {
    const file = await readTaskFile(join(import.meta.dirname, '../../../../examples', name));
    expect(() => checkWork(file, commandExecutor)).not.toThrow();
  });
});
