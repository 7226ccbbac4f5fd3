import { beforeEach, describe, expect, test } from 'vitest';
import { PROMPT_WORK } from '#domain/task/task.ts';
import { bytesOf, iterated, Log, replay, restored } from '../../../support/domain/log.ts';

const HOUR = 3_600_000;
const SECOND = 1_000;

let log: Log;
beforeEach(() => {
  log = new Log();
  log.ok({ kind: 'raise-level', level: 5 });
  for (const id of ['claude-1', 'claude-2', 'claude-3']) {
    log.register(id, { account: 'claude-code', capabilities: [PROMPT_WORK], capacity: 1 });
  }
  log.submit(...['a', 'b', 'c', 'd'].map((id) => ({ id, prompt: 'work' })));
});

const planned = () => log.machine.plan(log.at).map(({ taskId, instanceId }) => `${taskId}→${instanceId}`);

/** Assigns what can be assigned. Returns the fence. */
function assign(): number {
  const [first] = log.ok({ kind: 'assign', assignments: log.machine.plan(log.at) }).assigned;
  return first?.fence ?? 0;
}

function reachLimit(taskId: string, fence: number, code = 'USAGE_LIMIT'): void {
  const hold = { code, until: log.at + HOUR, reason: 'the usage limit is reached until 14:00' };
  log.ok({ kind: 'release', taskId, fence, hold });
}

describe('a usage limit', () => {
  test('is no failure: the task waits for the account, and says why', () => {
    reachLimit('a', assign());
    const { failures, reason, last, phase } = log.task('a');
    expect({ failures, reason, code: last?.code, phase }).toEqual({
      failures: 0,
      reason: 'the usage limit is reached until 14:00',
      code: 'USAGE_LIMIT',
      phase: { state: 'queued', notBefore: log.at + HOUR },
    });
    expect(log.machine.pausedTasks()).toEqual([{ id: 'a', notBefore: log.at + HOUR, pauseMs: HOUR }]);
  });

  test('stops new prompts for all instances of the account, while others and commands go on', () => {
    reachLimit('a', assign());
    log.submit({ id: 'shell', run: 'make' });
    log.register('codex-1', { account: 'codex', capabilities: [PROMPT_WORK], capacity: 1 });
    expect(planned()).toEqual(['d→codex-1', 'shell→claude-1']);
    const forced = [{ taskId: 'd', instanceId: 'claude-1' }];
    expect(log.ok({ kind: 'assign', assignments: forced }).skipped[0]?.why).toContain('the usage limit is reached');
  });

  test('afterwards tasks begin one after the other', () => {
    const fence = assign();
    for (const taskId of ['a', 'b', 'c']) reachLimit(taskId, fence);
    expect(log.machine.nextWakeUp(log.at)).toBe(log.at + HOUR);
    log.at += HOUR;
    expect(planned()).toEqual(['a→claude-1']);
    assign();
    expect(planned()).toEqual([]);
    expect(log.machine.nextWakeUp(log.at)).toBe(log.at + 5 * SECOND);
    log.at += 5 * SECOND;
    expect(planned()).toEqual(['b→claude-2']);
    log.at += HOUR;
    expect(planned()).toEqual(['b→claude-2', 'c→claude-3']);
  });

  test('ends when a person resumes the swarm, for example after a new login', () => {
    reachLimit('a', assign(), 'LOGIN');
    log.ok({ kind: 'resume' });
    expect(planned()).toEqual(['a→claude-1']);
    expect(log.machine.holds).toEqual([]);
  });

  test('of an outside agent delays only its task', () => {
    log.submit({ id: 'outside', priority: 'critical' });
    reachLimit('outside', log.claim('outside'));
    expect(log.state('outside')).toBe('queued');
    expect(planned()).toEqual(['a→claude-1', 'b→claude-2', 'c→claude-3']);
  });

  test('is part of snapshots, and the same on every replica', () => {
    reachLimit('a', assign());
    const copy = restored([...iterated(log.machine.capture())]);
    expect(copy.holds).toEqual(log.machine.holds);
    expect(bytesOf(copy)).toBe(bytesOf(replay(log.entries)));
  });
});
