import { expect, test } from 'vitest';
import { MAX_ANSWER_CHARS, MAX_PLANNED_TASKS } from '#base/limits/task-files.ts';
import { OutputTail } from '#base/shell/output.ts';
import { readAnswer } from '#work/attempt/goal/planner-answer.ts';

const TASK = { id: 'a', prompt: 'Handle "}" and ```json {"tasks": []}``` in \\' };
const JSON_TEXT = JSON.stringify({ tasks: [TASK] }, undefined, 2);
const READ = { tasks: [{ ...TASK, acceptance: [], dependsOn: [], files: [] }] };

function tail(text: string): string {
  const output = new OutputTail();
  output.add(text);
  return output.text;
}

test.each([
  { why: 'alone', output: JSON_TEXT },
  { why: 'fenced', output: `Here it is:\n\`\`\`json\n${JSON_TEXT}\n\`\`\`\nGood luck.` },
  { why: 'after prose with braces and quotes', output: `The "config {" has {"name": 1 and {x}. ${JSON_TEXT}` },
  { why: 'before a mention of the format', output: `${JSON_TEXT}\nThat is {"tasks": [...]} as asked.` },
  { why: 'among lines of a log', output: `{"level":"info"}\n${JSON_TEXT}\n{"level":"done"}` },
  { why: 'after a draft', output: `{"tasks": [{"id": "draft", "prompt": "x"}]}\nBetter:\n${JSON_TEXT}` },
  { why: 'after more output than is kept', output: tail(`${'log\n'.repeat(MAX_ANSWER_CHARS)}${JSON_TEXT}`) },
])('finds the plan $why', ({ output }) => {
  expect(readAnswer({ output })).toEqual(READ);
});

test('structured output outranks the message', () => {
  expect(readAnswer({ output: '{"tasks": []}', structured: { tasks: [TASK] } })).toEqual(READ);
});

test('accepts numbers as ids, and null for what is optional', () => {
  const tasks = [{ id: 2, prompt: 'p', dependsOn: [1], title: null, files: null }];
  expect(readAnswer({ output: '', structured: { tasks } })).toMatchObject({
    tasks: [{ id: '2', dependsOn: ['1'], files: [] }],
  });
});

const FORBIDDEN =
  `secondPass run setup verify env envFrom sandbox sandboxHosts review testChanges checkChanges testReport model
  sandboxPaths executor workspace directory into requires maxCostUsd maxFileSize timeout goal __proto__`.split(/\s+/);

test.each(FORBIDDEN)('rejects the key %s at the top and in a task', (key) => {
  const output = `{"${key}": "x", "tasks": [{"id": "a", "prompt": "p", "${key}": "x"}]}`;
  expect(readAnswer({ output })).toEqual({
    errors: [
      expect.stringContaining(`tasks[0] has the key \`${key}\`; a planner may set only id, title,`),
      `the answer has the key \`${key}\`; a planner may set only tasks`,
    ],
  });
});

const withTask = (task: object): string => JSON.stringify({ tasks: [{ ...TASK, ...task }] });

test.each([
  { why: 'nothing', output: ' \n', error: 'the answer is empty' },
  { why: 'a bare list', output: JSON.stringify([TASK]), error: 'no JSON object with the key `tasks`' },
  { why: 'a broken correction', output: `${JSON_TEXT} {"tasks": [{"id": "b",}]}`, error: 'not valid JSON' },
  { why: 'half a plan', output: JSON_TEXT.slice(0, 50), error: 'not valid JSON' },
  { why: 'only unmatched braces', output: '{"'.repeat(MAX_ANSWER_CHARS / 2), error: 'no JSON object' },
  { why: 'tasks by name', output: '{"tasks": {"a": {}}}', error: 'tasks must be a list of tasks' },
  { why: 'no prompt', output: withTask({ prompt: undefined }), error: 'tasks[0].prompt is missing' },
  { why: 'a blank criterion', output: withTask({ acceptance: [' '] }), error: 'tasks[0].acceptance[0] is empty' },
  { why: 'one dependency', output: withTask({ dependsOn: 'b' }), error: 'dependsOn must be a list of strings' },
  { why: 'a NUL character', output: withTask({ title: 'a\0' }), error: 'contains a NUL character' },
  {
    why: 'too many tasks',
    output: JSON.stringify({ tasks: Array(MAX_PLANNED_TASKS + 1).fill(TASK) }),
    error: 'tasks has more than 100 tasks',
  },
  {
    why: 'a plan whose start was discarded',
    output: tail(withTask({ prompt: 'x'.repeat(MAX_ANSWER_CHARS) })),
    error: 'more than 65536 characters',
  },
])('rejects $why', ({ error, output }) => {
  expect(readAnswer({ output })).toMatchObject({ errors: [expect.stringContaining(error)] });
});

test('keeps what a planner said instead of tasks', () => {
  const output = 'It is already done.';
  expect(readAnswer({ output })).toMatchObject({ said: output });
  expect(readAnswer({ output, structured: { tasks: [] } })).toEqual({ errors: ['tasks is empty'], said: output });
});
