import { expect, test } from 'vitest';
import { timeoutReason } from '#work/attempt/endings/timeouts.ts';

const FIRST = { runId: 'r', submittedIndex: 1, spec: { prompt: 'think' } };
const CHECK = { submittedIndex: 2, spec: { prompt: 'check', role: { name: 'tester' } } };

test.each([
  { why: 'a task of the file', says: /90 s; a retry continues.*give the task a higher `timeout` in the task file/ },
  { why: 'a script, which cannot continue', task: { spec: { run: 'make' } }, says: /90 s; for more time, give/ },
  { why: 'a task that was added later', task: { submittedIndex: 2 }, says: /new id with a higher `timeout`/ },
  { why: 'a task that the planner has changed', task: { replannedFor: 'task' }, says: /new id/ },
  { why: 'a task without a file', plan: {}, says: /new id/ },
  { why: 'a check', task: CHECK, says: /`timeout` at the top of the task file/ },
  { why: 'a check without a file', task: CHECK, plan: {}, says: /start a run with a higher `timeout`/ },
])('the remedy for $why', ({ plan = { file: 'plan.yaml' }, says, task }) => {
  const log = { runs: new Map([['r', { plan }]]), tasks: new Map([['r/first', FIRST]]) };
  expect(timeoutReason({ ...FIRST, ...task } as never, 90_000, log as never)).toMatch(says);
});
