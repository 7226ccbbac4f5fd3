/** What the host of a run does about the other machines of its swarm. */

import { ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { every, systemClock } from '#base/time/clock.ts';
import type { NodeId } from '#base/values/ids.ts';
import type { RunFence } from '#consensus/tasks/commands/command.ts';
import type { RunJson } from '#consensus/tasks/run/run.ts';
import { hostLeaseMs } from '#consensus/tasks/run/sharing.ts';
import { type ClientIdentity, withClient } from '#swarm/client/client.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';
import { isSecured } from '#swarm/data-dir/security-folder.ts';
import type { RunStore } from '../read/run-store.ts';
import type { RunMonitor } from './monitor.ts';

const RENEWALS_PER_LEASE = 3;

/**
 * Renews the lease that shows that the host of a shared run is alive. Returns the function that stops renewing.
 * `onSilence` is called once the renewals of two leases have failed; the host learns only from the log whether it was
 * replaced.
 */
export function renewHostLease(
  client: TaskClient,
  held: RunFence,
  { leaseMs, onSilence }: { readonly leaseMs: number; onSilence(): void },
): () => void {
  const timeoutMs = hostLeaseMs({ leaseMs }) / RENEWALS_PER_LEASE;
  let failures = 0;
  const renew = async (): Promise<void> => {
    const renewed = await client.execute({ kind: 'renew-run', ...held }, { timeoutMs }).catch(ifSwarmError);
    failures = renewed === undefined ? failures + 1 : 0;
    if (failures === 2 * RENEWALS_PER_LEASE) onSilence();
  };
  return every(systemClock, timeoutMs, () => void renew());
}

/** The error for a host that was cut off for so long that a user has resumed its run on another machine. */
export function replacedError({ runId }: RunFence): SwarmError {
  const message = `run ${runId} was resumed on another machine, which lands it; see "raft-manager runs show ${runId}"`;
  return new SwarmError('ALREADY_RUNNING', message);
}

/** Wraps the store of a host that may be replaced, so that the host records no result once its fence is stale. */
export function fencedStore(store: RunStore, { fence }: RunFence): RunStore {
  const recordResult: RunStore['recordResult'] = async (result) => {
    if ((await store.run()).fence === fence) await store.recordResult(result);
  };
  return { ...store, recordResult };
}

/**
 * Whether the run was cancelled, or is shared and was stopped by another process. Only a shared run is stopped through
 * the log; for other runs, such a stop means that their workers have gone.
 */
export function isHaltedElsewhere({ sharing, state }: RunJson, monitor: Pick<RunMonitor, 'isStoppedByOther'>): boolean {
  return state === 'cancelled' || (sharing !== undefined && monitor.isStoppedByOther);
}

/**
 * Removes the workers of an ended run, and their certificate records, from the swarm (see `forgetRunWorkers`). Does
 * nothing in a swarm without TLS.
 */
export async function forgetWorkers(folder: SwarmFolder, runKey: string, identity: ClientIdentity): Promise<void> {
  if (!isSecured(folder)) return;
  const { forgetRunWorkers } = await import('#siblings/security-manager/run-workers.ts');
  const asker = { folder, name: 'crew' as NodeId, version: identity.version };
  await withClient({ ...identity, folder }, (client) => forgetRunWorkers(client, asker, runKey));
}
