import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import type { RenewCommand } from '#domain/commands/command.ts';
import type { ResultValues } from '#domain/commands/result.ts';
import type { RunChange } from '#runs/read/watch.ts';
import { LeaseKeeper } from '#surfaces/api/lease-keeper.ts';
import { Notices } from '#surfaces/api/notices.ts';
import type { Notice, Swarm } from '#swarm/port.ts';

type Answer = (command: RenewCommand) => ResultValues['renew'];

const GRANTED: Answer = ({ reservations, tasks }) => ({
  renewed: [...tasks.map(({ taskId }) => taskId), ...reservations.map(({ reservationId }) => reservationId)],
  stale: [],
});
const OUT_OF_REACH: Answer = () => {
  throw new SwarmError('NO_QUORUM', 'no majority answers');
};

/** A swarm that answers renewals as `answer` says, and a way to tell what has happened in it. */
async function openKeeper(answer: Answer) {
  const asked: RenewCommand[] = [];
  const link: ((change: RunChange) => void)[] = [];
  const swarm = {
    execute: async (command: RenewCommand) => {
      asked.push(command);
      return answer(command);
    },
    close: async () => undefined,
  } as unknown as Swarm;
  const notices = new Notices(async (listener) => {
    link.push(listener);
    listener({ type: 'resync' });
    return swarm;
  });
  const keeper = new LeaseKeeper(swarm, notices);
  onTestFinished(() => keeper.stop());
  return {
    asked,
    keeper,
    tell: (notice: Notice) => link[0]?.(notice),
    relink: () => link[0]?.({ type: 'resync' }),
  };
}

const TASK = { kind: 'task', id: 'dig', fence: 7, durationMs: 60_000 } as const;
const RESERVATION = { kind: 'reservation', id: 'r-1', fence: 8, durationMs: 60_000 } as const;

function lossOf(lost: AbortSignal): Promise<unknown> {
  return new Promise((resolve) => lost.addEventListener('abort', () => resolve(lost.reason)));
}

const change = (to: 'queued' | 'assigned' | 'completed', fence: number, reason = ''): Notice => ({
  type: 'applied',
  index: 9,
  events: [{ type: 'task', taskId: 'dig', from: 'running', to, agent: 'ann', fence, reason }],
  tasks: [],
});

describe('what is kept', () => {
  test('is renewed again and again, tasks and reservations each by their fences', async () => {
    let enough: () => void = () => undefined;
    const renewedOften = new Promise<void>((resolve) => {
      enough = resolve;
    });
    const { asked, keeper } = await openKeeper((command) => {
      if (asked.length >= 6) enough();
      return GRANTED(command);
    });
    const task = await keeper.keep({ ...TASK, durationMs: 100 });
    await keeper.keep({ ...RESERVATION, durationMs: 100 });
    await renewedOften;
    expect(asked).toContainEqual({ kind: 'renew', tasks: [{ taskId: 'dig', fence: 7 }], reservations: [] });
    expect(asked).toContainEqual({
      kind: 'renew',
      tasks: [],
      reservations: [{ reservationId: 'r-1', fence: 8 }],
    });
    expect(task.lost.aborted).toBe(false);
  });

  test('is lost when its renewal is refused, and nothing else is', async () => {
    const { keeper, relink } = await openKeeper(({ tasks }) => ({
      renewed: [],
      stale: tasks.map(({ taskId }) => ({ id: taskId, why: 'it is cancelled' })),
    }));
    const reservation = await keeper.keep({ ...RESERVATION, id: 'dig' });
    const task = await keeper.keep(TASK);
    const loss = lossOf(task.lost);
    // Something may have been missed: it asks at once.
    relink();
    expect(await loss).toMatchObject({
      code: 'STALE_FENCE',
      message: 'lost the lease on task dig: it is cancelled',
    });
    expect(reservation.lost.aborted).toBe(false);
  });

  test('is given up when the swarm cannot be reached for a whole lease', async () => {
    const { asked, keeper } = await openKeeper(OUT_OF_REACH);
    const { lost } = await keeper.keep({ ...TASK, durationMs: 100 });
    expect(await lossOf(lost)).toMatchObject({ message: expect.stringContaining('was unreachable') });
    expect(asked.length).toBeGreaterThan(1);
  });

  test('is renewed within a second after a sleep of this machine', async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const { asked, keeper } = await openKeeper(GRANTED);
    await keeper.keep(TASK);
    await vi.advanceTimersByTimeAsync(1_000);
    const before = asked.length;
    // As Linux shows a sleep: the wall clock alone goes on.
    vi.setSystemTime(Date.now() + 0.8 * TASK.durationMs);
    await vi.advanceTimersByTimeAsync(1_000);
    expect(asked).toHaveLength(before + 1);
  });

  const notices = [
    { why: 'it was cancelled', notice: change('queued', 7, 'it rains'), isLost: true },
    { why: 'an older lease ended', notice: change('queued', 6), isLost: false },
    { why: 'it is assigned', notice: change('assigned', 7), isLost: false },
    { why: 'who leads is no matter', notice: { type: 'restored', index: 9 } as const, isLost: false },
  ];
  test.each(notices)('$why: lost $isLost', async ({ isLost, notice }) => {
    const { keeper, tell } = await openKeeper(GRANTED);
    const { lost } = await keeper.keep(TASK);
    tell(notice);
    expect(lost.aborted).toBe(isLost);
  });

  test('a reservation is lost with the notice of its end', async () => {
    const { keeper, tell } = await openKeeper(GRANTED);
    const { lost } = await keeper.keep(RESERVATION);
    const event = { type: 'reservation', reservationId: 'r-1', holder: 'ann', paths: ['a'] } as const;
    tell({ type: 'applied', index: 9, events: [{ ...event, change: 'granted' }], tasks: [] });
    expect(lost.aborted).toBe(false);
    tell({ type: 'applied', index: 9, events: [{ ...event, change: 'expired' }], tasks: [] });
    expect(lost.aborted).toBe(true);
  });

  test('is not renewed once it has ended', async () => {
    const { asked, keeper, relink } = await openKeeper(GRANTED);
    const { end, lost } = await keeper.keep(TASK);
    end();
    const before = asked.length;
    relink();
    expect({ asked: asked.length, lost: lost.aborted }).toEqual({ asked: before, lost: false });
  });
});
