/** Keeps the facts about a client in its directory. */
import type { Source } from './source.ts';

const CLIENTS = 'src/work/executors/agent-cli';

/** The files that may name every client, with the reason. */
const EVERY_CLIENT = {
  'src/work/clients/catalog.ts': 'the registry of descriptors',
  'src/work/executors/registry.ts': 'the registry of code',
  'src/definitions/agents/executor-name.ts': 'the stored and public names',
  'src/surfaces/api/executor.ts': 'documents the public names',
};

const MODEL_FAMILY = { 'src/swarm/telemetry/task-tracer.ts': 'a family of models, whichever client runs it' };

/** By a client's directory: what counts as its name, and the further paths that may contain it, with the reason. */
const NAMES: Readonly<Record<string, { readonly name: RegExp; readonly allowed: Readonly<Record<string, string>> }>> = {
  opencode: { name: /opencode/i, allowed: {} },
  codex: {
    name: /codex/i,
    allowed: {
      ...MODEL_FAMILY,
      'src/definitions/task-file/agent-value-types.ts': 'the public name, as an example in a message',
      'src/surfaces/cli/bootstrap-options.ts': 'the public name, as an example in a message',
      'src/integrations/remarks.ts': 'a bot that comments on pull requests',
    },
  },
  gemini: {
    name: /gemini/i,
    allowed: {
      ...MODEL_FAMILY,
      [`${CLIENTS}/opencode/`]: 'the API key of a provider',
      'src/work/executors/results/failure-table.ts': "a service's error, which a custom agent can also report",
    },
  },
  // Claude Code is also our host, and defines the format of agent files. Only the executor's name, variables and code count.
  'claude-code': {
    name: /'claude-code'|RAFT_MANAGER_CLAUDE|\/claude-code\/(?!main\.ts)[\w-]+\.ts'/,
    allowed: {
      'src/runs/config/detect/client.ts': 'detection',
      'src/swarm/data-dir/roster.ts': 'the names that the first stored format accepts',
      'src/runs/delegate/delegated-plan.ts': 'the host is the default executor of the plans that it hands over',
      'src/definitions/agents/key-': 'the keys of the agent-file format that only its owner applies',
      'src/work/executors/trust/file-trust.ts': 'trust covers all keys of the agent-file format',
      'src/surfaces/cli/commands/agents.ts': 'checks the hooks of agent files',
      'src/work/executors/agent-files/agent-search.ts': "finds the agent files in the host's plugins",
    },
  },
};

/** The first line on which a file names each client that it may not name. Comments count. */
export function clientNameViolations({ path, syntax }: Source): readonly string[] {
  return Object.entries(NAMES).flatMap(([client, { allowed, name }]) => {
    const places = [`${CLIENTS}/${client}/`, ...Object.keys({ ...EVERY_CLIENT, ...allowed })];
    const at = places.some((place) => path.startsWith(place)) ? -1 : syntax.text.search(name);
    if (at < 0) return [];
    return `${path}:${syntax.getLineAndCharacterOfPosition(at).line + 1}: names ${client}; move the fact into its descriptor`;
  });
}
