import { randomUUID } from 'node:crypto';
import type { HeldPaths } from '../executors/port.ts';
import { every, systemClock } from '../node/clock.ts';
import { SwarmError } from '../protocol/errors.ts';
import type { Millis } from '../protocol/ids.ts';
import { tolerate } from '../swarm/client/retry.ts';
import { recordOf } from '../swarm/client/task-requests.ts';
import type { Swarm } from '../swarm/port.ts';
import { type HeldLease, LeaseRenewer } from '../swarm/worker/lease-renewer.ts';
import { MergeLock } from '../swarm/worker/merge-lock.ts';
import type { TaskFence } from '../tasks/command.ts';
import { MERGE } from '../tasks/glob.ts';
import type { TaskDetail } from '../tasks/task.ts';

export type ClaimSwarm = Pick<Swarm, 'execute' | 'query'>;

/** A claimant that is killed while it merges blocks other merges for this long. Also assumed for an unknown lease. */
const SHORT_LEASE_MS: Millis = 30_000;
/** A cancelled task stops its commands within this time. */
const CHECK_INTERVAL_MS: Millis = 1_000;

export function isHeld(task: TaskDetail, { fence }: TaskFence): boolean {
  return task.fence === fence && (task.state === 'running' || task.state === 'assigned');
}

/** Renews a claim, and the merge lock that is taken under it, until `close`. */
export class ClaimLease {
  readonly holder: string;
  readonly mergeLock: Pick<MergeLock, 'take' | 'waitForFiles'>;
  readonly #swarm: ClaimSwarm;
  readonly #claim: TaskFence;
  readonly #lost = new AbortController();
  /** Aborted with a `SwarmError` STALE_FENCE when the claim has ended. */
  readonly lost: AbortSignal = this.#lost.signal;
  readonly #held = new Map<string, HeldLease>();
  readonly #renewer: LeaseRenewer;
  readonly #stopChecks: () => void;

  constructor(swarm: ClaimSwarm, claim: TaskFence, { agent, leaseMs = SHORT_LEASE_MS }: TaskDetail) {
    const { fence, taskId } = claim;
    this.#swarm = swarm;
    this.#claim = claim;
    this.holder = agent ?? '';
    this.#renewer = new LeaseRenewer({
      clock: systemClock,
      held: () => [...this.#held.values()],
      renew: (command, options) => swarm.execute(command, options),
      onLost: ({ kind }, why) => {
        if (kind === 'task') this.#lose(why);
      },
      // The next renewal follows within a quarter of the lease, and a loss is reported.
      onTrouble: () => undefined,
    });
    this.#keep({ kind: 'task', id: taskId, fence, durationMs: leaseMs });
    this.#stopChecks = every(systemClock, CHECK_INTERVAL_MS, () => void tolerate(() => this.task()));
    const lock = new MergeLock({
      holder: this.holder,
      reservations: () => swarm.query({ kind: 'reservations' }),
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
    this.lost.throwIfAborted();
  }

  /** The current state of the task. @throws SwarmError STALE_FENCE if the claim has ended. */
  async task(): Promise<TaskDetail> {
    const task = await recordOf(this.#swarm, this.#claim.taskId);
    if (!isHeld(task, this.#claim)) this.#lose(`it is now ${task.state}`);
    this.lost.throwIfAborted();
    return task;
  }

  close(): void {
    this.#held.clear();
    this.#renewer.stop();
    this.#stopChecks();
  }

  #lose(why: string): void {
    this.#lost.abort(new SwarmError('STALE_FENCE', `lost the lease on task ${this.#claim.taskId}: ${why}`));
  }

  #keep(lease: HeldLease): void {
    this.#held.set(lease.id, lease);
    this.#renewer.schedule();
  }

  /** A claimant that has reserved `merge` by hand would wait for itself. A lock for another of its tasks does not count. */
  async #hasMergeLock(): Promise<boolean> {
    const all = await this.#swarm.query({ kind: 'reservations' });
    const own = all.find(({ holder, paths }) => holder === this.holder && paths.includes(MERGE));
    return own !== undefined && (own.taskId === null || own.taskId === this.#claim.taskId);
  }

  async #reserve(paths: readonly string[], mode: HeldPaths['mode']): Promise<string> {
    const reservationId = randomUUID();
    const terms = { reservationId, holder: this.holder, paths, mode, task: this.#claim, leaseMs: SHORT_LEASE_MS };
    const { fence } = await this.#swarm.execute({ kind: 'reserve', ...terms });
    this.#keep({ kind: 'reservation', id: reservationId, fence, durationMs: SHORT_LEASE_MS });
    return reservationId;
  }

  async #release(reservationId: string): Promise<void> {
    const lease = this.#held.get(reservationId);
    if (lease === undefined) return;
    this.#held.delete(reservationId);
    // It also ends with the claim, or expires.
    await tolerate(() => this.#swarm.execute({ kind: 'release-reservation', reservationId, fence: lease.fence }));
  }
}
