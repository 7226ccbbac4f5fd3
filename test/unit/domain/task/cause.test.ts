import { expect, test } from 'vitest';
import { MAX_LINE_CHARS, MAX_NOTE_CHARS } from '#base/limits/tasks.ts';
import { levelOf } from '#domain/commands/level.ts';
import { parseCommand } from '#domain/commands/schema.ts';
import { grantNote } from '#domain/task/note.ts';
import { PROMPT_WORK } from '#domain/task/task.ts';
import { toJson } from '#domain/task/task-json.ts';
import { messagesTo } from '#domain/task/user-messages.ts';
import { unenforcedBudget } from '#work/executors/results/causes.ts';
import { Log } from '../../../support/domain/log.ts';

const cause = { kind: 'denied', problem: 'permission denied: make', remedy: 'grant it' } as const;
const result = { status: 'done', summary: 'a, then b', answer: 'b' } as const;
const PARK = { kind: 'fail', reason: 'denied', next: 'park', denied: ['make'] } as const;

function heldAt(level: number, holder = 'worker') {
  const log = new Log();
  log.ok({ kind: 'raise-level', level });
  log.submit({ id: 'a', prompt: 'p' });
  if (holder === 'claimant') return { log, held: { taskId: 'a', fence: log.claim('a') } };
  log.register('w', { capabilities: [PROMPT_WORK] });
  log.ok({ kind: 'assign', assignments: [{ taskId: 'a', instanceId: 'w' }] });
  const held = { taskId: 'a', fence: log.index };
  log.ok({ kind: 'start', ...held });
  return { log, held };
}

test.each(['retry', 'cancel'] as const)('a parked task has its cause until a %s', (kind) => {
  const { held, log } = heldAt(10);
  log.ok({ ...PARK, ...held, cause });
  expect(toJson(log.task('a'))).toMatchObject({ reason: 'denied', cause });
  log.ok({ kind, taskId: 'a' });
  expect(toJson(log.task('a'))).not.toHaveProperty('cause');
});

test('long texts are cut, and the end of the attempt is still recorded', () => {
  const { held, log } = heldAt(10);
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

test.each([
  { why: 'the command decides', level: 10, kinds: ['remark', 'grant', 'message'] },
  { why: 'only the text is stored', level: 9, kinds: ['stop', 'grant', 'grant'] },
])('the kind of a note at level $level: $why', ({ kinds, level }) => {
  const { held, log } = heldAt(level);
  log.ok({ kind: 'note', ...held, text: 'blocked: for a moment' });
  log.ok({ ...PARK, ...held });
  log.ok({ kind: 'grant', taskId: 'a', by: 'ann', scope: 'task', commands: ['make'] });
  log.ok({ kind: 'comment', taskId: 'a', by: 'ann', text: grantNote('task', []) });
  expect(toJson(log.task('a')).notes.map(({ kind }) => kind)).toEqual(kinds);
});

test("a reply refers to the question of an earlier release's claimant", () => {
  const { held, log } = heldAt(10, 'claimant');
  log.ok({ kind: 'note', ...held, text: 'question: which?' });
  log.ok({ ...PARK, ...held });
  log.ok({ kind: 'comment', taskId: 'a', by: 'ann', text: 'this' });
  const notes = log.task('a').notes.map((note) => ({ ...note, deliveredAt: 1 }));
  expect(messagesTo({ notes })).toEqual([{ by: 'ann', text: 'this', inReplyTo: 'question: which?' }]);
});

test.each([
  { why: 'an old log', level: 9, holder: 'worker', kind: 'unenforced-budget' },
  { why: 'a claimant, which may be old', level: 10, holder: 'claimant', kind: 'unenforced-budget' },
  { why: 'a worker that only quotes the sentence', level: 10, holder: 'worker', kind: undefined },
])('the cause in a reason of $why', ({ holder, kind, level }) => {
  const { held, log } = heldAt(level, holder);
  log.ok({ ...PARK, ...held, reason: unenforcedBudget('cost', {}, { why: 'no price', advice: '' }).reason });
  expect(toJson(log.task('a')).cause?.kind).toBe(kind);
});
