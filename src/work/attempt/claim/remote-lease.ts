import { randomUUID } from 'node:crypto';
import { SwarmError } from '#base/errors/errors.ts';
import { every, systemClock } from '#base/time/clock.ts';
import { tolerate } from '#base/time/request-retry.ts';
import type { Millis } from '#base/values/ids.ts';
import type { TaskFence } from '#consensus/tasks/commands/command.ts';
import { LATEST_LEVEL, WORKTREE_LEVEL } from '#consensus/tasks/commands/level.ts';
import { MERGE } from '#consensus/tasks/machine/glob.ts';
import { isUndelivered } from '#consensus/tasks/task/note.ts';
import type { TaskDetail } from '#consensus/tasks/task/task.ts';
import type { HeldPaths } from '../../executors/port.ts';
import { MergeLock } from '../../merge-queue/merge-lock.ts';
import type { CommandLog, QueueLog } from '../../merge-queue/port.ts';
import { commentsIn } from '../lease/comments.ts';
import { type HeldLease, LeaseRenewer } from '../lease/lease-renewer.ts';
import { type OutputSource, ProgressFeed } from '../lease/progress-feed.ts';
import type { TaskLease } from '../port.ts';

/** The log as a claimant reaches it, through a client. */
export interface ClaimLog extends CommandLog, Pick<TaskLease, 'level' | 'queueLog'> {
  /** @throws SwarmError UNKNOWN_TASK */
  task(id: string): Promise<TaskDetail>;
  /** Lists the reservations. `taskId` is the task that a reservation was made for, or null if there is none. */
  reservations(): Promise<readonly (HeldPaths & { readonly taskId?: string | null })[]>;
}

/** The caller that has claimed a task. */
export interface Claimant {
  /** Aborting this signal ends `setup`, `verify` and all waiting. */
  readonly signal?: AbortSignal;
  /** Receives the output of `setup` and `verify`. */
  onOutput?(text: string): void;
}

/**
 * The lease of the merge lock, and so the time for which a claimant that is killed while it merges blocks other merges.
 * Also assumed for a claim whose lease duration is unknown.
 */
const SHORT_LEASE_MS: Millis = 30_000;
/** How often the claim is checked. A cancelled task stops its commands within this time. */
const CHECK_INTERVAL_MS: Millis = 1_000;

export function isHeld(task: TaskDetail, { fence }: TaskFence): boolean {
  return task.fence === fence && (task.state === 'running' || task.state === 'assigned');
}

/** The lease of a claimant. It renews the claim, and the merge lock that is taken under it, until `close`. */
export class RemoteLease implements TaskLease {
  readonly claim: TaskFence;
  readonly holder: string;
  /** Aborted with the claimant's signal, or with a `SwarmError` STALE_FENCE when the claim has ended. */
  readonly signal: AbortSignal;
  readonly mergeLock: TaskLease['mergeLock'];
  commentsUpTo: number;
  readonly #log: ClaimLog;
  readonly #claimant: Claimant;
  readonly #feed: ProgressFeed;
  readonly #lost = new AbortController();
  readonly #held = new Map<string, HeldLease>();
  readonly #renewer: LeaseRenewer;
  readonly #stopChecks: () => void;
  readonly #known = { level: WORKTREE_LEVEL };

  constructor(log: ClaimLog, claim: TaskFence, { agent, leaseMs = SHORT_LEASE_MS }: TaskDetail, claimant: Claimant) {
    const { fence, taskId } = claim;
    this.#log = log;
    this.#claimant = claimant;
    this.claim = claim;
    this.holder = agent ?? '';
    this.signal = AbortSignal.any([this.#lost.signal, ...(claimant.signal === undefined ? [] : [claimant.signal])]);
    this.commentsUpTo = fence;
    this.#feed = new ProgressFeed({ machine: this.#known, session: log }, claim);
    this.#renewer = new LeaseRenewer({
      clock: systemClock,
      held: () => [...this.#held.values()],
      renew: (command, options) => log.execute(command, options),
      onLost: ({ kind }, why) => {
        if (kind === 'task') this.#lose(why);
      },
      // A failed renewal is ignored: the next follows within a quarter of the lease, and `onLost` reports a loss.
      onTrouble: () => undefined,
    });
    this.#keep({ kind: 'task', id: taskId, fence, durationMs: leaseMs });
    this.#stopChecks = every(systemClock, CHECK_INTERVAL_MS, () => void tolerate(() => this.task()));
    const lock = new MergeLock({
      holder: this.holder,
      reservations: () => log.reservations(),
      swarm: { reserve: (paths, mode) => this.#reserve(paths, mode), release: (id) => this.#release(id) },
    });
    this.mergeLock = {
      waitForFiles: (files, options) => lock.waitForFiles(files, options),
      take: async (signal) => ((await this.#hasMergeLock()) ? { release: async () => undefined } : lock.take(signal)),
    };
  }

  /** Renews the claim immediately, because it may be about to expire. @throws SwarmError STALE_FENCE */
  async renew(): Promise<void> {
    await this.#renewer.renew();
    this.#lost.signal.throwIfAborted();
  }

  /** The current state of the task. @throws SwarmError STALE_FENCE if the claim has ended. */
  async task(): Promise<TaskDetail> {
    const task = await this.#log.task(this.claim.taskId);
    if (!isHeld(task, this.claim)) this.#lose(`it is now ${task.state}`);
    this.#lost.signal.throwIfAborted();
    return task;
  }

  async level(): Promise<number> {
    if (this.#known.level < LATEST_LEVEL) this.#known.level = await this.#log.level();
    return this.#known.level;
  }

  queueLog(name: string): QueueLog {
    return this.#log.queueLog(name);
  }

  /** Whether users have added comments. The query also keeps a task that was just cancelled from being merged. */
  async hasComments(): Promise<boolean> {
    const { notes } = await this.task();
    return commentsIn(notes.filter(({ index }) => index > this.commentsUpTo)) !== undefined;
  }

  async takeComments(): Promise<string | undefined> {
    const { notes } = await this.task();
    const newNotes = notes.filter(({ index }) => index > this.commentsUpTo);
    const commentsUpTo = newNotes.at(-1)?.index ?? this.commentsUpTo;
    this.commentsUpTo = commentsUpTo;
    if (notes.some(isUndelivered)) await this.#log.execute({ kind: 'record-delivery', ...this.claim, commentsUpTo });
    return commentsIn(newNotes);
  }

  async note(text: string, marks?: { readonly isStop?: true }): Promise<void> {
    await this.#log.execute({ kind: 'note', ...this.claim, text, ...marks });
  }

  flushProgress(): Promise<void> {
    return this.#feed.sendPending();
  }

  showProgress(text: string, source?: OutputSource): void {
    this.#feed.add(text, source);
    if (source !== 'failure') this.#claimant.onOutput?.(text);
  }

  async close(): Promise<void> {
    await this.#feed.close({ signal: this.signal, output: '' });
    this.#held.clear();
    this.#renewer.stop();
    this.#stopChecks();
  }

  #lose(why: string): void {
    this.#lost.abort(new SwarmError('STALE_FENCE', `lost the lease on task ${this.claim.taskId}: ${why}`));
  }

  #keep(lease: HeldLease): void {
    this.#held.set(lease.id, lease);
    this.#renewer.schedule();
  }

  /**
   * Whether the claimant already holds the `merge` reservation. One that has reserved it by hand would otherwise wait
   * for itself. A lock for another of its tasks does not count.
   */
  async #hasMergeLock(): Promise<boolean> {
    const all = await this.#log.reservations();
    const own = all.find(({ holder, paths }) => holder === this.holder && paths.includes(MERGE));
    return own !== undefined && (own.taskId === null || own.taskId === this.claim.taskId);
  }

  async #reserve(paths: readonly string[], mode: HeldPaths['mode']): Promise<string> {
    const reservationId = randomUUID();
    const terms = { reservationId, holder: this.holder, paths, mode, task: this.claim, leaseMs: SHORT_LEASE_MS };
    const { fence } = await this.#log.execute({ kind: 'reserve', ...terms });
    this.#keep({ kind: 'reservation', id: reservationId, fence, durationMs: SHORT_LEASE_MS });
    return reservationId;
  }

  async #release(reservationId: string): Promise<void> {
    const lease = this.#held.get(reservationId);
    if (lease === undefined) return;
    this.#held.delete(reservationId);
    // A failure is ignored, because the reservation also ends with the claim, or expires.
    await tolerate(() => this.#log.execute({ kind: 'release-reservation', reservationId, fence: lease.fence }));
  }
}
