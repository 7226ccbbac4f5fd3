import type { ToolRules } from '#definitions/agents/fields.ts';
import { canonicalCommand, commandsOf, patternOf, toolOf } from '#definitions/agents/tool-rule.ts';
import type { Execution } from '../port.ts';
import { grantedCommands, hasShell } from './denials.ts';
import {
  asksBeforeEdits,
  covers,
  deniedRulesOf,
  editsOf,
  invalidModeError,
  ownModeOf,
  serverOf,
  TEXT_EDIT_TOOLS,
} from './restrictions.ts';
import { verifyParts, verifyPatterns } from './verify-command.ts';

/** Tools that clients offer without a permission prompt, with their names in agent files. */
const OFFERED = {
  read: ['Read'],
  grep: ['Grep'],
  glob: ['Glob'],
  search: ['WebSearch'],
  subagents: ['Agent', 'Task'],
  skills: ['Skill'],
} as const;

export type OfferedTool = keyof typeof OFFERED;

/** What an agent may do, as far as clients can distinguish it. The user's restrictions apply in addition. */
export interface Grants {
  /** Whether the agent may edit in the working directory. `settings` defers to the user's client settings. */
  readonly edits: 'allowed' | 'denied' | 'settings';
  /** The allowed commands: exact ones, or prefixes followed by ` *`. `settings` defers to the user's client settings. */
  readonly commands: 'all' | 'settings' | readonly string[];
  /** Commands that the user has granted in addition. They are literal text, not patterns. */
  readonly exact: readonly string[];
  /** The literal `verifyParts`, unless the agent has no shell. */
  readonly verify: readonly string[];
  readonly web: 'allowed' | 'denied' | 'settings';
  /** Tools that `tools` omits, or that are denied. */
  readonly withheld: readonly OfferedTool[];
  /** The rules of the agent file, for MCP servers and for tools that are denied by name. */
  readonly rules: ToolRules;
}

/**
 * Translates the tools of the agent file for a client with different tools. Without `tools` everything is left to the
 * user's settings, except in a worktree: there edits and `verify` are allowed, and anything else that would need
 * approval is denied.
 */
export function grantsOf(execution: Pick<Execution, 'agent' | 'granted' | 'worktree'>): Grants {
  const { agent, worktree } = execution;
  const { allowed } = agent.tools;
  const denied = deniedRulesOf(agent);
  const verify = verifyPatterns(execution);
  const granted = allowed === undefined ? defaultGrants(worktree, verify) : listedGrants(allowed, verify);
  const edits = allowed === undefined && asksBeforeEdits(agent) ? 'settings' : granted.edits;
  const isWithheld = (tool: OfferedTool): boolean =>
    covers(denied, ...OFFERED[tool]) || (allowed !== undefined && !covers(allowed, ...OFFERED[tool]));
  return {
    // These clients create and change files with the same tool, so denying one of the two denies both.
    edits: covers(denied, 'Edit', 'Write') || editsOf({ allowed, denied }) === 'none' ? 'denied' : edits,
    commands: covers(denied, 'Bash') ? [] : granted.commands,
    exact: grantedCommands(execution),
    verify: hasShell(execution) ? verifyParts(execution) : [],
    web: covers(denied, 'WebFetch') ? 'denied' : granted.web,
    withheld: (Object.keys(OFFERED) as OfferedTool[]).filter(isWithheld),
    rules: { allowed, denied: agent.tools.denied },
  };
}

type Granted = Pick<Grants, 'commands' | 'edits' | 'web'>;

function defaultGrants(worktree: Execution['worktree'], verify: readonly string[]): Granted {
  if (worktree === undefined) return { edits: 'settings', commands: 'settings', web: 'settings' };
  return { edits: 'allowed', commands: verify, web: 'denied' };
}

function listedGrants(allowed: readonly string[], verify: readonly string[]): Granted {
  const shell = allowed.filter((rule) => toolOf(rule) === 'Bash');
  return {
    edits: covers(allowed, ...TEXT_EDIT_TOOLS) ? 'allowed' : 'denied',
    commands: shell.length > 0 ? commandsIn(shell, verify) : [],
    web: covers(allowed, 'WebFetch') ? 'allowed' : 'denied',
  };
}

/** The command patterns that the `Bash` rules allow, and `verify`. `Bash` alone allows every command. */
function commandsIn(rules: readonly string[], verify: readonly string[]): 'all' | readonly string[] {
  const patterns = rules.flatMap(commandsOf).map(canonicalCommand);
  return patterns.includes('*') ? 'all' : [...new Set([...patterns, ...verify])];
}

/** Tools that these clients can allow only for all paths or URLs. Each group is a single tool in these clients. */
const INDIVISIBLE: readonly (readonly string[])[] = [TEXT_EDIT_TOOLS, ['Read'], ['Grep'], ['Glob'], ['WebFetch']];

/** Returns an error message if a client with different tools cannot enforce the rules of the agent file. */
export function unsupportedRuleError({ agent }: Pick<Execution, 'agent'>, title: string): string | undefined {
  const { allowed = [], denied } = agent.tools;
  const isPartial = (rule: string): boolean =>
    INDIVISIBLE.some((tools) => tools.includes(toolOf(rule)) && !covers(allowed, ...tools));
  const hasWildcard = (rule: string): boolean =>
    rule !== '*' && serverOf(rule) === undefined && toolOf(rule).includes('*');
  const unenforceable =
    denied.find((rule) => patternOf(rule) !== undefined || hasWildcard(rule)) ?? allowed.find(isPartial);
  return unenforceable === undefined
    ? invalidModeError(agent)
    : cannotEnforce({ agent }, { title, what: `the rule "${unenforceable}"` });
}

/** Returns an error message if the agent file has a restriction that a program with unknown tools would ignore. */
export function unsupportedRestrictionError({ agent }: Pick<Execution, 'agent'>, title: string): string | undefined {
  const { allowed, denied } = agent.tools;
  const [rule] = denied;
  const isReadOnly = allowed !== undefined && !covers(allowed, ...TEXT_EDIT_TOOLS, 'Bash');
  const what = [
    ...(rule === undefined ? [] : [`"${rule}" in disallowedTools`]),
    ...(ownModeOf(agent) === 'plan' ? ['the permission mode "plan"'] : []),
    ...(isReadOnly ? ['a tool list without Edit, Write or unrestricted Bash'] : []),
  ].at(0);
  return what === undefined ? invalidModeError(agent) : cannotEnforce({ agent }, { title, what });
}

function cannotEnforce(
  { agent }: Pick<Execution, 'agent'>,
  { title, what }: { readonly title: string; readonly what: string },
): string {
  return `${agent.source.path} has ${what}, which ${title} cannot enforce; remove it, or use the claude-code or claude executor`;
}
