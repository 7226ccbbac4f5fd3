import { expect, test } from 'vitest';
import type { Period } from '#base/state/timeline.ts';
import { delayText } from '#runs/inspect/timing/delays.ts';
import { RUN } from '../../../../support/domain/ended-task.ts';

test.each<{ why: string; periods: Period[]; text?: string }>([
  { why: 'work is no delay', periods: [{ activity: 'work', task: 'a', from: 10_000, to: 20_000 }] },
  {
    why: 'tasks that wait together count once',
    periods: ['a', 'b'].map((task, at) => ({ activity: 'outage', task, from: 10_000 + at * 1_000, to: 22_000 })),
    text: 'delayed by an outage (12s)',
  },
  {
    why: 'several causes share the line',
    periods: [
      { activity: 'paused', from: 10_000, to: 21_000 },
      { activity: 'stall', task: 'a', from: 21_000, to: 21_000 },
    ],
    text: 'delayed by a paused account (11s) and a stall of a',
  },
  {
    why: 'a pause ends when the limit resets, although nothing records that',
    periods: [
      { activity: 'paused', from: 10_000, until: 21_000 },
      { activity: 'work', task: 'a', from: 21_000, to: 29_000 },
    ],
    text: 'delayed by a paused account (11s)',
  },
  {
    why: 'a broken worker is named with its failure',
    periods: [{ activity: 'aside', from: 10_000, cause: 'exec@vm: no licence' }],
    text: 'delayed by a worker that stood aside (exec@vm: no licence)',
  },
])('$why', ({ periods, text }) => {
  expect(delayText({ run: RUN, tasks: [], periods, now: 30_000 })).toBe(text);
});

test('what the incidents in the log name is not repeated', () => {
  const periods = (['outage', 'paused', 'stall'] as const).map((activity) => ({ activity, task: 'a', from: 1, to: 2 }));
  const run = { ...RUN, incidents: [{ kind: 'outage', at: 1, cause: 'network: down' }] } as const;
  expect(delayText({ run, tasks: [], periods, now: 30_000 })).toBe('delayed by a stall of a');
});
