/** The lease of a holder on a merge queue. */

import { hasCode, ifSwarmError } from '#base/errors/errors.ts';
import { PendingOutput } from '#base/shell/output.ts';
import type { Clock } from '#base/time/clock.ts';
import { every, systemClock } from '#base/time/clock.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { CommandFields } from '#domain/commands/command.ts';
import type { QueueFence } from '#domain/commands/queue-command.ts';
import type { QueueLog } from './port.ts';

export interface HoldOptions {
  /** An instance, or a name that no other process uses. */
  readonly holder: string;
  /** Set if the machines to which the queue is left have made no progress with it; see `take-queue`. */
  readonly isLastResort?: true | undefined;
  readonly signal: AbortSignal;
  /** The clock for timers. Default: the system clock. */
  readonly clock?: Clock | undefined;
}

export interface QueueHold {
  readonly log: QueueLog;
  readonly fence: QueueFence;
  /** Aborted with the caller's signal, or with a `SwarmError` STALE_FENCE when the lease has ended. */
  readonly signal: AbortSignal;
  /** Renews the lease, and sends pending output. @throws SwarmError STALE_FENCE; as `QueueLog.execute` */
  report(fields?: Omit<CommandFields['report-queue'], keyof QueueFence | 'output'>): Promise<void>;
  /** Shows output to the watchers of the tasks that are being verified. Only the latest part of a flood is sent. */
  write(text: string): void;
  /** Sends pending output, if there is any. */
  flush(): Promise<void>;
}

const RENEWALS_PER_LEASE = 4;
const OUTPUT_INTERVAL_MS: Millis = 1_000;
/**
 * The timeout for releasing the queue. It is short, because all instances may be stopping. The lease then expires, or
 * ends with its instance.
 */
const RELEASE_TIMEOUT_MS: Millis = 2_000;

/**
 * Takes a queue, and renews the lease until `use` ends.
 *
 * @throws SwarmError RESERVED if it has another holder or is left to other machines; WRONG_STATE if it does not exist; what `use` throws.
 */
export async function withQueue<T>(
  log: QueueLog,
  options: HoldOptions,
  use: (hold: QueueHold) => Promise<T>,
): Promise<T> {
  const { clock = systemClock, holder, isLastResort, signal } = options;
  const take = { kind: 'take-queue', queue: log.name, holder, ...present({ isLastResort }) } as const;
  const { leaseMs, ...fence } = await log.execute(take);
  const lost = new AbortController();
  const pending = new PendingOutput();
  let renewedAt = clock.now();
  const report: QueueHold['report'] = async (fields = {}) => {
    const output = pending.take() || undefined;
    renewedAt = clock.now();
    await log.execute({ kind: 'report-queue', ...fence, ...fields, ...present({ output }) }).catch((error: unknown) => {
      if (hasCode(error, 'STALE_FENCE')) lost.abort(error);
      throw error;
    });
  };
  const intervalMs = Math.min(OUTPUT_INTERVAL_MS, leaseMs / RENEWALS_PER_LEASE);
  const stopRenewing = every(clock, intervalMs, () => {
    const isDue = clock.now() - renewedAt + intervalMs > leaseMs / RENEWALS_PER_LEASE;
    // A renewal that fails is repeated, and the log rejects every decision of a holder whose lease has ended.
    if (isDue || !pending.isEmpty) report().catch(ifSwarmError);
  });
  try {
    return await use({
      log,
      fence,
      report,
      signal: AbortSignal.any([signal, lost.signal]),
      write: (text) => pending.add(text),
      flush: async () => (pending.isEmpty ? undefined : report()),
    });
  } finally {
    stopRenewing();
    const release = { kind: 'release-queue', ...fence } as const;
    if (!lost.signal.aborted) await log.execute(release, { timeoutMs: RELEASE_TIMEOUT_MS }).catch(ifSwarmError);
  }
}
