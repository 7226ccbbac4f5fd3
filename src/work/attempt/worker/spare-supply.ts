/** Keeps as many spare checkouts as unstarted tasks can use. The workers of a machine share them. */

import type { Clock } from '#base/time/clock.ts';
import { pause, systemClock } from '#base/time/clock.ts';
import type { Millis } from '#base/values/ids.ts';
import type { TaskMachine } from '#domain/machine/machine.ts';
import type { TaskRecord } from '#domain/task/task.ts';
import type { Worktree } from '../../git/place.ts';
import { closeWorktree } from '../../worktree/cleanup/remove-worktree.ts';
import type { TaskWorktree } from '../../worktree/open/worktree.ts';
import { trimSetAside } from '../../worktree/setup/store.ts';
import { prepareSpare } from '../../worktree/spares/create.ts';
import { countSpares, removeSpares, STOP_WAIT_MS } from '../../worktree/spares/pool.ts';
import { spareDemand } from './spare-demand.ts';

interface SupplyOptions {
  readonly machine: TaskMachine;
  onTrouble(error: unknown): void;
  /** The clock for timers. Default: the system clock. */
  readonly clock?: Clock | undefined;
}

/**
 * The time between two checks of the demand. Before the first check, a quick task has ended, and its predecessor's
 * checkout is recycled.
 */
const INTERVAL_MS: Millis = 2_000;

export class SpareSupply {
  readonly #options: SupplyOptions;
  readonly #stopping = new AbortController();
  readonly #jobs = new Set<Promise<void>>();
  /** The runs whose surplus is being watched. */
  readonly #watched = new Set<string>();

  constructor(options: SupplyOptions) {
    this.#options = options;
  }

  /** Prepares spares in the background until a `round` of the task's agent ends, and completes the last one. */
  prepareDuring(round: Promise<unknown>, task: TaskRecord, worktree: Worktree): void {
    const ended = new AbortController();
    this.#inBackground(this.#prepare(task, worktree, AbortSignal.any([ended.signal, this.#stopping.signal])));
    void Promise.allSettled([round]).then(() => ended.abort());
  }

  /** Closes a worktree with `closeWorktree`, and keeps its directory as a spare if a task can use it. */
  async recycle(task: TaskRecord, worktree: TaskWorktree): Promise<void> {
    const { signal } = this.#stopping;
    const { hasUnstarted, usable: limit } = spareDemand(this.#options.machine, task);
    const spare = { base: task.spec.worktree?.base, limit, signal };
    await closeWorktree(worktree, hasUnstarted && !signal.aborted ? { spare } : {});
    this.#inBackground(this.#watchSurplus(task, worktree));
  }

  /** Interrupts preparations, and removes the spares once `attempts`, which may still recycle, have ended. */
  async stop(attempts: Promise<unknown>): Promise<void> {
    this.#stopping.abort();
    await attempts;
    while (this.#jobs.size > 0) await Promise.all(this.#jobs);
  }

  async #prepare(task: TaskRecord, worktree: Worktree, until: AbortSignal): Promise<void> {
    const options = { base: task.spec.worktree?.base, signal: this.#stopping.signal };
    await this.#pause(until);
    while (!until.aborted) {
      const { needed: limit } = spareDemand(this.#options.machine, task);
      if (countSpares(worktree.place) >= limit) await this.#pause(until);
      else if (await prepareSpare(worktree, { ...options, limit }))
        this.#inBackground(this.#watchSurplus(task, worktree));
      // Losing the race to another worker is no reason to give up, but a failure is.
      else if (countSpares(worktree.place) < limit) return;
    }
  }

  /** Removes the spares and copies of `setup`'s output that no task can use any more, until none is left. */
  async #watchSurplus(task: TaskRecord, worktree: Worktree): Promise<void> {
    const { place } = worktree;
    const { signal } = this.#stopping;
    if (this.#watched.has(place.run) && !signal.aborted) return;
    this.#watched.add(place.run);
    try {
      for (;;) {
        await this.#pause(signal);
        const isLast = signal.aborted;
        const { isIdle, usable } = spareDemand(this.#options.machine, task);
        const keep = isLast || isIdle ? 0 : usable;
        await removeSpares(place, { keep, waitMs: STOP_WAIT_MS });
        const copies = await trimSetAside(worktree, keep);
        if (isLast || copies + countSpares(place) === 0) return;
      }
    } finally {
      this.#watched.delete(place.run);
    }
  }

  #pause(signal: AbortSignal): Promise<void> {
    return pause(this.#options.clock ?? systemClock, INTERVAL_MS, signal);
  }

  #inBackground(work: Promise<void>): void {
    const job = work.catch(this.#options.onTrouble).finally(() => this.#jobs.delete(job));
    this.#jobs.add(job);
  }
}
