import { expect, test } from 'vitest';
import { parseTaskFile } from '#definitions/task-file/task-file.ts';
import { faults, refusal, taskA } from './task-files.ts';

test('prompts get the goal and their acceptance criteria, and files their canonical form', () => {
  const text = `goal: Use Temporal
tasks:
  - id: a
    prompt: |
      Convert the parser.
    acceptance: [No Date remains, "Tests pass:\\nall of them"]
    files: [./src/a.ts, src/a.ts, docs/]
  - {id: b, run: make}`;
  const [a, b] = parseTaskFile('t.yaml', text).tasks;
  expect(a).toMatchObject({
    goal: 'Use Temporal',
    prompt: 'Convert the parser.\n\nAcceptance criteria:\n- No Date remains\n- Tests pass:\n  all of them',
    files: ['src/a.ts', 'docs/**'],
  });
  expect(b).not.toHaveProperty('goal');
});

test.each([
  [['prompt: p', 'acceptance: fast'], '4:17: `acceptance` must be a list'],
  [['prompt: p', 'acceptance: [{fast: yes}]'], '4:18: `acceptance` must list sentences, got a map'],
  [['run: x', 'acceptance: [fast]'], '4:5: `acceptance` applies only to a task with a `prompt`'],
  [['prompt: p', 'files: [../x]'], '4:13: invalid path `../x`'],
  [['prompt: p', 'files: [/etc/x]'], '4:13: invalid path `/etc/x`'],
  [['prompt: p', 'sandbox: true'], '4:14: unknown sandbox `true`'],
  [['prompt: p', 'sandboxHosts: ["https://a.example"]'], '4:20: invalid host'],
  [['prompt: p', 'sandboxHosts: ["*"]'], '4:20: invalid host'],
  [['prompt: p', 'sandboxHosts: ["*.com"]'], '4:20: invalid host'],
  [['prompt: p', 'sandboxHosts: ["a.example:0"]'], '4:20: invalid host'],
  [['prompt: p', 'sandboxPaths: [~alice/data]'], '4:20: invalid path `~alice/data`; expected a path such as'],
  [['prompt: p', 'sandboxPaths: [$HOME/data]'], '4:20: invalid path'],
  [['prompt: p', 'sandboxPaths: [/srv/*.db]'], '4:20: invalid path'],
  [['prompt: p', 'sandboxPaths: ["a\\nb"]'], '4:20: invalid path'],
])('%j is rejected', (lines, message) => {
  expect(faults(taskA(...lines))).toEqual([expect.stringContaining(message)]);
});

const SANDBOXED = `sandbox: auto
sandboxHosts: [a.example]
tasks:
  - {id: a, prompt: p}
  - {id: b, prompt: p, sandbox: off, sandboxHosts: ["*.b.example:8443"]}`;

test("a task's sandbox replaces that of its file, and the options replace both", () => {
  const read = (given: object) =>
    parseTaskFile('t.yaml', SANDBOXED, { given }).tasks.map((task) => `${task.sandbox} ${task.sandboxHosts}`);
  expect(read({})).toEqual(['auto a.example', 'off *.b.example:8443']);
  expect(read({ sandbox: 'strict', sandboxHosts: ['c.example'] })).toEqual(['strict c.example', 'strict c.example']);
});

test('a file cannot add hosts to --sandbox strict', () => {
  expect(refusal(() => parseTaskFile('t.yaml', SANDBOXED, { given: { sandbox: 'strict' } }))).toEqual([
    expect.stringContaining('allow the hosts with `--sandbox-host a.example`'),
  ]);
});

test('a file can name its executor', () => {
  expect(parseTaskFile('t.yaml', `executor: codex\n${taskA('prompt: p')}`).executor).toBe('codex');
  expect(faults(`executor: codx\n${taskA('prompt: p')}`)).toEqual([expect.stringContaining('1:11: unknown executor')]);
});
