/** The values of the keys that Claude Code documents for a subagent. Source: https://code.claude.com/docs/en/sub-agents */
import * as z from 'zod';
import type { AgentDefinition } from './definition.ts';

/** The format of a key's value, and its description for a user who has written something else. */
export interface KeyFormat<T = unknown> {
  readonly schema: z.ZodType<T>;
  readonly expected: string;
}

/** What a hook starts or an MCP server is. Other fields are the client's, which adds new ones. */
export const LAUNCH = z.looseObject({
  type: z.string().optional(),
  command: z.string().min(1).optional(),
  args: z.array(z.string()).optional(),
});

export type ClientLaunch = z.output<typeof LAUNCH>;

const handler = LAUNCH.refine(
  ({ command, type }) => type !== undefined && (type !== 'command' || command !== undefined),
);
const hookGroup = z.looseObject({ matcher: z.string().optional(), hooks: z.array(handler) });

/** The hooks of one event that have the same `matcher`. */
export type HookGroup = z.output<typeof hookGroup>;

export const HOOK_GROUPS: KeyFormat<HookGroup[]> = {
  schema: z.array(hookGroup),
  expected: 'a list of entries such as `{matcher: Bash, hooks: [{type: command, command: ./check.sh}]}`',
};

const SERVERS: KeyFormat<(string | Record<string, ClientLaunch>)[]> = {
  schema: z.array(z.union([z.string().min(1), z.record(z.string(), LAUNCH)])),
  expected: 'a list of server names, or of entries such as `db: {command: db-server}`',
};

const positive = z.int().positive();

/** The formats of the top-level keys. */
export const FORMATS = {
  mcpServers: SERVERS,
  skills: {
    schema: z
      .union([z.string(), z.array(z.string())])
      .transform((value) => [...new Set([value].flat().flatMap((item) => item.match(/[^\s,]+/g) ?? []))]),
    expected: 'a list of skill names',
  },
  effort: {
    schema: z
      .string()
      .toLowerCase()
      .pipe(z.enum(['low', 'medium', 'high', 'xhigh', 'max'])),
    expected: 'one of low, medium, high, xhigh, max',
  },
  memory: { schema: z.enum(['user', 'project', 'local']), expected: 'one of user, project, local' },
  maxTurns: { schema: positive, expected: 'a positive integer' },
  omitClaudeMd: { schema: z.boolean(), expected: '`true` or `false`' },
  autoCompactWindow: { schema: z.int().min(100_000), expected: 'a number of tokens, at least 100000' },
  experimental: {
    schema: z.strictObject({ cacheTtl: z.enum(['5m', '1h']) }),
    expected: '`{cacheTtl: 5m}` or `{cacheTtl: 1h}`',
  },
  isolation: { schema: z.literal('worktree'), expected: '`worktree`' },
} as const satisfies Readonly<Record<string, KeyFormat>>;

type ClientValue<Key extends keyof typeof FORMATS> = z.output<(typeof FORMATS)[Key]['schema']>;

/** The value of a key in the agent's file; undefined if it is missing or has another format. */
export function clientValue<Key extends keyof typeof FORMATS>(
  { extra }: Pick<AgentDefinition, 'extra'>,
  key: Key,
): ClientValue<Key> | undefined {
  return FORMATS[key].schema.safeParse(extra[key]).data as ClientValue<Key> | undefined;
}

/** The hooks for Claude Code by event, without the events that have another format. */
export function clientHooks({ hooks }: Pick<AgentDefinition, 'hooks'>): ReadonlyMap<string, readonly HookGroup[]> {
  return new Map(
    Object.entries(hooks.claudeCode).flatMap(([event, value]) => {
      const groups = HOOK_GROUPS.schema.safeParse(value).data ?? [];
      return groups.length === 0 ? [] : [[event, groups]];
    }),
  );
}

/** The MCP servers that the file declares, by name. One without a configuration refers to a server of the user. */
export function declaredServers(agent: Pick<AgentDefinition, 'extra'>): ReadonlyMap<string, ClientLaunch | undefined> {
  return new Map(
    (clientValue(agent, 'mcpServers') ?? []).flatMap((entry): [string, ClientLaunch | undefined][] =>
      typeof entry === 'string' ? [[entry, undefined]] : Object.entries(entry),
    ),
  );
}

/** The documented events of hooks. Another one is reported as unknown, and left to the client. */
export const HOOK_EVENTS: readonly string[] = [
  ...['SessionStart', 'SessionEnd', 'Setup', 'InstructionsLoaded', 'UserPromptSubmit', 'UserPromptExpansion'],
  ...['PreToolUse', 'PostToolUse', 'PostToolUseFailure', 'PostToolBatch', 'PermissionRequest', 'PermissionDenied'],
  ...['Stop', 'StopFailure', 'SubagentStart', 'SubagentStop', 'TaskCreated', 'TaskCompleted', 'TeammateIdle'],
  ...['MessageDisplay', 'Notification', 'ConfigChange', 'CwdChanged', 'DirectoryAdded', 'FileChanged'],
  ...['WorktreeCreate', 'WorktreeRemove', 'PreCompact', 'PostCompact', 'Elicitation', 'ElicitationResult'],
];

/** The events whose hooks can allow a call of a tool. */
export const PERMISSION_EVENTS: readonly string[] = ['PreToolUse', 'PermissionRequest'];
