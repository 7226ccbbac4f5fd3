import { describe, expect, test } from 'vitest';
import type { RunPhase } from '#domain/run/run-record.ts';
import { RunLog } from '../../../support/domain/run-log.ts';

describe('the bare id a', () => {
  // Each run has a task a.
  test.each<{ why: string; runs: Record<string, RunPhase>; own?: true; means: readonly string[] }>([
    { why: 'no task has it', runs: {}, means: [] },
    { why: 'one run has it', runs: { one: 'running' }, means: ['one/a'] },
    { why: 'a task without a run comes first', runs: { one: 'running' }, own: true, means: ['a'] },
    { why: 'an unfinished run comes next', runs: { one: 'stopped', two: 'finished' }, means: ['one/a'] },
    { why: 'only an ended run has it', runs: { one: 'cancelled' }, means: ['one/a'] },
    { why: 'two unfinished runs have it', runs: { one: 'running', two: 'stopped' }, means: ['one/a', 'two/a'] },
    { why: 'two ended runs have it', runs: { one: 'finished', two: 'cancelled' }, means: ['one/a', 'two/a'] },
  ])('$why', ({ means, own, runs }) => {
    const log = new RunLog();
    for (const [name, phase] of Object.entries(runs)) log.enter(name, phase);
    if (own) log.submit('a');
    expect(log.machine.tasksNamed('a')).toEqual(means);
  });

  test('is resolved in the commands of a whole attempt', () => {
    const log = new RunLog();
    log.enter('old', 'finished');
    log.enter('r', 'running');
    const task = { taskId: 'a', fence: log.claim('a') };
    expect(log.ok({ kind: 'renew', tasks: [task] })).toEqual({ renewed: ['r/a'], stale: [] });
    log.ok({ kind: 'reserve', reservationId: 'x', holder: 'claimant', paths: ['src'], task });
    expect(log.machine.reservations.get('x')?.task?.taskId).toBe('r/a');
    log.ok({ kind: 'complete', ...task });
    expect(log.state('r/a')).toBe('completed');
  });

  test('is refused with the candidates, newest first, if it is ambiguous', () => {
    const log = new RunLog();
    for (const name of ['one', 'two']) log.enter(name, 'running');
    expect(log.apply({ kind: 'cancel', taskId: 'a' })).toEqual({
      result: { ok: false, code: 'UNKNOWN_TASK', message: 'task a is ambiguous; specify one of two/a, one/a' },
      events: [],
    });
    for (let at = 3; at <= 12; at++) log.enter(`r${at}`, 'running');
    expect(log.apply({ kind: 'cancel', taskId: 'a' }).result).toMatchObject({
      message: expect.stringMatching(/one of r12\/a, .*, r3\/a, and 2 older ones$/),
    });
  });

  test('no longer means the task of a deleted run', () => {
    const log = new RunLog();
    for (const name of ['one', 'two']) log.enter(name, 'stopped');
    log.ok({ kind: 'delete-run', runId: 'two' });
    expect(log.machine.tasksNamed('a')).toEqual(['one/a']);
  });
});

test('a full id never means the task of another run', () => {
  const log = new RunLog();
  log.enter('one', 'running');
  log.start('two');
  expect(log.code({ kind: 'cancel', taskId: 'two/a' })).toBe('UNKNOWN_TASK');
});
