/** Compares the reasons that users see, and the stops of a run, with the outages that there really are. */

import { isOutageReason } from '#base/errors/reasons.ts';
import type { Millis } from '#base/values/ids.ts';
import type { TaskCommand, TaskFence } from '#domain/commands/command.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import type { TaskMachine } from '#domain/machine/machine.ts';
import { isInQueue } from '#domain/queue/queue-record.ts';
import { leaseOf, type TaskRecord } from '#domain/task/task.ts';
import { Violation } from '../violation.ts';
import { LEASE_MS, LOST_RESPONSE, OUTAGE_LIMIT_MS, QUEUE } from './plan.ts';
import type { World } from './world.ts';

/** Longer than any work that ends in no progress, such as the search for the bad change of a batch. */
const STANDSTILL_MS: Millis = 30_000;
/** Longer than a delay between two tries, and than the time after which a lost report is repeated. */
const RETRY_MS: Millis = 75_000;

/** A reservation of `merge` counts, because the queue then waits for its user instead. */
const PROGRESS: readonly TaskCommand['kind'][] = [
  'enqueue',
  'decide-merge',
  'reject-merge',
  'comment',
  'reserve',
  'start-run',
];

export class DelayChecks {
  readonly #world: World;
  readonly #machine: TaskMachine;
  readonly #changedAt = { coordinator: 0, holder: 0 };
  #progressAt: Millis = 0;
  #decidedAt: Millis = 0;
  /** Since when the queue shows an outage. */
  #shownSince: Millis | undefined;
  /** Until then, a report may be lost or late. */
  #disturbedUntil = Number.NEGATIVE_INFINITY;

  constructor(world: World, machine: TaskMachine) {
    this.#world = world;
    this.#machine = machine;
  }

  onFault(durationMs: Millis): void {
    this.#disturbedUntil = this.#world.time.now + durationMs;
  }

  onElection(): void {
    this.#changedAt.coordinator = this.#world.time.now;
  }

  /** The log has accepted a command for the first time. */
  onAccepted({ kind }: TaskCommand, events: readonly TaskEvent[]): void {
    const { now } = this.#world.time;
    // Submitted work keeps waiting when its worker is lost.
    const hasTaskMoved = events.some(
      (event) => event.type === 'task' && !isInQueue(this.#machine.tasks.get(event.taskId)?.merge),
    );
    if (hasTaskMoved || PROGRESS.includes(kind)) this.#progressAt = now;
    if (kind === 'take-queue') this.#changedAt.holder = now;
    if (kind === 'decide-merge') this.#onDecision();
    this.#checkReasonStays();
  }

  /** The host times an outage by its reason. The replica of a holder may not have a recent one. */
  #checkReasonStays(): void {
    const { now } = this.#world.time;
    const { waitsFor } = this.#machine.queues.get(QUEUE) ?? {};
    const since = this.#shownSince ?? now;
    if (waitsFor?.includes(LOST_RESPONSE) && now - since > 3 * LEASE_MS) {
      throw new Violation('A delay has a reason', `"${waitsFor}" replaces an outage`);
    }
    this.#shownSince = isOutageReason(waitsFor) ? since : undefined;
  }

  #onDecision(): void {
    const { outages, time } = this.#world;
    const isUndelayed = Math.max(outages.failedAt.queue, this.#disturbedUntil) < this.#decidedAt;
    if (isUndelayed) this.#expectNoOutage('the queue', this.#machine.queues.get(QUEUE)?.waitsFor);
    this.#decidedAt = time.now;
  }

  /** An attempt has finished a step that an outage may have delayed. */
  onStepDone({ fence, taskId }: TaskFence): void {
    const record = this.#machine.tasks.get(taskId);
    if (record === undefined || leaseOf(record)?.fence !== fence) return;
    this.#progressAt = this.#world.time.now;
    if (this.#world.plan.faultRate === 0) this.#expectNoOutage(taskId, record.reason);
  }

  #expectNoOutage(who: string, reason: string | undefined): void {
    if (isOutageReason(reason)) this.#world.fail(new Violation('A reason ends', `${who} works, but shows: ${reason}`));
  }

  /** The host stops the run for this reason. */
  onLimit(reason: string): void {
    const { fail, note, plan, time } = this.#world;
    const since = time.now - OUTAGE_LIMIT_MS;
    const hasBegun = plan.outages.some(({ from }) => from <= since) || plan.faultRate > 0;
    const hasLasted = plan.outages.some(({ until }) => until + RETRY_MS > time.now);
    if (!hasBegun || !hasLasted) fail(new Violation('Only a long outage stops a run', reason));
    note('host', 'limit reached', () => reason);
    for (const [role, at] of Object.entries(this.#changedAt)) if (at > since) note('host', `limit after a new ${role}`);
  }

  /** To be called every second. */
  checkStandstill(): void {
    const { note, plan, time } = this.#world;
    const starts = plan.outages.filter(({ until }) => until > time.now).map(({ from }) => from);
    const ends = plan.outages.map(({ until }) => until).filter((until) => until <= time.now);
    const stillMs = time.now - Math.max(this.#progressAt, Math.min(...starts), ...ends);
    if (stillMs < STANDSTILL_MS || (plan.hasRun && this.#machine.runs.get(QUEUE)?.phase !== 'running')) return;
    const delayed = [...this.#machine.tasks.values()].filter(isUnderWay);
    if (delayed.length === 0) return;
    if (plan.hasRun && stillMs > OUTAGE_LIMIT_MS + RETRY_MS) {
      throw new Violation('A long outage stops the run', `nothing has progressed for ${stillMs} ms`);
    }
    if (time.now < this.#disturbedUntil + RETRY_MS) return;
    const silent = delayed.find(({ merge, reason }) => merge?.status !== 'deferred' && !isOutageReason(reason));
    if (silent !== undefined) throw new Violation('A delay has a reason', `${silent.id} shows "${silent.reason}"`);
    note('user', 'reason seen');
  }
}

/** Work that waits for an agent shows that, or its rejection. */
function isUnderWay(record: TaskRecord): boolean {
  if (record.capacity?.isAwaited) return false;
  return isInQueue(record.merge) || (leaseOf(record) !== undefined && record.merge?.status !== 'returned');
}
