/** The agents with which an instance of a roster works. */
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { loadAgentFile } from '#definitions/agents/load.ts';
import { packagedFile, WORKER_ROLES, type WorkerRole, withMethod } from '#definitions/agents/roles.ts';
import { holderOfRole } from '#work/executors/trust/role-trust.ts';
import type { Roster, RosterNode } from './roster.ts';

type NodeAgent = Pick<RosterNode, 'agentFile' | 'isAgentChosen'>;

export interface NodeAgents {
  /** The instance registers with it, and uses it for tasks without a worktree. */
  readonly own: AgentDefinition;
  readonly inWorktree: AgentDefinition;
  /** One for each file of `roleFiles` that is no longer valid or trusted. */
  readonly notices: readonly string[];
}

/** The role whose packaged file the node has by default. Undefined if the user named its file. */
export function roleOf({ agentFile, isAgentChosen }: NodeAgent): WorkerRole | undefined {
  return isAgentChosen ? undefined : WORKER_ROLES.find((role) => agentFile === packagedFile(role));
}

/**
 * A file that the user named does all tasks, with its own permissions. Otherwise tasks in worktrees go to the coder, because
 * a `raft-manager` has no tool to edit files. Trust is checked on each call: a file can change while its roster is stored.
 *
 * @throws SwarmError BAD_INPUT if a file that the user named is missing or invalid; DATA_DAMAGED for the trust store.
 */
export async function loadNodeAgents({ roleFiles }: Pick<Roster, 'roleFiles'>, node: NodeAgent): Promise<NodeAgents> {
  const role = roleOf(node);
  if (role === undefined) {
    const own = await loadAgentFile(node.agentFile);
    return { own, inWorktree: await withMethod(own, 'coder'), notices: [] };
  }
  const own = await holderOfRole(role, roleFiles?.[role]);
  const coder = role === 'coder' ? own : await holderOfRole('coder', roleFiles?.coder);
  const notices = [...new Set([own, coder])].flatMap(({ notice }) => notice ?? []);
  return { own: own.agent, inWorktree: coder.agent, notices };
}

/** `loadNodeAgents` once for each agent file of the roster. */
export function loadRosterAgents(roster: Pick<Roster, 'nodes' | 'roleFiles'>): Promise<readonly NodeAgents[]> {
  const distinct = new Map(roster.nodes.map((node) => [node.agentFile, node]));
  return Promise.all([...distinct.values()].map((node) => loadNodeAgents(roster, node)));
}
