import { fileURLToPath } from 'node:url';

/** An agent file whose `pre` hook prints the task, and a second line for some tasks. */
export interface AgentWithHooks {
  readonly name: string;
  readonly path: string;
  /** `pre` prints its second line if the task contains this word. */
  readonly word: string;
  /** The first line is followed by the task. */
  readonly pre: readonly string[];
  readonly post: readonly string[];
}

export const WITH_HOOKS = fileURLToPath(new URL('../../fixtures/agents/with-hooks/', import.meta.url));

export const AGENTS_WITH_HOOKS: readonly AgentWithHooks[] = [
  {
    name: 'head-gardener',
    word: 'planting',
    pre: ['🗺️  Head gardener takes on: ', '🌱 Fetching the seed trays'],
    post: ['📒 Garden diary updated', '🧤 Gloves are back on the hook'],
  },
  {
    name: 'beekeeper',
    word: 'honey',
    pre: ['🐝 Beekeeper suits up for: ', '🍯 Warming the jars...'],
    post: ['🚪 Hives are closed', '⚖️  Frames weighed and noted'],
  },
  {
    name: 'weather-reader',
    word: 'frost',
    pre: ['🌦️  Weather reader looks into: ', '❄️  Comparing the night-time lows'],
    post: ['📌 Forecast pinned to the shed', '🌡️  Thermometer reset'],
  },
].map((agent) => ({ ...agent, path: `${WITH_HOOKS}${agent.name}.md` }));
