import { machineName } from '#base/shell/machine-name.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { stateAround } from '#base/state/user-folder.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { shortName } from '#domain/machine/sites.ts';
import { PROMPT_WORK, WORKTREE_WORK } from '#domain/task/task.ts';
import type { AttemptOptions } from '#work/attempt/worker/attempt-options.ts';
import type { Executor } from '#work/executors/port.ts';
import { trustIn } from '#work/executors/trust/file-trust.ts';
import { decideHooks } from '#work/executors/trust/hook-policy.ts';
import { isJoined } from '../data-dir/discovery.ts';
import type { NodeAgents } from '../data-dir/node-agents.ts';
import type { Roster } from '../data-dir/roster.ts';

/** The end of a path distinguishes the clones of a machine. */
const MAX_CLONE_CHARS = 100;

interface InstanceSettings {
  readonly agents: NodeAgents;
  readonly roster: Pick<Roster, 'requireHooks'>;
}

/** The agents with which an instance runs tasks, and whether their hooks may run. */
export async function agentsOf(
  { agents, roster }: InstanceSettings,
  executor: Pick<Executor, 'name'>,
): Promise<Pick<AttemptOptions, 'definition' | 'hooks' | 'trust' | 'worktreeAgent'>> {
  const withHooks = async (agent: AgentDefinition) => {
    return {
      definition: agent,
      hooks: await decideHooks(agent, roster.requireHooks, [executor.name]),
      trust: trustIn(agent),
    };
  };
  return { ...(await withHooks(agents.own)), worktreeAgent: await withHooks(agents.inWorktree) };
}

/** What the worker of an instance registers with. */
export function workerSettings(
  { capabilities, name }: AgentDefinition,
  executor: Executor,
  roster: Pick<Roster, 'beside' | 'seeds' | 'workspace'>,
  { root }: SwarmFolder,
) {
  const machine = machineName(stateAround(root));
  const acceptsPrompts = executor.refuse({ id: name, prompt: 'anything' }) === undefined;
  return {
    agent: name,
    capabilities: [...capabilities, ...(acceptsPrompts ? [PROMPT_WORK] : []), WORKTREE_WORK],
    // Each machine has a login of its own.
    account: executor.account === undefined ? undefined : `${shortName(executor.account)}@${machine}`,
    steering: executor.steering,
    machineName: machine,
    executorName: shortName(executor.name),
    clone: isJoined(roster) ? roster.workspace.slice(-MAX_CLONE_CHARS) : undefined,
    isJoined: isJoined(roster) ? (true as const) : undefined,
  };
}

/** Settings that all attempts of the swarm share. */
export function attemptSettings(roster: Roster, { root }: SwarmFolder) {
  const { maxTurns, model, name, verifyJobs, workspace, worktrees } = roster;
  const place = { swarmRoot: root, workspace, worktrees };
  return { ...place, swarmName: name, model, maxTurns, verifyJobs, environment: process.env };
}
