/** Connects to the log of a run in order to change it. */
import { SwarmError } from '#base/errors/errors.ts';
import { type ClusterClient, withClient } from '#swarm/client/client.ts';
import { hasLiveNode, outlineOf } from '#swarm/data-dir/discovery.ts';
import { checkAddress } from '#swarm/data-dir/own-address.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { upgradeReleasedRun } from '#swarm/data-dir/run-folder.ts';
import { openHost } from '#swarm/hosting/host.ts';
import { withStartLock } from '#swarm/hosting/start-lock.ts';
import type { CatalogEntry } from '../read/catalog.ts';
import { adoptionOf } from '../read/released-run.ts';
import type { RunContext } from '../record/context.ts';
import { LONG_TIMEOUT } from '../record/host-wait.ts';

/**
 * Calls `use` with a client that is scoped to the run. A swarm that is down, or goes down, is started for the duration of
 * the call, and takes no tasks.
 *
 * @throws SwarmError WRONG_STATE if only an archive is left of the run; the error of an instance that cannot start.
 */
export async function withRunClient<T>(
  context: Pick<RunContext, 'environment' | 'identity' | 'project'>,
  { log: { folder, kind }, run }: CatalogEntry,
  use: (client: ClusterClient) => Promise<T>,
): Promise<T> {
  if (kind === 'archive') throw new SwarmError('WRONG_STATE', `run ${run.id} is ${run.state}; start a new run`);
  const { environment, identity, project } = context;
  // A failure of the swarm shows as an error of the client.
  const ignore = (): void => undefined;
  const options = { folder, assignment: {}, environment, version: identity.version, onEvent: ignore, onFailed: ignore };
  const isMemberOnly = outlineOf(folder)?.seeds !== undefined;
  if (!isMemberOnly && !hasLiveNode(folder)) await checkAddress(loadRoster(folder));
  const host = isMemberOnly ? undefined : await withStartLock(project, () => openHost(options));
  try {
    return await withClient({ ...identity, folder }, async (client) => {
      const adoption = kind === 'private' ? adoptionOf(project, folder) : undefined;
      if (adoption !== undefined) {
        await client.execute({ kind: 'stop-run', ...(await client.execute(adoption, LONG_TIMEOUT)) }, LONG_TIMEOUT);
        upgradeReleasedRun(folder);
      }
      client.scopeTo(run.id);
      return use(client);
    });
  } finally {
    await host?.stop();
  }
}
