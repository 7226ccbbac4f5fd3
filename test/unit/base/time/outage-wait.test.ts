import { expect, test } from 'vitest';
import { externalError } from '#base/errors/errors.ts';
import { DEFAULT_OUTAGE_LIMIT_MS } from '#base/errors/outage.ts';
import type { Clock } from '#base/time/clock.ts';
import { waitOutOutage } from '#base/time/outage-wait.ts';

/** Waits out an outage on a clock that jumps to each timer. */
async function outlast(lengthMs: number, { limitMs = Infinity, random = 0 }) {
  let [now, tries] = [0, 0];
  const shown: (string | undefined)[] = [];
  const clock: Clock = {
    now: () => now,
    defer: queueMicrotask,
    setTimer(at, callback) {
      now = at;
      queueMicrotask(callback);
      return () => undefined;
    },
  };
  const work = async (): Promise<void> => {
    tries += 1;
    if (now < lengthMs) throw externalError('unavailable', `\u001b[31mtry\n${tries}`);
  };
  await waitOutOutage(work, { clock, limitMs, random: () => random, show: (reason) => shown.push(reason) });
  return { now, shown, tries };
}

test.each([0, 0.5, 0.999])('with jitter %d, the end of a short outage is noticed soon', async (random) => {
  const { now, shown } = await outlast(20_000, { random });
  expect(now).toBeLessThan(30_000);
  expect(shown).toEqual(['waiting out an outage (network): try 1', undefined]);
});

test('a night takes few tries and fewer reports', async () => {
  const { shown, tries } = await outlast(DEFAULT_OUTAGE_LIMIT_MS, {});
  expect(tries).toBeLessThan(300);
  expect(shown.length).toBeLessThan(35);
});

test('the last error is thrown at the limit', async () => {
  await expect(outlast(60_000, { limitMs: 500 })).rejects.toThrow('try\n3');
});
