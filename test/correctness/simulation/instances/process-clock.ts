import type { Clock } from '#base/time/clock.ts';
import { createClock } from '#base/time/clock.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import type { Skew, VirtualTime } from '../../../support/simulation/virtual-time.ts';

export interface ProcessClockOptions {
  readonly time: VirtualTime;
  /** The machine. */
  readonly id: NodeId;
  readonly skew: Skew;
  /** Duration of one turn of its event loop. */
  readonly turnMs: Millis;
  /** How far users have set its wall clock forward or back. */
  wallShiftMs(): Millis;
  /** False once the process has ended: nothing of it runs any more. */
  isAlive(): boolean;
}

const EPOCH = 1_700_000_000_000;
/** As often as a real process reads its clock at least. */
const LOOK_EVERY_MS: Millis = 1_000;

/** The product's own clock, on a simulated machine. Its monotonic time stands still during a sleep, as on Linux. */
export function createProcessClock({
  id,
  isAlive,
  skew,
  time,
  turnMs,
  wallShiftMs,
}: ProcessClockOptions): Required<Clock> {
  const wall = (): Millis => Math.floor(EPOCH + time.now * skew.rate + wallShiftMs());
  const { now, sleptMs } = createClock({
    monotonic: () => skew.offsetMs + (time.now - time.sleptMs(id)) * skew.rate,
    wall,
  });
  const clock: Required<Clock> = {
    now,
    sleptMs,
    wall,
    setTimer(at, callback) {
      let cancel = (): void => undefined;
      const wait = (): void => {
        const dueAt = time.now + Math.max(1, Math.ceil((at - now()) / skew.rate));
        cancel = time.schedule({ at: dueAt, owner: id, run });
      };
      const run = (): void => {
        if (!isAlive()) return;
        // The machine has slept meanwhile, and its timers with it.
        if (now() < at) wait();
        else callback();
      };
      wait();
      return () => cancel();
    },
    defer(callback) {
      const run = (): void => {
        if (isAlive()) callback();
      };
      time.defer(id, run, turnMs);
    },
  };
  const look = (): void => void clock.setTimer(now() + LOOK_EVERY_MS, look);
  look();
  return clock;
}
