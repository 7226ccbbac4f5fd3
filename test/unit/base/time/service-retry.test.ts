import { expect, test } from 'vitest';
import { SwarmError } from '#base/errors/errors.ts';
import { retryAfterMs, retrying, ShutdownDeadline } from '#base/time/service-retry.ts';

test.each([
  { header: ' 120 ', ms: 120_000 },
  { header: '0', ms: 0 },
  { header: '1.5', ms: 1_500 },
  { header: 'Sun, 06 Nov 1994 08:49:37 GMT', ms: 37_000 },
  { header: 'Sunday, 06-Nov-94 08:49:37 GMT', ms: 37_000 },
  { header: 'Sun Nov  6 08:49:37 1994', ms: 37_000 },
  { header: 'Sat, 05 Nov 1994 08:49:37 GMT', ms: 0 },
  ...['', '-1', '1e9', 'Infinity', 'soon 5', 'Sun, 99 Nov 1994 08:49:37 GMT', null].map((header) => ({
    header,
    ms: undefined,
  })),
])('Retry-After $header is $ms ms', ({ header, ms }) => {
  expect(retryAfterMs(header, Date.UTC(1994, 10, 6, 8, 49))).toBe(ms);
});

test('announces a delay, which an abort ends without another attempt', async () => {
  const stop = new AbortController();
  const lines: string[] = [];
  const attempts: number[] = [];
  const result = retrying(
    async (failures) => {
      attempts.push(failures);
      return { kind: 'transient', error: new SwarmError('BUSY', 'busy'), requestedMs: 120_000 };
    },
    {
      signal: stop.signal,
      onRetry(line) {
        lines.push(line);
        setImmediate(() => stop.abort());
      },
    },
  );
  await expect(result).rejects.toMatchObject({ code: 'BUSY', message: 'busy (stopped before the next attempt)' });
  expect({ attempts, lines }).toEqual({ attempts: [0], lines: ['busy; retrying in 2 min'] });
});

test.each([
  {
    why: 'ends a delay that would outlast it',
    inMs: 10_000,
    isCut: true,
    outcome: /a wait of 30 s .* before shutdown/,
  },
  { why: 'leaves a shorter delay alone', inMs: 60_000, isCut: false, outcome: /^sent$/ },
])('a deadline that is set during a delay $why', async ({ inMs, isCut, outcome }) => {
  const deadline = new ShutdownDeadline();
  const cut: unknown[] = [];
  const wait = async (_ms: number, signal?: AbortSignal): Promise<void> => {
    deadline.setIn(inMs);
    cut.push(signal?.aborted);
  };
  const busy = { kind: 'transient', error: new SwarmError('BUSY', 'busy'), requestedMs: 30_000 } as const;
  const result = retrying(async (failures) => (failures === 0 ? busy : { kind: 'done', value: 'sent' }), {
    deadline,
    wait,
  });
  expect(await result.catch(String)).toMatch(outcome);
  expect(cut).toEqual([isCut]);
});
