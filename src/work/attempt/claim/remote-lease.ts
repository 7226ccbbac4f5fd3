import { SwarmError } from '#base/errors/errors.ts';
import { every, systemClock } from '#base/time/clock.ts';
import { tolerate } from '#base/time/request-retry.ts';
import type { Millis } from '#base/values/ids.ts';
import type { TaskFence } from '#domain/commands/command.ts';
import type { NoteMarks } from '#domain/task/note.ts';
import { isUndelivered } from '#domain/task/note.ts';
import type { TaskDetail } from '#domain/task/task.ts';
import type { HeldPaths } from '../../executors/port.ts';
import type { CommandLog, QueueLog } from '../../merge-queue/port.ts';
import { commentsIn } from '../lease/comments.ts';
import { type HeldLease, LeaseRenewer } from '../lease/lease-renewer.ts';
import { type OutputSource, ProgressFeed } from '../lease/progress-feed.ts';
import type { TaskLease } from '../port.ts';

/** The log as a claimant reaches it, through a client. */
export interface ClaimLog extends CommandLog, Pick<TaskLease, 'queueLog' | 'reservations'> {
  /** @throws SwarmError UNKNOWN_TASK */
  task(id: string): Promise<TaskDetail>;
}

/** The caller that has claimed a task. */
export interface Claimant {
  /** Aborting this signal ends `setup`, `verify` and all waiting. */
  readonly signal?: AbortSignal;
  /** Receives the output of `setup` and `verify`. */
  onOutput?(text: string): void;
}

/** The duration that is assumed for a claim whose own is unknown. */
const SHORT_LEASE_MS: Millis = 30_000;
/** How often the claim is checked. A cancelled task stops its commands within this time. */
const CHECK_INTERVAL_MS: Millis = 1_000;

export function isHeld(task: TaskDetail, { fence }: TaskFence): boolean {
  return task.fence === fence && (task.state === 'running' || task.state === 'assigned');
}

/** The lease of a claimant. It renews the claim until `close`. */
export class RemoteLease implements TaskLease {
  readonly claim: TaskFence;
  readonly holder: string;
  /** Aborted with the claimant's signal, or with a `SwarmError` STALE_FENCE when the claim has ended. */
  readonly signal: AbortSignal;
  commentsUpTo: number;
  readonly #log: ClaimLog;
  readonly #claimant: Claimant;
  readonly #feed: ProgressFeed;
  readonly #lost = new AbortController();
  /** The claim, until `close`. */
  #held: readonly HeldLease[];
  readonly #renewer: LeaseRenewer;
  readonly #stopChecks: () => void;

  constructor(log: ClaimLog, claim: TaskFence, { agent, leaseMs = SHORT_LEASE_MS }: TaskDetail, claimant: Claimant) {
    const { fence, taskId } = claim;
    this.#log = log;
    this.#claimant = claimant;
    this.claim = claim;
    this.holder = agent ?? '';
    this.signal = AbortSignal.any([this.#lost.signal, ...(claimant.signal === undefined ? [] : [claimant.signal])]);
    this.commentsUpTo = fence;
    this.#feed = new ProgressFeed({ session: log }, claim);
    this.#held = [{ kind: 'task', id: taskId, fence, durationMs: leaseMs }];
    this.#renewer = new LeaseRenewer({
      clock: systemClock,
      held: () => this.#held,
      renew: (command, options) => log.execute(command, options),
      onLost: (_lease, why) => this.#lose(why),
      // A failed renewal is ignored: the next follows within a quarter of the lease, and `onLost` reports a loss.
      onTrouble: () => undefined,
    });
    this.#renewer.schedule();
    this.#stopChecks = every(systemClock, CHECK_INTERVAL_MS, () => void tolerate(() => this.task()));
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

  reservations(): Promise<readonly HeldPaths[]> {
    return this.#log.reservations();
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

  async note(text: string, marks?: NoteMarks): Promise<void> {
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
    this.#held = [];
    this.#renewer.stop();
    this.#stopChecks();
  }

  #lose(why: string): void {
    this.#lost.abort(new SwarmError('STALE_FENCE', `lost the lease on task ${this.claim.taskId}: ${why}`));
  }
}
