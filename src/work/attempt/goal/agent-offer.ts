/** The agents that a planner may assign to its tasks. */

import { asData, oneLine, shortened } from '#base/values/text.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { quoted, suggestion } from '#definitions/task-file/problems.ts';
import type { Specialist } from '#prompts/passages.ts';
import type { AnsweredTask } from './planner-answer.ts';

/** The longest list of agents: about 5,000 tokens, which is enough for a public collection of 90 agents. */
export const MAX_OFFER_CHARS = 20_000;

/** How much of a description is kept. Its first sentence or two say what an agent is for; many continue with long examples. */
const MAX_DESCRIPTION_CHARS = 160;

export interface AgentOffer {
  readonly names: readonly string[];
  /** The agents as the planner's message lists them. */
  readonly listed: readonly Specialist[];
  /** The names that did not fit. */
  readonly omitted: readonly string[];
}

/** Offers as many of `agents`, in order, as fit into `MAX_OFFER_CHARS` with their names and descriptions. */
export function offerOf(agents: readonly Pick<AgentDefinition, 'description' | 'name'>[]): AgentOffer {
  const listed: Specialist[] = [];
  for (const { description, name } of agents) {
    const entry = { name, description: shortened(oneLine(description), MAX_DESCRIPTION_CHARS) };
    if (asData([...listed, entry]).length > MAX_OFFER_CHARS) break;
    listed.push(entry);
  }
  return {
    names: listed.map(({ name }) => name),
    listed,
    omitted: agents.slice(listed.length).map(({ name }) => name),
  };
}

/**
 * The errors for tasks that name an agent that was not offered. `current` gives the agent that a task already has,
 * which it may keep.
 */
export function assignmentErrors(
  tasks: readonly AnsweredTask[],
  { names }: AgentOffer,
  current: (id: string) => string | undefined,
): readonly string[] {
  return tasks.flatMap(({ agent, id }, at) => {
    if (!agent || names.includes(agent) || agent === current(id)) return [];
    const remedy = names.length === 0 ? 'omit it' : suggestion(agent, names);
    return `tasks[${at}].agent names ${quoted(agent)}, which is not a listed agent; ${remedy}`;
  });
}
