/** Restricts the agent that a task names to the permissions of the worker that runs the task. */

import { present } from '#base/values/present.ts';
import { matchesWildcard } from '#base/values/wildcard.ts';
import { clientHooks } from '#definitions/agents/client-keys.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { canonicalCommand, commandsOf, patternOf, toolOf } from '#definitions/agents/tool-rule.ts';
import { hasShell } from '../permissions/denials.ts';
import {
  asksBeforeEdits,
  covers,
  deniesServer,
  ownModeOf,
  SHELL_ONLY,
  serverOf,
  serverRules,
} from '../permissions/restrictions.ts';
import { requestedSandbox } from './sandbox-trust.ts';

/** The permission modes, from the narrowest to the widest. */
const MODES = ['plan', 'dontAsk', 'default', 'acceptEdits', 'auto', 'bypassPermissions'] as const;

type Workspace = 'shared' | 'worktree';

/**
 * Returns `agent` with its own instructions, hooks and other keys, but only the permissions that it and `worker` both
 * have, and those for the servers that it declares. The `PreToolUse` guards of both apply.
 */
export function narrowed(worker: AgentDefinition, agent: AgentDefinition, workspace: Workspace): AgentDefinition {
  const { maxTurns = worker.extra.maxTurns } = agent.extra;
  const denied = [...new Set([...worker.tools.denied, ...agent.tools.denied])];
  const guards = [worker, agent].flatMap((one) => clientHooks(one).get('PreToolUse') ?? []);
  const { permissionMode: _own, ...extra } = agent.extra;
  const { permissionMode } = (narrowsMode(worker, agent) ? agent : worker).extra;
  return {
    ...agent,
    hooks: {
      ...agent.hooks,
      claudeCode: { ...agent.hooks.claudeCode, ...(guards.length > 0 && { PreToolUse: guards }) },
    },
    narrows: worker,
    model: worker.model,
    tools: { allowed: commonTools(worker, agent, workspace), denied },
    sandbox: sandboxOf(worker, agent),
    extra: { ...extra, ...present({ maxTurns, permissionMode }) },
  };
}

/**
 * Lists the tools and settings that the file of `agent` asks for and `narrowed` withholds, as they are written there.
 * `otherwise` has rules for the commands that the task may run anyway, if it has a shell.
 */
export function withheldFrom(
  worker: AgentDefinition,
  agent: AgentDefinition,
  workspace: Workspace,
  otherwise: readonly string[] = [],
): readonly string[] {
  const { tools: kept } = narrowed(worker, agent, workspace);
  const commands = hasShell({ agent: { ...agent, tools: kept } }) ? singleRules(otherwise.filter(isShellRule)) : [];
  const allowed = [...(kept.allowed ?? []), ...commands];
  const asked = singleRules(agent.tools.allowed ?? []);
  const servers = serverRules(agent).filter((rule) => deniesServer(worker.tools.denied, serverOf(rule) ?? ''));
  const tools = [...new Set([...asked.filter((rule) => !allowed.some((wider) => includes(wider, rule))), ...servers])];
  const mode = ownModeOf(agent);
  const isModeKept = mode === undefined || mode === ownModeOf(worker) || narrowsMode(worker, agent);
  const isSandboxKept = agent.sandbox !== 'off' || (requestedSandbox(worker) ?? 'off') === 'off';
  return [...tools, ...(isModeKept ? [] : [`permissionMode: ${mode}`]), ...(isSandboxKept ? [] : ['sandbox: off'])];
}

function commonTools(
  worker: AgentDefinition,
  agent: AgentDefinition,
  workspace: Workspace,
): readonly string[] | undefined {
  if (agent.tools.allowed === undefined) return worker.tools.allowed;
  const own = singleRules(agent.tools.allowed);
  const limit = singleRules(worker.tools.allowed ?? unaskedTools(worker, workspace));
  const within = (rules: readonly string[]) => (rule: string) => rules.some((wider) => includes(wider, rule));
  const common = [...new Set([...own.filter(within([...limit, ...serverRules(agent)])), ...limit.filter(within(own))])];
  const losesShell = hasShell({ agent }) && hasShell({ agent: worker }) && !common.some(isShellRule);
  return losesShell ? [...common, SHELL_ONLY] : common;
}

/**
 * The tools that a worker without a tool list uses without approval. It can pass on only these, because a listed tool
 * needs no approval.
 */
function unaskedTools(worker: AgentDefinition, workspace: Workspace): readonly string[] {
  const edits = workspace === 'worktree' ? !asksBeforeEdits(worker) : rankOf(worker) >= MODES.indexOf('acceptEdits');
  return ['Read', 'Grep', 'Glob', 'Skill', ...(edits ? ['Edit', 'Write'] : [])];
}

function isShellRule(rule: string): boolean {
  return toolOf(rule) === 'Bash';
}

/** Splits shell rules into one rule per command: `Bash(git:*, npm test)` becomes `Bash(git *)` and `Bash(npm test)`. */
function singleRules(rules: readonly string[]): readonly string[] {
  return rules.flatMap((rule) =>
    isShellRule(rule) && patternOf(rule) !== undefined
      ? commandsOf(rule).map((command) => `Bash(${canonicalCommand(command)})`)
      : rule,
  );
}

/** Whether `wider` allows all that `rule` does. False if that is not certain, as for two different paths. */
function includes(wider: string, rule: string): boolean {
  if (wider === rule || covers([wider], toolOf(rule))) return true;
  if (serverOf(wider) !== undefined) return rule.startsWith(`${wider.replace(/__\*$/, '')}__`);
  const [pattern, command] = [patternOf(wider), patternOf(rule)];
  if (!isShellRule(wider) || !isShellRule(rule) || pattern === undefined || command === undefined) return false;
  // In a rule for commands, `?` is not a wildcard.
  return pattern === `${command} *` || (!pattern.includes('?') && matchesWildcard(pattern, command));
}

/**
 * The `sandbox` value of the narrowed agent. `off` keeps the agent to its list of commands, but does not lower the
 * task's sandbox mode, for which the worker's request counts too.
 */
function sandboxOf(worker: AgentDefinition, agent: AgentDefinition): NonNullable<AgentDefinition['sandbox']> {
  const own = requestedSandbox(agent) ?? 'off';
  if (own !== 'off') return own;
  return covers(agent.tools.allowed ?? ['Bash'], 'Bash') ? (requestedSandbox(worker) ?? 'off') : 'off';
}

/**
 * The position of the agent's permission mode in `MODES`. An unknown mode has the lowest rank, so that it is kept and
 * the executor rejects it.
 */
function rankOf(agent: AgentDefinition): number {
  const mode = agent.extra.permissionMode == null ? 'default' : ownModeOf(agent);
  return mode === undefined ? -1 : MODES.indexOf(mode);
}

function narrowsMode(worker: AgentDefinition, agent: AgentDefinition): boolean {
  return agent.extra.permissionMode != null && rankOf(agent) <= rankOf(worker);
}
