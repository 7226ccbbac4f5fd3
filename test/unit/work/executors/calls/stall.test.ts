import { expect, test } from 'vitest';
import { NO_USAGE } from '#domain/task/usage.ts';
import { outlastingStalls } from '#work/executors/calls/stall.ts';
import type { Activity, Execution, Executor } from '#work/executors/port.ts';
import { executionOf, MemoryHistory } from '../../../../support/executors/execution.ts';
import { ManualClock } from '../../../../support/swarm/manual-clock.ts';

const MINUTE = 60_000;
const RETRY: Activity = { type: 'retry', notice: 'status 529; retrying' };

interface Setting {
  readonly stallMs?: number;
  readonly isCustom?: true;
  readonly task?: Partial<Execution>;
}

/** Calls an executor that works until it is stopped or `finish` is called. Each call costs 1. */
function start({ isCustom, stallMs, task }: Setting = {}, clock = new ManualClock()) {
  const calls: Execution[] = [];
  let end: (outcome: 'cancelled' | 'completed') => void;
  const execute: Executor['execute'] = (call) =>
    new Promise((resolve) => {
      const usage = { ...NO_USAGE, costMicros: 1 };
      end = (outcome) => resolve({ outcome, usage, exitCode: 0, reason: undefined, output: '', durationMs: 0 });
      calls.push(call);
      call.signal.addEventListener('abort', () => end('cancelled'));
    });
  const executor = outlastingStalls({ execute, ...(!isCustom && { streams: true }) }, { clock, stallMs });
  const result = executor.execute(executionOf({ timeoutMs: 60 * MINUTE, ...task }));
  return {
    calls,
    async pass(minutes: number, eachMinute?: (call: Execution) => void) {
      for (let minute = 0; minute < minutes; minute += 1) {
        for (const call of calls.slice(-1)) eachMinute?.(call);
        await clock.pass(MINUTE);
      }
    },
    finish() {
      end('completed');
      return result;
    },
  };
}

test('a silent agent continues with its feedback, its spending and the rest of its timeout', async () => {
  const history = new MemoryHistory();
  const agent = start({ task: { followUp: 'fix the test', history } });
  await agent.pass(11);
  expect(agent.calls[1]).toMatchObject({
    followUp: expect.stringMatching(/^fix the test\n\nYou were interrupted/),
    budget: { spent: { costMicros: 1 } },
    timeoutMs: 49.5 * MINUTE,
  });
  expect(history.entries).toEqual([{ type: 'notice', text: expect.stringContaining('stalled: no progress for 10') }]);
  expect(await agent.finish()).toMatchObject({ outcome: 'completed', usage: { costMicros: 2 } });
});

test.each<Setting & { why: string; does?: (call: Execution) => void; calls?: number; code?: string }>([
  { why: 'the third stall fails the call', calls: 3, code: 'STALLED' },
  { why: 'the notices of a client are no progress', does: (call) => call.onOutput?.('.'), calls: 3, code: 'STALLED' },
  { why: 'retries are an outage', does: (call) => call.onActivity?.(RETRY), code: 'MODEL_TIMEOUT' },
  { why: 'progress is no stall', does: (call) => call.onActivity?.({ type: 'progress' }) },
  { why: '0 turns it off', stallMs: 0 },
  { why: 'it is off for a custom agent', isCustom: true },
  { why: 'it is off for a script', task: { run: 'make' } },
  { why: 'a script is not repeated', task: { run: 'make' }, stallMs: MINUTE, code: 'STALLED' },
  { why: 'output keeps a script alive', task: { run: 'make' }, stallMs: MINUTE, does: (call) => call.onOutput?.('.') },
])('$why', async ({ calls = 1, code, does, ...setting }) => {
  const agent = start(setting);
  await agent.pass(50, does);
  expect([(await agent.finish()).code, agent.calls.length]).toEqual([code, calls]);
});

test('the time starts when a command has ended', async () => {
  const agent = start();
  agent.calls[0]?.onActivity?.({ type: 'busy' });
  await agent.pass(30, (call) => call.onActivity?.(RETRY));
  agent.calls[0]?.onActivity?.({ type: 'progress' });
  await agent.pass(10);
  expect(agent.calls).toHaveLength(1);
  await agent.pass(1);
  expect(agent.calls).toHaveLength(2);
});

test('a timer that is an hour late, as after a sleep, is no stall', async () => {
  const clock = new ManualClock();
  const setTimer = clock.setTimer.bind(clock);
  clock.setTimer = (at, callback) => setTimer(Math.max(at, 60 * MINUTE), callback);
  const agent = start({}, clock);
  await agent.pass(69);
  expect(agent.calls).toHaveLength(1);
});
