import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Ajv } from 'ajv';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { ifSwarmError, orElse } from '#base/errors/errors.ts';
import { FILE_KEYS, TASK_KEYS } from '#definitions/task-file/fields.ts';
import { schemaText } from '#definitions/task-file/json-schema.ts';
import { REVIEWER } from '#definitions/task-file/reviewer-keys.ts';
import { parseTaskFile } from '#definitions/task-file/task-file.ts';
import { ROOT } from '../../../support/process/harness.ts';

const schema = JSON.parse(schemaText());
const validate = new Ajv({ allowUnionTypes: true, strictTypes: true, keywords: ['patternErrorMessage'] }).compile(
  schema,
);

/** Tasks run in worktrees, as with `--workspace worktree`. */
function verdicts(text: string): { readonly parser: boolean; readonly schema: boolean } {
  const besides = { given: { workspace: 'worktree' }, known: 'any' } as const;
  const file = orElse(() => parseTaskFile('plan.yaml', text, besides), ifSwarmError);
  return { parser: file !== undefined, schema: validate(parse(text)) };
}

const VALID = { parser: true, schema: true };
const INVALID = { parser: false, schema: false };

const PLACES = [
  { place: 'the top level', keys: FILE_KEYS, map: schema, file: (pair: string) => `{ ${pair}, ${TASKS} }` },
  { place: 'a task', keys: TASK_KEYS, map: schema.definitions.task, file: (pair: string) => withTask(pair) },
  {
    place: 'review',
    keys: Object.keys(REVIEWER),
    map: schema.definitions.reviewer,
    file: (pair: string) => withTask(`review: { ${pair} }`),
  },
];

const TASKS = 'tasks: [{ id: a, run: b }]';

function withTask(pair: string): string {
  const keys = ['id: z', 'prompt: p'].filter((own) => own.split(':')[0] !== pair.split(':')[0]);
  return `tasks: [{ ${[...keys, pair].join(', ')} }]`;
}

/** Values of every type, and the bounds of the limits. */
const VALUES = [
  'findings',
  'gitlab',
  'skip',
  ...['null', 'true', 'false', '""', '" "', '[]', '{}', '[[]]', '[null]', '[""]', '[a]', '[a, a]', '[1, true]'],
  ...['-1', '0', '1', '1.5', '"1"', '99', '100', '101', '10000', '10001', '604800', '604801', '1e6', '1e12', '1e13'],
  ...[
    'a',
    'a b',
    '5m',
    '1.5 h',
    '" 250ms "',
    '5d',
    '40MiB',
    '1.5 kb',
    '2 TB',
    '/',
    './a/',
    'a/../b',
    '..a',
    'out/*.xml',
  ],
  ...['worktree', 'merge', 'allow', 'hold', 'strict', 'medium', 'command', 'codex', '"exec: agent {folder}"'],
  ...['[src/, "**/*.ts"]', '[../a]', '["*.Example.com", "127.0.0.1:80", localhost, 1.5]', '["https://a.b"]', '[A_1]'],
  ...['{ A: 1, B: "", C: true }', '{ 1A: a }', '{ A: null }', '{ agent: a, executor: codex, model: m }'],
  ...[64, 65, 128, 129, 500, 501].map((length) => 'a'.repeat(length)),
];

describe.each(PLACES)('$place', ({ file, keys, map }) => {
  test('has the keys of the parser, each with a description', () => {
    const properties = Object.entries<{ readonly description: string }>(map.properties);
    expect(properties.map(([key]) => key).sort()).toEqual([...keys].sort());
    expect(properties.filter(([, { description }]) => !/^\S+( \S+){3,}\.$/.test(description))).toEqual([]);
  });

  test('rejects an unknown key', () => {
    expect(verdicts(file('colour: red'))).toEqual(INVALID);
  });

  test('accepts every value that the parser accepts, and rejects some for each key', () => {
    for (const key of keys.filter((name) => name !== 'tasks')) {
      const results = VALUES.map((value) => ({ key, value, ...verdicts(file(`${key}: ${value}`)) }));
      expect(results.filter((result) => result.parser && !result.schema)).toEqual([]);
      expect(new Set(results.map((result) => result.schema)), key).toEqual(new Set([true, false]));
    }
  });
});

test.each([
  { why: 'scalars as text', text: 'tasks: [{ id: 1, run: true }, { id: 2, run: a, dependsOn: [1] }]', ...VALID },
  { why: 'JSON with $schema', text: '{"$schema": "./a.json", "tasks": [{"id": "a", "run": "b"}]}', ...VALID },
  { why: 'a script and a prompt', text: withTask('run: a'), ...VALID },
  { why: 'a bare list', text: '- { id: a, run: b }', ...INVALID },
  { why: 'a goal without tasks', text: 'goal: x', ...INVALID },
  { why: 'a project file', text: 'retries: 1', parser: false, schema: true },
  { why: 'an empty list', text: 'tasks: []', ...INVALID },
  { why: 'no id', text: 'tasks: [{ run: a }]', ...INVALID },
  { why: 'no work', text: 'tasks: [{ id: a }]', ...INVALID },
  { why: 'criteria for a script', text: 'tasks: [{ id: a, run: b, acceptance: [c] }]', ...INVALID },
  { why: 'an id with a space', text: withTask('id: a b'), ...INVALID },
  { why: 'a blank prompt', text: withTask('prompt: " "'), ...INVALID },
  { why: 'the stored name of the budget', text: withTask('maxCostMicros: 5'), ...INVALID },
  { why: 'a key of the top level in a task', text: withTask('batch: 1'), ...INVALID },
  { why: 'a key of a task at the top level', text: `priority: high\n${TASKS}`, ...INVALID },
  { why: 'a name in place of a list', text: withTask('dependsOn: a'), ...INVALID },
  { why: 'a quoted number', text: withTask('retries: "1"'), ...VALID },
  { why: 'too many retries', text: withTask('retries: 100'), ...INVALID },
  { why: 'stall: off', text: withTask('stall: off'), parser: true, schema: true },
  { why: 'stall: true', text: withTask('stall: true'), ...INVALID },
  { why: 'a timeout in days', text: withTask('timeout: 1d'), ...INVALID },
  { why: 'a path outside the repository', text: withTask('files: [a/../../b]'), ...INVALID },
  { why: 'a URL as a host', text: withTask('sandboxHosts: ["https://example.com"]'), ...INVALID },
  { why: 'testReport: true', text: withTask('testReport: true'), ...INVALID },
  { why: 'a reviewer without a model', text: withTask('review: { executor: command }'), ...INVALID },
  { why: 'a cycle, which a schema cannot find', text: withTask('dependsOn: [z]'), parser: false, schema: true },
])('the schema and the parser on $why', ({ text, why: _why, ...expected }) => {
  expect(verdicts(text)).toEqual(expected);
});

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');

function filesIn(folder: string, ending: string): readonly string[] {
  const names = readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' });
  return names.filter((name) => name.endsWith(ending)).map((name) => join(folder, name));
}

test('the task files of the examples and of the manual are valid', () => {
  const pages = ['README.md', ...['docs', 'examples', 'skills'].flatMap((folder) => filesIn(folder, '.md'))];
  // A guide shows the error that typo.yaml causes.
  const blocks = pages.flatMap((path) =>
    [...read(path).matchAll(/^```yaml(?! title="typo)[^\n]*\n(.*?)^```/gms)].map(([, text = '']) => ({ path, text })),
  );
  const examples = filesIn('examples', '.yaml').map((path) => ({ path, text: read(path) }));
  const files = [...examples, ...blocks].filter(({ text }) => /^tasks:/m.test(text));
  expect(files.length).toBeGreaterThan(examples.length);
  for (const { path, text } of files) expect(verdicts(text), `${path}:\n${text}`).toEqual(VALID);
});
