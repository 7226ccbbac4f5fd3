import { afterEach, expect, test, vi } from 'vitest';
import { afterAwake } from '#base/shell/awake-timer.ts';

const SECOND = 1_000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

/** The clock of a machine that sleeps, as on macOS: time passes, and due timers fire after the wake-up. */
function openLaptop() {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  let now = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => now);
  const work = (ms: number): void => {
    for (const end = now + ms; now < end;) {
      now += SECOND;
      vi.advanceTimersByTime(SECOND);
    }
  };
  const sleep = (ms: number): void => {
    now += ms;
    vi.advanceTimersByTime(ms);
  };
  return { work, sleep };
}

test('a timeout of half an hour does not expire during a night of sleep', () => {
  const { work, sleep } = openLaptop();
  const onTimeout = vi.fn();
  afterAwake(30 * MINUTE, onTimeout);
  work(10 * MINUTE);
  sleep(8 * HOUR);
  work(19 * MINUTE);
  expect(onTimeout).not.toHaveBeenCalled();
  work(MINUTE);
  expect(onTimeout).toHaveBeenCalledOnce();
});

test('a cancelled timeout does not fire', () => {
  const { work } = openLaptop();
  const onTimeout = vi.fn();
  const cancel = afterAwake(7 * SECOND, onTimeout);
  work(6 * SECOND);
  cancel();
  work(MINUTE);
  expect(onTimeout).not.toHaveBeenCalled();
});
