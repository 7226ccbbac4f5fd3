import { hostname } from 'node:os';
import type { AgentDefinition } from '../../agents/definition.ts';
import type { AttemptOptions } from '../../attempt/worker/attempt-options.ts';
import type { Executor } from '../../executors/port.ts';
import { decideHooks } from '../../executors/trust/hook-policy.ts';
import { machineName } from '../../shell/machine-name.ts';
import type { SwarmFolder } from '../../shell/state-layout.ts';
import { PROMPT_WORK, WORKTREE_WORK } from '../../tasks/task/task.ts';
import { isJoined } from '../data-dir/discovery.ts';
import type { NodeAgents } from '../data-dir/node-agents.ts';
import type { Roster } from '../data-dir/roster.ts';

interface InstanceSettings {
  readonly agents: NodeAgents;
  readonly roster: Pick<Roster, 'requireHooks'>;
}

/** The agents with which an instance runs tasks, and whether their hooks may run. */
export async function agentsOf({
  agents,
  roster,
}: InstanceSettings): Promise<Pick<AttemptOptions, 'definition' | 'hooks' | 'worktreeAgent'>> {
  const withHooks = async (agent: AgentDefinition) => {
    return { definition: agent, hooks: await decideHooks(agent, roster.requireHooks) };
  };
  return { ...(await withHooks(agents.own)), worktreeAgent: await withHooks(agents.inWorktree) };
}

/** What the worker of an instance registers with. */
export function workerSettings(
  { capabilities, name }: AgentDefinition,
  executor: Executor,
  roster: Pick<Roster, 'beside' | 'seeds'> = {},
) {
  const acceptsPrompts = executor.refuse({ id: name, prompt: 'anything' }) === undefined;
  return {
    agent: name,
    capabilities: [...capabilities, ...(acceptsPrompts ? [PROMPT_WORK] : []), WORKTREE_WORK],
    // Each machine has a login of its own.
    account: executor.account === undefined ? undefined : `${executor.account}@${hostname()}`,
    steering: executor.steering,
    machineName: machineName(),
    isJoined: isJoined(roster) ? (true as const) : undefined,
  };
}

/** Settings that all attempts of the swarm share. */
export function attemptSettings(roster: Roster, { root }: SwarmFolder) {
  const { maxTurns, model, name, verifyJobs, workspace, worktrees } = roster;
  const place = { swarmRoot: root, workspace, worktrees };
  return { ...place, swarmName: name, model, maxTurns, verifyJobs, environment: process.env };
}
