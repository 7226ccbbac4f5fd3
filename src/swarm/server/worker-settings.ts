import { hostname } from 'node:os';
import { machineName } from '#base/shell/machine-name.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { PROMPT_WORK, WORKTREE_WORK } from '#consensus/tasks/task/task.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import type { AttemptOptions } from '#work/attempt/worker/attempt-options.ts';
import type { Executor } from '#work/executors/port.ts';
import { decideHooks } from '#work/executors/trust/hook-policy.ts';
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
