import { beforeEach, describe, expect, test } from 'vitest';
import { LATEST_LEVEL } from '#domain/commands/level.ts';
import type { ResultValues } from '#domain/commands/result.ts';
import { PROMPT_WORK } from '#domain/task/task.ts';
import { Log } from '../../../support/domain/log.ts';

let log: Log;

beforeEach(() => {
  log = new Log();
  log.ok({ kind: 'raise-level', level: LATEST_LEVEL });
});

/** Assigns a task to an instance; returns its fence. */
function assign(taskId: string, instanceId = 'w'): number {
  return log.ok({ kind: 'assign', assignments: [{ taskId, instanceId }] }).assigned[0]?.fence ?? 0;
}

function complete(taskId: string, fence: number, next: object = {}): ResultValues['complete'] {
  return log.ok({ kind: 'complete', taskId, fence, claimNext: next });
}

describe('the end of a task gives its instance the next one', () => {
  test('in the same log entry, whose index is the fence', () => {
    log.register('w', { capacity: 1 });
    log.submit('a', { id: 'b' }, { id: 'urgent', priority: 'high' });
    const fence = assign('a');
    const { next } = complete('a', fence);
    expect(next).toEqual({ taskId: 'urgent', fence: log.index, leaseMs: log.machine.settings.leaseMs });
    expect(log.task('urgent')).toMatchObject({ phase: { state: 'running', lease: { holder: 'w' } }, attempts: 1 });
    expect([log.state('a'), log.state('b')]).toEqual(['completed', 'queued']);
  });

  test('also one that waited for the completed task', () => {
    log.register('w', { capacity: 1 });
    log.submit('a', { id: 'b', dependsOn: ['a'] });
    expect(complete('a', assign('a')).next?.taskId).toBe('b');
  });

  test('and a repeated report is told of the same one', () => {
    log.register('w', { capacity: 1 });
    log.submit('a', 'b', 'c');
    const fence = assign('a');
    const first = complete('a', fence);
    expect(complete('a', fence)).toEqual(first);
    expect(log.state('c')).toBe('queued');
    complete('b', first.next?.fence ?? 0);
    expect(complete('a', fence).next).toBeUndefined();
  });

  test.each([
    { why: 'none is ready', before: () => log.ok({ kind: 'cancel', taskId: 'b' }) },
    { why: 'the swarm is paused', before: () => log.ok({ kind: 'pause' }) },
    {
      why: 'the instance lacks a capability',
      before: () => log.ok({ kind: 'revise', task: { id: 'b', requires: ['x'] } }),
    },
    { why: 'the task needs a model', before: () => log.ok({ kind: 'revise', task: { id: 'b', prompt: 'think' } }) },
    {
      why: 'as many tasks are active as may be',
      before: () => {
        log.submit('c');
        log.claim('c');
        log.ok({ kind: 'configure', maxActive: 1 });
      },
    },
  ])('but not if $why', ({ before }) => {
    log.register('w', { capacity: 1 });
    log.submit('a', 'b');
    const fence = assign('a');
    before();
    expect(complete('a', fence)).toEqual({ taskId: 'a', fence });
  });

  test('but not if it was not asked for', () => {
    log.register('w', { capacity: 1 });
    log.submit('a', 'b');
    const fence = assign('a');
    expect(log.ok({ kind: 'complete', taskId: 'a', fence })).toEqual({ taskId: 'a', fence });
  });

  test('but leaves it to the coordinator if another instance has less to do', () => {
    log.register('w', { capacity: 2 });
    log.register('idle', { capacity: 2 });
    log.submit('a', 'long', 'b');
    const fence = assign('a');
    assign('long');
    expect(complete('a', fence).next).toBeUndefined();
  });

  test('but no prompt while its account is on hold', () => {
    const able = { capacity: 1, capabilities: [PROMPT_WORK], account: 'claude-code' };
    log.register('w', able);
    log.register('v', able);
    log.submit({ id: 'a', prompt: 'think' }, { id: 'b', prompt: 'think' }, { id: 'c', prompt: 'think' });
    const fence = assign('a');
    const hold = { code: 'USAGE_LIMIT', until: log.at + 60_000, reason: 'used up' };
    log.ok({ kind: 'release', taskId: 'b', fence: assign('b', 'v'), hold });
    expect(complete('a', fence).next).toBeUndefined();
  });
});

test('an outside agent gets its next task on the terms of the claim', () => {
  log.submit({ id: 'a' }, { id: 'b', prompt: 'think', requires: ['x'] }, { id: 'c', prompt: 'think' });
  const claimant = { id: 'ann', capabilities: [] };
  const { fence } = log.ok({ kind: 'claim', requestId: 'r', claimant, taskId: 'a', leaseMs: 7_000 });
  expect(complete('a', fence, { capabilities: [] }).next).toEqual({ taskId: 'c', fence: log.index, leaseMs: 7_000 });
});

test('members of an older level ignore the question and the report', () => {
  const old = new Log();
  old.submit('a');
  const fence = old.claim('a');
  expect(old.code({ kind: 'complete', taskId: 'a', fence, claimNext: {} })).toBe('MALFORMED');
  expect(old.state('a')).toBe('running');
});
