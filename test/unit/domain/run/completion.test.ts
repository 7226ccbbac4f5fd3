import { expect, test } from 'vitest';
import { allCompleted, canProgress, isFinal } from '#domain/run/completion.ts';
import type { TaskState } from '#domain/task/task.ts';

/** Each task depends on the one before it. */
const chain = (states: readonly TaskState[]) =>
  states.map((state, at) => ({ id: `t${at}`, state, dependsOn: at === 0 ? [] : [`t${at - 1}`] }));

test.each([
  { why: 'a ready task', states: ['completed', 'queued'], progress: true, final: false, completed: false },
  { why: 'a running task', states: ['running', 'queued'], progress: true, final: false, completed: false },
  { why: 'a parked dependency', states: ['parked', 'queued'], progress: false, final: false, completed: false },
  { why: 'a failed dependency', states: ['failed', 'blocked'], progress: false, final: false, completed: false },
  { why: 'a dropped dependency', states: ['cancelled', 'blocked'], progress: false, final: true, completed: false },
  { why: 'all completed', states: ['completed', 'completed'], progress: false, final: true, completed: true },
] as const)('a run with $why', ({ states, why: _, ...expected }) => {
  const tasks = chain(states);
  expect({ progress: canProgress(tasks), final: isFinal(tasks), completed: allCompleted(tasks) }).toEqual(expected);
});
