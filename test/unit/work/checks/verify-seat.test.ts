import { expect, onTestFinished, test, vi } from 'vitest';
import { holderOf } from '#consensus/storage/folder-lock.ts';
import { takeVerifySeat } from '#work/checks/verify-seat.ts';
import { lockOneOf, machineFolder } from '#work/git/locks.ts';
import { TestRepository } from '../../../support/worktree/repository.ts';

function setUp(): string {
  new TestRepository();
  vi.useFakeTimers({ toFake: ['Date', 'setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  return machineFolder('verify-1');
}

/** Rejects with STOPPED instead of waiting. */
function trySeat({ jobs = 1, yields = false } = {}): Promise<() => void> {
  const waiting = new AbortController();
  return takeVerifySeat(jobs, { yields, signal: waiting.signal, onWait: () => waiting.abort() });
}

/** Time passes, and no timer fires. */
const pause = (ms: number) => vi.setSystemTime(Date.now() + ms);

test('a running holder keeps its seat, and a paused one loses it for good', async () => {
  const seat = setUp();
  const release = await trySeat();
  vi.advanceTimersByTime(60_000);
  await expect(trySeat()).rejects.toMatchObject({ code: 'STOPPED' });
  pause(11_000);
  const releaseNext = await trySeat();
  vi.advanceTimersByTime(1000);
  release();
  expect(holderOf(seat)).toBe(process.pid);
  releaseNext();
  expect([holderOf(seat), vi.getTimerCount()]).toEqual([undefined, 0]);
});

test('a holder without a heartbeat keeps its seat', async () => {
  const release = await lockOneOf([setUp()]);
  pause(60_000);
  await expect(trySeat()).rejects.toMatchObject({ code: 'STOPPED' });
  release();
});

test('a run that yields leaves a seat to one that waits for it, and may take another', async () => {
  setUp();
  const release = await trySeat();
  const ofQueue = takeVerifySeat(1, { onWait: () => undefined });
  release();
  const [refused, second] = [trySeat({ yields: true }), trySeat({ jobs: 2, yields: true })];
  await expect(refused).rejects.toMatchObject({ code: 'STOPPED' });
  for (const seat of [second, ofQueue]) (await seat)();
  (await trySeat({ yields: true }))();
});

test('a run that stops waiting keeps no reservation', async () => {
  setUp();
  const release = await trySeat();
  await expect(trySeat()).rejects.toMatchObject({ code: 'STOPPED' });
  release();
  (await trySeat({ yields: true }))();
});
