import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { DEFAULT_INSTANCES } from '#base/limits/local.ts';
import { DEFAULT_LEASE_MS } from '#base/limits/tasks.ts';
import { makeTemporaryFolder, rmSync } from '#base/shell/files.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import { loadAgentFile } from '#definitions/agents/load.ts';
import { DEFAULT_AGENT } from '#definitions/agents/places.ts';
import { standingSwarm } from '#swarm/data-dir/discovery.ts';
import { isLeftDown } from '#swarm/data-dir/identity.ts';
import { createSwarmFolder, loadRoster, type Roster } from '#swarm/data-dir/roster.ts';
import type { ProjectFolder } from '#swarm/data-dir/state-folder.ts';
import { superviseDirectory } from '#swarm/hosting/launch.ts';
import { planSwarm } from '#swarm/hosting/plan-swarm.ts';
import { isImplicit, reshapeSwarm } from '#swarm/hosting/reshape.ts';
import { withStartLock } from '#swarm/hosting/start-lock.ts';
import { takeOverProject } from '#swarm/hosting/take-over.ts';
import { resolveExecutor, storedWorkOptions, type WorkOptions } from './executor.ts';
import { type StartedInstance, type StartOptions, type SwarmInstance, startNamedInstance } from './instance.ts';
import { refreshRoleFiles } from './role-files.ts';
import { SwarmClient } from './swarm-client.ts';

export interface CreateSwarmOptions extends WorkOptions {
  /** Number of instances, 1 to 64. Default: 3, which tolerates one failure. Three or five are voters; the rest are learners. */
  readonly instances?: number;
  /**
   * Agent files, assigned to the instances round-robin. Default: `raft-manager`, and `coder` for worktrees; each is the trusted
   * file of that name in the workspace or of the user, otherwise the packaged one.
   */
  readonly agents?: readonly string[];
  /**
   * State directory. Default: a temporary directory, which `stop` removes. If the directory already contains a swarm, that
   * swarm is restarted with its log and its original options; only `executor` overrides them.
   */
  readonly dir?: string;
  /** Working directory of tasks and hooks. Default: the current directory. */
  readonly workspace?: string;
  /** How long an unresponsive worker keeps its task, 100 ms to 7 days. Default: five minutes. */
  readonly leaseMs?: Millis;
  /** Called for errors that the instances recover from, such as a dropped connection or a late renewal. */
  onTrouble?(trouble: unknown): void;
}

/** A swarm whose instances run in this process. */
export interface InProcessSwarm {
  /** The state directory. Pass it to `SwarmClient.connect`, `joinSwarm` or `raft-manager status --dir`. */
  readonly dir: string;
  readonly client: SwarmClient;
  readonly instances: readonly SwarmInstance[];
  /** Closes the client, returns running tasks to the queue, and stops all instances. */
  stop(): Promise<void>;
}

/** Generous, because elections are slow on a busy machine. */
const ELECTION_TIMEOUT_MS = 60_000;

/**
 * Starts a swarm in this process. Each instance is a full node with its own log on disk, and connects to the others over
 * loopback. Resolves when a coordinator is elected and ready.
 *
 * @throws SwarmError BAD_INPUT for invalid options or agent files; ALREADY_RUNNING if the swarm in `dir` is running;
 *   NO_QUORUM if no leader is elected within 60 seconds.
 */
export async function createSwarm(options: CreateSwarmOptions = {}): Promise<InProcessSwarm> {
  const { dir = await makeTemporaryFolder() } = options;
  const removeTemporary = (): void => {
    if (options.dir === undefined) rmSync(dir, { recursive: true, force: true });
  };
  try {
    const swarm = await startIn(resolve(dir), options);
    let stopped: Promise<void> | undefined;
    return {
      ...swarm,
      stop() {
        stopped ??= swarm.stop().finally(removeTemporary);
        return stopped;
      },
    };
  } catch (error) {
    removeTemporary();
    throw error;
  }
}

async function startIn(dir: string, options: CreateSwarmOptions): Promise<InProcessSwarm> {
  const executor = await resolveExecutor(options);
  const project = await takeOverProject({ dir });
  const folder = standingSwarm(project);
  const isNew = (): boolean => !existsSync(folder.roster) || isImplicit(folder);
  const roster = isNew() ? await plan(options) : undefined;
  const instances: StartedInstance[] = [];
  const end = (): Promise<unknown> => Promise.all(instances.map((instance) => instance.end()));
  const { unlock } = await withStartLock(project, async () => {
    if (roster !== undefined && isNew()) await bootstrap(project, roster);
    return superviseDirectory(folder, end);
  });
  let client: SwarmClient | undefined;
  const stop = async (): Promise<void> => {
    await client?.close();
    await Promise.all(instances.map((instance) => instance.withdraw()));
    // All instances drain before the first one stops, because releasing a task requires a quorum.
    await Promise.all(instances.map((instance) => instance.drain()));
    await end();
    unlock();
  };
  try {
    await refreshRoleFiles(folder, options.onTrouble);
    instances.push(...(await startAll(folder, { executor, onTrouble: options.onTrouble })));
    client = await SwarmClient.connect({ dir: folder.root });
    await client.query({ kind: 'overview' }, { timeoutMs: ELECTION_TIMEOUT_MS });
    return { dir, client, instances, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** A swarm that `run` created keeps its history, and nothing else. */
async function bootstrap(project: ProjectFolder, roster: Roster): Promise<void> {
  if (existsSync(standingSwarm(project).roster)) await reshapeSwarm(project, roster);
  else createSwarmFolder(project.standing, roster);
}

async function plan(options: CreateSwarmOptions): Promise<Roster> {
  const { agents = [DEFAULT_AGENT], instances = DEFAULT_INSTANCES } = options;
  const definitions = await Promise.all(agents.map((file) => loadAgentFile(resolve(file))));
  return planSwarm({
    name: 'swarm',
    definitions,
    isAgentChosen: options.agents !== undefined,
    instances,
    port: 0,
    workspace: resolve(options.workspace ?? '.'),
    requireHooks: false,
    leaseMs: options.leaseMs ?? DEFAULT_LEASE_MS,
    work: { executor: 'command', ...storedWorkOptions(options) },
  });
}

/** Starts every instance. If one fails to start, the others are stopped. */
async function startAll(
  folder: SwarmFolder,
  options: Pick<StartOptions, 'executor' | 'onTrouble'>,
): Promise<readonly StartedInstance[]> {
  const names = loadRoster(folder)
    .nodes.map(({ id }) => id as NodeId)
    .filter((name) => !isLeftDown(folder, name));
  const starts = names.map((name) => {
    return startNamedInstance({ folder, name, ...options });
  });
  const outcomes = await Promise.allSettled(starts);
  const failed = outcomes.find((outcome) => outcome.status === 'rejected');
  const up = outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []));
  if (failed === undefined) return up;
  await Promise.all(up.map((instance) => instance.end()));
  throw failed.reason;
}
