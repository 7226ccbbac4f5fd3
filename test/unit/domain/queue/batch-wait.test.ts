import { expect, test } from 'vitest';
import { MergePolicy } from '#domain/queue/merge-policy.ts';
import { BASE, commitId, MergeLog } from '../../../support/domain/merge-log.ts';

/**
 * `a` waits, and an earlier holder has measured 10 s for the `verify` of `timed`. The run is not in its last stage until the task
 * `next`, which depends on `a`, is cancelled.
 */
function queueWith({ checking = ['b', 'c'], timed = ['a'], waiting = ['a'], worktree = {} } = {}) {
  const log = new MergeLog();
  log.ok({ kind: 'raise-level', level: 7 });
  for (const name of ['a', 'b', 'c']) log.add(name, worktree);
  log.add('other', { verify: 'make' });
  log.add('next', {}, { dependsOn: ['r/a'] });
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
  return { log, policy, stepAt };
}

test('a batch waits for half the duration of verify, which arrivals do not extend', () => {
  const { log, stepAt } = queueWith();
  expect(stepAt(0)).toEqual({ kind: 'wait', forMs: 5_000 });
  log.enqueue('b');
  expect(stepAt(4_000)).toEqual({ kind: 'wait', forMs: 1_000 });
  expect(stepAt(5_000)).toEqual(['r/a', 'r/b']);
});

test('while a task lacks only an agent, a batch waits for five runs of verify, which arrivals do not extend', () => {
  const { log, stepAt } = queueWith({ checking: ['b'] });
  log.ok({ kind: 'cancel', taskId: 'r/next' });
  log.held('c');
  expect(stepAt(0)).toEqual({ kind: 'wait', forMs: 50_000 });
  log.enqueue('b');
  expect(stepAt(40_000)).toEqual({ kind: 'wait', forMs: 10_000 });
  expect(stepAt(50_000)).toEqual(['r/a', 'r/b']);
});

test.each([
  { why: 'the last task starts', change: (log: MergeLog) => ['b', 'c', 'other'].map((name) => log.held(name)) },
  { why: 'no task is in progress', change: (log: MergeLog) => log.ok({ kind: 'cancel', taskId: 'r/b' }) },
])('a batch no longer waits for a coder when $why', ({ change }) => {
  const { log, stepAt } = queueWith({ checking: [] });
  log.ok({ kind: 'cancel', taskId: 'r/next' });
  log.held('b');
  expect(stepAt(0)).toEqual({ kind: 'wait', forMs: 50_000 });
  change(log);
  expect(stepAt(1)).toEqual(['r/a']);
});

test('if all tasks have started, a batch waits for two runs of verify since a task last entered or left its checks', () => {
  const { log, stepAt } = queueWith();
  log.ok({ kind: 'cancel', taskId: 'r/next' });
  log.held('other');
  expect(stepAt(0)).toEqual({ kind: 'wait', forMs: 20_000 });
  log.enqueue('b');
  expect(stepAt(15_000)).toEqual({ kind: 'wait', forMs: 20_000 });
  expect(stepAt(34_000)).toEqual({ kind: 'wait', forMs: 1_000 });
  expect(stepAt(35_000)).toEqual(['r/a', 'r/b']);
});

test.each([
  { why: 'a new task needs its work', change: (log: MergeLog) => log.add('late', {}, { dependsOn: ['r/a'] }) },
  { why: 'the other task is cancelled', change: (log: MergeLog) => log.ok({ kind: 'cancel', taskId: 'r/b' }) },
  {
    why: 'the other task returns to its agent',
    change: (log: MergeLog) => log.ok({ kind: 'report-capacity', ...log.held('b'), use: 'round' }),
  },
])('the wait of the last stage ends when $why', ({ change }) => {
  const { log, stepAt } = queueWith({ checking: ['b'] });
  log.ok({ kind: 'cancel', taskId: 'r/next' });
  for (const name of ['c', 'other']) log.held(name);
  expect(stepAt(0)).toEqual({ kind: 'wait', forMs: 20_000 });
  change(log);
  stepAt(0);
  expect(stepAt(5_000)).toEqual(['r/a']);
});

test.each([
  { stage: 'the last stage', cancelled: ['r/next'], step: { kind: 'wait', forMs: 10_000 } },
  { stage: 'an earlier stage', cancelled: [], step: ['r/a'] },
])('in $stage, a batch beside a second pass and an author has the step $step', ({ cancelled, step }) => {
  const { log, stepAt } = queueWith({ checking: [] });
  log.ok({ kind: 'raise-level', level: 11 });
  log.add('searched', { secondPass: true });
  for (const name of ['b', 'c', 'other']) log.held(name);
  for (const taskId of cancelled) log.ok({ kind: 'cancel', taskId });
  log.ok({
    kind: 'record-pass',
    ...log.held('searched'),
    pass: { state: 'due', authorCommit: commitId(1) },
    author: { start: BASE, result: { status: 'done', summary: '' }, commentsUpTo: 0 },
  });
  expect(stepAt(0)).toEqual(step);
});

test.each([
  { why: 'with the request that shares a file', files: ['y', 'z'], probed: ['r/b', 'r/d'] },
  { why: 'alone if it has started on an earlier head', files: ['z'], start: commitId(7), probed: ['r/d'] },
])('work that joins a waiting batch is probed once, $why', ({ files, probed, start = BASE }) => {
  const { log, policy, stepAt } = queueWith({ waiting: [] });
  const join = (name, work) => {
    const request = log.request(name);
    log.ok({ ...request, requested: { ...request.requested, ...work } });
  };
  log.add('d');
  join('a', { files: ['x'] });
  join('b', { files: ['y'] });
  expect(stepAt(0)).toEqual({ kind: 'wait', forMs: 5_000 });
  join('d', { files, start });

  const probe = stepAt(1_000);

  expect(probe).toMatchObject({ kind: 'probe', batch: { requests: probed.map((taskId) => ({ taskId })) } });
  expect(stepAt(1_000)).toEqual({ kind: 'wait', forMs: 4_000 });
  policy.endWait(probe.batch.requests);
  expect(stepAt(1_000)).toEqual(['r/a', 'r/b', 'r/d']);
});

test('a batch waits from the time when it could start', () => {
  const { log, stepAt } = queueWith();
  expect([stepAt(0), stepAt(5_000)]).toEqual([{ kind: 'wait', forMs: 5_000 }, ['r/a']]);
  log.enqueue('b');
  log.add('late', {}, { dependsOn: ['r/b'] });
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
