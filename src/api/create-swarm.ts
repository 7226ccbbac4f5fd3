import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { loadAgentFile } from '../agents/load.ts';
import { PACKAGE_AGENTS } from '../agents/places.ts';
import { type RunningInstance, startInstance } from '../compose.ts';
import type { Execution, ExecutionResult, Executor, ExecutorName } from '../executors/port.ts';
import { checkExecutor, createExecutor } from '../executors/registry.ts';
import type { NodeStatus } from '../node/port.ts';
import { SwarmError } from '../protocol/errors.ts';
import type { Millis, NodeId } from '../protocol/ids.ts';
import { DEFAULT_LEASE_MS } from '../protocol/limits.ts';
import { present } from '../protocol/present.ts';
import { makeTemporaryFolder, rmSync } from '../shell/files.ts';
import { prepareToJoin } from '../siblings/security-manager/join.ts';
import { takeSupervision } from '../swarm/cluster/launch.ts';
import { idStem, planSwarm } from '../swarm/cluster/plan-swarm.ts';
import { takeOverProject } from '../swarm/cluster/take-over.ts';
import { standingSwarm } from '../swarm/data-dir/discovery.ts';
import { isLeftDown } from '../swarm/data-dir/identity.ts';
import type { SwarmFolder } from '../swarm/data-dir/layout.ts';
import { createSwarm as layOutSwarm, loadRoster } from '../swarm/data-dir/roster.ts';
import { prepareStateFolder } from '../swarm/data-dir/state-folder.ts';
import { SwarmClient } from './swarm-client.ts';
import { type Assignment, carryOut, type Work, type WorkEnd } from './work.ts';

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

/**
 * Who does the work that instances are given: a function, which does what it likes with scripts and prompts; or one of
 * ours. `command` (default) runs the `run` of tasks as a shell script and leaves prompts to others; `claude` has prompts
 * done by the Messages API, `claude-code`, `codex`, `gemini` and `opencode` by those programs, and `exec: COMMAND` by any
 * other one.
 */
export type ExecutorChoice = ExecutorName | Work;

/** Who does the work, and for executors of prompts the model of tasks that ask for none: an alias or a full id. */
export interface WorkOptions {
  readonly executor?: ExecutorChoice;
  readonly model?: string;
}

/**
 * The chosen executor; undefined: the one that the swarm's folder names.
 *
 * @throws SwarmError BAD_INPUT when it cannot work here, naming what is missing.
 */
async function chosen({ executor: choice }: WorkOptions): Promise<Executor | undefined> {
  if (choice === undefined) return undefined;
  if (typeof choice === 'function') return executorOf(choice);
  const executor = await createExecutor(choice);
  await checkExecutor(executor, process.env);
  return executor;
}

/** As much of the choice as a folder can keep. */
function kept({ executor, model }: WorkOptions): { executor?: ExecutorName; model?: string } {
  return present({ executor: typeof executor === 'function' ? undefined : executor, model });
}

/** Lets a function of the program do the work that instances are given. */
function executorOf(work: Work): Executor {
  return {
    name: 'program',
    refuse: () => undefined,
    async execute(execution) {
      const begun = performance.now();
      const lost = new AbortController();
      const lose = (): void => lost.abort(whyAborted(execution));
      execution.signal.addEventListener('abort', lose, { once: true });
      if (execution.signal.aborted) lose();
      const bounds = { signal: lost.signal, timeoutMs: execution.timeoutMs };
      const end = await carryOut(work, assignmentOf(execution), bounds);
      execution.signal.removeEventListener('abort', lose);
      return { ...resultOf(end), durationMs: Math.round(performance.now() - begun) };
    },
  };
}

function assignmentOf(execution: Execution): Omit<Assignment, 'signal'> {
  const { attempt, fence, instanceId, notes, prompt, run, swarm, taskId, title } = execution;
  const note = (text: string): Promise<void> => swarm.note(text);
  return { taskId, title, prompt, run, worker: instanceId, fence, attempt, notes, note };
}

function whyAborted({ signal, taskId }: Execution): SwarmError {
  if (signal.reason === 'stopping') return new SwarmError('STOPPED', 'the instance is about to stop');
  return new SwarmError('STALE_FENCE', `task ${taskId} was cancelled, or another worker has it`);
}

function resultOf(end: WorkEnd): Omit<ExecutionResult, 'durationMs'> {
  const nothing = { exitCode: undefined, reason: undefined, output: '' };
  if (end.kind === 'abandoned') return { ...nothing, outcome: 'cancelled' };
  const { kind: outcome, usage, ...rest } = end;
  return { ...nothing, outcome, ...rest, ...present({ usage }) };
}

/** One agent instance of a swarm in this process: a Raft node, and a worker that does what is assigned to it. */
export interface SwarmInstance {
  /** Its member id, as tasks and the log name it. */
  readonly id: string;
  /** `ws://host:port` at which the other members reach it. */
  readonly url: string;
  /** This node's view of itself and of the swarm. */
  status(): NodeStatus;
  /** Hands its tasks back, transfers leadership if it leads, and stops. It stays a member that is down. */
  stop(): Promise<void>;
}

interface StartOptions {
  readonly folder: SwarmFolder;
  readonly name: NodeId;
  readonly executor: Executor | undefined;
  readonly onTrouble: ((trouble: unknown) => void) | undefined;
}

/** Reports what stops an instance. Errors that it recovers from are in the answers to requests. */
function warn(error: unknown): void {
  process.emitWarning(error instanceof Error ? error : String(error));
}

interface StartedInstance extends SwarmInstance {
  /** Takes no new tasks, such as those that other instances hand back. */
  withdraw(): Promise<void>;
  /** Hands its tasks back and takes no new ones. */
  drain(): Promise<void>;
  /** Stops without a transfer of leadership, because the other instances stop as well. */
  end(): Promise<void>;
}

async function startNamed(options: StartOptions): Promise<StartedInstance> {
  const { executor, folder, name, onTrouble } = options;
  const tell = onTrouble ?? warn;
  const running = await startInstance({
    folder,
    id: name,
    version: 'library',
    ...(executor === undefined ? {} : { executor }),
    onTrouble: (error) => onTrouble?.(error),
    onRoleChanged: () => undefined,
    onRemoved: () => tell(new SwarmError('REMOVED', `${name} was removed from the swarm`)),
    onStopped: tell,
  });
  return started(running);
}

function started(running: RunningInstance): StartedInstance {
  const { instance, url } = running;
  const { id } = instance.status();
  let drained: Promise<void> | undefined;
  let stopped: Promise<void> | undefined;
  const drain = (): Promise<void> => {
    drained ??= instance.drain();
    return drained;
  };
  const stop = (manner: 'hand-over' | 'at-once'): Promise<void> => {
    stopped ??= drain().then(() => running.stop(manner));
    return stopped;
  };
  return {
    id,
    url,
    status: () => instance.status(),
    stop: () => stop('hand-over'),
    withdraw: () => instance.withdraw(),
    drain,
    end: () => stop('at-once'),
  };
}

export interface JoinSwarmOptions extends WorkOptions {
  /** Agent file whose capabilities and hooks it works with. Default: the raft-manager of this package. */
  readonly agent?: string;
  /** What to call it: 1 to 48 letters, digits, dots, underscores, dashes. Default: as its agent file does. */
  readonly name?: string;
  /** Nodes of the swarm, as `wss://host:port` or on this machine `ws:`; one that answers is enough. Default: the swarm of the state folder. */
  readonly nodes?: readonly string[];
  /** A token of `security token`, or the secret of a swarm without TLS. Default: `RAFT_MANAGER_TOKEN`, or that of the state folder's swarm. */
  readonly token?: string;
  /** Where the other members reach it; port 0 for any free one. Default: as before, at first loopback and any port. */
  readonly listen?: { readonly host: string; readonly port: number };
  /** What the others are told instead, as `host` or `host:port`: behind NAT or in a container. Default: as before. */
  readonly advertise?: string;
  /**
   * State folder, in which it keeps its data under its name, and by that comes back as the same member. Default:
   * `RAFT_MANAGER_DIR`, or `.raft-manager` of the current folder's project.
   */
  readonly dir?: string;
  /** Called for errors that the instance recovers from, such as a broken link or a late renewal. */
  onTrouble?(trouble: unknown): void;
}

/** An instance in this process that belongs to a swarm elsewhere. */
export interface JoinedInstance extends SwarmInstance {
  /** Talks to the swarm under the instance's name. */
  readonly client: SwarmClient;
}

/** Long, as a busy swarm can take a while to admit a member. */
const REGISTRATION_TIMEOUT_MS = 60_000;

const NAME_PATTERN = /^[A-Za-z0-9._-]{1,48}$/;

/**
 * Brings an instance in this process into a swarm that is up, as a learner: it follows the log and works, and does not
 * vote. Resolves when it is at work.
 *
 * @throws SwarmError NOT_RUNNING when no node answers; TIMEOUT when the swarm does not admit it; UNAUTHORIZED without the right token; DATA_FOREIGN when the state
 *   folder holds an instance of that name which belongs to another swarm; BAD_INPUT
 */
export async function joinSwarm(options: JoinSwarmOptions = {}): Promise<JoinedInstance> {
  const { agent = resolve(PACKAGE_AGENTS, 'raft-manager.md'), nodes = [], onTrouble } = options;
  const { advertise, listen } = options;
  const definition = await loadAgentFile(resolve(agent));
  const name = options.name ?? idStem(definition.name).slice(0, 48);
  if (!NAME_PATTERN.test(name)) {
    throw new SwarmError('BAD_INPUT', `"${name}" cannot be a name: expected 1 to 48 of A-Z a-z 0-9 . _ -`);
  }
  const executor = await chosen(options);
  const token = options.token ?? process.env.RAFT_MANAGER_TOKEN;
  const folder = await prepareToJoin({
    name: name as NodeId,
    seeds: nodes,
    voter: false,
    requireHooks: false,
    work: kept(options),
    definition,
    project: await takeOverProject({ dir: options.dir }),
    ...present({ token, listen, advertised: advertise }),
  });
  const instance = await startNamed({ folder, name: name as NodeId, executor, onTrouble });
  const client = await SwarmClient.connect({ dir: folder.root, name: instance.id });
  const stop = async (): Promise<void> => {
    await client.close();
    await instance.stop();
  };
  try {
    await registration(client, instance.id);
    return { ...instance, client, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** Waits until the log knows that this instance is at work. */
async function registration(client: SwarmClient, id: string): Promise<void> {
  for await (const event of client.watch({ signal: AbortSignal.timeout(REGISTRATION_TIMEOUT_MS) })) {
    if (event.type === 'role') continue;
    if (event.type === 'applied' && !event.events.some(({ type }) => type === 'instance')) continue;
    const { instances } = await client.query({ kind: 'overview' });
    if (instances.some((instance) => instance.id === id)) return;
  }
  throw new SwarmError('TIMEOUT', `${id} was not admitted by the swarm in time. Is a majority of its voters up?`);
}
