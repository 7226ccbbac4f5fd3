import { resolve } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import type { NodeId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { loadAgentFile } from '#definitions/agents/load.ts';
import { DEFAULT_AGENT } from '#definitions/agents/places.ts';
import { prepareToJoin } from '#siblings/security-manager/join.ts';
import { idStem } from '#swarm/hosting/plan-swarm.ts';
import { forgetEarlierRun, runToHelp } from '#swarm/hosting/run-helper.ts';
import { takeOverProject } from '#swarm/hosting/take-over.ts';
import { joinedFolder } from '#swarm/members/joined-folder.ts';
import { resolveExecutor, storedWorkOptions, type WorkOptions } from './executor.ts';
import { type SwarmInstance, startNamedInstance } from './instance.ts';
import { refreshRoleFiles } from './role-files.ts';
import { SwarmClient } from './swarm-client.ts';

export interface JoinSwarmOptions extends WorkOptions {
  /** Agent file that defines the instance's capabilities and hooks. Default: as for `agents` of `createSwarm`. */
  readonly agent?: string;
  /** Instance name: 1 to 48 letters, digits, dots, underscores or dashes. Default: the name in the agent file. */
  readonly name?: string;
  /** Node URLs: `wss://host:port`, or `ws://` on this machine. One reachable node is enough. Default: the swarm in the state directory. */
  readonly nodes?: readonly string[];
  /** A join token from `security token`, or the secret of a swarm without TLS. Default: `RAFT_MANAGER_TOKEN`, or the token in the state directory. */
  readonly token?: string;
  /** Address to listen on; port 0 selects a free port. Default: the previous address, or loopback and a free port on the first start. */
  readonly listen?: { readonly host: string; readonly port: number };
  /** Address to advertise to other members, as `host` or `host:port`, for use behind NAT or in a container. Default: the previous value. */
  readonly advertise?: string;
  /**
   * State directory. The instance stores its data there under its name, so it rejoins as the same member after a restart.
   * Default: `RAFT_MANAGER_DIR`, or that of the current project.
   */
  readonly dir?: string;
  /** Called for errors that the instance recovers from, such as a dropped connection or a late renewal. */
  onTrouble?(error: unknown): void;
}

/** An instance in this process that has joined an existing swarm. */
export interface JoinedInstance extends SwarmInstance {
  /** A client that uses the instance's name. */
  readonly client: SwarmClient;
}

/** Generous, because a busy swarm is slow to admit a member. */
const REGISTRATION_TIMEOUT_MS = 60_000;

const NAME_PATTERN = /^[A-Za-z0-9._-]{1,48}$/;

/**
 * Starts an instance in this process and adds it to a running swarm as a learner: it replicates the log and executes tasks,
 * but does not vote. In a swarm that a run has started, it works for that run. Resolves when the instance is registered.
 *
 * @throws SwarmError NOT_RUNNING if no node responds; TIMEOUT if the instance is not admitted within 60 seconds; UNAUTHORIZED if
 *   the token is missing or invalid; DATA_FOREIGN if the state directory contains an instance of that name from another
 *   swarm; BAD_INPUT for invalid options.
 */
export async function joinSwarm(options: JoinSwarmOptions = {}): Promise<JoinedInstance> {
  const { agent = DEFAULT_AGENT, nodes = [], onTrouble } = options;
  const { advertise, listen } = options;
  const definition = await loadAgentFile(resolve(agent));
  const name = options.name ?? idStem(definition.name).slice(0, 48);
  if (!NAME_PATTERN.test(name)) {
    throw new SwarmError('BAD_INPUT', `invalid name "${name}": expected 1 to 48 characters from A-Z a-z 0-9 . _ -`);
  }
  const executor = await resolveExecutor(options);
  const token = options.token ?? process.env.RAFT_MANAGER_TOKEN;
  const project = await takeOverProject({ dir: options.dir });
  forgetEarlierRun(joinedFolder(project, name as NodeId));
  const folder = await prepareToJoin({
    name: name as NodeId,
    seeds: nodes,
    voter: false,
    requireHooks: false,
    work: storedWorkOptions(options),
    definition,
    project,
    ...present({ token, listen, advertised: advertise }),
  });
  const isAgentChosen = options.agent !== undefined;
  if (!isAgentChosen) await refreshRoleFiles(folder, onTrouble);
  const runKey = await runToHelp(folder, 'library');
  const instance = await startNamedInstance({
    folder,
    name: name as NodeId,
    executor,
    isAgentChosen,
    onTrouble,
    runKey,
  });
  const identity = { dir: folder.root, name: instance.id };
  let client = await SwarmClient.connect(identity);
  const stop = async (): Promise<void> => {
    await client.close();
    await instance.stop();
  };
  try {
    await waitForRegistration(client, instance.id);
    if (runKey !== undefined) {
      // Finding the run takes a query, which the instance cannot serve before it is a member.
      await client.close();
      client = await SwarmClient.connect({ ...identity, run: runKey });
    }
    return { ...instance, client, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** Waits until the instance's registration is in the log. */
async function waitForRegistration(client: SwarmClient, id: string): Promise<void> {
  for await (const event of client.watch({ signal: AbortSignal.timeout(REGISTRATION_TIMEOUT_MS) })) {
    if (event.type === 'role') continue;
    if (event.type === 'applied' && !event.events.some(({ type }) => type === 'instance')) continue;
    const { instances } = await client.query({ kind: 'overview' });
    if (instances.some((instance) => instance.id === id)) return;
  }
  throw new SwarmError(
    'TIMEOUT',
    `timed out waiting for the swarm to admit ${id}; check that a majority of the voters is running`,
  );
}
