import { expect, test } from 'vitest';
import { MAX_LINE_CHARS, MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import { levelOf, resultAt } from '#consensus/tasks/commands/level.ts';
import { parseCommand } from '#consensus/tasks/commands/schema.ts';
import { noteKind } from '#consensus/tasks/task/legacy-text.ts';
import { grantNote } from '#consensus/tasks/task/note.ts';
import { toJson } from '#consensus/tasks/task/task-json.ts';
import { Log } from '../../../../support/tasks/log.ts';

const cause = { kind: 'denied', problem: 'permission denied: make', remedy: 'grant it' } as const;
const result = { status: 'done', summary: 'a, then b', answer: 'b' } as const;
const PARK = { kind: 'fail', reason: 'denied', next: 'park', denied: ['make'] } as const;

function claimedAt(level: number) {
  const log = new Log();
  log.ok({ kind: 'raise-level', level });
  log.submit({ id: 'a', prompt: 'p' });
  return { log, held: { taskId: 'a', fence: log.claim('a') } };
}

test.each(['retry', 'cancel'] as const)('a parked task has its cause until a %s', (kind) => {
  const { held, log } = claimedAt(10);
  log.ok({ ...PARK, ...held, cause });
  expect(toJson(log.task('a'))).toMatchObject({ reason: 'denied', cause });
  log.ok({ kind, taskId: 'a' });
  expect(toJson(log.task('a'))).not.toHaveProperty('cause');
});

test('long texts are cut, and the end of the attempt is still recorded', () => {
  const { held, log } = claimedAt(10);
  const long = 'x'.repeat(10_000);
  log.ok({ ...PARK, ...held, cause: { ...cause, problem: long, remedy: long }, result: { ...result, answer: long } });
  const task = toJson(log.task('a'));
  const lengths = [task.cause?.problem, task.cause?.remedy, task.result?.answer].map((text) => text?.length);
  expect(lengths).toEqual([MAX_LINE_CHARS, MAX_LINE_CHARS, MAX_NOTE_CHARS]);
});

test.each([
  { ...PARK, cause },
  { kind: 'complete', result },
  { kind: 'start-review', commit: 'a'.repeat(40), output: '', commentsUpTo: 0, result },
  { kind: 'note', text: 'why?', isStop: true },
])('the field of $kind needs level 10', (fields) => {
  expect(levelOf(parseCommand({ ...fields, taskId: 'a', fence: 1 }))).toBe(10);
});

test('a report for level 9 has neither cause nor answer', () => {
  expect(resultAt(9, { cause, result })).toStrictEqual({ result: { status: 'done', summary: result.summary } });
});

test.each([
  { why: 'the command decides', level: 10, kinds: ['remark', 'grant', 'message'] },
  { why: 'only the text is stored', level: 9, kinds: ['stop', 'grant', 'grant'] },
])('the kind of a note at level $level: $why', ({ kinds, level }) => {
  const { held, log } = claimedAt(level);
  log.ok({ kind: 'note', ...held, text: 'blocked: for a moment' });
  log.ok({ ...PARK, ...held });
  log.ok({ kind: 'grant', taskId: 'a', by: 'ann', scope: 'task', commands: ['make'] });
  log.ok({ kind: 'comment', taskId: 'a', by: 'ann', text: grantNote('task', []) });
  expect(log.task('a').notes.map(noteKind)).toEqual(kinds);
});
