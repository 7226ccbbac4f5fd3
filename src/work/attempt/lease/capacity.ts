/** Frees the agent of an attempt for another task during checks that call no model, and gets one back afterwards. */

import { type Timeline, timed } from '#base/state/timeline.ts';
import type { Clock } from '#base/time/clock.ts';
import { systemClock } from '#base/time/clock.ts';
import { retry } from '#base/time/request-retry.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { TaskFence } from '#domain/commands/command.ts';
import type { CapacityUse } from '#domain/commands/queue-command.ts';
import type { Usage } from '#domain/task/usage.ts';
import type { QueueLog } from '../../merge-queue/port.ts';

interface CapacityOptions {
  readonly claim: TaskFence;
  readonly log: QueueLog;
  readonly signal: AbortSignal;
  readonly timeline?: Timeline | undefined;
  /** The clock for timers. Default: the system clock. */
  readonly clock?: Clock;
  /** Whether capacity is tracked for this attempt. If it is not, nothing is reported and nothing waits. */
  readonly isEnabled: boolean;
}

/**
 * Tells the log whether an attempt needs its agent, and waits to get a released agent back. The methods throw
 * SwarmError STALE_FENCE, or the reason of the signal.
 */
export class AttemptCapacity {
  readonly #options: CapacityOptions;
  /** The last reported use of the attempt's agent. Undefined at the start, and after `endChecks`. */
  #use: CapacityUse | undefined;
  /**
   * Settles when the latest report is sent. Reports are sent one at a time, so that a release cannot overtake a later
   * request.
   */
  #reported: Promise<void> = Promise.resolve();
  #cancelTimer: (() => void) | undefined;

  constructor(options: CapacityOptions) {
    this.#options = options;
  }

  /**
   * Reports that the attempt has begun its checks, so its work will soon enter the merge queue. Does nothing if checks
   * are already under way. `usage` is the total of the attempt.
   */
  async beginChecks(usage?: Usage): Promise<void> {
    if (this.#use !== 'checks' && this.#use !== 'none') await this.#report('checks', usage);
  }

  /** Releases the agent after `keepMs`, unless it is acquired or the checks end first. An earlier deadline stays. */
  releaseAfter(keepMs: Millis): void {
    const { clock = systemClock } = this.#options;
    // If the release fails, the next call of a method throws its error.
    this.#cancelTimer ??= clock.setTimer(clock.now() + keepMs, () => void this.release().catch(() => undefined));
  }

  release(): Promise<void> {
    return this.#report('none');
  }

  /** Waits until a model may be called: the reviewer during `checks`, or the task's agent for a `round`. */
  async acquire(use: Exclude<CapacityUse, 'none'>): Promise<void> {
    const { isEnabled, timeline } = this.#options;
    await this.#report(use);
    if (isEnabled) await timed(timeline, 'returned', () => this.#untilGranted());
  }

  async #untilGranted(): Promise<void> {
    const { claim, log, signal } = this.#options;
    for (;;) {
      const { changed, view } = await log.read();
      signal.throwIfAborted();
      if (!view?.awaitingAgent.includes(claim.taskId)) return;
      await changed(signal);
    }
  }

  /**
   * Cancels a scheduled release, and waits for pending reports. Must be called before work enters the merge queue, and
   * at the end of the attempt.
   */
  async endChecks(): Promise<void> {
    this.#cancelRelease();
    this.#use = undefined;
    await this.#reported;
  }

  #cancelRelease(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
  }

  #report(use: CapacityUse, usage?: Usage): Promise<void> {
    const { claim, clock, isEnabled, log, signal } = this.#options;
    this.#cancelRelease();
    if (use === this.#use) return this.#reported;
    this.#use = use;
    const command = { kind: 'report-capacity', ...claim, use, ...present({ usage }) } as const;
    this.#reported = this.#reported.then(async () => {
      if (isEnabled) await retry(() => log.execute(command), { clock, signal });
    });
    return this.#reported;
  }
}
