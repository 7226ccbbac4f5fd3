import { join } from 'node:path';
import { stringify } from 'smol-toml';
import { SwarmError } from '#base/errors/errors.ts';
import { compoundCause, QUOTED } from '../../permissions/exact-command.ts';
import type { Grants, OfferedTool } from '../../permissions/grants.ts';
import { allowsServer, serverOf } from '../../permissions/restrictions.ts';
import type { ClientCommand } from '../client.ts';
import { type GeminiSettings, MAX_PRIORITY, type PolicyRule } from './settings.ts';

const APPROVAL = { allowed: ['--approval-mode=auto_edit'], denied: ['--approval-mode=default'], settings: [] } as const;

const SHELL = 'run_shell_command';

/** The rule that allows every command. Without a pattern, the client would still ask before commands such as `rm -rf`. */
const ANY_COMMAND: PolicyRule = {
  toolName: SHELL,
  commandRegex: '.',
  allowRedirection: true,
  allowCommandSubstitution: true,
  decision: 'allow',
  priority: 0,
};

const TOOLS: Readonly<Record<OfferedTool, readonly string[]>> = {
  read: ['read_file', 'read_many_files'],
  grep: ['grep_search'],
  glob: ['glob', 'list_directory'],
  search: ['google_web_search'],
  subagents: ['invoke_agent'],
  skills: ['activate_skill'],
};

/**
 * The flags and policy files that allow only what both the agent file and the user's settings allow. The files must be
 * written to `directory`. `isUnasked` allows every command that no rule denies.
 *
 * All `--policy` paths share the user's tier, where the highest priority wins, and the earlier path wins a tie. So deny
 * rules come first with the highest priority, the user's policies next, and allow rules last with the lowest.
 *
 * @throws SwarmError BAD_INPUT for a path that contains a comma, which `--policy` cannot express.
 */
export function geminiPermissions(
  requested: Grants,
  settings: GeminiSettings,
  directory: string,
  isUnasked = false,
): Required<Pick<ClientCommand, 'args' | 'files' | 'notices'>> {
  const { isPlanning, policyPaths, restrictions } = settings;
  const exact = isPlanning ? [] : requested.exact.filter((command) => whyNotInGemini(command) === undefined);
  const grants: Grants = {
    ...requested,
    exact,
    ...(isUnasked && { commands: [], exact: [], verify: [] }),
    ...(isPlanning && { edits: 'denied', commands: [], verify: [] }),
  };
  const denied = denyRules(grants, settings, isUnasked && !isPlanning);
  const allowed = isPlanning ? [] : [...allowRules(grants), ...(isUnasked ? [ANY_COMMAND] : [])];
  // The client rejects a whole file for one invalid rule, so each rule from another source gets a separate file.
  const first = policyFiles('deny', [denied, ...restrictions.map((rule) => [rule])]);
  // These come first, because a matching prefix rule would ask about a redirection.
  const literal = [...grants.exact.map(exactRule), ...grants.verify.map(verifyRule)];
  const last = policyFiles('allow', [...literal.map((rule) => [rule]), allowed]);
  const files = { ...first, ...last };
  const pathsOf = (some: typeof files): readonly string[] => Object.keys(some).map((name) => join(directory, name));
  const paths = Object.keys(files).length === 0 ? [] : [...pathsOf(first), ...policyPaths, ...pathsOf(last)];
  return {
    args: [...(isPlanning ? ['--approval-mode=plan'] : APPROVAL[grants.edits]), ...paths.map(policyFlag)],
    files,
    notices:
      isPlanning && requested.edits === 'allowed'
        ? ['approval mode "plan" in your Gemini CLI settings does not allow edits']
        : [],
  };
}

/** The contents of one policy file for each group that has rules, by file name. */
function policyFiles(stem: string, groups: readonly (readonly PolicyRule[])[]): Readonly<Record<string, string>> {
  const texts = groups.filter((rules) => rules.length > 0).map((rule) => stringify({ rule }));
  return Object.fromEntries(texts.map((text, at) => [`${stem}-${at}.toml`, text]));
}

function policyFlag(path: string): string {
  if (!path.includes(',')) return `--policy=${path}`;
  throw new SwarmError('BAD_INPUT', `cannot pass policy path ${path} to Gemini CLI: it contains a comma; rename it`);
}

function denyRules(grants: Grants, settings: GeminiSettings, isUnasked: boolean): readonly PolicyRule[] {
  const { commands, edits, exact, verify, web, withheld } = grants;
  const tools = [
    ...(edits === 'denied' ? ['write_file', 'replace'] : []),
    ...(commands.length + exact.length + verify.length === 0 && !isUnasked ? [SHELL] : []),
    ...(web === 'denied' ? ['web_fetch'] : []),
    ...withheld.flatMap((tool) => TOOLS[tool]),
  ];
  // In non-interactive mode the client approves its own plan, and then allows every tool.
  const planning = tools.length > 0 || typeof commands !== 'string' ? ['enter_plan_mode', 'exit_plan_mode'] : [];
  const rules = [
    ...[...tools, ...planning].map((toolName) => ({ toolName })),
    ...deniedServers(grants, settings).map((mcpName) => ({ toolName: '*', mcpName })),
  ];
  return rules.map((rule) => ({ ...rule, decision: 'deny', priority: MAX_PRIORITY }));
}

function deniedServers({ rules }: Grants, { servers }: GeminiSettings): readonly string[] {
  const listsNone = rules.allowed?.every((rule) => serverOf(rule) === undefined) ?? false;
  if (listsNone || rules.denied.some((rule) => rule === '*' || serverOf(rule) === '*')) return ['*'];
  return servers.filter((server) => !allowsServer(rules, server));
}

function allowRules({ commands, web }: Grants): readonly PolicyRule[] {
  const rules = [
    ...(commands === 'all' ? [{ toolName: SHELL }] : []),
    ...(typeof commands === 'string' ? [] : commandRules(commands)),
    ...(web === 'allowed' ? [{ toolName: 'web_fetch' }] : []),
  ];
  return rules.map((rule) => ({ ...rule, decision: 'allow', priority: 0 }));
}

function exactRule(command: string): PolicyRule {
  return { toolName: SHELL, commandRegex: geminiRegexOf(command), decision: 'allow', priority: 0 };
}

/** The rule for a part of `verify`, which may have any shell syntax. */
function verifyRule(part: string): PolicyRule {
  return { ...exactRule(part), allowRedirection: true, ...(/[(`]/.test(part) && { allowCommandSubstitution: true }) };
}

/** The policy rules that match `commands`, without a decision. */
function commandRules(commands: readonly string[]): readonly PolicyRule[] {
  return commands
    .filter((command) => !commands.includes(`${command} *`))
    .map((command) =>
      command.endsWith(' *')
        ? { toolName: SHELL, commandPrefix: command.slice(0, -' *'.length) }
        : { toolName: SHELL, commandRegex: geminiRegexOf(command) },
    );
}

/** Maximum length of the regular expression for a command. Gemini CLI does not accept much longer ones. */
const MAX_GEMINI_REGEX_CHARS = 1_900;

/** The `commandRegex` that matches only `command`. It is applied to JSON text, so the closing quote marks the end. */
function geminiRegexOf(command: string): string {
  // The client rejects an expression in which a quantifier seems to follow a group, even if both are escaped.
  return JSON.stringify(command)
    .slice(1)
    .replaceAll(/[.*+?^${}()|[\]\\]/g, (character) => `\\x${character.charCodeAt(0).toString(16)}`);
}

/** Why no policy rule of Gemini CLI allows exactly `command`; undefined if one does. */
export function whyNotInGemini(command: string): string | undefined {
  const compound = compoundCause(command, 'Gemini CLI');
  if (compound !== undefined) return compound;
  if (/[<>]/.test(command.replaceAll(QUOTED, 'q')) || /^\s*(?:\S*\/)?(?:(?:ba|z|da)?sh\s+-\w*c|eval)\s/.test(command)) {
    return 'Gemini CLI allows a redirection or a nested shell only together with the command inside it; ask the agent to run that command by itself';
  }
  if (geminiRegexOf(command).length > MAX_GEMINI_REGEX_CHARS) return 'it is too long for a policy rule of Gemini CLI';
  return undefined;
}
