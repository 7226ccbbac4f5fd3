import type { AgentDefinition } from '../../agents/definition.ts';
import { loadAgentFile } from '../../agents/load.ts';
import { DEFAULT_AGENT, WORKTREE_AGENT } from '../../agents/places.ts';
import type { Roster, RosterNode } from '../data-dir/roster.ts';
import type { AttemptOptions } from './attempt-options.ts';
import { decideHooks } from './hook-policy.ts';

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
