import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { loadAgentFile } from '../agents/load.ts';
import { PACKAGE_AGENTS } from '../agents/places.ts';
import type { Millis, NodeId } from '../protocol/ids.ts';
import { DEFAULT_LEASE_MS } from '../protocol/limits.ts';
import { makeTemporaryFolder, rmSync } from '../shell/files.ts';
import { takeSupervision } from '../swarm/cluster/launch.ts';
import { planSwarm } from '../swarm/cluster/plan-swarm.ts';
import { takeOverProject } from '../swarm/cluster/take-over.ts';
import { standingSwarm } from '../swarm/data-dir/discovery.ts';
import { isLeftDown } from '../swarm/data-dir/identity.ts';
import type { SwarmFolder } from '../swarm/data-dir/layout.ts';
import { createSwarm as layOutSwarm, loadRoster } from '../swarm/data-dir/roster.ts';
import { prepareStateFolder } from '../swarm/data-dir/state-folder.ts';
import { chosen, kept, type WorkOptions } from './executor.ts';
import { type StartedInstance, type StartOptions, type SwarmInstance, startNamed } from './instance.ts';
import { SwarmClient } from './swarm-client.ts';

export interface CreateSwarmOptions extends WorkOptions {
  /** How many instances, 1 to 64. Default 3, of which one may die. Three or five vote, all others learn and work. */
  readonly instances?: number;
  /** Agent files, for the instances in turn. Default: the raft-manager of this package. */
  readonly agents?: readonly string[];
  /**
   * State folder. Default: a temporary one, which is removed with `stop`. A folder that holds a swarm already starts that
   * one again, with its log; what was said when it was made counts then, but for `executor`.
   */
  readonly dir?: string;
  /** Working folder of tasks and hooks; default: the current one. */
  readonly workspace?: string;
  /** How long a silent worker keeps its task, 100 ms to 7 days. Default: five minutes. */
  readonly leaseMs?: Millis;
  /** Called for errors that the instances recover from, such as a broken link or a late renewal. */
  onTrouble?(trouble: unknown): void;
}

/** A swarm whose instances live in this process. */
export interface InProcessSwarm {
  /** Its state folder, for `SwarmClient.connect` and `joinSwarm` elsewhere, and for `raft-manager status --dir`. */
  readonly dir: string;
  readonly client: SwarmClient;
  readonly instances: readonly SwarmInstance[];
  /** Closes the client; all instances hand back what they work on, and stop. */
  stop(): Promise<void>;
}

/** Long, as an election on a busy machine can take a while. */
const ELECTION_TIMEOUT_MS = 60_000;
const DEFAULT_INSTANCES = 3;

/**
 * Starts a swarm in this process: each instance a real node with its own log on disk, talking to the others over
 * loopback. Resolves when a coordinator is elected and ready.
 *
 * @throws SwarmError BAD_INPUT for options and agent files that cannot be; ALREADY_RUNNING when the swarm in `dir` is up;
 *   NO_QUORUM when no leader was elected in time.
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
  const executor = await chosen(options);
  const folder = standingSwarm(await takeOverProject({ dir }));
  if (!existsSync(folder.roster)) await bootstrap(folder, dir, options);
  const unlock = takeSupervision(folder);
  const instances: StartedInstance[] = [];
  let client: SwarmClient | undefined;
  const stop = async (): Promise<void> => {
    await client?.close();
    await Promise.all(instances.map((instance) => instance.withdraw()));
    // All drain before the first one stops: handing work back takes a quorum.
    await Promise.all(instances.map((instance) => instance.drain()));
    await Promise.all(instances.map((instance) => instance.end()));
    unlock();
  };
  try {
    instances.push(...(await startAll(folder, { executor, onTrouble: options.onTrouble })));
    client = await SwarmClient.connect({ dir: folder.root });
    await client.query({ kind: 'overview' }, { timeoutMs: ELECTION_TIMEOUT_MS });
    return { dir, client, instances, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

async function bootstrap(folder: SwarmFolder, dir: string, options: CreateSwarmOptions): Promise<void> {
  const { agents = [resolve(PACKAGE_AGENTS, 'raft-manager.md')], instances = DEFAULT_INSTANCES } = options;
  const definitions = await Promise.all(agents.map((file) => loadAgentFile(resolve(file))));
  const roster = planSwarm({
    name: 'swarm',
    definitions,
    instances,
    port: 0,
    workspace: resolve(options.workspace ?? '.'),
    requireHooks: false,
    leaseMs: options.leaseMs ?? DEFAULT_LEASE_MS,
    work: { executor: 'command', ...kept(options) },
  });
  prepareStateFolder(dir);
  layOutSwarm(folder.root, roster);
}

/** All or none: those that came up while another could not are stopped again. */
async function startAll(
  folder: SwarmFolder,
  how: Pick<StartOptions, 'executor' | 'onTrouble'>,
): Promise<readonly StartedInstance[]> {
  const names = loadRoster(folder)
    .nodes.map(({ id }) => id as NodeId)
    .filter((name) => !isLeftDown(folder, name));
  const starts = names.map((name) => {
    return startNamed({ folder, name, ...how });
  });
  const outcomes = await Promise.allSettled(starts);
  const failed = outcomes.find((outcome) => outcome.status === 'rejected');
  const up = outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []));
  if (failed === undefined) return up;
  await Promise.all(up.map((instance) => instance.end()));
  throw failed.reason;
}
