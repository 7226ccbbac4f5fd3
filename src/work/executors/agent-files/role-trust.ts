/** Whether a file of the project or the user may take the role of a worker. */

import { hasCode } from '#base/errors/errors.ts';
import { shellWord } from '#base/values/shell-word.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { loadAgentFile } from '#definitions/agents/load.ts';
import {
  type AgentSearch,
  packagedFile,
  type WorkerRole,
  withMethod,
  withRolePermissions,
} from '#definitions/agents/roles.ts';
import { openTrustStore } from '../trust/hook-policy.ts';
import { findOwnAgents } from './agent-search.ts';

export interface RoleHolder {
  /** The agent, with the method and the permissions that the role gives it. */
  readonly agent: AgentDefinition;
  /** Why the packaged agent stands in for the file, and what the user can do. */
  readonly notice?: string;
}

const WHY_NOT = {
  denied: 'was denied on this machine',
  changed: 'has changed since it was last allowed or denied',
  unknown: 'is not trusted on this machine',
} as const;

/**
 * The agent in `file` if that is valid and trusted now, otherwise the packaged one.
 *
 * @throws SwarmError DATA_DAMAGED if the trust store cannot be read.
 */
export async function holderOfRole(role: WorkerRole, file: string | undefined): Promise<RoleHolder> {
  if (file === undefined) return { agent: await loadAgentFile(packagedFile(role)) };
  const standIn = async (reason: string): Promise<RoleHolder> => ({
    ...(await holderOfRole(role, undefined)),
    notice: `using the packaged ${role}: ${reason}`,
  });
  try {
    const definition = await loadAgentFile(file);
    const verdict = openTrustStore().check(definition.source);
    if (verdict !== 'allowed' && verdict !== 'packaged')
      return await standIn(`${file} ${WHY_NOT[verdict]}; to use it, run: raft-manager trust ${shellWord(file)}`);
    const agent = await withRolePermissions(definition, role);
    return { agent: role === 'coder' ? await withMethod(agent, role) : agent };
  } catch (error) {
    if (!hasCode(error, 'BAD_INPUT')) throw error;
    return standIn(error.message);
  }
}

/** The agents of a run in worktrees: those in `files`, by default the one that the search order gives the coder's role. */
export async function loadCoders(
  files: readonly string[] | undefined,
  search: AgentSearch,
): Promise<readonly AgentDefinition[]> {
  if (files !== undefined) return Promise.all(files.map((file) => loadAgentFile(file)));
  return [(await holderOfRole('coder', (await findOwnAgents(search)).pathOf('coder'))).agent];
}
