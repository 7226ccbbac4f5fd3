import { describe, expect, test } from 'vitest';
import { NO_USAGE } from '#domain/task/usage.ts';
import { GoalLog } from '../../../support/domain/goal-log.ts';
import { iterated, restored } from '../../../support/domain/log.ts';

/** Runs checks with these numbers of unmet criteria, and a fix after each that reaches the planner. */
function rounds(...counts: number[]) {
  const log = new GoalLog();
  for (const [at, count] of counts.entries()) {
    log.check(count);
    if (log.goal?.rounds !== at + 1) break;
    log.propose(`fix-${at}`);
    log.work(`fix-${at}`);
  }
  return log;
}

describe('unmet criteria', () => {
  test.each([
    { counts: [1, 0], expected: [1, 'met', 'landing'] },
    { counts: [5, 4, 3, 2, 1], expected: [3, 'unmet', 'stopped'] },
    { counts: [2, 2, 1], expected: [1, 'unmet', 'stopped'] },
  ])('become tasks for three rounds while they get fewer: $counts', ({ counts, expected }) => {
    const log = rounds(...counts);
    expect([log.goal?.rounds, log.goal?.status, log.close()]).toEqual(expected);
  });

  test('go to the user with the words of a planner that proposes nothing', () => {
    const log = new GoalLog();
    log.check(1);
    log.propose();
    expect([log.states.check, log.task('r/check').reason]).toEqual(['parked', 'stuck; no change to the plan: thought']);
  });

  test('get one more round for an answer, and none for a retry', () => {
    const log = rounds(1, 1);
    log.ok({ kind: 'retry', taskId: 'r/check-2' });
    log.check(1, 'check-2');
    expect(log.states['check-2']).toBe('parked');
    log.ok({ kind: 'retry', taskId: 'r/check-2', answer: { by: 'ann', text: 'use the cache' } });
    log.check(1, 'check-2');
    expect(log.states['replan-2']).toBe('queued');
  });

  test.each(['add', 'work'] as const)('are checked again, not planned for, if other work came since: %s', (step) => {
    const log = new GoalLog();
    log.held(log.addCheck());
    log[step]('mine');
    log.check(1, 'check');
    if (step === 'add') log.work('mine');
    expect([log.goal?.rounds, log.due?.kind]).toEqual([0, 'repeat']);
  });

  test('go to the user if they are only blocked, or the budget is exhausted', () => {
    const blocked = new GoalLog();
    blocked.check(1, blocked.addCheck(), 'blocked');
    const poor = new GoalLog({}, { maxTokens: 10 });
    poor.stop(poor.addCheck(), { result: poor.verdicts(1), usage: { ...NO_USAGE, outputTokens: 10 } });
    expect([blocked.states, poor.states]).toEqual([{ check: 'parked' }, { check: 'parked' }]);
  });
});

/** `a` is blocked and waits for the planner. `b` depends on it. */
function referred(worktree = {}, more = {}) {
  const log = new GoalLog();
  log.work('done');
  log.add('a', worktree, more);
  log.add('b', {}, { dependsOn: ['r/a'] });
  log.stop('a');
  return log;
}

describe('a task', () => {
  test.each([
    { spec: { retries: 1 }, failure: { next: 'retry', code: 'TIMEOUT' }, expected: 'queued' },
    { spec: { retries: 0 }, failure: { next: 'retry', code: 'TIMEOUT' }, expected: undefined },
    { spec: { retries: 0 }, failure: { code: 'BLOCKED' }, expected: 'queued' },
    { spec: {}, failure: { code: 'VERIFY_FAILED' }, expected: 'queued' },
    { spec: {}, failure: { code: 'QUESTION' }, expected: undefined },
    { spec: {}, failure: { code: 'PERMISSION_DENIED' }, expected: undefined },
    { spec: { retries: 1 }, failure: { next: 'retry', code: 'SETUP_FAILED' }, expected: undefined },
    { spec: { run: 'false' }, failure: { code: 'VERIFY_FAILED' }, expected: undefined },
  ])('with $spec that ends with $failure has a planner that is $expected', ({ expected, failure, spec }) => {
    const log = new GoalLog();
    log.add('a', {}, spec);
    for (let left = spec.retries ?? 0; left >= 0; left--) log.stop('a', failure);
    expect(log.states.replan).toBe(expected);
  });

  test('is not reported as failed while the planner works, and fails if it proposes nothing', () => {
    const log = new GoalLog();
    log.add('a', {}, { retries: 1 });
    log.add('b', {}, { dependsOn: ['r/a'] });
    log.stop('a', { next: 'retry', code: 'TIMEOUT' });
    const { events, result } = log.stop('a', { next: 'retry', code: 'TIMEOUT' });
    expect(result).toMatchObject({ value: { state: 'queued' } });
    expect(events.flatMap((one) => (one.type === 'task' ? `${one.taskId} ${one.to}` : []))).toEqual([
      'r/a queued',
      'r/replan queued',
    ]);
    log.propose();
    expect(log.states).toEqual({ a: 'failed', b: 'blocked', replan: 'completed' });
    expect(log.task('r/a')).toMatchObject({ reason: 'stuck', notes: [{ text: 'no change to the plan: thought' }] });
  });

  test.each(['fail', 'cancel'])('returns to the user after a %s of the planner', (kind) => {
    const log = referred();
    if (kind === 'fail') log.stop('replan', { next: 'final' });
    else log.ok({ kind: 'cancel', taskId: 'r/replan' });
    expect([log.states.a, log.task('r/a').spec.dependsOn, log.close()]).toEqual(['parked', [], 'stopped']);
  });

  test('that is dropped takes its planner along', () => {
    const log = referred();
    log.ok({ kind: 'cancel', taskId: 'r/a' });
    expect(log.states).toMatchObject({ a: 'cancelled', replan: 'completed' });
  });

  test('runs again after the new tasks that do not depend on it, and none of them goes to the planner again', () => {
    const log = referred();
    log.propose({ id: 'after', dependsOn: ['b'] }, 'a', 'first');
    expect(log.task('r/replan').reason).toBe('added after, first; replaced a');
    expect(log.schedule()).toEqual(['r/first']);
    log.stop('first');
    log.ok({ kind: 'retry', taskId: 'r/first' });
    log.work('first');
    expect([log.schedule(), log.task('r/a').spec.prompt]).toEqual([['r/a'], 'new work']);
    log.stop('a');
    expect([log.states.a, log.states['replan-2']]).toEqual(['parked', undefined]);
  });

  test('passes its restrictions on to new tasks, but not its waivers', () => {
    const log = referred({ testChanges: 'allow', review: {} }, { maxTokens: 5, source: 'tasks.md#1' });
    log.propose('first', 'b');
    const { spec } = log.task('r/first');
    expect(spec).toMatchObject({ maxTokens: 5, worktree: { verify: 'npm test', review: {} } });
    expect([spec.source, spec.worktree?.testChanges, log.task('r/b').spec.dependsOn]).toEqual([
      undefined,
      undefined,
      ['r/a'],
    ]);
  });

  test('keeps the dependencies of the planner when the user edits it', () => {
    const log = referred();
    log.propose('first');
    log.ok({ kind: 'revise', task: { ...log.task('r/a').spec, prompt: 'edited', dependsOn: [] } });
    expect(log.task('r/a').spec).toMatchObject({ prompt: 'edited', dependsOn: ['r/first'] });
  });
});

test.each([
  { tasks: ['done'], error: 'task done cannot be replaced' },
  { tasks: ['x', 'x'], error: 'used twice' },
  { tasks: ['other/x'], error: 'must have 1 to 64' },
  { tasks: [{ id: 'x', dependsOn: ['nothing'] }], error: 'cannot depend on nothing' },
  { tasks: [{ id: 'x', dependsOn: ['replan'] }], error: 'cannot depend on replan' },
  { tasks: [{ id: 'a', dependsOn: ['b'] }], error: 'wait for each other' },
])('a proposal changes nothing if: $error', ({ error, tasks }) => {
  const log = referred();
  log.propose(...tasks);
  expect(log.states).toEqual({ done: 'completed', a: 'queued', b: 'queued', replan: 'queued' });
  expect(log.task('r/replan').reason).toContain(error);
});

test('a replica that loads a snapshot agrees on dependencies that the planner has added', () => {
  const log = referred();
  log.propose('first', { id: 'second', dependsOn: ['first'] }, { id: 'b', dependsOn: ['first'] });
  const replica = restored([...iterated(log.machine.capture())]);
  const from = log.index;
  log.ok({ kind: 'cancel', taskId: 'r/first' });
  for (const entry of log.entries.slice(from)) replica.apply(entry);
  expect([replica.stateHash, log.states.a]).toEqual([log.machine.stateHash, 'blocked']);
});
