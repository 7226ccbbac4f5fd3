/** Tells the user where a running swarm does not use an agent file as they would expect. */
import { statSync } from 'node:fs';
import { ifSwarmError } from '#base/errors/errors.ts';
import { realPathOf } from '#base/shell/files.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import { electionTraits } from '#definitions/agents/definition.ts';
import type { ClusterStatus } from '../client/status.ts';
import { findEndpoint } from '../data-dir/endpoints.ts';
import { memberIdOf } from '../data-dir/identity.ts';
import { loadNodeAgents } from '../data-dir/node-agents.ts';
import { loadRoster, type Roster } from '../data-dir/roster.ts';
import { keeperOf } from './background-swarm.ts';
import { type RoleSearch, withRoleFiles } from './role-files.ts';

/** Says so if all agents with `leader_election` are learners. It reads their files: the roster then calls others eligible too. */
export async function voteNotices(folder: SwarmFolder, { nodes }: ClusterStatus): Promise<readonly string[]> {
  const roster = loadRoster(folder);
  const learners = nodes.filter(({ member, voter }) => member && !voter).map(({ id }) => id);
  // The voters of a joined swarm have their agent files elsewhere.
  if (learners.length === 0 || roster.seeds !== undefined) return [];
  const eligible: string[] = [];
  for (const node of roster.nodes) {
    const agents = await loadNodeAgents(roster, node).catch(ifSwarmError);
    if (agents === undefined || electionTraits(agents.own).standing !== 'eligible') continue;
    const id = memberIdOf(folder, node.id as NodeId);
    if (!learners.includes(id)) return [];
    eligible.push(id);
  }
  const problem = 'no agent with leader_election has a vote, so another one coordinates';
  return eligible.slice(0, 1).map((id) => `${problem}; to give it one, run "raft-manager members promote ${id}"`);
}

/** Says which of the files that were just trusted the background swarm uses only after a restart, and how to restart it. */
export async function restartNotices(
  folder: SwarmFolder,
  paths: readonly string[],
  environment: RoleSearch['environment'],
): Promise<readonly string[]> {
  if (keeperOf(folder) === undefined) return [];
  const running = loadRoster(folder);
  const next = await withRoleFiles(running, { environment, warn: () => undefined });
  const startedAt = Math.min(...running.nodes.flatMap(({ id }) => findEndpoint(folder, id as NodeId)?.startedAt ?? []));
  return paths.flatMap((path) => {
    if (!usesFile(next, path)) return [];
    if (!usesFile(running, path)) return `the running swarm does not use ${path} yet; run "raft-manager up" again`;
    // Instances read their files once, but check the trust in them for each task.
    if (statSync(path).ctimeMs < startedAt) return [];
    return `the running swarm has read ${path} before its last change; run "raft-manager down" and "raft-manager up"`;
  });
}

function usesFile({ nodes, roleFiles = {} }: Roster, path: string): boolean {
  const files = [...nodes.map(({ agentFile }) => agentFile), ...Object.values(roleFiles)];
  return files.some((file) => realPathOf(file) === realPathOf(path));
}
