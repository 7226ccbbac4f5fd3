/** Plans the roster of an existing swarm from the options that the user has given again. */

import { isDeepStrictEqual } from 'node:util';
import { SwarmError } from '#base/errors/errors.ts';
import { DEFAULT_VERIFY_MS } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import { executorOf, type Roster, type RosterNode } from '../data-dir/roster.ts';
import type { ProjectFolder } from '../data-dir/state-folder.ts';
import { type BootstrapOptions, planFromOptions } from './bootstrap.ts';
import { withCandidate } from './plan-swarm.ts';

/** Only the options that the user has given: no defaults. */
export type GivenOptions = Partial<BootstrapOptions>;

export interface ChangeContext {
  readonly project: ProjectFolder;
  /** The variables that the instances will inherit. */
  readonly environment: NodeJS.ProcessEnv;
  warn(text: string): void;
}

const WORKER_OPTIONS = ['executor', 'worker', 'model', 'maxTurns', 'agentFile', 'requireHooks'] as const;

/** Whether the options say what does the work. */
export function namesWorkers(given: GivenOptions): boolean {
  return WORKER_OPTIONS.some((name) => given[name] !== undefined);
}

/**
 * The roster with the given options applied, and with the files that have its roles now. Instances keep their ids and votes,
 * unless their number changes.
 *
 * @throws SwarmError BAD_INPUT for an option that cannot change; and as `planFromOptions`.
 */
export async function changeRoster(roster: Roster, given: GivenOptions, context: ChangeContext): Promise<Roster> {
  checkFixed(roster, given, context.project);
  const { agents, executor, lease, maxTurns, model, requireHooks, verifyEvery, worker } = given;
  const count = worker?.length ?? agents ?? roster.nodes.length;
  const isSame = !namesWorkers(given) && count === roster.nodes.length && (lease ?? roster.leaseMs) === roster.leaseMs;
  const nodes = isSame ? roster.nodes : await planNodes(roster, { ...given, agents: agents ?? count }, context);
  const { model: formerModel, ...rest } = roster;
  const next: Roster = {
    ...rest,
    nodes: [...nodes],
    executor: executor ?? worker?.[0] ?? roster.executor,
    ...present({ maxTurns, requireHooks, leaseMs: lease }),
    ...(verifyEvery === (roster.verifyEveryMs ?? DEFAULT_VERIFY_MS) ? {} : present({ verifyEveryMs: verifyEvery })),
  };
  // The name of a model means nothing to another executor.
  const former = new Set(roster.nodes.map((node) => executorOf(roster, node)));
  const keepsModel = nodes.some((node) => former.has(executorOf(next, node)));
  const { withRoleFiles } = await import('./role-files.ts');
  const { environment, warn } = context;
  const changed = { ...next, ...present({ model: model ?? (keepsModel ? formerModel : undefined) }) };
  return withRoleFiles(changed, { environment, warn });
}

async function planNodes(roster: Roster, given: GivenOptions, context: ChangeContext): Promise<readonly RosterNode[]> {
  const [first] = roster.nodes;
  const warned = new Set<string>();
  const planned = await planFromOptions(
    {
      port: first?.port ?? 0,
      lease: roster.leaseMs,
      agentFile: roster.nodes.map(({ agentFile }) => agentFile),
      ...present({ advertise: first?.advertised, requireHooks: roster.requireHooks || undefined }),
      ...given,
    },
    {
      ...context,
      name: roster.name,
      // The address has not changed, and was checked when the swarm was created.
      secured: true,
      warn(text) {
        if (!warned.has(text)) context.warn(text);
        warned.add(text);
      },
    },
  );
  const namesExecutor = given.executor !== undefined || given.worker !== undefined;
  const nodes = planned.nodes.map((node, at) => {
    const former = roster.nodes[at % roster.nodes.length] ?? node;
    const agent = given.agentFile === undefined ? former : node;
    const executor = namesExecutor ? node.executor : (agent.executor ?? former.executor);
    if (planned.nodes.length !== roster.nodes.length) return withWorker(node, agent, executor);
    return withWorker({ ...former, rank: agent.rank, standing: agent.standing }, agent, executor);
  });
  // Instances keep their votes, so the new files may leave the voters without an eligible one.
  return given.agentFile === undefined || roster.seeds !== undefined ? nodes : withCandidate(nodes);
}

/** Whether other files have the roles of the swarm's workers now than at its start. */
export async function hasOtherRoleFiles(roster: Roster, context: ChangeContext): Promise<boolean> {
  const { roleFiles } = await changeRoster(roster, {}, context);
  return !isDeepStrictEqual(roleFiles, roster.roleFiles);
}

/** `member` with the agent of another node. Without an executor it has that of the swarm. */
export function withWorker(
  { executor: _executor, isAgentChosen: _chosen, ...member }: RosterNode,
  { agent, agentFile, isAgentChosen }: RosterNode,
  executor: RosterNode['executor'],
): RosterNode {
  return { ...member, agent, agentFile, ...present({ executor, isAgentChosen }) };
}

/** @throws SwarmError BAD_INPUT if an option differs that other members or the log depend on. */
function checkFixed(roster: Roster, given: GivenOptions, { standing }: ProjectFolder): void {
  const [first] = roster.nodes;
  const separate = 'omit it, or start a separate swarm with --dir';
  const budget = 'omit it, and set the budget with "raft-manager swarm budget"';
  const fixed = [
    ['--engine', given.engine, roster.engine, separate],
    ['--host', given.host, roster.host ?? '127.0.0.1', separate],
    ['--advertise', given.advertise, first?.advertised, separate],
    ['--port', given.port, first?.port, separate],
    ['--budget-usd', given.budgetUsd, roster.maxCostMicros, budget],
    ['--budget-tokens', given.budgetTokens, roster.maxTokens, budget],
    [given.hardBudget ? '--hard-budget' : '--no-hard-budget', given.hardBudget, roster.hardBudget ?? false, budget],
  ] as const;
  for (const [flag, wanted, stored, remedy] of fixed) {
    if (wanted === undefined || wanted === stored) continue;
    const message = `the swarm in ${standing} already exists, and ${flag} only applies to a new swarm; ${remedy}`;
    throw new SwarmError('BAD_INPUT', message);
  }
}
