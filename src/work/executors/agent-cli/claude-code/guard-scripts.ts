/** Keeps a task from changing its `PreToolUse` guard: every script of the guard must be a file of the user. */

import { SwarmError } from '#base/errors/errors.ts';
import { clientHooks } from '#definitions/agents/client-keys.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import { quotedCommand, type ScriptPlace, type Scripts, scriptsOf } from '../checkout-scripts.ts';
import { realPathOf, type Settings } from '../settings-files.ts';
import type { HookPlace } from './agent-hooks.ts';
import { rulePath } from './checkout-settings.ts';

function guardScripts(agent: AgentDefinition, place: ScriptPlace): readonly Scripts[] {
  return (clientHooks(agent).get('PreToolUse') ?? [])
    .flatMap(({ hooks }) => hooks)
    .flatMap((hook) => (hook.type === 'command' ? scriptsOf(hook, place) : []));
}

/**
 * Why the agent's guard cannot be used in any task, and the remedy. Undefined if the agent has no guard, or all its
 * scripts are found.
 */
export function guardProblem(
  agent: AgentDefinition,
  place: ScriptPlace,
): Readonly<Record<'hint' | 'message', string>> | undefined {
  const [word] = guardScripts(agent, place).flatMap(({ unresolved }) => unresolved);
  if (word === undefined) return undefined;
  return {
    message: `the PreToolUse guard runs ${quotedCommand(word)}, which cannot be read from your checkout, so a task could change or lack it`,
    hint: 'put its code into a script there, and call that as "$CLAUDE_PROJECT_DIR"/PATH; if that changes the agent file, trust it again and restart the workers that have it',
  };
}

/** The `guardProblem` as one sentence with the path of the agent file; none if there is no problem. */
export function guardNotices(agent: AgentDefinition, place: ScriptPlace): readonly string[] {
  const problem = guardProblem(agent, place);
  return problem === undefined ? [] : [`${agent.source.path}: ${problem.message}; ${problem.hint}`];
}

/**
 * Checks that all scripts of the agent's guard are in the user's files.
 *
 * @throws SwarmError BAD_INPUT if the agent has a guard with a `guardProblem`.
 */
export function requireGuardScripts(agent: AgentDefinition, place: ScriptPlace): void {
  const [notice] = guardNotices(agent, place);
  if (notice !== undefined) throw new SwarmError('BAD_INPUT', notice);
}

/** The settings that deny edits of the guard's scripts and of the filter around them. The client's sandbox enforces them too. */
export function guardSettings(agent: AgentDefinition, place: HookPlace): Settings {
  const scripts = guardScripts(agent, place);
  if (scripts.length === 0) return {};
  const files = [place.filter, ...scripts.flatMap(({ paths }) => paths)].flatMap((path) => [path, realPathOf(path)]);
  return { permissions: { deny: [...new Set(files)].map((path) => `Edit(${rulePath(path)})`) } };
}
