/** Starts and stops the background swarm of a machine that invites or joins. */
import { ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { withClient } from '#swarm/client/client.ts';
import { hasLiveNode, runFolders, standingSwarm } from '#swarm/data-dir/discovery.ts';
import { hostOf } from '#swarm/data-dir/run-folder.ts';
import { stopBackgroundSwarm, unmarkTemporary } from '#swarm/hosting/background-swarm.ts';
import { BOOTSTRAP_DEFAULTS, type BootstrapOptions } from '#swarm/hosting/bootstrap.ts';
import { detachKeeper } from '#swarm/hosting/detach.ts';
import { prepareAndStart } from '#swarm/hosting/prepare-start.ts';
import type { RunContext } from '../record/context.ts';
import type { WorkerFlags } from './workers.ts';

/**
 * Starts the swarm in the background, as `up` does, so that it stays up when sessions end. `founding` applies to a new
 * swarm, and `given` to one that exists.
 */
export async function startSwarm(
  context: RunContext,
  { founding, given }: { readonly founding?: Partial<BootstrapOptions>; readonly given: WorkerFlags },
): Promise<void> {
  const { project, warn } = context;
  const folder = standingSwarm(project);
  const start = () => detachKeeper(folder, { dir: project.state, warn });
  await prepareAndStart({ ...context, given, options: { ...BOOTSTRAP_DEFAULTS, ...founding }, start });
  unmarkTemporary(folder);
}

/**
 * Stops the project's swarm if it is idle. `purpose` completes the message "the swarm must stop to".
 *
 * @throws SwarmError ALREADY_RUNNING while a run or a task uses it.
 */
export async function stopIdleSwarm({ identity, project }: RunContext, purpose: string): Promise<void> {
  const folder = standingSwarm(project);
  const refusal = (user: string): SwarmError =>
    new SwarmError(
      'ALREADY_RUNNING',
      `the swarm must stop to ${purpose}, but ${user}; wait for it, or run "raft-manager stop --all"`,
    );
  if (!hasLiveNode(folder)) return void (await stopBackgroundSwarm(folder));
  if (runFolders(project).some((run) => hostOf(run) !== undefined)) throw refusal('a run is using it');
  const overview = await withClient({ ...identity, folder }, (client) => client.query({ kind: 'overview' })).catch(
    ifSwarmError,
  );
  if (overview?.instances.some(({ busy }) => busy > 0)) throw refusal('a task is running');
  await stopBackgroundSwarm(folder);
}
