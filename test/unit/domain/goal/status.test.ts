import { expect, test } from 'vitest';
import { LANDING_SOURCE } from '#domain/goal/goal.ts';
import { GoalLog } from '../../../support/domain/goal-log.ts';

function merged(goal = {}) {
  const log = new GoalLog({ planner: undefined, ...goal });
  log.work('a');
  return log;
}

test('a run closes and lands only after its result was checked', () => {
  const log = merged();
  expect([log.goal?.status, log.due, log.close(), log.land()]).toEqual([
    'unchecked',
    { kind: 'add' },
    'WRONG_STATE',
    'WRONG_STATE',
  ]);
  log.check(0);
  expect([log.goal?.status, log.close(), log.land()]).toEqual(['met', 'landing', 'ok']);
});

test.each([{ tester: undefined }, { criteria: [] }])('with %o nothing is checked', (goal) => {
  const log = merged(goal);
  expect([log.goal?.status, log.close(), log.land()]).toEqual(['off', 'landing', 'ok']);
});

test('no check is due while a task needs review', () => {
  const log = merged();
  log.add('b');
  log.stop('b');
  expect([log.due, log.close()]).toEqual([undefined, 'stopped']);
});

test.each(['unmet', 'blocked', 'absent'])('a check with a verdict that is %s cannot be completed', (status) => {
  const log = merged();
  const report = status === 'absent' ? {} : { result: log.verdicts(1, status) };
  log.ok({ kind: 'complete', ...log.held(log.addCheck()), ...report });
  expect([log.states.check, log.task('r/check').failures, log.land()]).toEqual(['queued', 1, 'WRONG_STATE']);
});

test('a verdict holds for one result, and a target that keeps moving ends the run without landing', () => {
  const log = merged();
  let checks = 0;
  for (; log.due !== undefined && checks < 9; checks++) {
    log.check(0);
    log.merge();
  }
  expect([checks, log.goal?.status, log.close(), log.land()]).toEqual([4, 'unchecked', 'landing', 'WRONG_STATE']);
});

test('a criterion that was edited needs another check', () => {
  const log = merged();
  log.check(0);
  log.resume({ criteria: [{ id: 'c1', text: 'something else' }] });
  expect([log.goal?.status, log.due]).toEqual(['unchecked', { kind: 'add' }]);
});

test('an ended run keeps its status when a landing rewrites the result', () => {
  const log = merged();
  log.check(0);
  log.close();
  log.ok({ kind: 'finish-run', ...log.hosted });
  log.merge();
  expect(log.goal?.status).toBe('met');
});

test.each(['park', 'final'])('a user accepts a check that ended with %s, until further work is merged', (next) => {
  const log = merged();
  log.stop(log.addCheck(), { next });
  expect([log.close(), log.run('r').state]).toEqual(['stopped', 'needs-review']);
  log.resume();
  log.ok({ kind: 'approve', taskId: 'r/check', by: 'ann' });
  log.work('land', { source: LANDING_SOURCE });
  expect(log.goal).toMatchObject({ status: 'accepted', acceptedBy: 'ann' });
  log.work('b');
  expect([log.goal?.status, log.due]).toEqual(['unchecked', { kind: 'add' }]);
});

test('a check that has not run cannot be accepted or claimed, and hides no task from claimants', () => {
  const log = merged();
  log.addCheck();
  log.add('b');
  const claim = { kind: 'claim', claimant: { id: 'other', capabilities: ['worktree-work'] } } as const;
  expect(log.code({ kind: 'approve', taskId: 'r/check', by: 'ann' })).toBe('WRONG_STATE');
  expect(log.code({ ...claim, requestId: '1', taskId: 'r/check' })).toBe('NOT_CLAIMABLE');
  expect(log.ok({ ...claim, requestId: '2', runId: 'r' }).taskId).toBe('r/b');
});

test('after a dropped check only a user lands', () => {
  const log = merged();
  log.check(1);
  log.ok({ kind: 'cancel', taskId: 'r/check' });
  expect([log.goal?.status, log.close(), log.land()]).toEqual(['unmet', 'landing', 'WRONG_STATE']);
  log.ok({ kind: 'finish-run', ...log.hosted });
  expect(log.land()).toBe('ok');
});

test('neither fewer criteria nor an update from the target undo a drop', () => {
  const log = merged();
  log.check(1);
  log.resume({ criteria: [{ id: 'c2', text: 'c2 holds' }] });
  log.ok({ kind: 'cancel', taskId: 'r/check' });
  expect(log.goal?.status).toBe('unchecked');
  log.work('land', { source: LANDING_SOURCE });
  expect([log.due, log.land()]).toEqual([undefined, 'WRONG_STATE']);
});

test('a parked check is repeated once for work that was merged since it started', () => {
  const log = merged();
  log.held(log.addCheck());
  log.work('b');
  log.check(1, 'check');
  expect(log.due).toEqual({ kind: 'repeat', taskId: 'r/check' });
  log.ok({ kind: 'retry', taskId: 'r/check' });
  log.check(1, 'check');
  expect(log.due).toBeUndefined();
});

test('resuming without the tester ends the check and its planner', () => {
  const log = merged({ planner: {} });
  log.check(1);
  log.resume({ tester: undefined });
  expect([log.states, log.close()]).toEqual([{ a: 'completed', check: 'completed', replan: 'completed' }, 'landing']);
});
