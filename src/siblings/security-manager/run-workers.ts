import { MAX_RECORD_WRITES } from '#base/limits/tasks.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import type { TaskClient } from '#swarm/client/run-view.ts';
import { type LocalInstance, removeMembers } from '#swarm/members/membership.ts';
import { querySecurityRecords, recordWrite } from './records.ts';

const REMOVAL_TIMEOUT_MS: Millis = 10_000;

/**
 * Removes the workers that the hosts of an ended run have added, also those of a lost machine, and their certificate records.
 * A record is needed to renew or revoke, so those of revoked workers stay.
 *
 * @throws SwarmError as `removeMembers`
 */
export async function forgetRunWorkers(swarm: TaskClient, asker: LocalInstance, runKey: string): Promise<void> {
  const { cert, revoked } = await querySecurityRecords(swarm);
  const ids = [...cert].flatMap(([id, { value }]) =>
    value.runKey === runKey && !revoked.has(id) ? (id as NodeId) : [],
  );
  if (ids.length === 0) return;
  await removeMembers(asker, ids, REMOVAL_TIMEOUT_MS);
  const writes = ids.flatMap((id) => [recordWrite('trust', id, undefined), recordWrite('cert', id, undefined)]);
  for (let at = 0; at < writes.length; at += MAX_RECORD_WRITES) {
    await swarm.execute({ kind: 'record', writes: writes.slice(at, at + MAX_RECORD_WRITES) });
  }
}
