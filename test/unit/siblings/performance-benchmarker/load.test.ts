import { setTimeout as delay } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import { sendLoad } from '#siblings/performance-benchmarker/load.ts';

/** These loads end when nothing is left to request. */
const ENDLESS = { warmUpMs: 0, durationMs: 3_600_000 };

test('keeps so many requests under way, and never more', async () => {
  let left = 30;
  let underWay = 0;
  let most = 0;
  const { latency } = await sendLoad({
    ...ENDLESS,
    pace: { inFlight: 3 },
    async request() {
      if (left-- <= 0) return false;
      underWay += 1;
      most = Math.max(most, underWay);
      await delay(1);
      underWay -= 1;
      return true;
    },
  });
  expect(most).toBe(3);
  expect(latency.count).toBe(30);
});

test('counts the time that requests could not be sent in while the process stood still', async () => {
  let sent = 0;
  const { latency } = await sendLoad({
    warmUpMs: 0,
    durationMs: 400,
    pace: { ratePerSecond: 100 },
    async request() {
      sent += 1;
      // Nothing is sent meanwhile, and each of the 20 requests that are due waits for the rest of it.
      if (sent === 5) for (const end = performance.now() + 200; performance.now() < end;);
      return true;
    },
  });
  expect(latency.count).toBe(40);
  expect(latency.distribution?.p90).toBeGreaterThan(100);
});

test('ends when nothing is left to request', async () => {
  let left = 5;
  const { latency } = await sendLoad({
    ...ENDLESS,
    pace: { inFlight: 2 },
    request: async () => left-- > 0,
  });
  expect(latency.count).toBe(5);
});

test('counts refusals by code, and goes on', async () => {
  let number = 0;
  const { errors, latency } = await sendLoad({
    ...ENDLESS,
    pace: { inFlight: 1 },
    async request() {
      number += 1;
      if (number === 1) throw new SwarmError('BUSY', 'later');
      return number < 5;
    },
  });
  expect([...errors]).toEqual([['BUSY', 1]]);
  expect(latency.count).toBe(3);
});
