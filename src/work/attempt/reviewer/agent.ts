/** Finds the agent file of a reviewer, planner or tester, and limits it to what its role may do. */

import { join } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { isPlainProgram } from '#definitions/agents/executor-name.ts';
import { loadAgentFile } from '#definitions/agents/load.ts';
import { PACKAGE_AGENTS } from '#definitions/agents/places.ts';
import { scanAgents } from '#definitions/agents/registry.ts';
import { omitsPermissions, packagedFile, withMethod, withRolePermissions } from '#definitions/agents/roles.ts';
import { toolOf } from '#definitions/agents/tool-rule.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import type { AgentChoice } from '#domain/goal/goal.ts';
import { findOwnAgents } from '../../executors/agent-files/agent-search.ts';
import { hasShell } from '../../executors/permissions/denials.ts';
import { covers, deniedRulesOf, ownModeOf } from '../../executors/permissions/restrictions.ts';
import { usableAgent } from '../../executors/trust/file-trust.ts';

const READ_TOOLS: readonly string[] = ['Read', 'Grep', 'Glob'];
const FILE_TOOLS: readonly string[] = [...READ_TOOLS, 'Edit', 'Write'];

/** The key of a task file that chooses the agent of each role. */
export const CONSULTED_ROLES = {
  reviewer: { key: 'review' },
  planner: { key: 'planner' },
  tester: { key: 'tester' },
} as const;

export interface ConsultedRole extends AgentChoice {
  readonly name: keyof typeof CONSULTED_ROLES;
}

export interface AgentSource {
  /** The user's checkout. */
  readonly repository: string;
  /** The directory of the tasks, from the top of the repository. */
  readonly directory?: string | undefined;
  readonly environment: Environment;
  /** The agents of the workers. Their deny rules bind a tester unless the user names its agent or program. */
  readonly coders?: readonly AgentDefinition[];
}

/**
 * Loads the first agent in the search order that has the name `role.agent`, by default the name of the role. The agent
 * gets the role's method before its own instructions. It has no hooks or servers, and only a tester can write.
 *
 * @throws SwarmError BAD_INPUT if there is no such agent, or its file is invalid or lacks the trust that it needs.
 */
export async function loadRoleAgent(
  role: ConsultedRole & { readonly executor: string },
  source: AgentSource,
): Promise<AgentDefinition> {
  const use = { executor: role.executor, role: role.name, hasWorktree: true };
  const agent = await withMethod(usableAgent(await findAgent(role, source), use), role.name);
  if (role.name !== 'tester') return withTools(agent, readingTools(agent), role.executor);
  if (role.agent !== undefined) return withTools(agent, agent.tools.allowed, role.executor);
  const inherited = isPlainProgram(role.executor) ? [] : (source.coders ?? []).flatMap(deniedRulesOf);
  const inheritedRules = inherited.filter((rule) => !agent.tools.denied.includes(rule));
  const bound = { ...agent, inheritedRules, tools: { ...agent.tools, denied: [...agent.tools.denied, ...inherited] } };
  if (agent.source.path !== packagedFile('tester') && !omitsPermissions(agent)) return sandboxed(bound, role.executor);
  const tester = await withRolePermissions(bound, 'tester');
  return withTools(tester, tester.tools.allowed, role.executor);
}

async function findAgent(
  role: ConsultedRole,
  { directory = '', environment, repository }: AgentSource,
): Promise<AgentDefinition> {
  const { key } = CONSULTED_ROLES[role.name];
  const name = role.agent ?? role.name;
  const found = await findOwnAgents({ directory: join(repository, directory), environment });
  const own = await found.load(name);
  if (own !== undefined || name === role.name) return own ?? loadAgentFile(packagedFile(role.name));
  const { agents } = await scanAgents([{ owner: 'package', path: PACKAGE_AGENTS }]);
  const packaged = agents.find(({ definition }) => definition.name === name);
  if (packaged !== undefined) return packaged.definition;
  const [untrusted] = found.noticesOf(name);
  if (untrusted !== undefined) throw new SwarmError('BAD_INPUT', untrusted);
  const remedy = `add it to ${join(repository, '.claude/agents')}, or choose one from "raft-manager agents list"`;
  throw new SwarmError('BAD_INPUT', `the ${key} agent ${JSON.stringify(name)} does not exist; ${remedy}`);
}

/** A warning if the file of a planner or reviewer allows no tool that reads the repository. The role never adds one. */
export function readingWarnings(role: 'planner' | 'reviewer', agent: AgentDefinition): readonly string[] {
  if (readingTools(agent).length > 0) return [];
  return [`the ${role} cannot read the repository; add ${READ_TOOLS.join(', ')} to "tools" in ${agent.source.path}`];
}

/** A coder for a question: with its model and its restrictions, but without instructions, hooks, servers or tools. */
export function withoutTools(coder: AgentDefinition, executor: string): AgentDefinition {
  const usable = usableAgent(coder, { executor, role: 'reviewer', hasWorktree: true });
  return withTools({ ...usable, name: 'divider', body: '' }, [], executor);
}

function readingTools({ tools: { allowed: own } }: AgentDefinition): readonly string[] {
  const allowed =
    own === undefined || own.includes('*') ? READ_TOOLS : own.filter((rule) => READ_TOOLS.includes(toolOf(rule)));
  // An agent that reads with its shell would be left without any tool.
  return allowed.length === 0 && covers(own ?? [], 'Bash') ? READ_TOOLS : allowed;
}

/**
 * Limits a tester to file tools and a sandboxed shell. A tester that the user has not named must not allow itself
 * commands outside the sandbox.
 */
function sandboxed(agent: AgentDefinition, executor: string): AgentDefinition {
  const { allowed } = agent.tools;
  const own = allowed === undefined || allowed.includes('*') ? [...FILE_TOOLS, 'Bash'] : allowed;
  // Without any rule for `Bash`, the agent would have no shell.
  const shell = hasShell({ agent }) ? ['Bash(git status)'] : [];
  const tools = [...own.filter((rule) => FILE_TOOLS.includes(toolOf(rule))), ...shell];
  return withTools({ ...agent, sandbox: agent.sandbox ?? (covers(own, 'Bash') ? 'auto' : 'off') }, tools, executor);
}

/**
 * The agent with these tools, and without a permissive mode. The tools of an `exec:` program are unknown, so it
 * gets no list, and only its disposable checkout keeps what it writes from landing.
 */
function withTools(agent: AgentDefinition, tools: readonly string[] | undefined, executor: string): AgentDefinition {
  const { permissionMode: _mode, ...extra } = agent.extra;
  const isPermissive = ['acceptEdits', 'auto', 'bypassPermissions'].includes(ownModeOf(agent) ?? '');
  return {
    ...agent,
    tools: { allowed: isPlainProgram(executor) ? undefined : tools, denied: agent.tools.denied },
    extra: isPermissive ? extra : agent.extra,
  };
}
