import { expect, test } from 'vitest';
import { MergePolicy } from '#consensus/tasks/queue/merge-policy.ts';
import { MergeLog } from '../../../../support/tasks/merge-log.ts';

/** `a` waits, and an earlier holder has measured 10 s for the `verify` of `timed`. */
function queueWith({ checking = ['b', 'c'], timed = ['a'], waiting = ['a'], worktree = {} } = {}) {
  const log = new MergeLog();
  log.ok({ kind: 'raise-level', level: 7 });
  for (const name of ['a', 'b', 'c']) log.add(name, worktree);
  log.add('other', { verify: 'make' });
  for (const name of timed)
    log.ok({ kind: 'report-queue', ...log.holder, verifyTime: { taskId: `r/${name}`, durationMs: 10_000 } });
  log.ok({ kind: 'release-queue', ...log.holder });
  for (const name of checking) log.ok({ kind: 'report-capacity', ...log.held(name), use: 'none' });
  log.enqueue(...waiting);
  const policy = new MergePolicy(() => false);
  const stepAt = (now: number) => {
    const step = policy.next(log.view, [], now);
    return step.kind === 'verify' ? step.batch.requests.map(({ taskId }) => taskId) : step;
  };
  return { log, stepAt };
}

test('a batch waits for half the duration of verify, which arrivals do not extend', () => {
  const { log, stepAt } = queueWith();
  expect(stepAt(0)).toEqual({ kind: 'wait', forMs: 5_000 });
  log.enqueue('b');
  expect(stepAt(4_000)).toEqual({ kind: 'wait', forMs: 1_000 });
  expect(stepAt(5_000)).toEqual(['r/a', 'r/b']);
});

test('a batch waits from the time when it could start', () => {
  const { log, stepAt } = queueWith();
  expect([stepAt(0), stepAt(5_000)]).toEqual([{ kind: 'wait', forMs: 5_000 }, ['r/a']]);
  log.enqueue('b');
  log.ok({ kind: 'cancel', taskId: 'r/a' });
  expect(stepAt(15_000)).toEqual({ kind: 'wait', forMs: 5_000 });
});

test('a batch starts when the last task has left its checks, and does not wait again', () => {
  const { log, stepAt } = queueWith();
  log.enqueue('b');
  log.ok({ kind: 'report-capacity', ...log.held('c'), use: 'round' });
  expect(stepAt(1)).toEqual(['r/a', 'r/b']);
  log.ok({ kind: 'report-capacity', ...log.held('c'), use: 'checks' });
  expect(stepAt(2)).toEqual(['r/a', 'r/b']);
});

test.each([
  { why: 'no task is in its checks', checking: [] },
  { why: 'the task in its checks has another command', checking: ['other'] },
  { why: 'verify was not measured', timed: [] },
  { why: 'another command was measured', timed: ['other'] },
  { why: 'other work waits behind it', waiting: ['a', 'other'] },
  { why: 'it is full', worktree: { batch: 1 } },
  { why: 'verify checks one task', worktree: { verify: 'check $TASK_ID' } },
])('a batch does not wait if $why', (options) => {
  expect(queueWith(options).stepAt(0)).toEqual(['r/a']);
});
