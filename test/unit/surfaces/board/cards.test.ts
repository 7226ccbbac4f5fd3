import { expect, test } from 'vitest';
import { type CachedTask, Cards, cardOf, choicesFor, columnOf, costOf } from '#surfaces/board/cards.ts';
import type { Choice, Column } from '#surfaces/board/wire.ts';
import { TASK } from '../../../support/domain/ended-task.ts';

const PROMPT: CachedTask = { ...TASK, state: 'queued', isPrompt: true, attempts: 1 };
const SERVICE = { kind: 'service' } as const;

test.each<{ why: string; task: Partial<CachedTask>; kind?: 'run'; column: Column; choices: readonly Choice[] }>([
  { why: 'waits for an agent', task: {}, column: 'ready', choices: ['cancel'] },
  { why: 'pauses after a failure', task: { notBefore: 9 }, column: 'ready', choices: ['retry', 'cancel'] },
  { why: 'needs a task that has failed', task: { state: 'blocked' }, column: 'ready', choices: ['retry', 'cancel'] },
  { why: 'was given to an agent', task: { state: 'assigned' }, column: 'at-work', choices: ['cancel'] },
  { why: 'runs', task: { state: 'running' }, column: 'at-work', choices: ['cancel'] },
  {
    why: 'waits for an approval of its commit',
    task: { state: 'parked', commit: 'c' },
    column: 'needs-you',
    choices: ['approve', 'answer', 'retry', 'cancel'],
  },
  {
    why: 'waits at a gate',
    task: { state: 'parked', attempts: 0 },
    column: 'needs-you',
    choices: ['approve', 'cancel'],
  },
  {
    why: 'waits for the rest of its submission',
    task: { state: 'parked', reason: 'submission k is not complete' },
    column: 'ready',
    choices: [],
  },
  { why: 'has failed, which is history', task: { state: 'failed' }, column: 'done', choices: ['answer', 'retry'] },
  {
    why: 'has failed in a run, which is not over without it',
    task: { state: 'failed', runId: 'r' },
    kind: 'run',
    column: 'needs-you',
    choices: ['answer', 'retry', 'cancel'],
  },
  { why: 'is completed', task: { state: 'completed' }, column: 'done', choices: [] },
  { why: 'was cancelled', task: { state: 'cancelled' }, column: 'done', choices: ['answer', 'retry'] },
])('$column: a task that $why', ({ choices, column, kind = 'service' as const, task }) => {
  expect(columnOf({ ...PROMPT, ...task }, kind)).toBe(column);
  expect(choicesFor({ ...PROMPT, ...task })).toEqual(choices);
});

test('times are those of the column, and nothing is said twice', () => {
  const besides = { ...SERVICE, activity: { line: '→ Read', text: 'Reading files' }, waitsFor: [], changes: 1 };
  const times = { submittedAt: 1, startedAt: 5, endedAt: 9 };
  expect(cardOf({ ...PROMPT, ...times }, besides)).toMatchObject({ since: 9, activity: null, priority: 'medium' });
  expect(cardOf({ ...PROMPT, ...times, state: 'running' }, besides)).toMatchObject({ since: 5, endedAt: null });
  expect(cardOf({ ...PROMPT, submittedAt: 1, endedAt: null }, besides).since).toBe(1);
});

test('the work of a dropped task ends with its last attempt', () => {
  const cards = new Cards('run');
  const attempt = { fence: 1, agent: 'n1', outcome: null, startedAt: 5, endedAt: 9, code: null, usage: null };
  cards.replace([{ ...TASK, state: 'cancelled', startedAt: 5, endedAt: 900, history: [attempt] }], 1);
  expect(cards.all()).toMatchObject([{ startedAt: 5, attemptEndedAt: 9, endedAt: 900 }]);
});

test('a prompt without a title gets one, and a command keeps its id', () => {
  const cards = new Cards('run');
  const task = (id: string, title: string, isPrompt: boolean) => ({ ...TASK, id, title, isPrompt });
  cards.replace([task('a', 'a', true), task('b', 'Given', true), task('lint', 'lint', false)], 1);
  expect(cards.untitled()).toEqual(['a']);
  cards.recordTitle('a', 'Parse dates');
  expect(cards.all().map(({ title }) => title)).toEqual(['Parse dates', 'Given', 'lint']);
  expect(cards.untitled()).toEqual([]);
});

test.each([
  { why: 'nothing was used', usage: null, cost: { costUsd: null, costIsPartial: false, tokens: 0 } },
  {
    why: 'the price is known',
    usage: { costMicros: 1_500_000 },
    cost: { costUsd: 1.5, costIsPartial: false, tokens: 9 },
  },
  { why: 'of no model', usage: { costMicros: 0 }, cost: { costUsd: null, costIsPartial: true, tokens: 9 } },
  {
    why: 'of some models',
    usage: { costMicros: 1_500_000, unpricedTokens: 4 },
    cost: { costUsd: 1.5, costIsPartial: true, tokens: 9 },
  },
])('cost: $why', ({ cost, usage }) => {
  const counts = { turns: 1, inputTokens: 5, outputTokens: 4, cacheReadTokens: 0, cacheWriteTokens: 0 };
  expect(costOf(usage && { ...counts, ...usage })).toEqual(cost);
});
