import { matchesWildcard } from '#base/values/wildcard.ts';
import { clientValue, declaredServers } from '#definitions/agents/client-keys.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import type { ToolRules } from '#definitions/agents/fields.ts';
import { commandsOf, patternOf, toolOf } from '#definitions/agents/tool-rule.ts';
import type { Execution } from '../port.ts';

/** The permission modes of Claude Code. Source: https://code.claude.com/docs/en/permission-modes */
const MODES = ['default', 'acceptEdits', 'plan', 'dontAsk', 'auto', 'bypassPermissions'] as const;

/** `permissionMode` of the agent file; undefined when it has none, or an invalid one. `manual` means `default`. */
export function ownModeOf({ extra }: AgentDefinition): (typeof MODES)[number] | undefined {
  return extra.permissionMode === 'manual' ? 'default' : MODES.find((mode) => mode === extra.permissionMode);
}

/** Returns an error message for an invalid `permissionMode`, which may be a misspelt restriction. */
export function invalidModeError(agent: AgentDefinition): string | undefined {
  const { permissionMode } = agent.extra;
  if (permissionMode == null || ownModeOf(agent) !== undefined) return undefined;
  return `${agent.source.path} has an unknown permissionMode ${JSON.stringify(permissionMode)}; expected one of ${MODES.join(', ')}`;
}

/** Whether the agent file's mode withholds the edits that a worktree allows by default. */
export function asksBeforeEdits(agent: AgentDefinition): boolean {
  const mode = ownModeOf(agent);
  return mode === 'default' || mode === 'dontAsk';
}

/** The deny rules of the agent file, for executors without permission modes: `plan` denies edits and commands. */
export function deniedRulesOf(agent: AgentDefinition): readonly string[] {
  return [...splitDenied(agent.tools.denied), ...(ownModeOf(agent) === 'plan' ? ['Write', 'Edit', 'Bash'] : [])];
}

/** Adds a rule for each command of `Bash(rm *, git push *)`. As a single pattern it would match neither. */
export function splitDenied(denied: readonly string[]): readonly string[] {
  const single = denied.filter((rule) => toolOf(rule) === 'Bash' && rule.includes(',')).flatMap(commandsOf);
  return [...denied, ...single.map((pattern) => `Bash(${pattern})`)];
}

/** Whether one of the rules covers one of the tools without restriction. */
export function covers(rules: readonly string[], ...tools: readonly string[]): boolean {
  return rules.some((rule) => rule === '*' || (tools.includes(toolOf(rule)) && patternOf(rule) === undefined));
}

/**
 * A placeholder rule that allows nothing useful, but keeps the shell tool, and with it `verify` and the commands that
 * the user grants.
 */
export const SHELL_ONLY = 'Bash(true)';

/** Tools that edit any text file. Allowing one of them grants edits in clients that have a single edit permission. */
export const TEXT_EDIT_TOOLS: readonly string[] = ['Edit', 'MultiEdit', 'Write'];

/** All of Claude Code's tools that change files. `NotebookEdit` must not grant edits of other files. */
export const ALL_EDIT_TOOLS: readonly string[] = [...TEXT_EDIT_TOOLS, 'NotebookEdit'];

/** Whether the rules leave the agent a tool that changes files. */
export function editsOf({ allowed, denied }: ToolRules): 'some' | 'none' {
  const tools = allowed?.map(toolOf).filter((tool) => ALL_EDIT_TOOLS.includes(tool));
  return (tools ?? ['Edit', 'Write']).every((tool) => covers(denied, tool)) ? 'none' : 'some';
}

/** The server in `mcp__SERVER`, `mcp__SERVER__*` and `mcp__SERVER__TOOL`; undefined for other rules. */
export function serverOf(rule: string): string | undefined {
  const [prefix, server] = toolOf(rule).split('__');
  return prefix === 'mcp' ? server : undefined;
}

/** Whether the rules allow every tool of the MCP server. */
export function allowsServer({ allowed, denied }: ToolRules, server: string): boolean {
  const name = nameInRules(server);
  const matchesServer = (rule: string): boolean => matchesWildcard(serverOf(rule) ?? '', name);
  if (denied.some((rule) => rule === '*' || matchesServer(rule))) return false;
  return allowed?.some((rule) => matchesServer(rule) && (rule.split('__')[2] ?? '*') === '*') ?? true;
}

/** Whether one of the deny `rules` covers every tool of the MCP server. */
export function deniesServer(rules: readonly string[], server: string): boolean {
  return rules.includes('*') || allowsServer({ allowed: rules, denied: [] }, server);
}

/**
 * The rules that allow the MCP servers which the agent file declares. For each server these are the rules in `tools`
 * that name it, or else one rule for all its tools.
 */
export function serverRules(agent: AgentDefinition): readonly string[] {
  return [...declaredServers(agent).keys()].map(nameInRules).flatMap((name) => {
    const listed = agent.tools.allowed?.filter((rule) => serverOf(rule) === name) ?? [];
    return listed.length > 0 ? listed : `mcp__${name}`;
  });
}

/** The name of a server as Claude Code writes it in the names of tools. */
function nameInRules(server: string): string {
  return server.replaceAll(/[^\w-]/g, '_');
}

/** The turn limit of the task, otherwise of the instance, otherwise of the agent file. */
export function maxTurnsOf({ agent, maxTurns }: Pick<Execution, 'agent' | 'maxTurns'>): number | undefined {
  return maxTurns ?? clientValue(agent, 'maxTurns');
}

/** Whether the rules restrict the tools of any MCP server. */
export function restrictsServers({ allowed, denied }: ToolRules): boolean {
  return allowed !== undefined || denied.some((rule) => rule === '*' || serverOf(rule) !== undefined);
}
