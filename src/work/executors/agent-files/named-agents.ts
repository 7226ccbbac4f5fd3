/** The agents that tasks may name on this machine. */
import { join } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import { shellWord } from '#base/values/shell-word.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { loadAgentFile } from '#definitions/agents/load.ts';
import { scanAgents } from '#definitions/agents/registry.ts';
import type { AgentSearch } from '#definitions/agents/roles.ts';
import { quoted, suggestion } from '#definitions/task-file/problems.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { descriptorOf } from '../../clients/catalog.ts';
import { canonical } from '../../sandbox/paths.ts';
import { modelOf } from '../agent-cli/client.ts';
import { invalidModeError } from '../permissions/restrictions.ts';
import { openTrustStore } from '../trust/hook-policy.ts';
import { checkoutOf } from '../trust/sandbox-trust.ts';
import { filesNamed, searchPlaces, WHY_UNTRUSTED } from './agent-search.ts';

/** The settings of a task that decide which agents it can have. */
export type Placement = Pick<TaskSpec, 'sandbox'> & { readonly worktree?: { readonly directory?: string } | undefined };

export interface NamedAgents {
  /**
   * Returns the agent `name` for a task.
   *
   * @throws SwarmError BAD_INPUT for an unknown name or an unusable file; HOOK_DENIED if the file is not trusted;
   *   DATA_DAMAGED.
   */
  get(name: string, task: Placement): Promise<AgentDefinition>;
  /** The agents that `get` returns, except the packaged ones, in the search order. @throws SwarmError DATA_DAMAGED */
  trusted(task: Placement): readonly AgentDefinition[];
}

/**
 * The search for the agents of a task. It starts in the task's directory in the user's checkout, never in a worktree,
 * which agents can change.
 */
export function searchFor(
  { worktree }: Placement,
  { environment, workspace }: Pick<AgentSearch, 'environment'> & { readonly workspace: string },
): AgentSearch {
  const start = canonical(workspace);
  return { environment, directory: worktree === undefined ? start : join(checkoutOf(start), worktree.directory ?? '') };
}

/** Reads the agent files once. A name means its first file in the search order, even if only a later one is trusted. */
export async function findNamedAgents(search: AgentSearch): Promise<NamedAgents> {
  const { agents, files } = await scanAgents(await searchPlaces(search));
  const store = openTrustStore();
  const find = async (name: string): Promise<AgentDefinition> => {
    const [found] = filesNamed(name, files);
    if (found !== undefined) return found.definition ?? loadAgentFile(found.path);
    const names = agents.map(({ definition }) => definition.name);
    const scoped = names.filter((one) => one.endsWith(`:${name}`)).map(quoted);
    const remedy = scoped.length === 0 ? suggestion(name, names) : `several plugins have one: ${scoped.join(', ')}`;
    throw new SwarmError('BAD_INPUT', `unknown agent ${quoted(name)}; ${remedy}`);
  };
  return {
    async get(name, task) {
      const agent = await find(name);
      const verdict = store.check(agent.source);
      if (verdict !== 'allowed' && verdict !== 'packaged') {
        const remedy = `review it, and run: raft-manager trust ${shellWord(agent.source.path)}`;
        throw new SwarmError('HOOK_DENIED', `the file of agent ${quoted(name)} ${WHY_UNTRUSTED[verdict]}; ${remedy}`);
      }
      const problem = whyUnusable(agent, task);
      if (problem !== undefined) throw new SwarmError('BAD_INPUT', problem);
      return agent;
    },
    trusted: (task) =>
      agents
        .flatMap(({ definition, owner }) => (owner === 'package' ? [] : definition))
        .filter((agent) => store.check(agent.source) === 'allowed' && whyUnusable(agent, task) === undefined),
  };
}

function whyUnusable(agent: AgentDefinition, { sandbox, worktree }: Placement): string | undefined {
  if (agent.sandbox !== 'strict' || worktree === undefined || sandbox === 'strict') return invalidModeError(agent);
  return `agent ${quoted(agent.name)} has \`sandbox: strict\`, which in worktrees must apply to all tasks of the result; use --sandbox strict`;
}

/** The first model in the agent's file that `executor` can use. Undefined if that leaves the choice to the worker. */
export function ownModelOf(agent: AgentDefinition, executor: string): string | undefined {
  const [first = ''] = agent.model;
  return modelOf({ agent, model: descriptorOf(executor).models?.test(first) ? first : undefined });
}
