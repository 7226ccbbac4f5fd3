import { expect, test } from 'vitest';
import { WAITING_FOR_TURN } from '#base/errors/reasons.ts';
import { runStatusOf, statusOf } from '#surfaces/board/page/status.ts';
import type { Card } from '#surfaces/board/wire.ts';
import { card } from '../../../../support/board/scripted-server.ts';

test.each<{ why: string; task: Partial<Card>; label: string }>([
  { why: 'can start', task: {}, label: 'Ready' },
  { why: 'has an unfinished dependency', task: { waitsFor: ['a'] }, label: 'Waiting' },
  { why: 'has a failed dependency', task: { waitsFor: ['a'], state: 'blocked' }, label: 'Blocked' },
  { why: 'has a lease in a stopped run', task: { state: 'running' }, label: 'Interrupted' },
  { why: 'is in a backoff', task: { waitsUntil: 11 }, label: 'Delayed' },
  { why: 'is past its backoff', task: { waitsUntil: 9 }, label: 'Ready' },
  { why: 'is being reviewed', task: { column: 'at-work', phase: 'review' }, label: 'In review' },
  { why: 'waits for its turn', task: { column: 'merging', reason: WAITING_FOR_TURN }, label: 'Waiting to verify' },
  { why: 'has failed in a run', task: { column: 'needs-you', state: 'failed' }, label: 'Failed' },
  { why: 'had changes', task: { column: 'done', state: 'completed', branch: 'b' }, label: 'Merged' },
  { why: 'had none', task: { column: 'done', state: 'completed' }, label: 'Completed' },
])('$label: a task that $why', ({ label, task }) => {
  expect(statusOf(card('x', task), 10).label).toBe(label);
});

test.each([
  { why: 'a goal', entry: { reverted: '1 task reverted' }, label: 'Not checked' },
  { why: 'a backlog', entry: { issues: { done: 2, total: 3 } }, label: 'Not checked' },
  { why: 'a backlog after a revert', entry: { issues: { done: 2, total: 3 }, reverted: '1 item' }, label: 'Finished' },
])('a finished run without a current check: $why', ({ entry, label }) => {
  expect(runStatusOf({ state: 'finished', goalStatus: 'unchecked', ...entry } as never).label).toBe(label);
});
