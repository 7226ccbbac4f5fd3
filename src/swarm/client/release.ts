/** How a process tells others its release. The log level stands for it, because a swarm refuses every other level. */
import { randomUUID } from 'node:crypto';
import type { ClusterId, NodeId } from '#base/values/ids.ts';
import type { ClientLinkOptions } from '#consensus/transport/client-link.ts';
import { LATEST_LEVEL } from '#domain/commands/level.ts';

/** What this process states in its hellos, and in its presence in etcd. */
export const RELEASE = { level: LATEST_LEVEL } as const;

/** The identity of a client for one connection. `name` appears in the logs of the nodes. */
export function clientIdentity(
  client: Readonly<Record<'clusterId' | 'name' | 'token' | 'version', string>>,
): ClientLinkOptions['identity'] {
  const { clusterId, name, token, version } = client;
  return { ...RELEASE, clusterId: clusterId as ClusterId, nodeId: name as NodeId, token, version, nonce: randomUUID() };
}
