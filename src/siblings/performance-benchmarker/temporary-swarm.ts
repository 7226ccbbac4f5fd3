import { existsSync, readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { SwarmError } from '#base/errors/errors.ts';
import { DEFAULT_LEASE_MS } from '#base/limits/tasks.ts';
import { rmSync } from '#base/shell/files.ts';
import { MACHINE_NAME_FILE } from '#base/shell/machine-name.ts';
import { type SwarmFolder, swarmFolder } from '#base/state/state-layout.ts';
import type { Millis } from '#base/values/ids.ts';
import { loadAgentFile } from '#definitions/agents/load.ts';
import { PACKAGE_AGENTS } from '#definitions/agents/places.ts';
import { type ClientOptions, ClusterClient } from '#swarm/client/client.ts';
import { fetchClusterStatus } from '#swarm/client/fetch-status.ts';
import type { ClusterStatus } from '#swarm/client/status.ts';
import { hasLiveNode, standingSwarm } from '#swarm/data-dir/discovery.ts';
import { createSwarmFolder } from '#swarm/data-dir/roster.ts';
import { prepareStateFolder } from '#swarm/data-dir/state-folder.ts';
import { launchSwarm } from '#swarm/hosting/launch.ts';
import { planSwarm } from '#swarm/hosting/plan-swarm.ts';
import { takeOverProject } from '#swarm/hosting/take-over.ts';

export interface TemporarySwarmOptions {
  readonly dir: string | undefined;
  readonly voters: number;
  /** Sets up TLS before the instances start; undefined for a swarm without it. */
  readonly secure: ((folder: SwarmFolder) => Promise<unknown>) | undefined;
  /** Default: the performance benchmarker of this package. */
  readonly agentFile: string | undefined;
  /** Program and arguments that start one instance. */
  readonly nodeCommand: readonly string[];
  /** How this process identifies itself to the swarm. */
  readonly identity: Pick<ClientOptions, 'name' | 'version'>;
  readonly onWarning: (message: string) => void;
}

/** How long the swarm was unavailable, in ms. */
export interface Interruption {
  /** Time until a new leader was elected. */
  readonly electedMs: Millis;
  /** Time until the next command was committed. */
  readonly writeMs: Millis;
}

/** A swarm of dedicated processes on the project's disk, hidden from other commands. */
export interface TemporarySwarm {
  /** Connected to the coordinator. */
  readonly client: ClusterClient;
  /** Kills the coordinator's process. Resolves when all instances are running again. */
  fail(): Promise<Interruption>;
  /** Transfers leadership to another instance. */
  transfer(): Promise<Interruption>;
}

type Target = Pick<ClientOptions, 'folder' | 'name' | 'version'>;

const PREFIX = 'bench-';
/** Files that every state directory contains. */
const EMPTY: ReadonlySet<string> = new Set(['.gitignore', 'mark.json', MACHINE_NAME_FILE]);
const READY_TIMEOUT_MS: Millis = 60_000;
const STATUS_TIMEOUT_MS: Millis = 2_000;
const POLL_MS: Millis = 50;

/** Starts a swarm, and removes it when `work` has finished. */
export async function withTemporarySwarm<T>(
  options: TemporarySwarmOptions,
  work: (swarm: TemporarySwarm) => Promise<T>,
): Promise<T> {
  const project = await takeOverProject({ dir: options.dir });
  const { state } = project;
  if (hasLiveNode(standingSwarm(project))) {
    const advice = 'stop it for accurate results, or benchmark it with --here';
    options.onWarning(`this project's swarm is running on the same machine; ${advice}`);
  }
  const isNew = !existsSync(state);
  prepareStateFolder(state);
  removeAbandoned(state);
  const own = join(state, `${PREFIX}${process.pid}`);
  try {
    const folder = await createSwarmDirectory(own, options);
    const launched = await launchSwarm({ folder, nodeCommand: options.nodeCommand, onEvent: () => undefined });
    try {
      const target = { folder, ...options.identity };
      const { coordinator } = await settledStatus(target);
      const client = clientOf(target, coordinator);
      const swarm = { client, fail: () => failOver(target), transfer: () => transferLeadership(target) };
      return await work(swarm).finally(() => client.close());
    } finally {
      await launched.supervisor.halt();
      await launched.stop();
    }
  } finally {
    rmSync(own, { recursive: true, force: true });
    // Another command may have used it meanwhile.
    const isEmpty = readdirSync(state).every((name) => EMPTY.has(name));
    if (isNew && isEmpty) rmSync(state, { recursive: true, force: true });
  }
}

/** Removes the swarms of benchmarks that were killed. */
function removeAbandoned(state: string): void {
  for (const name of readdirSync(state).filter((one) => one.startsWith(PREFIX))) {
    const path = join(state, name);
    if (!hasLiveNode(swarmFolder(join(path, 'swarm')))) rmSync(path, { recursive: true, force: true });
  }
}

async function createSwarmDirectory(
  dir: string,
  { agentFile, secure, voters }: TemporarySwarmOptions,
): Promise<SwarmFolder> {
  const definition = await loadAgentFile(resolve(agentFile ?? join(PACKAGE_AGENTS, 'performance-benchmarker.md')));
  const plan = { name: 'bench', definitions: [definition], instances: voters, port: 0, workspace: dir };
  const roster = planSwarm({ ...plan, requireHooks: false, leaseMs: DEFAULT_LEASE_MS });
  const folder = standingSwarm(await takeOverProject({ dir }));
  prepareStateFolder(dir);
  // Allows any number of voters, even one that the quorum manager advises against.
  createSwarmFolder(folder.root, { ...roster, nodes: roster.nodes.map((node) => ({ ...node, voter: true })) });
  await secure?.(folder);
  return folder;
}

function clientOf(target: Target, only: string | null, onNotice?: ClientOptions['onNotice']) {
  return new ClusterClient({
    ...target,
    ...(only === null ? {} : { only }),
    ...(onNotice === undefined ? {} : { onNotice }),
  });
}

/** Waits until a leader is elected and all followers have caught up. */
async function settledStatus(target: Target): Promise<ClusterStatus> {
  const deadline = performance.now() + READY_TIMEOUT_MS;
  while (performance.now() < deadline) {
    const status = await fetchClusterStatus(target.folder, target.version, STATUS_TIMEOUT_MS);
    const isSettled = status.nodes.every(({ lag, role }) => role !== 'down' && role !== 'candidate' && lag < 10);
    if (status.quorum && isSettled) return status;
    await delay(POLL_MS);
  }
  throw new SwarmError('NO_QUORUM', `timed out after ${READY_TIMEOUT_MS / 1_000} s waiting for the instances to start`);
}

async function failOver(target: Target): Promise<Interruption> {
  const { coordinator, nodes } = await settledStatus(target);
  const pid = nodes.find(({ id }) => id === coordinator)?.pid;
  const interruption = await interrupt(target, { coordinator, nodes }, async () => {
    if (pid != null) process.kill(pid, 'SIGKILL');
  });
  await settledStatus(target);
  return interruption;
}

async function transferLeadership(target: Target): Promise<Interruption> {
  const status = await settledStatus(target);
  const leader = clientOf(target, status.coordinator);
  await leader.watch();
  return interrupt(target, status, () => leader.transfer(undefined)).finally(() => leader.close());
}

/** Measures through a client of another instance, which does not have to reconnect. */
async function interrupt(
  target: Target,
  { coordinator, nodes }: Pick<ClusterStatus, 'coordinator' | 'nodes'>,
  cause: () => Promise<unknown>,
): Promise<Interruption> {
  const other = nodes.find(({ id }) => id !== coordinator)?.id ?? null;
  let electedAt = Number.POSITIVE_INFINITY;
  const client = clientOf(target, other, (notice) => {
    if (notice.type !== 'role') return;
    const { leaderId } = notice.status;
    if (leaderId !== undefined && leaderId !== coordinator) electedAt = Math.min(electedAt, performance.now());
  });
  try {
    // Opens its session before the interruption.
    await client.execute({ kind: 'configure' });
    const startedAt = performance.now();
    await cause();
    await client.execute({ kind: 'configure' }, { timeoutMs: READY_TIMEOUT_MS });
    const writeMs = performance.now() - startedAt;
    return { electedMs: Math.min(electedAt - startedAt, writeMs), writeMs };
  } finally {
    await client.close();
  }
}
