import { resolve } from 'node:path';
import { InvalidArgumentError, Option } from 'commander';
import type { AgentDefinition } from '../agents/definition.ts';
import type { ExecutorName } from '../executors/port.ts';
import type { Workforce } from '../executors/registry.ts';
import { SwarmError } from '../protocol/errors.ts';
import { MAX_LOCAL_INSTANCES } from '../protocol/limits.ts';
import { present } from '../protocol/present.ts';
import { executorIn, executorsIn } from '../swarm/cluster/agent-commands.ts';
import type { Roster } from '../swarm/data-dir/roster.ts';
import type { ProjectFolder } from '../swarm/data-dir/state-folder.ts';
import { type CompactOptions, compactOption } from './compact-etcd.ts';
import {
  type BudgetOptions,
  budgetOptions,
  collect,
  type ExecutorOptions,
  engineIn,
  engineOption,
  executorOptions,
  parseExecutor,
  parseInteger,
  parseTime,
  parseTimeOrOff,
} from './options.ts';

/** Options of the two commands that bootstrap a swarm: `run` and `up`. */
export interface BootstrapOptions extends ExecutorOptions, BudgetOptions, CompactOptions {
  readonly agents?: number;
  /** The executor of each instance. */
  readonly worker?: readonly ExecutorName[];
  readonly agentFile?: readonly string[];
  readonly engine?: string;
  readonly host?: string;
  readonly advertise?: string;
  readonly port: number;
  readonly lease: number;
  /** In ms; 0: never. */
  readonly verifyEvery?: number;
  readonly requireHooks?: true;
}

export const DEFAULT_INSTANCES = 3;

/** For a swarm that the MCP server starts without options. */
export const BOOTSTRAP_DEFAULTS = { port: 0, lease: 300_000 } as const satisfies BootstrapOptions;

export function bootstrapOptions(): Option[] {
  return [
    new Option(
      '--agents <n>',
      `number of instances; 3 tolerate one failure, 5 tolerate two (default: ${DEFAULT_INSTANCES})`,
    ).argParser(parseInteger(1, MAX_LOCAL_INSTANCES)),
    new Option(
      '--agent-file <file>',
      'agent file; repeatable (default: the built-in raft-manager agent, or coder for worktrees)',
    ).argParser(collect),
    ...executorOptions(),
    new Option(
      '--worker <executor=n>',
      'start n instances with this executor, instead of --agents and --executor; repeatable',
    ).argParser(parseWorkers),
    ...budgetOptions(),
    engineOption(),
    compactOption(),
    new Option('--host <address>', 'address to listen on for members on other machines (default: loopback only)'),
    new Option(
      '--advertise <host[:port]>',
      'address to advertise to other members, for NAT or containers; instances use consecutive ports from this one',
    ),
    new Option('--port <port>', 'first of the consecutive ports to listen on; 0 selects free ports')
      .argParser(parseInteger(0, 65_535))
      .default(BOOTSTRAP_DEFAULTS.port),
    new Option('--lease <time>', 'how long an unresponsive worker keeps its task')
      .argParser(parseTime)
      .default(BOOTSTRAP_DEFAULTS.lease, '5m'),
    new Option(
      '--verify-every <time>',
      'interval between consistency checks of the instances, or "off" (default: 1m)',
    ).argParser(parseTimeOrOff),
    new Option('--require-hooks', 'fail if the hooks of the agent files are not allowed to run'),
  ];
}

/** `codex=2` appends two instances to those of earlier `--worker` options. */
function parseWorkers(text: string, earlier: readonly ExecutorName[] | undefined): readonly ExecutorName[] {
  const [, name = '', count = ''] = /^(.+)=(\d+)$/s.exec(text) ?? [];
  if (name === '') throw new InvalidArgumentError('expected EXECUTOR=COUNT, such as codex=2');
  const executor = parseExecutor(name);
  return [...(earlier ?? []), ...Array.from({ length: parseInteger(1, MAX_LOCAL_INSTANCES)(count) }, () => executor)];
}

interface NewSwarm {
  readonly project: ProjectFolder;
  readonly name: string;
  /** The instances will use TLS. */
  readonly secured: boolean;
}

/** Reads the agent files and plans the instances of the swarm. Warns about hooks that will not run. */
export async function planFromOptions(
  options: BootstrapOptions,
  { project, name, secured }: NewSwarm,
): Promise<Roster> {
  const { planSwarm } = await import('../swarm/cluster/plan-swarm.ts');
  const { executorOf } = await import('../swarm/data-dir/roster.ts');
  const { checkExecutor, createWorkforce } = await import('../executors/registry.ts');
  const { checkExposure } = await import('../swarm/data-dir/link-credentials.ts');
  const { executor, host, model, maxTurns, worker: workers } = options;
  if (host !== undefined) {
    checkExposure(host, secured, `"raft-manager security init", and then "raft-manager up --host ${host}"`);
  }
  checkWorkers(options);
  const definitions = await loadDefinitions(options.agentFile ?? []);
  const executors = workers === undefined && executor === undefined ? await executorsIn(definitions) : new Map();
  const engine = options.engine ?? engineIn(process.env);
  const roster = planSwarm({
    name,
    definitions,
    instances: workers?.length ?? options.agents ?? Math.max(DEFAULT_INSTANCES, definitions.length),
    port: options.port,
    workspace: project.project,
    requireHooks: options.requireHooks === true,
    leaseMs: options.lease,
    work: {
      executor: executor ?? workers?.[0] ?? 'command',
      ...present({ model, maxTurns, maxTokens: options.budgetTokens, maxCostMicros: options.budgetUsd }),
    },
    ...present({ engine, host, advertised: options.advertise, verifyEveryMs: options.verifyEvery, workers }),
    executors,
  });
  await checkExecutor(await createWorkforce(roster.nodes.map((node) => executorOf(roster, node))), process.env);
  await checkHooks(definitions, options);
  return roster;
}

/**
 * The combined abilities of the executors that these options select.
 *
 * @throws SwarmError BAD_INPUT or HOOK_DENIED, as `planFromOptions`.
 */
export async function workforceFrom(options: BootstrapOptions): Promise<Workforce> {
  const { createWorkforce } = await import('../executors/registry.ts');
  const { agentFile = [], executor, worker } = options;
  checkWorkers(options);
  if (worker !== undefined || executor !== undefined) return createWorkforce(worker ?? [executor ?? 'command']);
  const { loadAgentFile } = await import('../agents/load.ts');
  const definitions = await Promise.all(agentFile.map((path) => loadAgentFile(path)));
  const wanted = await Promise.all(definitions.map(executorIn));
  return createWorkforce(wanted.length === 0 ? ['command'] : wanted.map((name) => name ?? 'command'));
}

/** @throws SwarmError BAD_INPUT for options that contradict each other. */
function checkWorkers({ agents, executor, worker }: BootstrapOptions): void {
  if (worker === undefined) return;
  if (executor !== undefined) throw new SwarmError('BAD_INPUT', '--worker and --executor cannot be used together');
  if (agents === undefined || agents === worker.length) return;
  throw new SwarmError('BAD_INPUT', `--worker specifies ${worker.length} instances, but --agents specifies ${agents}`);
}

async function loadDefinitions(files: readonly string[]): Promise<readonly AgentDefinition[]> {
  const { loadWithWarnings } = await import('../agents/load.ts');
  const { PACKAGE_AGENTS } = await import('../agents/places.ts');
  const paths = (files.length > 0 ? files : [resolve(PACKAGE_AGENTS, 'raft-manager.md')]).map((path) => resolve(path));
  const agents = await Promise.all(paths.map(loadWithWarnings));
  for (const warning of agents.flatMap(({ warnings }) => warnings)) process.stderr.write(`raft-manager: ${warning}\n`);
  return agents.map(({ definition }) => definition);
}

async function checkHooks(definitions: readonly AgentDefinition[], options: BootstrapOptions): Promise<void> {
  const { decideHooks } = await import('../swarm/worker/hook-policy.ts');
  for (const definition of definitions) {
    if (definition.hooks.pre.length + definition.hooks.post.length === 0) continue;
    const policy = await decideHooks(definition, options.requireHooks === true);
    if (policy.kind === 'allowed') continue;
    if (policy.required) throw new SwarmError('HOOK_DENIED', policy.reason);
    process.stderr.write(`raft-manager: running tasks without hooks: ${policy.reason}\n`);
  }
}
