import { SwarmError } from '#base/errors/errors.ts';
import type { Millis } from '#base/values/ids.ts';
import { isCommonNameRejection, readSpace } from '#consensus/etcd/client-space.ts';
import { accessTo } from '#consensus/etcd/engine.ts';
import { type EtcdHealth, type EtcdReport, healthOf } from '#consensus/etcd/port.ts';

const TIMEOUT_MS: Millis = 2_000;

/**
 * Asks etcd for its space, because a full etcd may leave the swarm without a coordinator. If that fails, for example
 * because this process lacks the credentials, the coordinator's last report counts.
 *
 * @returns `error`: why the space is unknown. `rejection`: why no instance can use this process's certificate.
 */
export async function checkEtcd(
  engine: string,
  reported: EtcdReport | undefined,
): Promise<{ readonly health: EtcdHealth; readonly error?: string; readonly rejection?: string }> {
  const { compaction = null, space = null } = reported ?? {};
  try {
    const fresh = await readSpace(accessTo(engine, process.env), AbortSignal.timeout(TIMEOUT_MS));
    return { health: healthOf({ compaction, space: fresh }) };
  } catch (error) {
    if (!(error instanceof SwarmError)) throw error;
    const health = healthOf({ compaction, space });
    if (isCommonNameRejection(error)) return { health, rejection: error.message };
    return { health, ...(space === null && { error: error.message }) };
  }
}
