import { expect, test } from 'vitest';
import { DiffstatSampler } from '#surfaces/board/diffstat-sampler.ts';
import { ManualClock } from '../../../support/swarm/manual-clock.ts';

function sample(ids: string[], durationMs = 0) {
  const timers = new ManualClock();
  let spentMs = 0;
  const measured: string[] = [];
  const sampler = new DiffstatSampler({
    clock: {
      now: () => timers.now() + spentMs,
      setTimer: (at, callback) => timers.setTimer(at - spentMs, callback),
      defer: timers.defer,
    },
    candidates: () => ids,
    async measure() {
      spentMs += durationMs;
      return { files: 1, insertions: 2, deletions: 3 };
    },
    onMeasured: (id) => measured.push(id),
  });
  sampler.wake();
  return { measured, sampler, timers };
}

test('tasks are measured in turn, one per second, however often the sampler is woken', async () => {
  const { measured, sampler, timers } = sample(['a', 'b', 'c']);
  for (let step = 0; step < 50; step += 1) {
    sampler.wake();
    await timers.pass(100);
  }
  expect(measured).toEqual(['a', 'b', 'c', 'a', 'b']);
});

test('a slow repository is measured less often', async () => {
  const { measured, timers } = sample(['a', 'b'], 1_000);
  await timers.pass(38_000);
  expect(measured).toEqual(['a', 'b']);
});

test('sampling stops without candidates until it is woken, and for good when it is closed', async () => {
  const ids: string[] = [];
  const { measured, sampler, timers } = sample(ids);
  await timers.pass(5_000);
  ids.push('a');
  await timers.pass(5_000);
  expect(measured).toEqual([]);
  sampler.wake();
  await timers.pass(1_000);
  sampler.close();
  await timers.pass(5_000);
  expect(measured).toEqual(['a']);
});
