import { describe, expect, test } from 'vitest';
import { AccountPauses } from '#work/executors/calls/account-pauses.ts';
import type { ExecutionResult } from '#work/executors/port.ts';

const MINUTE = 60_000;
const NOW = 1_000 * MINUTE;

const failure = (code: string, reason = 'so it is'): ExecutionResult => ({
  outcome: 'failed',
  exitCode: 1,
  reason,
  output: '',
  durationMs: 1,
  code,
});
const done: ExecutionResult = { outcome: 'completed', exitCode: 0, reason: undefined, output: '', durationMs: 1 };

function open(): AccountPauses {
  return new AccountPauses({ login: 'run "client login"', now: () => NOW });
}

describe('the pause of an account', () => {
  test('ends when the service says so', () => {
    const hold = { code: 'USAGE_LIMIT', until: NOW + 7, reason: 'all used' };
    expect(open().apply(failure('USAGE_LIMIT', 'all\nused'), NOW + 7).hold).toEqual(hold);
  });

  test.each([
    { code: 'USAGE_LIMIT', minutes: [15, 30, 60, 120, 120] },
    { code: 'RATE_LIMITED', minutes: [2, 4, 8, 16, 32, 64, 120] },
    { code: 'API_KEY', minutes: [5, 10, 20] },
  ])('grows after $code, as long as no time is known and nothing works', ({ code, minutes }) => {
    const pauses = open();
    const lengths = minutes.map(() => ((pauses.apply(failure(code)).hold?.until ?? 0) - NOW) / MINUTE);
    expect(lengths).toEqual(minutes);
    pauses.apply(done);
    expect(pauses.apply(failure(code)).hold?.until).toBe(NOW + (minutes[0] ?? 0) * MINUTE);
  });

  test('says what to do about a login, in one line of a record', () => {
    const { hold } = open().apply(failure('API_KEY', 'x'.repeat(900)));
    expect(hold).toMatchObject({
      code: 'LOGIN',
      reason: expect.stringMatching(/^x+; run "client login" and restart the swarm$/),
    });
    expect(hold?.reason.length).toBeLessThanOrEqual(500);
  });

  test.each([failure('BUDGET'), failure('CONTEXT_FULL'), { ...failure('USAGE_LIMIT'), outcome: 'cancelled' } as const])(
    'is for no other end: $code',
    (end) => {
      expect(open().apply(end)).toBe(end);
    },
  );
});
