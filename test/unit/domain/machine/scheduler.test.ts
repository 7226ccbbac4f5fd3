import { beforeEach, describe, expect, test } from 'vitest';
import { PROMPT_WORK } from '#domain/task/task.ts';
import { Log } from '../../../support/domain/log.ts';

let log: Log;
beforeEach(() => {
  log = new Log();
});

const planned = () => log.machine.plan(log.at).map(({ taskId, instanceId }) => `${taskId}→${instanceId}`);

describe('the plan assigns', () => {
  test('by priority, then in order of submission; medium equals normal', () => {
    log.submit(
      { id: 'low', priority: 'low' },
      { id: 'medium', priority: 'medium' },
      { id: 'normal' },
      { id: 'critical', priority: 'critical', requires: ['x'] },
      { id: 'high', priority: 'high' },
    );
    log.register('w1', { capabilities: ['x'] });
    expect(planned()).toEqual(['critical→w1', 'high→w1', 'medium→w1', 'normal→w1', 'low→w1']);
    expect(log.machine.readyTasks(log.at)).toEqual(['critical', 'high', 'medium', 'normal', 'low']);
  });

  test('to the instance with the lowest share of its capacity in use', () => {
    log.submit('a', 'b', 'c', 'd', 'e', 'f', 'g');
    log.register('small', { capacity: 2 });
    log.register('large', { capacity: 4 });
    expect(planned()).toEqual(['a→small', 'b→large', 'c→large', 'd→small', 'e→large', 'f→large']);
  });

  test('nothing to an absent instance, even if it is the only one', () => {
    log.submit('a', { id: 'b', requires: ['x'] });
    log.register('near');
    log.register('far', { capabilities: ['x'] });
    expect(log.machine.plan(log.at, new Set(['far']))).toEqual([{ taskId: 'a', instanceId: 'near' }]);
  });

  test('only to instances with all required capabilities, without delaying other tasks', () => {
    log.submit({ id: 'both', requires: ['x', 'y'] }, { id: 'one', requires: ['y'] }, { id: 'none' });
    log.register('w1', { capabilities: ['x'] });
    log.register('w2', { capabilities: ['y', 'z'] });
    expect(planned()).toEqual(['one→w2', 'none→w1']);
    log.register('w3', { capabilities: ['y', 'x'] });
    expect(planned()).toEqual(['both→w3', 'one→w2', 'none→w1']);
  });

  test('a prompt only to an instance that can follow one, or to a claimant', () => {
    log.submit({ id: 'ask', prompt: 'look' }, { id: 'both', prompt: 'look', run: 'true' });
    log.register('w1');
    expect(planned()).toEqual(['both→w1']);
    log.register('w2', { capabilities: [PROMPT_WORK] });
    expect(planned()).toEqual(['ask→w2', 'both→w1']);
    const claimant = { id: 'me', capabilities: [] };
    expect(log.ok({ kind: 'claim', requestId: 'r', claimant })).toMatchObject({ taskId: 'ask' });
  });

  test.each([
    { why: 'there is no instance', arrange: () => undefined, plan: [] },
    {
      why: 'the swarm is paused',
      arrange: () => {
        log.register('w');
        log.ok({ kind: 'pause' });
      },
      plan: [],
    },
    {
      why: 'the swarm was resumed',
      arrange: () => {
        log.register('w');
        log.ok({ kind: 'pause' });
        log.ok({ kind: 'resume' });
      },
      plan: ['a→w', 'b→w', 'c→w'],
    },
    {
      why: 'the limit leaves room for one',
      arrange: () => {
        log.register('w');
        log.ok({ kind: 'configure', maxActive: 2 });
        log.claim('a');
      },
      plan: ['b→w'],
    },
    {
      why: 'the limit was lowered below the number of running tasks',
      arrange: () => {
        log.register('w');
        log.claim('a');
        log.claim('b');
        log.ok({ kind: 'configure', maxActive: 1 });
      },
      plan: [],
    },
    {
      why: 'an instance of capacity 0 gets none',
      arrange: () => {
        log.ok({ kind: 'raise-level', level: 3 });
        log.register('w', { capacity: 0 });
      },
      plan: [],
    },
    { why: 'capacity is one', arrange: () => log.register('w', { capacity: 1 }), plan: ['a→w'] },
  ])('brakes: $why', ({ arrange, plan }) => {
    log.submit('a', 'b', 'c');
    arrange();
    expect(planned()).toEqual(plan);
  });

  test('a thousand tasks at most, so that the command stays small', () => {
    for (let part = 0; part < 2; part++) {
      log.submit(...Array.from({ length: 1_000 }, (_, at) => `t${part}-${at}`));
      log.register(`w${part}`, { capacity: 1_000 });
    }
    expect(planned().length).toBe(1_000);
    log.ok({ kind: 'assign', assignments: log.machine.plan(log.at) });
    expect([log.machine.counts.assigned, planned().length]).toEqual([1_000, 1_000]);
  });
});

describe('a delayed task', () => {
  test('is planned once its delay is over, and the machine reports when that is', () => {
    log.submit('a', 'b');
    log.register('w');
    log.failOnce('a');
    const due = log.at + 500;
    expect([planned(), log.machine.nextWakeUp(log.at)]).toEqual([['b→w'], due]);
    expect([log.machine.readyTasks(due), log.machine.nextWakeUp(due)]).toEqual([['a', 'b'], undefined]);
  });

  test("stays delayed when another proposer's clock was ahead", () => {
    log.submit('a');
    log.failOnce('a');
    const { at } = log;
    log.at += 10_000_000;
    log.submit('b');
    expect(log.machine.readyTasks(log.at)).toEqual(['a', 'b']);
    expect([log.machine.readyTasks(at), log.machine.nextWakeUp(at)]).toEqual([['b'], at + 500]);
    log.at = at;
    expect(log.code({ kind: 'claim', requestId: 'r', claimant: { id: 'w', capabilities: [] }, taskId: 'a' })).toBe(
      'NOT_CLAIMABLE',
    );
  });

  test('is planned without a change of the replicated state', () => {
    log.submit('a');
    log.failOnce('a');
    const before = log.machine.stateHash;
    log.machine.plan(log.at + 1_000_000);
    log.machine.readyTasks(0);
    expect(log.machine.stateHash).toBe(before);
  });
});

describe('an assignment is checked again when it is applied', () => {
  test.each([
    { why: 'there is no such task', item: { taskId: 'nope', instanceId: 'w' } },
    { why: 'there is no instance gone', item: { taskId: 'a', instanceId: 'gone' } },
    { why: 'taken is running', item: { taskId: 'taken', instanceId: 'w' } },
    { why: 'later waits for a', item: { taskId: 'later', instanceId: 'w' } },
    { why: 'paused pauses after a failure for 500 ms more', item: { taskId: 'paused', instanceId: 'w' } },
    { why: 'w has not all that special requires: x', item: { taskId: 'special', instanceId: 'w' } },
    { why: 'full works on 1 already', item: { taskId: 'a', instanceId: 'full' } },
  ])('$why', ({ why, item }) => {
    log.submit('a', 'taken', 'busy', 'paused', { id: 'later', dependsOn: ['a'] }, { id: 'special', requires: ['x'] });
    log.register('w');
    log.register('full', { capacity: 1 });
    log.claim('busy', 'full');
    log.claim('taken');
    log.failOnce('paused');
    const before = [...log.machine.tasks.values()];
    expect(log.ok({ kind: 'assign', assignments: [item] })).toEqual({
      assigned: [],
      skipped: [{ taskId: item.taskId, why }],
    });
    expect([...log.machine.tasks.values()]).toEqual(before);
  });

  test('no task is assigned while the swarm is paused', () => {
    log.submit('a');
    log.register('w');
    const assignments = log.machine.plan(log.at);
    expect(log.apply({ kind: 'pause', reason: 'look' }).events).toEqual([{ type: 'paused', reason: 'look' }]);
    expect(log.ok({ kind: 'assign', assignments }).skipped).toEqual([{ taskId: 'a', why: 'the swarm is paused' }]);
    expect(log.apply({ kind: 'resume' }).events).toEqual([{ type: 'resumed' }]);
    expect(log.apply({ kind: 'resume' }).events, 'twice is once').toEqual([]);
  });

  test('the second assignment of one task is skipped', () => {
    log.submit('a');
    log.register('w1');
    log.register('w2');
    log.ok({ kind: 'assign', assignments: [{ taskId: 'a', instanceId: 'w1' }] });
    const { skipped } = log.ok({ kind: 'assign', assignments: [{ taskId: 'a', instanceId: 'w2' }] });
    expect(skipped).toEqual([{ taskId: 'a', why: 'a is assigned' }]);
  });
});
