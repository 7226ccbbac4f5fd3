import { setImmediate as turn } from 'node:timers/promises';
import type { Clock } from '#base/time/clock.ts';

/** A clock that moves when told to, with one timer. */
export class ManualClock implements Clock {
  #now = 0;
  #timer: { readonly at: number; readonly callback: () => void } | undefined;

  now(): number {
    return this.#now;
  }

  setTimer(at: number, callback: () => void): () => void {
    this.#timer = { at, callback };
    return () => {
      this.#timer = undefined;
    };
  }

  defer(callback: () => void): void {
    setImmediate(callback);
  }

  async pass(ms: number): Promise<void> {
    const end = this.#now + ms;
    while (this.#timer !== undefined && this.#timer.at <= end) {
      const { at, callback } = this.#timer;
      this.#timer = undefined;
      this.#now = at;
      callback();
      await turn();
    }
    this.#now = end;
  }
}
