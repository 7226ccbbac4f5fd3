/** The lease of the host of a shared run. */

import { ifSwarmError } from '#base/errors/errors.ts';
import { type Clock, every } from '#base/time/clock.ts';
import type { RunFence } from '#domain/commands/command.ts';
import { hostLeaseMs } from '#domain/run/sharing.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';

const RENEWALS_PER_LEASE = 3;

/**
 * Renews the lease that shows that the host of a shared run is alive. Returns the function that stops renewing.
 * `onSilence` is called once the renewals of two leases have failed; the host learns only from the log whether it was
 * replaced.
 */
export function renewHostLease(
  client: TaskClient,
  held: RunFence,
  { clock, leaseMs, onSilence }: { readonly clock: Clock; readonly leaseMs: number; onSilence(): void },
): () => void {
  const timeoutMs = hostLeaseMs({ leaseMs }) / RENEWALS_PER_LEASE;
  let failures = 0;
  const renew = async (): Promise<void> => {
    const renewed = await client.execute({ kind: 'renew-run', ...held }, { timeoutMs }).catch(ifSwarmError);
    failures = renewed === undefined ? failures + 1 : 0;
    if (failures === 2 * RENEWALS_PER_LEASE) onSilence();
  };
  return every(clock, timeoutMs, () => void renew());
}
