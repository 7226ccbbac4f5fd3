import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { type ErrorCode, SwarmError } from '#base/errors/errors.ts';
import { systemClock } from '#base/time/clock.ts';
import { logIndex } from '#base/values/ids.ts';
import type { TaskCommand } from '#domain/commands/command.ts';
import { LATEST_LEVEL } from '#domain/commands/level.ts';
import { LevelBarrier } from '#swarm/server/level-barrier.ts';
import { Log } from '../../../support/domain/log.ts';
import { idle, stand } from '../../../support/swarm/instances.ts';

test('the first command of a new log raises its level, though a member never starts', async () => {
  const { client } = await stand({ instances: 3, absent: 1, executor: idle });
  const { lines } = await client.query({ kind: 'log', from: logIndex(1), limit: 10 });
  expect(lines.find(({ kind }) => kind === 'command')?.command).toMatchObject({
    kind: 'raise-level',
    level: LATEST_LEVEL,
  });
});

describe('requests to a log of an earlier level', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  /** A barrier with the requests `a` and `b`. The first proposals of the raise fail with `failures`. */
  function waiting(...failures: ErrorCode[]) {
    const log = new Log();
    log.ok({ kind: 'raise-level', level: LATEST_LEVEL - 1 });
    const barrier = new LevelBarrier(log.machine, systemClock);
    const fates: string[] = [];
    const request = (name: string): void =>
      barrier.pass(
        (outcome) => fates.push(`${name} ${outcome.ok || outcome.error.code}`),
        () => fates.push(`${name} at ${log.machine.level}`),
      );
    const propose = async (command: TaskCommand): Promise<object> => {
      const failure = failures.shift();
      if (failure !== undefined) throw new SwarmError(failure, 'not now');
      const applied = log.apply({ ...command });
      barrier.update();
      return applied;
    };
    for (const name of ['a', 'b']) request(name);
    return { barrier, fates, log, propose, request };
  }

  test.each<{ why: string; failures: ErrorCode[]; fate: string }>([
    { why: 'are sent in order once it is raised', failures: [], fate: `at ${LATEST_LEVEL}` },
    { why: 'outlast a failed raise', failures: ['OUTCOME_UNKNOWN', 'BUSY'], fate: `at ${LATEST_LEVEL}` },
    { why: 'learn that the disk is too full to raise it', failures: ['DISK_FULL'], fate: 'DISK_FULL' },
  ])('$why', async ({ failures, fate }) => {
    const { barrier, fates, propose } = waiting(...failures);
    barrier.update();
    expect(fates).toEqual([]);
    await Promise.all([barrier.raise(propose, new AbortController().signal), vi.runAllTimersAsync(), barrier.lifted]);
    expect(fates).toEqual([`a ${fate}`, `b ${fate}`]);
  });

  test('time out without a leader, and are not sent later', async () => {
    const { barrier, fates, propose } = waiting();
    await vi.runAllTimersAsync();
    await barrier.raise(propose, new AbortController().signal);
    expect(fates).toEqual(['a NO_QUORUM', 'b NO_QUORUM']);
  });

  test('do not keep a member from stopping', () => {
    const { barrier, fates, request } = waiting();
    barrier.close(new SwarmError('STOPPED', 'it has stopped'));
    request('c');
    expect([fates, vi.getTimerCount()]).toEqual([['a STOPPED', 'b STOPPED', 'c STOPPED'], 0]);
  });

  test('are left to the next leader by one that was deposed', async () => {
    const { barrier, log, propose } = waiting('PROPOSAL_DROPPED');
    const leadership = new AbortController();
    const raising = barrier.raise(propose, leadership.signal);
    leadership.abort();
    await raising;
    expect(log.machine.level).toBe(LATEST_LEVEL - 1);
  });
});
