import { hostname } from 'node:os';
import type { AgentDefinition } from '../../agents/definition.ts';
import { loadAgentFile } from '../../agents/load.ts';
import { DEFAULT_AGENT, WORKTREE_AGENT } from '../../agents/places.ts';
import type { AttemptOptions } from '../../attempt/worker/attempt-options.ts';
import type { Executor } from '../../executors/port.ts';
import { decideHooks } from '../../executors/trust/hook-policy.ts';
import { machineName } from '../../shell/machine-name.ts';
import type { SwarmFolder } from '../../shell/state-layout.ts';
import { PROMPT_WORK, WORKTREE_WORK } from '../../tasks/task/task.ts';
import { isJoined } from '../data-dir/discovery.ts';
import type { Roster, RosterNode } from '../data-dir/roster.ts';

interface InstanceSettings {
  readonly definition: AgentDefinition;
  readonly member: RosterNode;
  readonly roster: Pick<Roster, 'requireHooks'>;
}

/**
 * The agents with which an instance runs tasks. The default agent has no tool to edit files, so `coder` replaces it in
 * worktrees. An agent file that the user named is never replaced.
 */
export async function agentsOf(
  { definition, member, roster }: InstanceSettings,
  { isAgentChosen }: { readonly isAgentChosen?: boolean },
): Promise<Pick<AttemptOptions, 'definition' | 'hooks' | 'worktreeAgent'>> {
  const withHooks = async (agent: AgentDefinition) => {
    return { definition: agent, hooks: await decideHooks(agent, roster.requireHooks) };
  };
  const own = await withHooks(definition);
  if (member.agentFile !== DEFAULT_AGENT || member.isAgentChosen || isAgentChosen) return own;
  return { ...own, worktreeAgent: await withHooks(await loadAgentFile(WORKTREE_AGENT)) };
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
