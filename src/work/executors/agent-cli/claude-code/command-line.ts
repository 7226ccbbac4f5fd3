import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { toolOf } from '#definitions/agents/tool-rule.ts';
import { hasShell } from '../../permissions/denials.ts';
import {
  ALL_EDIT_TOOLS,
  allowsServer,
  editsOf,
  invalidModeError,
  ownModeOf,
  serverOf,
  serverRules,
  splitDenied,
} from '../../permissions/restrictions.ts';
import { verifyCommand } from '../../permissions/verify-command.ts';
import type { Execution, JsonSchema } from '../../port.ts';
import type { ClientSession, Environment } from '../client.ts';
import type { Settings } from '../settings-files.ts';
import { type ClaudeSettings, isRestrictive } from './settings.ts';

/** Maximum size of an agent's instructions. Linux limits one argument of a process to 128 KiB, including the final NUL. */
const MAX_INSTRUCTION_BYTES = 120 * 1024;

export interface ClaudeCall {
  readonly agent: AgentDefinition;
  /** The text that is appended to the client's own system prompt. */
  readonly systemPrompt: string;
  readonly session: Pick<ClientSession, 'kind' | 'id' | 'parent'>;
  readonly model: string | undefined;
  readonly maxTurns: number | undefined;
  /** What this process may spend. */
  readonly maxCostUsd: number | undefined;
  readonly permissionMode: string | undefined;
  readonly worktree?: Execution['worktree'];
  readonly settings: ClaudeSettings;
  readonly schema?: JsonSchema | undefined;
}

/**
 * The arguments for `claude -p`. Values from files and tasks follow a `=`, so that none is read as another flag. The
 * prompt is passed as input.
 */
export function clientArguments(call: ClaudeCall): readonly string[] {
  const { agent, systemPrompt, session, maxTurns, maxCostUsd, permissionMode } = call;
  const { allowed } = agent.tools;
  const denied = [...splitDenied(agent.tools.denied), ...unlistedServers(call)].filter(fitsFlag);
  const preapproved = preapprovedTools(call).filter(fitsFlag);
  const model = call.model ?? agent.model[0];
  return [
    '-p',
    '--output-format=stream-json',
    '--verbose',
    ...sessionArguments(session),
    `--append-system-prompt=${systemPrompt}`,
    ...(model === undefined || model === 'inherit' ? [] : [`--model=${model}`]),
    ...(maxTurns === undefined ? [] : [`--max-turns=${maxTurns}`]),
    ...(maxCostUsd === undefined ? [] : [`--max-budget-usd=${maxCostUsd}`]),
    ...(permissionMode === undefined ? [] : [`--permission-mode=${permissionMode}`]),
    ...(call.worktree?.root === undefined ? [] : [`--add-dir=${call.worktree.root}`]),
    // `--json-schema` adds a tool that needs no permission, whatever `--tools` selects.
    ...(call.schema === undefined ? [] : [`--json-schema=${JSON.stringify(call.schema)}`]),
    // `--tools` selects the tools, `--allowedTools` those that need no permission.
    ...(allowed === undefined ? [] : [`--tools=${builtIn(allowed).join(',')}`]),
    ...(preapproved.length === 0 ? [] : [`--allowedTools=${preapproved.join(',')}`]),
    ...(denied.length === 0 ? [] : [`--disallowedTools=${denied.join(',')}`]),
  ];
}

/** Whether the client reads `rule` from a flag as one rule. It splits at a space or comma after any closing parenthesis. */
function fitsFlag(rule: string): boolean {
  return !/^[^)]*\)[^ ,]*[ ,]/.test(rule);
}

type Permitted = Pick<ClaudeCall, 'agent' | 'permissionMode' | 'settings' | 'worktree'>;

/** The settings with the permission rules that `clientArguments` cannot pass. */
export function ruleSettings(call: Permitted): Settings {
  const allow = preapprovedTools(call).filter((rule) => !fitsFlag(rule));
  const deny = splitDenied(call.agent.tools.denied).filter((rule) => !fitsFlag(rule));
  return allow.length + deny.length === 0 ? {} : { permissions: { allow, deny } };
}

function sessionArguments({ id, kind, parent }: ClaudeCall['session']): readonly string[] {
  if (parent !== undefined) return [`--resume=${parent}`, '--fork-session', `--session-id=${id}`];
  return [kind === 'new' ? `--session-id=${id}` : `--resume=${id}`];
}

/**
 * The allow rules. In a worktree the permission mode allows edits there, and a rule for `Edit` would allow
 * them everywhere. An agent with a shell may also run `verify`, with or without additional arguments.
 */
function preapprovedTools({ agent, permissionMode, settings, worktree }: Permitted): readonly string[] {
  const { allowed } = agent.tools;
  // An allow rule outranks the permission mode.
  if (permissionMode === 'plan' || (permissionMode === undefined && isRestrictive(settings))) return [];
  // A skill needs approval only if it has permissions or hooks of its own.
  const rules = [...new Set([...(allowed ?? []), ...serverRules(agent)])].filter((rule) => toolOf(rule) !== 'Skill');
  if (worktree === undefined) return rules;
  const verify = hasShell({ agent }) ? verifyCommand({ worktree }) : undefined;
  return [...rules.filter((rule) => !ALL_EDIT_TOOLS.includes(rule)), ...(verify ? literalRules(verify) : [])];
}

/**
 * The rules that allow the literal `command`, with or without further arguments. The client reads `\*` as a character
 * only in a rule that also has a wildcard. No rule can have a line break.
 */
function literalRules(command: string): readonly string[] {
  if (/[\n\r]/.test(command)) return [];
  const patterns = [...(command.includes('*') ? [] : [command]), `${command.replaceAll(/[\\*]/g, '\\$&')} *`];
  return patterns.map((pattern) => `Bash(${pattern.replaceAll(/[\\()]/g, '\\$&')})`);
}

/**
 * Deny rules for the MCP tools that the agent's `tools` omits. `--tools` selects among built-in tools only, so those
 * MCP tools would otherwise follow the user's allow rules.
 */
function unlistedServers({ agent, settings }: ClaudeCall): readonly string[] {
  if (agent.tools.allowed === undefined) return [];
  const allowed = [...agent.tools.allowed, ...serverRules(agent)];
  const listed = allowed.flatMap((rule) => serverOf(rule) ?? []);
  if (listed.length === 0) return ['mcp__*'];
  return settings.allow.filter((rule) => {
    const server = serverOf(rule);
    if (server === undefined || allowed.includes(rule) || allowsServer({ allowed, denied: [] }, server)) return false;
    // Denying the whole server would also deny its listed tools.
    return !listed.includes(server) || !allowsServer({ allowed: [rule], denied: [] }, server);
  });
}

/** The names of the built-in tools in `rules`, such as `Bash` for `Bash(git:*)`. Tools of MCP servers are not built in. */
function builtIn(rules: readonly string[]): readonly string[] {
  return [...new Set(rules.map(toolOf).filter((name) => !name.startsWith('mcp__')))];
}

/**
 * The permission mode; undefined leaves it to the user's settings. The first of these applies: `plan` in the agent
 * file, the mode set when starting the swarm, a restrictive default mode in the settings, the mode in the agent file.
 * Otherwise an agent that may edit has `acceptEdits` in a worktree. That mode also allows commands such as `rm`.
 */
export function permissionModeOf(
  { agent, worktree }: Pick<Execution, 'agent' | 'worktree'>,
  processEnv: Environment,
  settings: ClaudeSettings,
): string | undefined {
  const [own, chosen] = [ownModeOf(agent), processEnv.RAFT_MANAGER_CLAUDE_PERMISSION_MODE];
  if (own === 'plan') return own;
  // `manual` is an alias of `default`. Older clients accept only `default`.
  if (chosen !== undefined) return chosen === 'manual' ? 'default' : chosen;
  if (isRestrictive(settings)) return undefined;
  if (own !== undefined || worktree === undefined) return own;
  return editsOf(agent.tools) === 'none' ? 'default' : 'acceptEdits';
}

/** Returns an error message if Claude Code cannot run `agent`. */
export function claudeAgentError(agent: AgentDefinition, processEnv: Environment): string | undefined {
  const mode = ownModeOf(agent);
  if (mode === 'bypassPermissions' && processEnv.RAFT_MANAGER_CLAUDE_PERMISSION_MODE === undefined) {
    return `${agent.source.path} requests permission mode "${mode}", which an agent file cannot grant; set RAFT_MANAGER_CLAUDE_PERMISSION_MODE=${mode} to allow it`;
  }
  const bytes = Buffer.byteLength(agent.body);
  if (bytes <= MAX_INSTRUCTION_BYTES) return invalidModeError(agent);
  return `the instructions in ${agent.source.path} are ${bytes} bytes, but the limit for Claude Code is ${MAX_INSTRUCTION_BYTES}; move some content into files that the agent can read`;
}
