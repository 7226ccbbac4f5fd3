import { SwarmError } from '#base/errors/errors.ts';
import { matchesWildcard } from '#base/values/wildcard.ts';
import type { SandboxPolicy } from '../../../sandbox/policy.ts';
import type { Grants } from '../../permissions/grants.ts';
import { allowsServer, covers, restrictsServers } from '../../permissions/restrictions.ts';
import type { ClientCommand } from '../client.ts';
import { permissionProfile } from './sandbox.ts';
import type { CodexSettings } from './settings.ts';

/** Variables hidden from the model's commands: credentials, and the time zone that only the client needs. */
const HIDDEN = ['CODEX_API_KEY', 'CODEX_ACCESS_TOKEN', 'OPENAI_API_KEY', 'TZ'];

export interface CodexTask {
  /** The task's `TZ`. */
  readonly zone: string | undefined;
  readonly policy: SandboxPolicy | undefined;
  /** The directory for the temporary files of commands, unless the policy has one. */
  readonly tempDir: string;
}

/**
 * The flags that allow only what both the agent file and the user's configuration allow.
 *
 * @throws SwarmError BAD_INPUT when a restriction of the agent file would replace the user's permission profile.
 */
export function codexPermissions(
  grants: Grants,
  settings: CodexSettings,
  { policy, tempDir, zone }: CodexTask,
): Required<Pick<ClientCommand, 'args' | 'notices'>> {
  const flags = sandboxFlag(grants, settings);
  const isUnasked = policy?.unasked === true && mayRunCommands(grants);
  // The profile only ever replaces `workspace-write`, so it keeps every narrower choice of the user and the agent file.
  const profile =
    isUnasked && policy.mode === 'auto' && flags.includes(WORKSPACE_WRITE)
      ? permissionProfile(policy, settings.limits, tempDir)
      : undefined;
  const overrides = [
    // `never` would run commands that need approval in an untrusted project. Without it the client rejects them.
    ...(settings.isUntrusted ? [] : ['approval_policy="never"']),
    // The profile of a login shell resets PATH, which has the task's git wrapper and Python layer.
    'allow_login_shell=false',
    ...settings.switches,
    ...hiddenVariables(settings, zone),
    ...disabledTools(grants),
    ...disabledServers(grants, settings),
    ...(profile?.overrides ?? []),
  ];
  return {
    args: [...overrides.map((override) => `--config=${override}`), ...(profile === undefined ? flags : [])],
    notices: [...noticesOf(grants, settings, isUnasked), ...(profile?.notices ?? [])],
  };
}

export const WORKSPACE_WRITE = '--sandbox=workspace-write';

function sandboxFlag({ edits }: Grants, { isUntrusted, sandbox }: CodexSettings): readonly string[] {
  if (edits === 'settings') return [];
  if (sandbox === 'profile') {
    if (edits === 'allowed') return [];
    throw new SwarmError(
      'BAD_INPUT',
      'cannot run a read-only agent with Codex: the read-only sandbox would replace your permission profile (default_permissions); use a CODEX_HOME without that profile, or use another executor',
    );
  }
  if (edits === 'denied' || sandbox === 'read-only') return ['--sandbox=read-only'];
  return isUntrusted ? [] : [WORKSPACE_WRITE];
}

/**
 * The `--config` values that hide variables from commands. They repeat the user's patterns, because a list on the
 * command line replaces the configured one. Tables are merged.
 */
function hiddenVariables(settings: CodexSettings, zone: string | undefined): readonly string[] {
  const { excluded, hasFilters, inheritsAll } = settings;
  // Patterns ignore case, and the client rejects two filters that differ only in it.
  const patterns = [...new Map([...HIDDEN, ...excluded].map((one) => [one.toUpperCase(), one])).values()];
  const hidden = hasFilters
    ? `filters={${patterns.map((one) => `${JSON.stringify(one)}="exclude"`).join(',')}}`
    : `exclude=${JSON.stringify(patterns)}`;
  const showsZone =
    zone !== undefined && inheritsAll && !excluded.some((one) => matchesWildcard(one.toUpperCase(), 'TZ'));
  return [hidden, ...(showsZone ? [`set.TZ=${JSON.stringify(zone)}`] : [])].map(
    (one) => `shell_environment_policy.${one}`,
  );
}

/**
 * Whether the agent keeps the shell tool. Codex reads files with commands, so an agent that may read keeps it unless
 * `Bash` is denied by name.
 */
function hasShell({ commands, rules, withheld }: Grants): boolean {
  return !covers(rules.denied, 'Bash') && (typeof commands === 'string' || !withheld.includes('read'));
}

function mayRunCommands({ commands, rules }: Grants): boolean {
  return !covers(rules.denied, 'Bash') && (rules.allowed === undefined || commands.length > 0);
}

/** Whether the agent file limits commands. Codex has no allow list for them, so its sandbox limits their effects instead. */
function isConfined({ commands, rules }: Grants): boolean {
  return rules.allowed !== undefined && commands !== 'all';
}

function disabledTools(grants: Grants): readonly string[] {
  const { rules, withheld } = grants;
  // The web search of Codex also opens pages, so denying `WebFetch` turns it off.
  const hasSearch = !withheld.includes('search') && !covers(rules.denied, 'WebFetch');
  return [
    ...(hasShell(grants) ? [] : ['features.shell_tool=false']),
    ...(isConfined(grants) ? ['sandbox_workspace_write.network_access=false'] : []),
    ...(withheld.includes('read') ? ['features.view_image=false'] : []),
    ...(hasSearch ? [] : ['web_search="disabled"']),
    ...(withheld.includes('subagents') ? ['agents.enabled=false'] : []),
  ];
}

function disabledServers({ rules }: Grants, { servers }: CodexSettings): readonly string[] {
  if (!restrictsServers(rules)) return [];
  // Each override names a transport: Codex requires one, and ignores the server's own entry in an untrusted project.
  const entries = new Map(
    servers
      .filter(({ name }) => !allowsServer(rules, name))
      .map(({ name, transport }) => [name, `${JSON.stringify(name)}={enabled=false,${transport}="disabled"}`]),
  );
  return [
    ...(allowsServer(rules, 'codex_apps') ? [] : ['features.apps=false']),
    ...(entries.size === 0 ? [] : [`mcp_servers={${[...entries.values()].join(',')}}`]),
  ];
}

function noticesOf(grants: Grants, { isUntrusted, sandbox }: CodexSettings, isUnasked: boolean): readonly string[] {
  const isReadOnly = grants.edits === 'allowed' && (isUntrusted || sandbox === 'read-only');
  return [
    ...(isReadOnly ? ['your Codex configuration does not allow edits in this project'] : []),
    ...(isUnasked && sandbox === 'profile' ? ['your Codex permission profile decides what commands can access'] : []),
    ...(isConfined(grants) && hasShell(grants) && !isUnasked
      ? ['Codex does not support a command allowlist; its sandbox restricts commands instead']
      : []),
  ];
}
