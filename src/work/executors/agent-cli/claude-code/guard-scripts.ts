/** Checks that the `PreToolUse` guard of an agent file runs only scripts of the user, which can be protected. */

import { SwarmError } from '#base/errors/errors.ts';
import { isWithin } from '#base/shell/files.ts';
import { clientHooks } from '#definitions/agents/client-keys.ts';
import type { AgentDefinition } from '#definitions/agents/definition.ts';
import type { HookScripts } from '../../../clients/hook-scripts.ts';
import {
  candidatePaths,
  findUserScripts,
  quotedCommand,
  requiredScript,
  type ScriptPlace,
} from '../checkout-scripts.ts';
import { realPathOf, type Settings } from '../settings-files.ts';
import type { HookPlace } from './agent-hooks.ts';
import { denyEdits } from './checkout-settings.ts';

/** A place in the user's checkout. With `hooks`, the scripts of the run's base count too. */
type GuardPlace = ScriptPlace & Partial<Pick<HookPlace, 'hooks'>>;

function guardScripts(agent: AgentDefinition, place: GuardPlace): readonly HookScripts[] {
  return (clientHooks(agent).get('PreToolUse') ?? [])
    .flatMap(({ hooks }) => hooks)
    .filter(({ type }) => type === 'command')
    .map((hook) => place.hooks?.findScripts(hook, place) ?? findUserScripts(hook, place));
}

/**
 * Why the agent's guard cannot be used in any task, and the remedy. Undefined if the agent has no guard, or all its
 * scripts are found.
 */
export function guardProblem(
  agent: AgentDefinition,
  place: GuardPlace,
): Readonly<Record<'hint' | 'message', string>> | undefined {
  const [word] = guardScripts(agent, place).flatMap(
    (scripts) => scripts.unreadable[0] ?? requiredScript(scripts) ?? [],
  );
  if (word === undefined) return undefined;
  return {
    message: `the PreToolUse guard runs ${quotedCommand(word)}, which cannot be read from your checkout, so a task could change or lack it`,
    hint: 'put its code into a script there, and call that as "$CLAUDE_PROJECT_DIR"/PATH; if that changes the agent file, trust it again and restart the workers that have it',
  };
}

/** The `guardProblem` as one sentence with the path of the agent file; none if there is no problem. */
export function guardNotices(agent: AgentDefinition, place: GuardPlace): readonly string[] {
  const problem = guardProblem(agent, place);
  return problem === undefined ? [] : [`${agent.source.path}: ${problem.message}; ${problem.hint}`];
}

/**
 * Checks that all scripts of the agent's guard are in the user's files.
 *
 * @throws SwarmError BAD_INPUT if the agent has a guard with a `guardProblem`.
 */
export function requireGuardScripts(agent: AgentDefinition, place: GuardPlace): void {
  const [notice] = guardNotices(agent, place);
  if (notice !== undefined) throw new SwarmError('BAD_INPUT', notice);
}

/**
 * The settings that deny edits of the filter around the guard, and of its scripts outside a `worktree`, which cannot be
 * substituted. The client's sandbox enforces them too.
 */
export function guardSettings(agent: AgentDefinition, place: HookPlace, worktree: string | undefined): Settings {
  const scripts = guardScripts(agent, place);
  if (scripts.length === 0) return {};
  const outside = scripts
    .flatMap(({ missing, paths }) => [...paths, ...missing.flatMap(({ path }) => candidatePaths(path, place))])
    .filter((path) => !worktree || !isWithin(realPathOf(worktree), path));
  return denyEdits([place.filter, ...outside].flatMap((path) => [path, realPathOf(path)]));
}
