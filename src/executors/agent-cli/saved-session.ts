import { hostname } from 'node:os';
import * as z from 'zod';
import { parseJson } from '../../protocol/stored-format.ts';
import { shellWord } from '../../shell/processes.ts';
import type { AgentSession, SavedState } from '../../tasks/task.ts';
import { NO_USAGE, type Usage } from '../../tasks/usage.ts';

const count = z.number().nonnegative();

/**
 * Identifies a session of a client, which exists for one folder and one user's settings. On another machine the client
 * does not find it. The name of the host is for readers: it changes with the network.
 */
const schema = z.object({
  executor: z.string(),
  /** Never an option of a command line. */
  sessionId: z.string().regex(/^[A-Za-z0-9][A-Za-z0-9_-]{0,127}$/),
  host: z.string(),
  cwd: z.string(),
  /** Folder of the client's settings; empty for the default. */
  configFolder: z.string(),
  /** SHA-256 of the agent file, whose instructions the session keeps. Absent in states of the first release. */
  agent: z.string().optional(),
  /** What the task had cost when the session began. Releases without `spent` read only this. */
  spentMicros: count.default(0),
  /** What the task had used when the session began. */
  spent: z
    .object({
      turns: count,
      inputTokens: count,
      outputTokens: count,
      cacheReadTokens: count,
      cacheWriteTokens: count,
      costMicros: count,
    })
    .optional(),
});

/** Where, by whom and as which agent a session can be continued. */
export interface SessionPlace {
  readonly executor: string;
  readonly cwd: string;
  readonly configFolder: string;
  readonly agent: string;
}

/** Encodes what the next attempt needs to continue the session. */
export function encodeSession(sessionId: string, spent: Usage, place: SessionPlace): Uint8Array {
  const saved = { ...place, sessionId, host: hostname(), spentMicros: spent.costMicros, spent };
  return new TextEncoder().encode(JSON.stringify(saved));
}

/** The session in a saved state of any client; null for other states. */
export function sessionIn(saved: SavedState | undefined): AgentSession | null {
  if (saved?.state === undefined) return null;
  const { data } = schema.safeParse(parseJson(new TextDecoder().decode(saved.state)));
  if (data === undefined) return null;
  const { configFolder, cwd: folder, executor: client, sessionId: id } = data;
  return { client, id, folder, configFolder };
}

/**
 * How a person continues a session in a terminal, and the variable that names the folder of its client's settings.
 *
 * Sources: https://developers.openai.com/codex/cli/features, https://geminicli.com/docs/cli/session-management,
 * https://opencode.ai/docs/cli; Claude Code as in its executor.
 */
const IN_TERMINAL: Readonly<Record<string, { readonly command: string; readonly folderVariable: string }>> = {
  'claude-code': { command: 'claude --resume', folderVariable: 'CLAUDE_CONFIG_DIR' },
  codex: { command: 'codex resume', folderVariable: 'CODEX_HOME' },
  gemini: { command: 'gemini --resume', folderVariable: 'GEMINI_CLI_HOME' },
  opencode: { command: 'opencode --session', folderVariable: 'XDG_DATA_HOME' },
};

/** A shell command that continues the session; undefined for clients that cannot. */
export function terminalCommand({ client, configFolder, folder, id }: AgentSession): string | undefined {
  const known = Object.hasOwn(IN_TERMINAL, client) ? IN_TERMINAL[client] : undefined;
  if (known === undefined) return undefined;
  const settings = configFolder === '' ? '' : `${known.folderVariable}=${shellWord(configFolder)} `;
  return `cd ${shellWord(folder)} && ${settings}${known.command} ${id}`;
}

/** The session that an earlier process saved, if it can be continued here. */
export function decodeSession(
  state: Uint8Array,
  place: SessionPlace,
): { readonly id: string; readonly spent: Usage } | undefined {
  const { data } = schema.safeParse(parseJson(new TextDecoder().decode(state)));
  if (data === undefined) return undefined;
  const { agent = place.agent, configFolder, cwd, executor, sessionId: id, spentMicros } = data;
  const isSame =
    executor === place.executor && cwd === place.cwd && configFolder === place.configFolder && agent === place.agent;
  return isSame ? { id, spent: data.spent ?? { ...NO_USAGE, costMicros: spentMicros } } : undefined;
}
