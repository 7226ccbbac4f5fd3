import { existsSync } from 'node:fs';
import { isAbsolute } from 'node:path';
import * as z from 'zod';
import { SwarmError } from '#base/errors/errors.ts';
import { matchesWildcard } from '#base/values/wildcard.ts';
import { compoundCause } from '../../permissions/exact-command.ts';
import type { Grants, OfferedTool } from '../../permissions/grants.ts';
import { allowsServer, restrictsServers } from '../../permissions/restrictions.ts';
import type { ClientCall } from '../client.ts';
import { ALLOW_LIST, runsUnasked, type ShellSetup, unaskedShell } from '../confinement/unasked.ts';
import { table } from '../settings-files.ts';
import { parseConfigText } from './config-files.ts';
import { LOG_FLAGS, requireLoadedPlugins } from './plugin-check.ts';
import { type PermissionRule, permissionSchema, toolPrefixOf } from './settings.ts';

const TOOLS: Readonly<Record<OfferedTool, readonly string[]>> = {
  read: ['read'],
  grep: ['grep'],
  glob: ['glob', 'list'],
  search: ['websearch'],
  subagents: ['task'],
  skills: ['skill'],
};

const configSchema = z.object({
  permission: permissionSchema,
  agent: z.record(z.string(), z.object({ permission: permissionSchema })).default({}),
  mcp: table,
  shell: z.string().optional().catch(undefined),
});

type Permission = Readonly<Record<string, Readonly<Record<string, string>>>>;

/**
 * The variables that add the restrictions of the agent file and the `inherited` ones to the user's permissions.
 * OpenCode allows edits and commands by default, so nothing needs to be granted.
 *
 * The last matching rule wins, and the rules of an agent follow the global ones.
 * Source: https://opencode.ai/docs/permissions
 *
 * @throws SwarmError BAD_INPUT when the client's configuration cannot be read, or a plugin fails; TIMEOUT as
 *   `query`.
 */
export async function openCodePermissions(
  grants: Grants,
  call: Pick<ClientCall, 'confineShell' | 'environment' | 'execution' | 'query'>,
  inherited: readonly PermissionRule[],
): Promise<ShellSetup> {
  const { environment, execution, query } = call;
  const { edits, rules, web, withheld } = grants;
  const exact = grants.exact.filter((command) => whyNotInOpenCode(command) === undefined);
  // A rule has no escapes. `?` matches one character, so it is the narrowest pattern for a literal `*`.
  const verify = grants.verify.map((part) => part.replaceAll('*', '?'));
  const commands = typeof grants.commands === 'string' ? grants.commands : [...grants.commands, ...verify, ...exact];
  const isDefault = [commands, edits, web].every((grant) => grant === 'settings');
  const isUnchanged = isDefault && withheld.length === 0 && inherited.length === 0 && !restrictsServers(rules);
  if (isUnchanged && execution.worktree === undefined && !runsUnasked(execution)) return ALLOW_LIST;
  const config = await readConfig(query);
  const shell = await confinedShell(call, config.shell);
  const servers = Object.keys(config.mcp).filter((server) => !allowsServer(rules, server));
  const tools = [
    ...(isDefault ? [] : ['external_directory']),
    ...(edits === 'denied' ? ['edit'] : []),
    ...(web === 'denied' ? ['webfetch'] : []),
    ...withheld.flatMap((tool) => TOOLS[tool]),
    ...servers.map(toolPrefixOf),
  ];
  const after = (...userRules: readonly Permission[]): Permission =>
    inherited.reduce(
      (added, rule) => withDenyRule(rule, added, userRules),
      restrictionsAfter(userRules, { tools, commands: shell.isUnasked ? ['*'] : commands }),
    );
  const global = parseConfigText('OPENCODE_PERMISSION', environment.OPENCODE_PERMISSION || '{}');
  const agents = Object.entries(config.agent)
    .filter(([, { permission }]) => Object.keys(permission).length > 0)
    .map(([name, { permission }]) => [name, after(config.permission, permission)] as const);
  const content = shell.environment.OPENCODE_CONFIG_CONTENT ?? (environment.OPENCODE_CONFIG_CONTENT || '{}');
  const variables = {
    OPENCODE_PERMISSION: JSON.stringify({ ...global, ...after(config.permission) }),
    ...(agents.length + servers.length === 0
      ? {}
      : { OPENCODE_CONFIG_CONTENT: withRestrictions(content, agents, servers) }),
  };
  return { ...shell, environment: { ...shell.environment, ...variables } };
}

async function readConfig(
  query: ClientCall['query'],
  environment?: Readonly<Record<string, string>>,
): Promise<z.output<typeof configSchema>> {
  let log = '';
  const output = await query(['debug', 'config', ...LOG_FLAGS], environment, {
    onStderr(text) {
      log += text;
    },
  });
  requireLoadedPlugins(log);
  const { data: config } = configSchema.safeParse(parseConfigText('the output of "opencode debug config"', output));
  if (config !== undefined) return config;
  throw new SwarmError(
    'BAD_INPUT',
    'unrecognized permission format in the output of "opencode debug config"; update raft-manager or use another executor',
  );
}

/**
 * Makes the client run the model's commands in the sandbox. The client takes its shell from the setting `shell`, whose
 * value is `configured`, and otherwise from `SHELL`.
 */
async function confinedShell(
  call: Pick<ClientCall, 'confineShell' | 'environment' | 'execution' | 'query'>,
  configured: string | undefined,
): Promise<ShellSetup> {
  const chosen = configured || call.environment.SHELL || 'bash';
  // The client does not use these shells, or one that is missing, for the model's commands.
  const isUsable = !/(^|\/)(fish|nu)$/.test(chosen) && (!isAbsolute(chosen) || existsSync(chosen));
  return unaskedShell(call, { shell: isUsable ? chosen : 'bash' }, async (script) => {
    if (!configured) return { SHELL: script };
    const content = parseConfigText('OPENCODE_CONFIG_CONTENT', call.environment.OPENCODE_CONFIG_CONTENT || '{}');
    const environment = { OPENCODE_CONFIG_CONTENT: JSON.stringify({ ...content, shell: script }) };
    const isApplied = (await readConfig(call.query, environment)).shell === script;
    return isApplied ? environment : 'your managed OpenCode configuration sets "shell"';
  });
}

/**
 * A permission key for `tool` that none of `taken` has: the tool's name followed by enough `*` to make it unique. A
 * merge would leave an existing key in its position, where a later rule of the user could override it.
 */
function newKey(tool: string, taken: readonly Permission[]): string {
  return taken.some((one) => `${tool}*` in one) ? newKey(`${tool}*`, taken) : `${tool}*`;
}

/** `added` with a last rule that denies what `rule` matches. */
function withDenyRule(
  { pattern, tool }: PermissionRule,
  added: Permission,
  userRules: readonly Permission[],
): Permission {
  return { ...added, [newKey(tool, [...userRules, added])]: { [pattern]: 'deny' } };
}

/** The rules that deny `tools` and limit the shell to `commands`, with keys that apply after `userRules`. */
function restrictionsAfter(
  userRules: readonly Permission[],
  { commands, tools }: { readonly commands: Grants['commands']; readonly tools: readonly string[] },
): Permission {
  const shellRules = userRules
    .flatMap((one) => Object.entries(one))
    .filter(([tool]) => matchesWildcard(tool, 'bash'))
    .flatMap(([, actions]) => Object.entries(actions));
  return {
    ...Object.fromEntries(tools.map((tool) => [newKey(tool, userRules), { '*': 'deny' }])),
    ...(typeof commands === 'string' ? {} : { [newKey('bash', userRules)]: commandAllowlist(commands, shellRules) }),
  };
}

/** Allows the listed commands that the user's rules also allow. Commands that would need approval are denied. */
function commandAllowlist(
  commands: readonly string[],
  userRules: readonly (readonly [pattern: string, action: string])[],
): Readonly<Record<string, string>> {
  // In some releases `make *` does not match `make`.
  const listed = commands.flatMap((one) => [one.replace(/ \*$/, ''), one]);
  const actions = new Map([['*', 'deny']]);
  for (const [pattern, action] of [['*', 'allow'] as const, ...userRules]) {
    const patterns = action === 'allow' ? listed.flatMap((one) => narrowerOf(one, pattern) ?? []) : [pattern];
    for (const one of patterns) {
      // Moves an existing pattern to the end.
      actions.delete(one);
      actions.set(one, action === 'allow' ? 'allow' : 'deny');
    }
  }
  return Object.fromEntries(actions);
}

/** The narrower of two patterns, which the other one includes; undefined if neither includes the other. */
function narrowerOf(one: string, other: string): string | undefined {
  const includes = (wide: string, narrow: string): boolean =>
    // A `?` matches a literal `*`, but not every string that the `*` matches.
    !(wide.includes('?') && narrow.includes('*')) &&
    [wide, wide.replace(/ \*$/, '')].some((form) => matchesWildcard(form, narrow));
  if (includes(other, one)) return one;
  return includes(one, other) ? other : undefined;
}

/** Adds permissions to agents in the user's inline configuration, and keeps `servers` from starting. */
function withRestrictions(
  content: string,
  added: readonly (readonly [name: string, Permission])[],
  servers: readonly string[],
): string {
  const config = parseConfigText('OPENCODE_CONFIG_CONTENT', content);
  const agent = table.parse(config.agent);
  for (const [name, permission] of added) {
    const own = table.parse(agent[name]);
    agent[name] = { ...own, permission: { ...permissionSchema.parse(own.permission), ...permission } };
  }
  const disabled = Object.fromEntries(servers.map((name) => [name, { enabled: false }]));
  return JSON.stringify({ ...config, agent, mcp: { ...table.parse(config.mcp), ...disabled } });
}

/** Why no permission rule of OpenCode allows exactly `command`; undefined if one does. */
export function whyNotInOpenCode(command: string): string | undefined {
  // These are wildcards, a backslash that also matches a slash, and what the client expands in its configuration.
  const special = /[*?\\]|\{(?:env|file):|^~|^\$HOME/.exec(command)?.[0];
  if (special === undefined) return compoundCause(command, 'OpenCode');
  return `"${special}" has a special meaning in the rules of OpenCode and cannot be escaped, so no rule allows exactly this command`;
}
