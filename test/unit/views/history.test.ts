import { expect, test } from 'vitest';
import { NO_USAGE } from '#domain/task/usage.ts';
import { describeTask, diffstatText } from '#views/history.ts';
import { TASK } from '../../support/domain/ended-task.ts';

const usage = { ...NO_USAGE, turns: 1, inputTokens: 100, costMicros: 1_500_000 };
const result = { status: 'done', summary: 'Did a.\n\nAfter a follow-up:\nDid b.' } as const;
const messages = [{ by: 'ann', at: 1, text: 'Do b.', interrupt: false, deliveredAt: 2 }];

test.each([
  {
    why: "an agent's message is one line",
    task: { isPrompt: true, output: 'Done.\n\n- a\n' },
    is: { summary: 'Done. - a' },
  },
  {
    why: 'a correction follows the first answer',
    task: { isPrompt: true, result, output: 'Did b.' },
    is: { summary: 'Did a. After a follow-up: Did b.' },
  },
  {
    why: "the answer to a user's message replaces the first",
    task: { isPrompt: true, result: { ...result, answer: 'Did b.' }, messages, output: 'loading' },
    is: { summary: 'Did b.' },
  },
  {
    why: "a program's log is no answer",
    task: { isPrompt: true, result, messages, output: 'loading\nDid b.' },
    is: { summary: 'Did a. After a follow-up: Did b.' },
  },
  { why: 'a command ends with its result', task: { output: 'compiling\n3 passed\n\n' }, is: { summary: '3 passed' } },
  { why: 'escape sequences are removed', task: { output: '\u001B[31mred\u001B[0m' }, is: { summary: 'red' } },
  {
    why: 'a long message is shortened between characters',
    task: { isPrompt: true, output: '🌹'.repeat(200) },
    is: { summary: `${'🌹'.repeat(149)}…` },
  },
  {
    why: 'a parked task has its reason',
    task: { state: 'parked', code: 'VERIFY_FAILED', reason: '"npm test" failed' },
    is: { summary: '"npm test" failed', verify: 'failed' },
  },
  { why: 'a verified task', task: { verified: true, usage }, is: { verify: 'passed', costUsd: 1.5 } },
  { why: 'an unknown price is not 0', task: { usage: { ...usage, unpricedTokens: 9 } }, is: { costUsd: null } },
  { why: 'nothing is invented', task: {}, is: { diffstat: null, costUsd: null, verify: null } },
] as const)('the history of a task: $why', ({ task, is }) => {
  expect(describeTask({ ...TASK, ...task })).toMatchObject(is);
});

test('a diffstat as text', () => {
  expect(diffstatText({ files: 1, insertions: 40, deletions: 0 })).toBe('1 file +40 -0');
});
