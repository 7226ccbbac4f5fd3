import { describe, expect, test } from 'vitest';
import { MAX_LOSSES } from '#base/limits/tasks.ts';
import { POST_HOOK_MISSED } from '#domain/task/post-hook.ts';
import { leaseOf } from '#domain/task/task.ts';
import { SharedQueue } from '../../../support/domain/shared-queue.ts';

const ID = 'r/a';

/** A run in which the worker on `m` has submitted `a`, on which `b` depends. */
function submitted(machines: readonly string[], fields: object = { hasPostHook: true }): SharedQueue {
  const log = new SharedQueue(machines, 9);
  log.holder = log.take('holder');
  log.add('a');
  log.add('b', {}, { dependsOn: [ID] });
  log.ok({ kind: 'assign', assignments: [{ taskId: ID, instanceId: 'm' }] });
  log.ok(log.request('a', fields));
  return log;
}

const ORDERS = [
  { when: 'before', loseAndMerge: (log: SharedQueue) => [log.lose('m'), log.merge('a')] },
  { when: 'after', loseAndMerge: (log: SharedQueue) => [log.merge('a'), log.lose('m')] },
];

const endOf = (log: SharedQueue) => {
  const { last, notes, phase } = log.task(ID);
  return { state: phase.state, merged: last?.work?.merged, notes: notes.map(({ text }) => text) };
};

describe.each(ORDERS)('a worker that is lost $when the merge of its work', ({ loseAndMerge }) => {
  test('leaves its post hook to another machine, and the dependents wait for that', () => {
    const log = submitted(['host', 'm']);
    loseAndMerge(log);
    expect(log.apply({ kind: 'cancel', taskId: ID, reason: '' }).result).toMatchObject({ code: 'WRONG_STATE' });
    const claim = { kind: 'claim', requestId: 'q', claimant: { id: 'c', capabilities: ['worktree-work'] } } as const;
    expect(log.apply({ ...claim, runId: 'r' }).result).toMatchObject({ code: 'NOTHING_READY' });
    expect(log.apply({ ...claim, taskId: ID }).result).toMatchObject({ code: 'NOT_CLAIMABLE' });
    expect(log.schedule()).toEqual([ID]);
    expect([leaseOf(log.task(ID))?.holder, log.status('a')]).toEqual(['host', 'merged']);
    log.ok({ kind: 'complete', ...log.held('a') });
    expect(endOf(log)).toEqual({ state: 'completed', merged: true, notes: [] });
    expect(log.schedule()).toEqual(['r/b']);
  });

  test.each([
    { why: 'without a post hook', machines: ['host', 'm'], fields: {}, notes: [] },
    { why: 'with a note if no other machine is left', machines: ['m'], notes: [POST_HOOK_MISSED] },
  ])('has its task completed at once $why', ({ fields, machines, notes }) => {
    const log = submitted(machines, fields);
    loseAndMerge(log);
    expect(endOf(log)).toEqual({ state: 'completed', merged: true, notes });
  });

  test.each([
    { why: 'declines it', end: { kind: 'fail', reason: 'no such agent', next: 'park', isDeclined: true } },
    { why: 'fails', end: { kind: 'fail', reason: 'the disk is full', next: 'retry' } },
    { why: 'stops', end: { kind: 'release', reason: '' } },
  ])('has its task completed with a note if the other machine $why', ({ end }) => {
    const log = submitted(['host', 'm']);
    loseAndMerge(log);
    log.schedule();
    log.ok({ ...end, ...log.held('a') });
    expect(endOf(log)).toEqual({ state: 'completed', merged: true, notes: [POST_HOOK_MISSED] });
  });
});

test.each([
  { when: 'after', decide: (log: SharedQueue) => [log.merge('a'), log.lose('m')] },
  { when: 'before', decide: (log: SharedQueue) => [log.lose('m'), log.ok(log.decision(['a']))] },
])('a run that is cancelled $when the hook is handed over completes the task', ({ decide }) => {
  const log = submitted(['host', 'm']);
  decide(log);
  log.ok({ kind: 'cancel-run', runId: 'r' });
  expect(endOf(log)).toEqual({ state: 'completed', merged: true, notes: [POST_HOOK_MISSED] });
});

test('a hook that kills its workers is given up', () => {
  const log = submitted(['host', 'm', 'n']);
  log.merge('a');
  for (let losses = 1; losses < MAX_LOSSES; losses++) {
    log.loseLease('a');
    expect(log.schedule()).toEqual([ID]);
  }
  log.loseLease('a');
  expect(endOf(log)).toEqual({ state: 'completed', merged: true, notes: [POST_HOOK_MISSED] });
});

test('a worker that stops in good order has run the hook itself', () => {
  const log = submitted(['host', 'm']);
  log.ok({ kind: 'release', ...log.held('a'), reason: '' });
  log.merge('a');
  expect(endOf(log)).toEqual({ state: 'completed', merged: true, notes: [] });
});
