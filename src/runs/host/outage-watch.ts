/** Decides when an outage has lasted too long for a run to keep waiting. */

import { isOutageReason, sandboxObstacleIn, WAITING_FOR_AGENT, WAITING_FOR_TURN } from '#base/errors/reasons.ts';
import type { Clock } from '#base/time/clock.ts';
import { durationText } from '#base/values/duration.ts';
import type { Millis } from '#base/values/ids.ts';
import { isActive } from '#domain/run/completion.ts';
import { isMerging, isSettled, type TaskJson } from '#domain/task/task.ts';
import type { RunEvent } from '../record/events.ts';

interface OutageWatchOptions {
  readonly limitMs: Millis;
  /** A clock that stands still while the machine sleeps. */
  readonly clock: Pick<Clock, 'now' | 'setTimer'>;
  /**
   * The tasks that wait in the merge queue or have been returned by it. Their state does not distinguish them from
   * tasks that are at work.
   */
  readQueued(): Promise<readonly string[]>;
  /** Called at most once, with the reason for stopping the run. */
  onLimit(reason: string): void;
}

/** Stands for the host among the ids of tasks, none of which is empty. */
const HOST = '';
/** The time between two checks. A worker that has just finished a task is assigned the next one within this time. */
const CHECK_INTERVAL_MS: Millis = 1_000;

/**
 * Times the outage waits of a run's host and tasks. The limit is reached when one wait has lasted `limitMs`, and no
 * task is at work besides those that wait. An outage of the sandbox has no time, because waiting does not end it.
 */
export class OutageWatch {
  readonly #options: OutageWatchOptions;
  /** The current outage waits by task id or `HOST`, oldest first. */
  readonly #waits = new Map<string, { readonly reason: string; readonly since: Millis }>();
  /** The `reason` of each task that an attempt or the merge queue has, and that is not waiting out an outage. */
  readonly #working = new Map<string, string>();
  #hasWorkedSinceCheck = false;
  #cancelCheck: (() => void) | undefined;
  #isClosed = false;

  constructor(options: OutageWatchOptions) {
    this.#options = options;
  }

  onEvent(event: RunEvent): void {
    const obstacle = obstacleIn(event);
    if (obstacle !== undefined && !this.#isClosed) {
      this.close();
      this.#options.onLimit(obstacle);
    }
    if (event.type === 'outage') this.#setWait(HOST, event.reason);
    if (event.type === 'tasks') this.#onTasks(event.tasks);
    if (event.type === 'notice' && event.notice.type === 'applied') this.#onTasks(event.notice.tasks);
    this.#schedule();
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelCheck?.();
  }

  #onTasks(tasks: readonly TaskJson[]): void {
    for (const { id, phase, reason, state } of tasks) {
      const isWaiting = !isSettled(state) && isOutageReason(reason);
      this.#setWait(id, isWaiting ? reason : undefined);
      if (!isWaiting && (isActive(state) || phase != null)) this.#working.set(id, reason);
      else if (this.#working.delete(id)) this.#hasWorkedSinceCheck = true;
    }
  }

  #setWait(id: string, reason: string | undefined): void {
    if (reason === undefined) this.#waits.delete(id);
    else this.#waits.set(id, { reason, since: this.#waits.get(id)?.since ?? this.#options.clock.now() });
  }

  #schedule(): void {
    const { clock } = this.#options;
    if (this.#isClosed || this.#waits.size === 0) return;
    this.#cancelCheck ??= clock.setTimer(clock.now() + CHECK_INTERVAL_MS, () => void this.#check());
  }

  async #check(): Promise<void> {
    const { limitMs, onLimit, readQueued } = this.#options;
    const queued = this.#overdueReason() !== undefined && this.#working.size > 0 ? await readQueued() : [];
    // A task of the merge queue that has a reason waits for an agent or for another repair, which the outage may hold
    // up. A turn to run `verify` comes despite the outage.
    const areBlocked = [...this.#working].every(
      ([id, why]) => why === WAITING_FOR_AGENT || (why !== '' && why !== WAITING_FOR_TURN && queued.includes(id)),
    );
    const isIdle = areBlocked && !this.#hasWorkedSinceCheck;
    const reason = this.#overdueReason();
    this.#hasWorkedSinceCheck = false;
    this.#cancelCheck = undefined;
    if (reason === undefined || !isIdle || this.#isClosed) return this.#schedule();
    this.close();
    onLimit(`reached the outage limit of ${durationText(limitMs)} while ${reason}`);
  }

  #overdueReason(): string | undefined {
    const { clock, limitMs } = this.#options;
    const [oldest] = this.#waits.values();
    return oldest !== undefined && clock.now() - oldest.since >= limitMs ? oldest.reason : undefined;
  }
}

/** How the sandbox keeps the base from passing, if the host, the merge queue or an attempt reports that in `event`. */
function obstacleIn(event: RunEvent): string | undefined {
  if (event.type === 'outage') return sandboxObstacleIn(event.reason);
  if (event.type !== 'notice' || event.notice.type !== 'applied') return undefined;
  const { events, tasks } = event.notice;
  // A task in the merge queue shows the queue's reason, which may be from before the run was resumed.
  const attempts = tasks.filter((task) => isActive(task.state) && !isMerging(task));
  const ofQueue = events.flatMap((one) => (one.type === 'queue' && one.obstacle) || []);
  return [...ofQueue, ...attempts.flatMap(({ reason }) => sandboxObstacleIn(reason) ?? [])][0];
}
