import { describe, expect, test } from 'vitest';
import { NO_USAGE } from '#domain/task/usage.ts';
import { RunLog } from '../../../support/domain/run-log.ts';

const tokens = (inputTokens: number) => ({ usage: { ...NO_USAGE, inputTokens } });

/** The runs `one` and `two` and the tasks without a run each have the tasks `a` and `b`, and a worker with room for one. */
function shared(): RunLog {
  const log = new RunLog();
  for (const name of ['one', 'two']) {
    log.start(name);
    log.register(`for-${name}`, { runKey: `key-${name}`, capacity: 1 });
  }
  log.register('for-none', { capacity: 1 });
  log.submit('one/a', 'two/a', 'a', 'one/b', 'two/b', 'b');
  return log;
}

const planned = (log: RunLog) => log.machine.plan(log.at).map(({ instanceId, taskId }) => `${taskId} ${instanceId}`);
const claim = (log: RunLog, more: object) =>
  ({ kind: 'claim', requestId: `r${log.index}`, claimant: { id: 'c', capabilities: [] }, ...more }) as const;

describe('a worker', () => {
  test('is planned only for the tasks of its run', () => {
    const log = shared();
    log.register('for-unknown', { runKey: 'not-started' });
    expect(planned(log)).toEqual(['one/a for-one', 'two/a for-two', 'a for-none']);
  });

  test.each([
    { taskId: 'one/a', instanceId: 'for-two' },
    { taskId: 'one/a', instanceId: 'for-none' },
    { taskId: 'a', instanceId: 'for-one' },
  ])('$instanceId is not assigned $taskId', (assignment) => {
    expect(shared().ok({ kind: 'assign', assignments: [assignment] })).toEqual({
      assigned: [],
      skipped: [{ taskId: assignment.taskId, why: `${assignment.instanceId} works for another run` }],
    });
  });

  test('gets its next task from its own run', () => {
    const log = shared();
    log.ok({ kind: 'assign', assignments: [{ taskId: 'two/a', instanceId: 'for-two' }] });
    expect(log.ok({ kind: 'complete', taskId: 'two/a', fence: log.index, claimNext: {} }).next?.taskId).toBe('two/b');
    expect(log.ok({ kind: 'complete', taskId: 'two/b', fence: log.index, claimNext: {} }).next).toBeUndefined();
  });
});

test.each([
  { why: 'without a run', asked: {}, taskId: 'a' },
  { why: 'in a run', asked: { runId: 'two' }, taskId: 'two/a' },
  { why: 'by its full id', asked: { taskId: 'one/b' }, taskId: 'one/b' },
])('a claim $why gets $taskId', ({ asked, taskId }) => {
  const log = shared();
  expect(log.ok(claim(log, asked)).taskId).toBe(taskId);
});

test('a run has its own lease', () => {
  const log = shared();
  log.start('one', { plan: { settings: '', leaseMs: 700 } });
  const leases = ['one/a', 'two/a'].map((taskId) => log.ok(claim(log, { taskId })).leaseMs);
  expect(leases).toEqual([700, log.machine.settings.leaseMs]);
});

describe('a run is held back, and no other', () => {
  const spend = (log: RunLog): void => {
    log.ok({ kind: 'configure', runId: 'one', maxTokens: 10 });
    log.submit('one/costly');
    log.complete('one/costly', tokens(10));
  };

  test.each([
    {
      why: 'stopped',
      code: 'NOT_CLAIMABLE',
      hold: (log: RunLog) => log.ok({ kind: 'stop-run', runId: 'one', fence: log.run('one').fence }),
    },
    { why: 'paused', code: 'PAUSED', hold: (log: RunLog) => log.ok({ kind: 'pause', runId: 'one' }) },
    { why: 'over its budget', code: 'BUDGET_EXHAUSTED', hold: spend },
  ])('while it is $why', ({ code, hold }) => {
    const log = shared();
    log.ok({ kind: 'assign', assignments: [{ taskId: 'one/a', instanceId: 'for-one' }] });
    const fence = log.index;
    hold(log);
    expect(log.ok({ kind: 'complete', taskId: 'one/a', fence, claimNext: {} }).next).toBeUndefined();
    expect(planned(log)).toEqual(['two/a for-two', 'a for-none']);
    expect(log.ok({ kind: 'assign', assignments: [{ taskId: 'one/b', instanceId: 'for-one' }] }).assigned).toEqual([]);
    expect([log.code(claim(log, { runId: 'one' })), log.code(claim(log, { taskId: 'one/b' }))]).toEqual([code, code]);
    log.start('one', { maxTokens: null });
    expect(planned(log)).toContain('one/b for-one');
  });
});

test('a pause of the swarm holds back the runs that are running, but not one that starts later', () => {
  const log = shared();
  log.ok({ kind: 'pause', reason: 'look' });
  expect([planned(log), log.run('one').paused]).toEqual([[], 'look']);
  log.start('three');
  log.register('for-three', { runKey: 'key-three' });
  log.submit('three/a');
  log.ok({ kind: 'resume', runId: 'two' });
  expect(planned(log)).toEqual(['two/a for-two', 'three/a for-three']);
  log.ok({ kind: 'resume' });
  expect(planned(log)).toHaveLength(4);
});

test('usage counts against one budget, and the total has all of it', () => {
  const log = shared();
  log.ok({ kind: 'configure', maxTokens: 5 });
  log.ok({ kind: 'configure', runId: 'one', maxTokens: 20 });
  log.complete('two/a', tokens(100));
  log.complete('a', tokens(4));
  const { events } = log.apply({ kind: 'complete', taskId: 'one/a', fence: log.claim('one/a'), ...tokens(20) });
  expect(events.filter(({ type }) => type === 'budget')).toMatchObject([{ runId: 'one' }]);
  const { machine } = log;
  const used = [log.run('one').usage, log.run('two').usage, machine.usageWithoutRuns, machine.usage];
  expect(used.map(({ inputTokens }) => inputTokens)).toEqual([20, 100, 4, 124]);
  expect([machine.settings.maxTokens, log.run('two').budget.maxTokens]).toEqual([5, null]);
  log.ok({ kind: 'cancel-run', runId: 'one' });
  log.ok({ kind: 'delete-run', runId: 'one' });
  expect(machine.exhausted).toBeUndefined();
  log.complete('b', tokens(1));
  log.submit('c');
  expect(planned(log)).toEqual(['two/b for-two']);
});

test('a run that shares the budget of the swarm is limited by it, and uses it up for others', () => {
  const log = shared();
  log.ok({ kind: 'configure', maxTokens: 5 });
  log.start('one', { plan: { settings: '', sharesBudget: true } });
  const { events } = log.apply({ kind: 'complete', taskId: 'one/a', fence: log.claim('one/a'), ...tokens(5) });
  expect(events.flatMap((event) => (event.type === 'budget' ? [event.runId] : []))).toEqual([undefined, 'one']);
  expect(planned(log)).toEqual(['two/a for-two']);
  log.ok({ kind: 'configure', maxTokens: 6 });
  expect(planned(log)).toEqual(['two/a for-two', 'a for-none', 'one/b for-one']);
});

test.each([
  { why: 'another run', id: 'one/c', on: 'two/a' },
  { why: 'a task without a run', id: 'one/c', on: 'a' },
  { why: 'a run, from outside', id: 'c', on: 'one/a' },
])('a task cannot depend on $why', ({ id, on }) => {
  expect(shared().code({ kind: 'submit', key: 'k', tasks: [{ id, dependsOn: [on] }] })).toBe('UNKNOWN_DEPENDENCY');
});

test('reservations hold across runs', () => {
  const log = shared();
  const reserve = (taskId: string) => {
    const task = { taskId, fence: log.claim(taskId) };
    return log.code({ kind: 'reserve', reservationId: `r${log.index}`, holder: 'claimant', paths: ['src'], task });
  };
  expect(['one/a', 'two/a', 'a'].map(reserve)).toEqual(['ok', 'RESERVED', 'RESERVED']);
});
