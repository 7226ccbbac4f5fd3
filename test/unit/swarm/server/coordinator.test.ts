import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { DEFAULT_LEASE_MS } from '#base/limits/tasks.ts';
import { encodeEnvelope } from '#domain/commands/codec.ts';
import type { TaskCommand } from '#domain/commands/command.ts';
import { LATEST_LEVEL } from '#domain/commands/level.ts';
import { submitLarge } from '#swarm/client/large-submission.ts';
import { Coordinator } from '#swarm/server/coordinator.ts';
import { Log } from '../../../support/domain/log.ts';
import { clientOf, LARGE } from '../client/large-submission.ts';

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
});

/** A coordinator of one log with a task that is ready. */
function reign() {
  const log = new Log();
  log.ok({ kind: 'raise-level', level: LATEST_LEVEL });
  log.register('n1');
  log.submit('a');
  const proposed: TaskCommand['kind'][] = [];
  const swarm = { isLogFull: false, silentMs: 0 };
  const coordinator = new Coordinator({
    machine: log.machine,
    leaseMs: DEFAULT_LEASE_MS,
    budget: {},
    propose: async (command) => {
      proposed.push(command.kind);
      coordinator.onApplied(log.append(encodeEnvelope({ at: Date.now(), body: command })).events);
      return true;
    },
    silences: () => [{ id: 'n1', silentMs: swarm.silentMs }],
    isLogFull: () => swarm.isLogFull,
    isMember: () => true,
  });
  onTestFinished(() => coordinator.end());
  return { coordinator, log, proposed, swarm };
}

test('a lease has its whole time again after the disk of the log was full', async () => {
  const { coordinator, proposed, swarm } = reign();
  coordinator.begin();
  swarm.isLogFull = true;
  await vi.advanceTimersByTimeAsync(DEFAULT_LEASE_MS);
  swarm.isLogFull = false;
  await vi.advanceTimersByTimeAsync(DEFAULT_LEASE_MS);
  expect(proposed).not.toContain('expire');
  await vi.advanceTimersByTimeAsync(2_000);
  expect(proposed).toContain('expire');
});

test('an instance without contact gets no new tasks until it is back', async () => {
  const { coordinator, log, proposed, swarm } = reign();
  coordinator.begin();
  await vi.advanceTimersByTimeAsync(0);
  swarm.silentMs = 1_000;
  await vi.advanceTimersByTimeAsync(1_000);
  coordinator.onApplied(log.apply({ kind: 'submit', key: 'b', tasks: [{ id: 'b', run: 'true' }] }).events);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(proposed).toEqual(['assign']);
  swarm.silentMs = 0;
  await vi.advanceTimersByTimeAsync(1_000);
  expect(proposed).toEqual(['assign', 'assign']);
});

test.each([
  { why: 'agrees', aheadMs: 0 },
  { why: 'is an hour ahead', aheadMs: 3_600_000 },
  { why: 'is an hour behind', aheadMs: -3_600_000 },
])('a failed task is tried again after its pause when the clock of its worker $why', async ({ aheadMs }) => {
  const { coordinator, log } = reign();
  coordinator.begin();
  await vi.advanceTimersByTimeAsync(0);
  const { phase } = log.task('a');
  log.at = Date.now() + aheadMs;
  const fence = phase.state === 'assigned' ? phase.lease.fence : 0;
  coordinator.onApplied(log.apply({ kind: 'fail', taskId: 'a', fence, reason: 'exit code 1' }).events);
  await vi.advanceTimersByTimeAsync(2_500);
  expect(log.task('a')).toMatchObject({ phase: { state: 'assigned' }, failures: 1 });
});

test('after a sleep of this machine every lease gets its full time again', async () => {
  const { coordinator, log, proposed } = reign();
  const fence = log.claim('a');
  coordinator.begin();
  await vi.advanceTimersByTimeAsync(0.9 * DEFAULT_LEASE_MS);
  // As Linux shows a sleep: the wall clock alone goes on.
  vi.setSystemTime(Date.now() + 8 * 3_600_000);
  await vi.advanceTimersByTimeAsync(0.9 * DEFAULT_LEASE_MS);
  expect(log.task('a').phase).toMatchObject({ state: 'running', lease: { fence } });
  await vi.advanceTimersByTimeAsync(0.2 * DEFAULT_LEASE_MS);
  expect(proposed).toContain('expire');
});

describe('a large submission whose client was killed', () => {
  const states = (log: Log): readonly string[] => [
    ...new Set(LARGE.tasks.map(({ id }) => log.machine.tasks.get(id)?.phase.state ?? 'none')),
  ];

  async function interrupted(commands: number) {
    const { coordinator, log } = reign();
    await expect(submitLarge(clientOf(log, commands), LARGE)).rejects.toMatchObject({ code: 'STOPPED' });
    coordinator.begin();
    await vi.advanceTimersByTimeAsync(50_000);
    expect(log.machine.counts.parked).toBeGreaterThan(0);
    return log;
  }

  test('is cancelled when texts are missing, and can be made again, also with other tasks', async () => {
    const log = await interrupted(9);
    await vi.advanceTimersByTimeAsync(20_000);
    expect(states(log)).toEqual(['cancelled']);
    const [first, ...rest] = LARGE.tasks;
    const corrected = { ...LARGE, key: 'another', tasks: [{ ...first, run: 'false' }, ...rest] } as typeof LARGE;
    await submitLarge(clientOf(log), corrected);
    expect(states(log)).toEqual(['queued']);
    expect(log.task('first').spec.run).toBe('false');
  });

  test('can be repeated under its key after that', async () => {
    const log = await interrupted(9);
    await vi.advanceTimersByTimeAsync(20_000);
    expect((await submitLarge(clientOf(log), LARGE)).repeated).toBe(false);
    expect(states(log)).toEqual(['queued']);
  });

  test('begins when only gates are closed', async () => {
    const log = await interrupted(35);
    await vi.advanceTimersByTimeAsync(20_000);
    expect(log.machine.counts).toMatchObject({ parked: 0, cancelled: 0 });
  });
});
