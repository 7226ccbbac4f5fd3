import { SwarmError } from '#base/errors/errors.ts';
import { mkdirSync } from '#base/shell/files.ts';
import { type SwarmFolder, swarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import type { ClusterStatus } from '#swarm/client/status.ts';
import { loadRoster, updateRoster, updateToken } from '#swarm/data-dir/roster.ts';
import { isSecured, readBundle, writeBundle, writeKeyPair } from '#swarm/data-dir/security-folder.ts';
import { newSecret } from './authorization.ts';

export interface ClientAccess {
  /** The swarm that the client gets access to. */
  readonly from: SwarmFolder;
  readonly nodes: ClusterStatus['nodes'];
  readonly credentials:
    | { readonly token: string }
    | { readonly name: NodeId; readonly pair: Parameters<typeof writeKeyPair>[2] };
}

/** Writes what commands need on a remote machine: the swarm's id and addresses, trusted certificates and credentials. */
export function writeAccessFolder(directory: string, { credentials, from, nodes }: ClientAccess): void {
  const seeds = nodes.flatMap(({ url }) => url ?? []);
  if (seeds.length === 0) throw new SwarmError('NOT_RUNNING', 'no node has reported its address');
  const to = swarmFolder(directory);
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  updateRoster(to, { ...loadRoster(from), nodes: [], seeds });
  // Connections with a certificate need no token, but commands expect one in their directory.
  updateToken(to, 'token' in credentials ? credentials.token : newSecret());
  if (isSecured(from)) writeBundle(to, readBundle(from));
  if ('pair' in credentials) writeKeyPair(to, credentials.name, credentials.pair);
}
