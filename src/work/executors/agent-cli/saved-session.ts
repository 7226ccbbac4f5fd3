import { hostname } from 'node:os';
import * as z from 'zod';
import { parseJson } from '#base/protocol/stored-format.ts';
import { present } from '#base/values/present.ts';
import { shellWord } from '#base/values/shell-word.ts';
import type { AgentSession, SavedState } from '#domain/task/task.ts';
import { NO_USAGE, type Usage } from '#domain/task/usage.ts';
import { clientNamed } from '../../clients/catalog.ts';

/** Matches the id of a session that is passed on a command line. It cannot be parsed as an option. */
const ARGUMENT_ID = /^[A-Za-z0-9][A-Za-z0-9_-]{0,127}$/;
/** Matches the id of a session of the Agent Client Protocol, which is any text. It is safe to print. */
const PROTOCOL_ID = /^\P{C}{1,1024}$/u;

const count = z.number().nonnegative();

/** The counts of a stored `Usage`. */
export const usageSchema: z.ZodType<Usage> = z.object({
  turns: count,
  inputTokens: count,
  outputTokens: count,
  cacheReadTokens: count,
  cacheWriteTokens: count,
  costMicros: count,
});

/**
 * Identifies a session of a client, which is tied to one directory and one user's settings. On another machine the
 * client does not find it. The host name is informational only, because it changes with the network.
 */
const schema = z
  .object({
    executor: z.string(),
    /** The client's id of the session. */
    sessionId: z.string(),
    host: z.string(),
    cwd: z.string(),
    /** Directory of the client's settings; empty for the default. */
    configFolder: z.string(),
    /** SHA-256 of the agent file, whose instructions the session keeps. Absent in states of the first release. */
    agent: z.string().optional(),
    /** The task's cost when the session started. Releases without `spent` read only this. */
    spentMicros: count.default(0),
    /** The task's usage when the session started. */
    spent: usageSchema.optional(),
    /** What earlier tasks have used in the session. */
    inherited: usageSchema.optional(),
  })
  .refine(({ executor, sessionId }) => (executor.startsWith('acp-') ? PROTOCOL_ID : ARGUMENT_ID).test(sessionId));

/** The values that must match for a session to be resumed. */
export interface SessionScope {
  readonly executor: string;
  readonly cwd: string;
  readonly configFolder: string;
  readonly agent: string;
}

/** Encodes what the next attempt needs to continue the session. */
export function encodeSession(sessionId: string, spent: Usage, scope: SessionScope, inherited?: Usage): Uint8Array {
  const saved = { ...scope, sessionId, host: hostname(), spentMicros: spent.costMicros, spent, inherited };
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

/** A shell command that resumes the session; undefined if the client has none. */
export function terminalCommand({ client, configFolder, folder, id }: AgentSession): string | undefined {
  const known = clientNamed(client);
  if (known === undefined) return undefined;
  const settings = configFolder === '' ? '' : `${known.configDirVariable}=${shellWord(configFolder)} `;
  return `cd ${shellWord(folder)} && ${settings}${known.resumeCommand} ${id}`;
}

/** The session that an earlier process saved, if it can be continued here. A scope without `cwd` accepts any. */
export function decodeSession(
  state: Uint8Array,
  scope: Omit<SessionScope, 'cwd'> & { readonly cwd: string | undefined },
): { readonly id: string; readonly spent: Usage; readonly inherited?: Usage } | undefined {
  const { data } = schema.safeParse(parseJson(new TextDecoder().decode(state)));
  if (data === undefined) return undefined;
  const { agent = scope.agent, configFolder, cwd, executor, inherited, sessionId: id, spentMicros } = data;
  const isSame =
    executor === scope.executor &&
    cwd === (scope.cwd ?? cwd) &&
    configFolder === scope.configFolder &&
    agent === scope.agent;
  const spent = data.spent ?? { ...NO_USAGE, costMicros: spentMicros };
  return isSame ? { id, spent, ...present({ inherited }) } : undefined;
}
