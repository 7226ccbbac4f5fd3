import { SwarmError } from '#base/errors/errors.ts';
import type { Clock } from '#base/time/clock.ts';
import { systemClock } from '#base/time/clock.ts';
import type { TaskEvent } from '#domain/machine/change.ts';
import type { Swarm } from '#swarm/port.ts';
import { type HeldLease, LeaseRenewer } from '#work/attempt/lease/lease-renewer.ts';
import type { Notices, SwarmEvent } from './notices.ts';

interface KeptLease extends HeldLease {
  readonly lost: AbortController;
}

/** Renews a client's leases, and watches the log for leases that end early. */
export class LeaseKeeper {
  readonly #notices: Notices;
  readonly #renewer: LeaseRenewer;
  readonly #kept = new Set<KeptLease>();
  #listening: Promise<() => void> | undefined;

  constructor(swarm: Pick<Swarm, 'execute'>, notices: Notices, clock: Clock = systemClock) {
    this.#notices = notices;
    this.#renewer = new LeaseRenewer({
      clock,
      held: () => [...this.#kept],
      renew: (command, options) => swarm.execute(command, options),
      onLost: ({ kind, id, fence }, why) =>
        this.#loseWhere((kept) => (kept.kind === kind && kept.id === id && kept.fence === fence ? why : undefined)),
      // The next renewal follows within a quarter of the lease, and a loss is reported.
      onTrouble: () => undefined,
    });
  }

  /**
   * Starts renewing a lease. `lost` is aborted with a `SwarmError` STALE_FENCE if the lease is lost. Call `end` to stop
   * renewing once the lease is released or the result is recorded.
   *
   * @throws SwarmError NOT_RUNNING if no node is available to watch the lease.
   */
  async keep(lease: HeldLease): Promise<{ readonly lost: AbortSignal; readonly end: () => void }> {
    const kept: KeptLease = { ...lease, lost: new AbortController() };
    this.#kept.add(kept);
    this.#renewer.schedule();
    const end = (): void => this.#drop(kept);
    try {
      this.#listening ??= this.#notices.listen((event) => this.#onEvent(event));
      await this.#listening;
    } catch (error) {
      this.#listening = undefined;
      end();
      throw error;
    }
    return { lost: kept.lost.signal, end };
  }

  /** Stops renewing. Leases that are still held expire. */
  stop(): void {
    this.#loseWhere(() => 'the client was closed');
  }

  #drop(kept: KeptLease): void {
    this.#kept.delete(kept);
    if (this.#kept.size === 0) this.#renewer.stop();
  }

  #onEvent(event: SwarmEvent): void {
    // The end of a lease may have been missed. The response to a renewal reveals that.
    if (event.type === 'resync') void this.#renewer.renew();
    if (event.type !== 'applied') return;
    for (const change of event.events) this.#loseWhere((lease) => whyEnded(lease, change));
  }

  #loseWhere(whyLost: (lease: HeldLease) => string | undefined): void {
    for (const kept of this.#kept) {
      const why = whyLost(kept);
      if (why === undefined) continue;
      this.#drop(kept);
      const message = `lost the lease on ${kept.kind} ${kept.id}: ${why}`;
      kept.lost.abort(new SwarmError('STALE_FENCE', message));
    }
  }
}

/** Why `change` ends the lease; undefined when it does not. */
function whyEnded({ kind, id, fence }: HeldLease, change: TaskEvent): string | undefined {
  if (kind === 'task' && change.type === 'task' && change.taskId === id && change.fence === fence) {
    if (change.to === 'running' || change.to === 'assigned') return undefined;
    return change.reason === '' ? `it is now ${change.to}` : change.reason;
  }
  if (kind === 'reservation' && change.type === 'reservation' && change.reservationId === id) {
    return change.change === 'granted' ? undefined : `it was ${change.change}`;
  }
  return undefined;
}
