/** Plans a new swarm from the user's options and agent files. */

import { resolve } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import { DEFAULT_INSTANCES } from '#base/limits/local.ts';
import { present } from '#base/values/present.ts';
import { engineIn } from '#consensus/etcd/engine.ts';
import { type AgentDefinition, electionTraits } from '#definitions/agents/definition.ts';
import type { ExecutorName } from '#definitions/agents/executor-name.ts';
import { DEFAULT_AGENT, WORKTREE_AGENT } from '#definitions/agents/places.ts';
import type { WorkerRole } from '#definitions/agents/roles.ts';
import { hardBudgetError, hardByDefault } from '#domain/task/usage.ts';
import { checkExecutor, createWorkforce, type Workforce } from '#work/executors/registry.ts';
import { decideHooks } from '#work/executors/trust/hook-policy.ts';
import type { CompactOptions } from '../data-dir/etcd-retention.ts';
import { checkExposure } from '../data-dir/link-credentials.ts';
import { executorOf, type Roster } from '../data-dir/roster.ts';
import type { ProjectFolder } from '../data-dir/state-folder.ts';
import { executorIn, executorsIn } from './agent-commands.ts';
import { planSwarm } from './plan-swarm.ts';

/** Each option has the name of its command-line flag. Times are in ms. */
export interface BootstrapOptions extends CompactOptions {
  readonly agents?: number;
  readonly agentFile?: readonly string[];
  readonly executor?: ExecutorName;
  /** The executor of each instance. */
  readonly worker?: readonly ExecutorName[];
  readonly model?: string;
  readonly maxTurns?: number;
  readonly budgetTokens?: number;
  /** Millionths of a dollar. */
  readonly budgetUsd?: number;
  readonly hardBudget?: boolean;
  readonly engine?: string;
  readonly host?: string;
  readonly advertise?: string;
  readonly port: number;
  readonly lease: number;
  /** 0: never. */
  readonly verifyEvery?: number;
  readonly requireHooks?: true;
}

export const BOOTSTRAP_DEFAULTS = { port: 0, lease: 300_000 } as const satisfies BootstrapOptions;

interface NewSwarm {
  readonly project: ProjectFolder;
  readonly name: string;
  /** The instances will use TLS. */
  readonly secured: boolean;
  /** The variables that the instances will inherit. */
  readonly environment: NodeJS.ProcessEnv;
  /** The one role of a run's workers. Default: a `raft-manager`, with a coder for tasks in worktrees. */
  readonly role?: WorkerRole;
  /** Where the search for the agents of roles starts. Default: the project's directory. */
  readonly directory?: string;
  warn(text: string): void;
}

/** Reads the agent files and plans the instances of the swarm. Warns about hooks that will not run. */
export async function planFromOptions(
  options: BootstrapOptions,
  { directory, environment, name, project, role, secured, warn }: NewSwarm,
): Promise<Roster> {
  const { budgetTokens, budgetUsd, executor, hardBudget, host, model, maxTurns, worker: workers } = options;
  if (host !== undefined) {
    checkExposure(host, secured, `"raft-manager security init", and then "raft-manager up --host ${host}"`);
  }
  checkHardBudget(options);
  checkWorkers(options);
  const named = options.agentFile?.length ? options.agentFile : undefined;
  const definitions = await loadDefinitions(named ?? [role === 'coder' ? WORKTREE_AGENT : DEFAULT_AGENT], warn);
  const executors = workers === undefined && executor === undefined ? await executorsIn(definitions) : new Map();
  const engine = options.engine ?? engineIn(environment);
  const limits = present({ maxTokens: budgetTokens, maxCostMicros: budgetUsd });
  const roster = planSwarm({
    name,
    definitions,
    isAgentChosen: named !== undefined,
    instances: workers?.length ?? options.agents ?? Math.max(DEFAULT_INSTANCES, definitions.length),
    port: options.port,
    workspace: project.project,
    requireHooks: options.requireHooks === true,
    leaseMs: options.lease,
    work: {
      executor: executor ?? workers?.[0] ?? 'command',
      ...present({ model, maxTurns }),
      ...limits,
      ...((hardBudget ?? hardByDefault(limits).hardBudget) && { hardBudget: true }),
    },
    ...present({ engine, host, advertised: options.advertise, verifyEveryMs: options.verifyEvery, workers }),
    executors,
  });
  warnOfUnusedFiles(definitions, roster, warn);
  await checkExecutor(await createWorkforce(roster.nodes.map((node) => executorOf(roster, node))), environment);
  const { withRoleFiles } = await import('./role-files.ts');
  const staffed = named ? roster : await withRoleFiles(roster, { directory, environment, roles: role && [role], warn });
  // A file takes a role only if its hooks may run.
  const unchecked = definitions.filter((one) => !Object.hasOwn(staffed.roleFiles ?? {}, one.name));
  await checkHooks(unchecked, staffed, warn);
  // A run, which sets `role`, warns about unused keys of these agent files together with those of its other agents.
  if (named && role === undefined) await (await import('../data-dir/node-agents.ts')).warnAboutKeys(staffed, warn);
  return staffed;
}

/**
 * The combined abilities of the executors that these options select.
 *
 * @throws SwarmError BAD_INPUT or HOOK_DENIED, as `planFromOptions`.
 */
export async function workforceFrom(options: BootstrapOptions): Promise<Workforce> {
  return createWorkforce(await workerExecutors(options));
}

/** The executors that the options or their agent files name; otherwise `command`. */
export async function workerExecutors(options: BootstrapOptions): Promise<readonly ExecutorName[]> {
  const { agentFile = [], executor, worker } = options;
  checkWorkers(options);
  if (worker !== undefined || executor !== undefined) return worker ?? [executor ?? 'command'];
  const { loadAgentFile } = await import('#definitions/agents/load.ts');
  const definitions = await Promise.all(agentFile.map((path) => loadAgentFile(path)));
  const wanted = await Promise.all(definitions.map(executorIn));
  return wanted.length === 0 ? ['command'] : wanted.map((name) => name ?? 'command');
}

/** @throws SwarmError BAD_INPUT for options that contradict each other. */
function checkWorkers({ agents, executor, worker }: BootstrapOptions): void {
  if (worker === undefined) return;
  if (executor !== undefined) throw new SwarmError('BAD_INPUT', '--worker and --executor cannot be used together');
  if (agents === undefined || agents === worker.length) return;
  throw new SwarmError('BAD_INPUT', `--worker specifies ${worker.length} instances, but --agents specifies ${agents}`);
}

async function loadDefinitions(files: readonly string[], warn: NewSwarm['warn']): Promise<readonly AgentDefinition[]> {
  const { loadWithWarnings } = await import('#definitions/agents/load.ts');
  const agents = await Promise.all(files.map((path) => loadWithWarnings(resolve(path))));
  for (const warning of agents.flatMap(({ warnings }) => warnings)) warn(warning);
  return agents.map(({ definition }) => definition);
}

/** Names the agent files for which the roster has too few instances. */
function warnOfUnusedFiles(definitions: readonly AgentDefinition[], { nodes }: Roster, warn: NewSwarm['warn']): void {
  const unused = definitions.filter(({ source }) => !nodes.some(({ agentFile }) => agentFile === source.path));
  if (unused.length === 0) return;
  const paths = [...new Set(unused.map(({ source }) => source.path))].join(', ');
  const remedy = `to use all files, name them with --agents ${definitions.length}, or with as many of --worker`;
  warn(`no instance is left for ${paths}, because the swarm has only ${nodes.length}; ${remedy}`);
  const eligible = definitions.filter((one) => electionTraits(one).standing === 'eligible');
  if (eligible.length > 0 && eligible.every((one) => unused.includes(one)))
    warn(`no agent with leader_election has an instance or a vote; name ${eligible[0]?.source.path} first`);
}

async function checkHooks(
  definitions: readonly AgentDefinition[],
  roster: Roster,
  warn: NewSwarm['warn'],
): Promise<void> {
  for (const definition of definitions) {
    const nodes = roster.nodes.filter(({ agentFile }) => agentFile === definition.source.path);
    const executors = nodes.map((node) => executorOf(roster, node));
    const policy = await decideHooks(definition, roster.requireHooks, executors);
    if (policy.kind === 'allowed') continue;
    if (policy.required) throw new SwarmError('HOOK_DENIED', policy.reason);
    warn(`running tasks without hooks: ${policy.reason}`);
  }
}

/** @throws SwarmError BAD_INPUT for a hard budget without a limit. */
export function checkHardBudget({ budgetTokens, budgetUsd, hardBudget }: BootstrapOptions): void {
  const error = hardBudgetError(present({ hardBudget, maxCostMicros: budgetUsd, maxTokens: budgetTokens }));
  if (error !== undefined) throw new SwarmError('BAD_INPUT', error);
}
