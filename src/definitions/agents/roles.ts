/** The roles that agents take: their names, and what a role adds to a file. */

import { join } from 'node:path';
import { present } from '#base/values/present.ts';
import { EXPERTISE_NOTICE } from '#prompts/passages.ts';
import { SECOND_PASS_METHOD } from '#prompts/second-pass.ts';
import type { AgentDefinition } from './definition.ts';
import { loadAgentFile } from './load.ts';
import { PACKAGE_AGENTS, RELEASED_AGENTS } from './places.ts';

/** The roles of an instance. Their agents run hooks and change files, so a file takes one only once it is trusted. */
export const WORKER_ROLES = ['raft-manager', 'coder'] as const;

/** The roles that a worker consults. Their agents run no hooks. */
export const ADVISER_ROLES = ['planner', 'reviewer', 'tester'] as const;

export type WorkerRole = (typeof WORKER_ROLES)[number];
export type Role = WorkerRole | (typeof ADVISER_ROLES)[number];

/** The path of the agent of this package that has the role by default. */
export function packagedFile(role: Role): string {
  return join(PACKAGE_AGENTS, `${role}.md`);
}

/** Where a search for agents starts. */
export interface AgentSearch {
  /** The directory in which the tasks run, in the user's checkout. */
  readonly directory: string;
  /** `HOME` and `CLAUDE_CONFIG_DIR` locate the user's agents. */
  readonly environment: Readonly<Record<string, string | undefined>>;
}

/** Puts the instructions of the packaged agent for `role` before the agent's own. Keeps its permissions. Idempotent. */
export async function withMethod(
  agent: AgentDefinition,
  role: Exclude<Role, 'raft-manager'>,
): Promise<AgentDefinition> {
  if (agent.source.path === packagedFile(role)) return agent;
  const method = (await loadAgentFile(packagedFile(role))).body.trim();
  const own = agent.body.trim();
  if (own.startsWith(method)) return agent;
  // An unedited copy of the packaged file of any release has no instructions of the user.
  const addsNothing = own === '' || RELEASED_AGENTS[`${role}.md`]?.includes(agent.source.sha256);
  return { ...agent, body: addsNothing ? method : `${method}\n\n${EXPERTISE_NOTICE}\n\n${own}` };
}

/** The coder with the method of a second pass in place of the packaged one. Its own instructions and permissions stay. */
export async function withSecondPassMethod(coder: AgentDefinition): Promise<AgentDefinition> {
  const replaced = (await loadAgentFile(packagedFile('coder'))).body.trim();
  const { body } = await withMethod(coder, 'coder');
  return { ...coder, body: body.trim().replace(replaced, () => SECOND_PASS_METHOD) };
}

/** Whether an agent file sets neither `tools` nor `sandbox`. Outside a role, that means all tools and no sandbox. */
export function omitsPermissions({ sandbox, tools }: AgentDefinition): boolean {
  return tools.allowed === undefined && sandbox === undefined;
}

/** The agent with the tools and sandbox of the packaged role, if its file has neither. Its deny rules still apply. */
export async function withRolePermissions(agent: AgentDefinition, role: Role): Promise<AgentDefinition> {
  if (!omitsPermissions(agent)) return agent;
  const { sandbox, tools } = await loadAgentFile(packagedFile(role));
  return {
    ...agent,
    ...present({ sandbox }),
    hasRoleTools: true,
    tools: { allowed: tools.allowed, denied: agent.tools.denied },
  };
}
