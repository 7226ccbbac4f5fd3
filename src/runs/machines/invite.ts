/** Makes the project's swarm reachable, and lets one further machine join it. */
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { hasCode, SwarmError } from '#base/errors/errors.ts';
import { DEFAULT_INSTANCES } from '#base/limits/local.ts';
import { DEFAULT_CERTIFICATE_DAYS } from '#base/limits/security.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { authorityOf, initAuthority } from '#siblings/security-manager/init-authority.ts';
import { createJoinToken } from '#siblings/security-manager/manager.ts';
import { withClient } from '#swarm/client/client.ts';
import { hasLiveNode, isJoined, standingSwarm, swarmFolders } from '#swarm/data-dir/discovery.ts';
import { localEndpoints } from '#swarm/data-dir/endpoints.ts';
import { isLoopback } from '#swarm/data-dir/link-credentials.ts';
import { hasLostAddress } from '#swarm/data-dir/own-address.ts';
import { loadRoster, type Roster, updateRoster } from '#swarm/data-dir/roster.ts';
import { isSecured } from '#swarm/data-dir/security-folder.ts';
import { isImplicit } from '#swarm/hosting/reshape.ts';
import { withStartLock } from '#swarm/hosting/start-lock.ts';
import type { RunContext } from '../record/context.ts';
import { voteNotices } from '../submit/votes.ts';
import { type AddressOptions, chooseAddress, withAddress } from './address.ts';
import { describeRemote, type SharedRemote } from './repository.ts';
import { startSwarm, stopIdleSwarm } from './start.ts';
import { loadTrustedProject } from './trust.ts';
import { checkClients, chooseWorkers, type WorkerFlags, workerOptionsOf } from './workers.ts';

export interface InviteOptions extends AddressOptions, WorkerFlags {
  /** The git remote through which machines share branches. Default: that of the project file, else `origin` or the only one. */
  readonly remote?: string;
  /** How long the token is valid. */
  readonly life: Millis;
}

export interface Invitation extends SharedRemote {
  /** The `join` command to run in a clone on the other machine. */
  readonly command: string;
  readonly url: string;
  /** The join token, which can be used once. */
  readonly token: string;
  /** When the token expires, as wall clock in ms. */
  readonly expiresAt: number;
}

/**
 * Creates an invitation for one machine. A swarm that only this machine can reach gets TLS and an address, and is
 * restarted with its history. It then keeps running in the background.
 *
 * @throws SwarmError BAD_INPUT for an unusable remote or address; ALREADY_RUNNING if a swarm that must restart is in
 *   use.
 */
export async function invite(options: InviteOptions, context: RunContext): Promise<Invitation> {
  const { cwd, identity, project } = context;
  const keys = (await loadTrustedProject(context))?.keys ?? {};
  const shared = await describeRemote(cwd, options.remote ?? keys.remote);
  const folder = standingSwarm(project);
  // A swarm that `run` created has nothing of the user's but its history.
  const roster = existsSync(folder.roster) && !isImplicit(folder) ? loadRoster(folder) : undefined;
  const workers = roster === undefined ? await chooseWorkers(options, keys, context) : workerOptionsOf(options);
  // Only runs that other machines host need the agents of this one.
  if (roster === undefined)
    await checkClients(workers, context).catch((error: unknown) => warnOfClients(error, context));
  const isReachable =
    roster !== undefined && isSecured(folder) && hasAddress(roster, options) && !(await hasLostAddress(roster));
  const address = isReachable ? undefined : await open(roster, { ...options, ...workers }, context);
  await startSwarm(context, { founding: { ...workers, ...address }, given: roster === undefined ? {} : workers });
  const { expiresAt, token } = await withClient({ ...identity, folder }, async (swarm) => {
    const created = await createJoinToken({ by: identity.name, folder, swarm }, options.life);
    for (const line of await voteNotices(swarm, folder)) context.warn(line);
    return created;
  });
  const url = localEndpoints(folder)[0]?.url;
  if (url === undefined) throw new SwarmError('NOT_RUNNING', `no instance of ${folder.root} is running`);
  const flags = Object.entries({ ...shared, ...present({ engine: loadRoster(folder).engine }) });
  const words = ['raft-manager', 'join', url, token, ...flags.flatMap(([name, value]) => [`--${name}`, value])];
  return { command: words.map(shellWord).join(' '), url, token, expiresAt, ...shared };
}

function warnOfClients(error: unknown, { warn }: RunContext): void {
  if (!hasCode(error, 'BAD_INPUT')) throw error;
  warn(`this machine cannot take prompts from runs that others host: ${error.message}`);
}

/** Whether the swarm listens where the options say. Without `options.host`, any host that is not a loopback address will do. */
function hasAddress({ host, nodes: [first] }: Roster, options: AddressOptions): boolean {
  const { advertise = first?.advertised, port = first?.port } = options;
  const isSameHost = options.host === undefined ? host !== undefined && !isLoopback(host) : options.host === host;
  return isSameHost && port === first?.port && advertise === first?.advertised;
}

/** Stops the swarm, and gives it an authority and an address. Returns the address, which a new swarm gets at its start. */
async function open(roster: Roster | undefined, options: InviteOptions, context: RunContext): Promise<AddressOptions> {
  const { project } = context;
  const folder = standingSwarm(project);
  const count = roster?.nodes.length ?? options.agents ?? Math.max(DEFAULT_INSTANCES, options.agentFile?.length ?? 0);
  // The host is checked before anything stops. The ports are checked later, because the swarm's own instances may still
  // have them.
  const { host } = await chooseAddress({ ...options, port: 0 }, { count });
  const guest = swarmFolders(project).find((one) => dirname(one.root) === project.joined && hasLiveNode(one));
  if (guest !== undefined) {
    throw new SwarmError('ALREADY_RUNNING', `the instance in ${guest.root} would lose its swarm; stop it first`);
  }
  await stopIdleSwarm(context, 'accept other machines');
  const address = await chooseAddress({ ...options, host }, { count });
  if (authorityOf(project) === undefined && !isJoined(roster))
    await initAuthority({ dir: project.state }, DEFAULT_CERTIFICATE_DAYS);
  if (roster !== undefined)
    await withStartLock(project, async () => updateRoster(folder, withAddress(loadRoster(folder), address)));
  return address;
}
