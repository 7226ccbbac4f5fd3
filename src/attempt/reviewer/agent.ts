/** Finds the agent file of a reviewer or planner, and makes it read-only. */
import { homedir } from 'node:os';
import { basename, join } from 'node:path';
import type { AgentDefinition } from '../../agents/definition.ts';
import { loadAgentFile } from '../../agents/load.ts';
import { REVIEW_AGENT, standardPlaces } from '../../agents/places.ts';
import { scanAgents } from '../../agents/registry.ts';
import { covers, ownModeOf, toolOf } from '../../executors/restrictions.ts';
import type { Environment } from '../../hooks/environment.ts';
import { SwarmError } from '../../protocol/errors.ts';
import type { WorktreeSpec } from '../../tasks/task/worktree.ts';

const READ_TOOLS: readonly string[] = ['Read', 'Grep', 'Glob'];

interface AgentSource {
  /** The user's checkout. */
  readonly repository: string;
  readonly environment: Environment;
}

/** The agent that `review.agent` names, by default `reviewer`. See `loadConsulted`. */
export function loadReviewer(
  { directory = '', review }: Pick<WorktreeSpec, 'directory' | 'review'>,
  source: AgentSource,
): Promise<AgentDefinition> {
  return loadConsulted({ name: 'reviewer', packaged: REVIEW_AGENT, chosen: review?.agent }, { ...source, directory });
}

/**
 * The `chosen` agent, from the project, the user's own agents or this package. By default it is the project's agent with
 * the role's `name`, or else the `packaged` file.
 *
 * @throws SwarmError BAD_INPUT if there is no such agent, or its file is invalid.
 */
export async function loadConsulted(
  role: { readonly name: string; readonly packaged: string; readonly chosen?: string | undefined },
  { directory, environment, repository }: AgentSource & { readonly directory: string },
): Promise<AgentDefinition> {
  const name = role.chosen ?? role.name;
  const { CLAUDE_CONFIG_DIR: config, HOME: home = homedir() } = environment;
  const places = standardPlaces({ project: join(repository, directory), home, config }).filter(
    ({ owner }) => owner === 'project' || role.chosen !== undefined,
  );
  const { agents, diagnostics } = await scanAgents(places);
  const found = agents.find(({ definition }) => definition.name === name);
  // Another agent must not silently stand in for one whose file has an error.
  const broken = diagnostics.find(({ file, severity }) => severity === 'error' && basename(file) === `${name}.md`);
  if (broken !== undefined && (found?.owner ?? 'package') === 'package') return loadAgentFile(broken.file);
  if (found !== undefined) return found.definition;
  if (name === role.name) return loadAgentFile(role.packaged);
  const remedy = `add it to ${join(repository, '.claude/agents')}, or choose one from "raft-manager agents list"`;
  throw new SwarmError('BAD_INPUT', `the review agent ${JSON.stringify(name)} does not exist; ${remedy}`);
}

/**
 * The agent without hooks, and with only those of its tools that read files. The tools of an `exec:` program are unknown,
 * so it gets no list, and only its disposable checkout keeps what it writes from landing.
 */
export function readOnly(agent: AgentDefinition, executor: string): AgentDefinition {
  const { allowed: own, denied } = agent.tools;
  const allowed =
    own === undefined || own.includes('*') ? READ_TOOLS : own.filter((rule) => READ_TOOLS.includes(toolOf(rule)));
  // An agent that reads with its shell would be left without any tool.
  const tools = allowed.length === 0 && covers(own ?? [], 'Bash') ? READ_TOOLS : allowed;
  const { permissionMode: _mode, ...extra } = agent.extra;
  const isPermissive = ['acceptEdits', 'auto', 'bypassPermissions'].includes(ownModeOf(agent) ?? '');
  return {
    ...agent,
    hooks: { ...agent.hooks, pre: [], post: [] },
    tools: { allowed: executor.startsWith('exec:') ? undefined : tools, denied },
    extra: isPermissive ? extra : agent.extra,
  };
}
