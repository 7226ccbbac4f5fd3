/** Gives the roles of a roster's workers to the trusted files that the search order finds. */
import { electionTraits } from '#definitions/agents/definition.ts';
import { loadWithWarnings } from '#definitions/agents/load.ts';
import { type AgentSearch, packagedFile, WORKER_ROLES, type WorkerRole } from '#definitions/agents/roles.ts';
import { findOwnAgents } from '#work/executors/agent-files/agent-search.ts';
import { holderOfRole } from '#work/executors/agent-files/role-trust.ts';
import { roleOf, warnAboutKeys } from '../data-dir/node-agents.ts';
import type { Roster } from '../data-dir/roster.ts';
import { withCandidate } from './plan-swarm.ts';

export interface RoleSearch extends Pick<AgentSearch, 'environment'> {
  /** The directory in which the search for agent files starts. Default: the workspace of the roster. */
  readonly directory?: string | undefined;
  /** The roles for which agent files are searched. Default: all `WORKER_ROLES`. */
  readonly roles?: readonly WorkerRole[] | undefined;
  warn(text: string): void;
}

/**
 * The roster with the `roleFiles` that apply now. Warns of each file that has the name of a role but cannot take it.
 *
 * @throws SwarmError BAD_INPUT if no voter would stand for election; DATA_DAMAGED if the trust store cannot be read.
 */
export async function withRoleFiles({ roleFiles: former, ...roster }: Roster, search: RoleSearch): Promise<Roster> {
  const { directory = roster.workspace, environment, roles = WORKER_ROLES, warn } = search;
  if (!roster.nodes.some((node) => roleOf(node) === roles[0])) return roster;
  const found = await findOwnAgents({ directory, environment });
  const roleFiles: Partial<Record<WorkerRole, string>> = {};
  for (const role of roles) {
    const { agent, notice } = await holderOfRole(role, found.pathOf(role));
    for (const skipped of found.noticesOf(role)) warn(skipped);
    if (notice !== undefined) warn(notice);
    if (agent.source.path === packagedFile(role)) continue;
    roleFiles[role] = agent.source.path;
    for (const warning of (await loadWithWarnings(agent.source.path)).warnings) warn(warning);
  }
  const staffed = { ...roster, ...(Object.keys(roleFiles).length > 0 && { roleFiles }) };
  // A run, which sets `roles`, warns about the keys of these agent files together with those of its other agents.
  if (search.roles === undefined) await warnAboutKeys(staffed, warn);
  return (roleFiles['raft-manager'] ?? former?.['raft-manager']) === undefined ? staffed : withManagerTraits(staffed);
}

/** The instances take part in elections as the file with the role `raft-manager` says. */
async function withManagerTraits(roster: Roster): Promise<Roster> {
  const { agent } = await holderOfRole('raft-manager', roster.roleFiles?.['raft-manager']);
  const nodes = roster.nodes.map((node) =>
    roleOf(node) === 'raft-manager' ? { ...node, ...electionTraits(agent) } : node,
  );
  // The voters of a swarm that this machine has joined are elsewhere.
  return { ...roster, nodes: roster.seeds === undefined ? withCandidate(nodes) : nodes };
}
