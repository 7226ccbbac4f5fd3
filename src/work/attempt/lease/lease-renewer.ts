import type { SwarmError } from '#base/errors/errors.ts';
import { MAX_BATCH } from '#base/limits/tasks.ts';
import type { Clock } from '#base/time/clock.ts';
import { bootTimeOf } from '#base/time/clock.ts';
import { tolerate } from '#base/time/request-retry.ts';
import type { Millis } from '#base/values/ids.ts';
import type { RenewCommand } from '#domain/commands/command.ts';
import type { ResultValues } from '#domain/commands/result.ts';

/** A task or a reservation that its holder keeps for as long as the lease is renewed. */
export interface HeldLease {
  readonly kind: 'task' | 'reservation';
  readonly id: string;
  readonly fence: number;
  readonly durationMs: Millis;
}

interface LeaseRenewerOptions {
  readonly clock: Clock;
  held(): readonly HeldLease[];
  /** Whether the log has no space. Meanwhile leases can neither be renewed nor expire. */
  readonly isLogFull?: (() => boolean) | undefined;
  renew(command: RenewCommand, options: { readonly timeoutMs: Millis }): Promise<ResultValues['renew']>;
  /**
   * Called when the swarm refuses to renew a lease, or cannot be reached for as long as the lease lasts. The lease may
   * have ended meanwhile for another reason.
   */
  onLost(lease: HeldLease, why: string): void;
  /** Called when a renewal fails. The renewal is repeated as long as the lease may be held. */
  onTrouble(error: SwarmError): void;
}

const RENEWALS_PER_LEASE = 4;
/**
 * The longest time between two checks for due renewals. A timer does not count the time that the machine slept, so this
 * bounds the delay after it wakes.
 */
const MAX_CHECK_INTERVAL_MS: Millis = 1_000;

/** Renews the leases of one holder, each at a quarter of its duration. */
export class LeaseRenewer {
  readonly #options: LeaseRenewerOptions;
  /** When the last successful renewal of each lease was requested; before the first one, when the lease was seen first. */
  #renewedAt: ReadonlyMap<string, Millis> = new Map();
  #check: { readonly at: Millis; readonly cancel: () => void } | undefined;

  constructor(options: LeaseRenewerOptions) {
    this.#options = options;
  }

  /** Schedules the next check for due renewals. Must be called when a lease was granted. */
  schedule(): void {
    const { clock } = this.#options;
    const held = this.#held();
    if (held.length === 0) return this.stop();
    const at = clock.now() + Math.min(MAX_CHECK_INTERVAL_MS, shortest(held) / RENEWALS_PER_LEASE);
    // A lease that was granted later must not postpone the renewal of the others.
    if (this.#check !== undefined && this.#check.at <= at) return;
    this.stop();
    this.#check = { at, cancel: clock.setTimer(at, () => void this.#renewIfDue()) };
  }

  /** Stops renewing until the next call of `schedule`. */
  stop(): void {
    this.#check?.cancel();
    this.#check = undefined;
  }

  /** Renews all leases at once. */
  async renew(): Promise<void> {
    const held = this.#held();
    // An answer names ids only, and a task and a reservation may share one.
    for (const kind of ['task', 'reservation'] as const) {
      const leases = held.filter((lease) => lease.kind === kind);
      for (let from = 0; from < leases.length; from += MAX_BATCH) {
        await this.#renewBatch(kind, leases.slice(from, from + MAX_BATCH));
      }
    }
  }

  async #renewIfDue(): Promise<void> {
    this.#check = undefined;
    const now = bootTimeOf(this.#options.clock);
    const isDue = this.#held().some((lease) => now - this.#lastRenewal(lease) >= lease.durationMs / RENEWALS_PER_LEASE);
    if (isDue) await this.renew();
    this.schedule();
  }

  async #renewBatch(kind: HeldLease['kind'], leases: readonly HeldLease[]): Promise<void> {
    const { clock, isLogFull, onLost } = this.#options;
    const requestedAt = bootTimeOf(clock);
    const wasLogFull = isLogFull?.();
    const refused = await this.#request(kind, leases);
    const renewedAt = new Map(this.#renewedAt);
    for (const lease of leases) {
      const why = refused?.get(lease.id);
      if (why !== undefined) onLost(lease, why);
      else if (refused !== undefined) renewedAt.set(keyOf(lease), requestedAt);
      else if (wasLogFull || isLogFull?.()) renewedAt.set(keyOf(lease), bootTimeOf(clock));
      else if (bootTimeOf(clock) - this.#lastRenewal(lease) > lease.durationMs)
        onLost(lease, 'the swarm was unreachable for the whole lease duration');
    }
    this.#renewedAt = renewedAt;
  }

  /** Requests a renewal, and returns why leases were refused, by id. Undefined if the swarm could not be reached. */
  async #request(
    kind: HeldLease['kind'],
    leases: readonly HeldLease[],
  ): Promise<ReadonlyMap<string, string> | undefined> {
    const { onTrouble, renew } = this.#options;
    const tasks = leases.map(({ id, fence }) => ({ taskId: id, fence }));
    const reservations = leases.map(({ id, fence }) => ({ reservationId: id, fence }));
    const command: RenewCommand =
      kind === 'task' ? { kind: 'renew', tasks, reservations: [] } : { kind: 'renew', tasks: [], reservations };
    const renewed = await tolerate(() => renew(command, { timeoutMs: shortest(leases) }), onTrouble);
    return renewed && new Map(renewed.stale.map(({ id, why }) => [id, why]));
  }

  #held(): readonly HeldLease[] {
    const held = this.#options.held();
    this.#renewedAt = new Map(held.map((lease) => [keyOf(lease), this.#lastRenewal(lease)]));
    return held;
  }

  #lastRenewal(lease: HeldLease): Millis {
    return this.#renewedAt.get(keyOf(lease)) ?? bootTimeOf(this.#options.clock);
  }
}

function keyOf({ kind, id, fence }: HeldLease): string {
  return `${kind} ${fence} ${id}`;
}

function shortest(leases: readonly HeldLease[]): Millis {
  return Math.min(...leases.map(({ durationMs }) => durationMs));
}
