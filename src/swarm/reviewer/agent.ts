/** Finds the agent file of a reviewer, and makes it read-only. */
import { homedir } from 'node:os';
import { basename, join } from 'node:path';
import type { AgentDefinition } from '../../agents/definition.ts';
import { loadAgentFile } from '../../agents/load.ts';
import { REVIEW_AGENT, standardPlaces } from '../../agents/places.ts';
import { scanAgents } from '../../agents/registry.ts';
import { covers, ownModeOf, toolOf } from '../../executors/restrictions.ts';
import type { Environment } from '../../hooks/environment.ts';
import { SwarmError } from '../../protocol/errors.ts';
import type { WorktreeSpec } from '../../tasks/worktree.ts';

const DEFAULT_NAME = 'reviewer';
const READ_TOOLS: readonly string[] = ['Read', 'Grep', 'Glob'];

/**
 * The agent that `review.agent` names, from the user's checkout at `repository`, the user's own agents or this package.
 * By default it is the project's `reviewer`, or else the packaged one.
 *
 * @throws SwarmError BAD_INPUT if there is no such agent, or its file is invalid.
 */
export async function loadReviewer(
  { directory = '', review }: Pick<WorktreeSpec, 'directory' | 'review'>,
  { environment, repository }: { readonly repository: string; readonly environment: Environment },
): Promise<AgentDefinition> {
  const name = review?.agent ?? DEFAULT_NAME;
  const { CLAUDE_CONFIG_DIR: config, HOME: home = homedir() } = environment;
  const places = standardPlaces({ project: join(repository, directory), home, config }).filter(
    ({ owner }) => owner === 'project' || review?.agent !== undefined,
  );
  const { agents, diagnostics } = await scanAgents(places);
  const found = agents.find(({ definition }) => definition.name === name);
  // Another reviewer must not silently stand in for one whose file has an error.
  const broken = diagnostics.find(({ file, severity }) => severity === 'error' && basename(file) === `${name}.md`);
  if (broken !== undefined && (found?.owner ?? 'package') === 'package') return loadAgentFile(broken.file);
  if (found !== undefined) return found.definition;
  if (name === DEFAULT_NAME) return loadAgentFile(REVIEW_AGENT);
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
