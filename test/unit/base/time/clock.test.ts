import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { createClock, every, pause, systemClock } from '#base/time/clock.ts';
import { nodeId } from '#base/values/ids.ts';
import { createNodeClock, VirtualTime } from '../../../support/simulation/virtual-time.ts';

const HOUR = 3_600_000;

/** What a clock reports after changes of the two system clocks, following ten quiet seconds. */
function after({ monotonic, wall }: { readonly monotonic: number; readonly wall: number }) {
  const system = { monotonic: 5_000, wall: 1_700_000_000_000 };
  const clock = createClock({ monotonic: () => system.monotonic, wall: () => system.wall });
  const pass = (monotonicMs: number, wallMs: number): void => {
    system.monotonic += monotonicMs;
    system.wall += wallMs;
    clock.now();
  };
  for (let second = 0; second < 10; second++) pass(1_000, 1_000);
  const before = clock.now();
  pass(monotonic, wall);
  return { passedMs: clock.now() - before, sleptMs: clock.sleptMs() };
}

describe('the clock of a process', () => {
  test.each([
    { why: 'time passes', monotonic: 700, wall: 700, passedMs: 700, sleptMs: 0 },
    { why: 'Linux sleeps', monotonic: 300, wall: 8 * HOUR + 300, passedMs: 300, sleptMs: 8 * HOUR },
    { why: 'macOS sleeps', monotonic: 8 * HOUR, wall: 8 * HOUR, passedMs: 0, sleptMs: 8 * HOUR },
    { why: 'the wall clock is set forward', monotonic: 700, wall: HOUR + 700, passedMs: 700, sleptMs: HOUR },
    { why: 'the wall clock is set back', monotonic: 700, wall: 700 - HOUR, passedMs: 700, sleptMs: 0 },
    { why: 'the wall clock is slewed', monotonic: 1_000, wall: 1_040, passedMs: 1_000, sleptMs: 0 },
    { why: 'the event loop was blocked', monotonic: 4_000, wall: 4_000, passedMs: 4_000, sleptMs: 0 },
  ])('$why', ({ monotonic, wall, passedMs, sleptMs }) => {
    expect(after({ monotonic, wall })).toEqual({ passedMs, sleptMs });
  });
});

describe('waiting on a clock', () => {
  const time = new VirtualTime();
  const clock = createNodeClock(time, nodeId('n1'), { offsetMs: 0, rate: 1 });
  const runUntil = (end: number): void => {
    time.schedule({ at: end, owner: undefined, run: () => undefined });
    while (time.now < end) time.step();
  };

  test('calls back at every interval until it is ended, also from within', () => {
    const calls: number[] = [];
    const end = every(clock, 10, () => {
      calls.push(time.now);
      if (calls.length === 3) end();
    });
    runUntil(100);
    expect(calls).toEqual([10, 20, 30]);
  });

  test.each([
    { why: 'after its time', abortAfterMs: undefined, tookMs: 50 },
    { why: 'when it is aborted', abortAfterMs: 20, tookMs: 20 },
    { why: 'at once when it was aborted before', abortAfterMs: 0, tookMs: 0 },
  ])('a pause ends $why', async ({ abortAfterMs, tookMs }) => {
    const abort = new AbortController();
    const begun = time.now;
    if (abortAfterMs === 0) abort.abort();
    const ended = pause(clock, 50, abort.signal).then(() => time.now - begun);
    if (abortAfterMs !== undefined && abortAfterMs > 0) {
      time.schedule({ at: begun + abortAfterMs, owner: undefined, run: () => abort.abort() });
    }
    if (tookMs > 0) runUntil(begun + tookMs);
    expect(await ended).toBe(tookMs);
  });
});

describe('a system timer beyond the range of setTimeout', () => {
  const DAY = 24 * HOUR;

  /** Sets a timer for 60 days. */
  function setLongTimer() {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const callback = vi.fn();
    return { callback, cancel: systemClock.setTimer(systemClock.now() + 60 * DAY, callback) };
  }

  test('fires once, when it is due', () => {
    const { callback } = setLongTimer();
    vi.advanceTimersByTime(59 * DAY);
    expect(callback).not.toHaveBeenCalled();
    vi.advanceTimersByTime(2 * DAY);
    expect(callback).toHaveBeenCalledOnce();
  });

  test('can be cancelled after its first part', () => {
    const { cancel } = setLongTimer();
    vi.advanceTimersByTime(30 * DAY);
    expect(vi.getTimerCount()).toBe(1);
    cancel();
    expect(vi.getTimerCount()).toBe(0);
  });
});
