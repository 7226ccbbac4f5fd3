import { expect, test } from 'vitest';
import { MAX_NOTE_CHARS, MAX_NOTES, MAX_UNDELIVERED_MESSAGES } from '#base/limits/tasks.ts';
import { PROMPT_WORK } from '#domain/task/task.ts';
import { toJson } from '#domain/task/task-json.ts';
import { bytesOf, iterated, Log, replay, restored } from '../../../support/domain/log.ts';
import { MergeLog } from '../../../support/domain/merge-log.ts';

function openLog(level = 6): Log {
  const log = new Log();
  log.ok({ kind: 'raise-level', level });
  log.submit({ id: 'a', prompt: 'prune' });
  return log;
}

/** Starts the task on an instance, and returns its fence. */
function start(log: Log, registration: Readonly<Record<string, unknown>> = {}): number {
  log.register('w1', { capabilities: [PROMPT_WORK], ...registration });
  log.ok({ kind: 'assign', assignments: [{ taskId: 'a', instanceId: 'w1' }] });
  return log.ok({ kind: 'start', taskId: 'a', fence: log.index }).fence;
}

const say = (text: string, taskId = 'a') => ({ kind: 'comment', taskId, by: 'ann', text }) as const;
const messagesOf = (log: Log) => toJson(log.task('a')).messages;

test.each<{ delivery: string; prepare(log: Log): unknown }>([
  { delivery: 'at-start', prepare: () => undefined },
  { delivery: 'next-request', prepare: (log) => start(log, { steering: true }) },
  { delivery: 'after-turn', prepare: (log) => start(log) },
  { delivery: 'claimant', prepare: (log) => log.claim('a') },
  {
    delivery: 'on-resume',
    prepare: (log) => log.ok({ kind: 'fail', taskId: 'a', fence: start(log), reason: 'which?', next: 'park' }),
  },
])('the sender is told "$delivery"', ({ delivery, prepare }) => {
  const log = openLog();
  prepare(log);
  expect(log.ok(say('stop'))).toEqual({ taskId: 'a', delivery });
});

test('the sender is told that submitted work is recalled', () => {
  const log = new MergeLog('a');
  log.enqueue('a');
  expect(log.ok(say('stop', 'r/a')).delivery).toBe('recalled');
});

test('only the current attempt marks messages as delivered, once, and the mark is in snapshots and the hash', () => {
  const log = openLog();
  const fence = start(log);
  log.ok({ ...say('first'), interrupt: true });
  const delivery = { kind: 'record-delivery', taskId: 'a', fence, commentsUpTo: log.index } as const;
  log.ok(say('second'));
  expect(log.code({ ...delivery, fence: fence - 1 })).toBe('STALE_FENCE');
  log.at = 5;
  expect(log.apply(delivery).events).toEqual([{ type: 'delivered', taskId: 'a' }]);
  log.at = 9;
  expect(log.apply(delivery).events).toEqual([]);
  expect(messagesOf(log)).toEqual([
    { by: 'ann', at: 1_000_000, text: 'first', interrupt: true, deliveredAt: 5 },
    { by: 'ann', at: 1_000_000, text: 'second', interrupt: false, deliveredAt: null },
  ]);
  const copy = restored([...iterated(log.machine.capture())]);
  expect(copy.tasks.get('a')?.notes).toStrictEqual(log.task('a').notes);
  expect(bytesOf(copy)).toBe(bytesOf(replay(log.entries)));
});

test("an agent's notes are no messages, and do not displace them", () => {
  const log = openLog();
  const fence = start(log);
  log.ok(say('first'));
  for (let count = 0; count <= MAX_NOTES; count++) log.ok({ kind: 'note', taskId: 'a', fence, text: `${count}` });
  expect(log.task('a').notes).toHaveLength(MAX_NOTES);
  expect(messagesOf(log)).toMatchObject([{ text: 'first' }]);
});

test.each([
  { why: 'number', text: 'x', fitting: MAX_UNDELIVERED_MESSAGES },
  { why: 'length', text: 'x'.repeat(MAX_NOTE_CHARS), fitting: 4 },
])('undelivered messages are limited in $why', ({ fitting, text }) => {
  const log = openLog();
  const fence = start(log);
  for (let count = 0; count < fitting; count++) log.ok(say(text));
  expect(log.code(say(text))).toBe('LIMIT_EXCEEDED');
  log.ok({ kind: 'record-delivery', taskId: 'a', fence, commentsUpTo: log.index });
  expect(log.code(say(text))).toBe('ok');
});

test('a task whose agent finished just before a message is queued again, without a failure', () => {
  const log = openLog();
  const fence = start(log);
  log.ok(say('stop'));
  log.ok({ kind: 'complete', taskId: 'a', fence, commentsUpTo: fence });
  expect(toJson(log.task('a'))).toMatchObject({ state: 'queued', failures: 0 });
  log.ok({ kind: 'complete', taskId: 'a', fence: start(log), commentsUpTo: log.index });
  expect(log.state('a')).toBe('completed');
});

test('below level 6 a message is a plain comment, and the new fields and commands are ignored', () => {
  const log = openLog(5);
  const fence = start(log);
  expect(log.ok(say('stop'))).toEqual({ taskId: 'a' });
  expect(log.code({ ...say('stop'), interrupt: true })).not.toBe('ok');
  expect(log.code({ kind: 'record-delivery', taskId: 'a', fence, commentsUpTo: 9 })).not.toBe('ok');
  expect(log.code({ kind: 'complete', taskId: 'a', fence, commentsUpTo: 0 })).not.toBe('ok');
  expect(log.task('a').notes).toEqual([{ at: log.at, index: fence + 2, agent: 'ann', text: 'stop', isAnswer: true }]);
});
