/** The agents with which an instance of a roster works. */
import { ifBadInput } from '#base/errors/errors.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import type { AgentUse } from '#definitions/agents/key-fates.ts';
import { loadAgentFile } from '#definitions/agents/load.ts';
import { packagedFile, WORKER_ROLES, type WorkerRole, withMethod } from '#definitions/agents/roles.ts';
import { holderOfRole } from '#work/executors/agent-files/role-trust.ts';
import { agentNotices } from '#work/executors/trust/file-trust.ts';
import { executorOf, type Roster, type RosterNode } from './roster.ts';

type NodeAgent = Pick<RosterNode, 'agentFile' | 'isAgentChosen'>;

export interface NodeAgents {
  /** The agent with which the instance registers, and which does its tasks without a worktree. */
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

/** The agents of a roster with their executors, once for each pair. */
export function loadWorkers(
  roster: Pick<Roster, 'executor' | 'nodes' | 'roleFiles'>,
): Promise<readonly RosterWorker[]> {
  const distinct = new Map(roster.nodes.map((node) => [`${executorOf(roster, node)} ${node.agentFile}`, node]));
  return Promise.all(
    [...distinct.values()].map(async (node) => ({
      ...(await loadNodeAgents(roster, node)),
      executor: executorOf(roster, node),
      role: roleOf(node),
    })),
  );
}

export interface RosterWorker extends NodeAgents {
  readonly executor: string;
  /** The role that selects the worker's agent file. Undefined if the user named the file. */
  readonly role: WorkerRole | undefined;
}

/** Names the keys of a worker's file that have no effect on its tasks with or without a worktree. */
export function workerNotices(worker: RosterWorker, { hasWorktree }: Pick<AgentUse, 'hasWorktree'>): readonly string[] {
  const { executor, inWorktree, own, role } = worker;
  const use = {
    executor,
    hasWorktree,
    role: role === undefined ? 'agent-file' : hasWorktree ? 'coder' : role,
  } as const;
  return agentNotices(hasWorktree ? inWorktree : own, use);
}

/** Warns about agent file keys that have no effect, in worktrees or outside. An invalid file is reported elsewhere. */
export async function warnAboutKeys(roster: Roster, warn: (text: string) => void): Promise<void> {
  const workers = (await loadWorkers(roster).catch(ifBadInput)) ?? [];
  const notices = workers.flatMap((worker) =>
    [false, true].flatMap((hasWorktree) => workerNotices(worker, { hasWorktree })),
  );
  for (const notice of new Set(notices)) warn(notice);
}
