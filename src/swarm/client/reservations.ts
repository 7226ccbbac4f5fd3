import type { Millis } from '#base/values/ids.ts';
import type { ReservationNotice } from '../brief.ts';
import { hasLiveNode, swarmFolders } from '../data-dir/discovery.ts';
import type { ProjectFolder } from '../data-dir/state-folder.ts';
import { type ClientOptions, type ClusterClient, withClient } from './client.ts';

/**
 * The reservations of another project's swarm; empty when it is not running.
 *
 * @throws SwarmError when it is running but does not respond.
 */
export async function reservationsIn(
  project: ProjectFolder,
  asking: Omit<ClientOptions, 'folder'>,
): Promise<readonly ReservationNotice[]> {
  const folder = swarmFolders(project).find(hasLiveNode);
  return folder === undefined ? [] : withClient({ ...asking, folder }, askForReservations);
}

/** All reservations, with the time at which each one expires. */
export async function askForReservations(
  client: ClusterClient,
  options: { readonly timeoutMs?: Millis } = {},
): Promise<readonly ReservationNotice[]> {
  const query = { kind: 'brief', holders: [], capabilities: [], since: null } as const;
  return (await client.query(query, options)).reservations;
}
