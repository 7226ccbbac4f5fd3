/**
 * Gives a worktree the hooks that Codex runs in the user's checkout. The client reads them from there, but would run the
 * worktree's scripts. Such a hook is turned off for the call, and replaced by a copy that names the checkout's script.
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { ifCode } from '#base/errors/errors.ts';
import { isWithin, mkdir } from '#base/shell/files.ts';
import { isLauncher } from '../../../clients/command-operand.ts';
import { settingsError } from '../../results/causes.ts';
import { quotedCommand, type ScriptPlace, scriptsOf, scriptWithCheckoutScripts } from '../checkout-scripts.ts';
import type { ClientCall, Environment } from '../client.ts';
import { findInPath } from '../find-client.ts';
import { directoriesUpTo } from '../settings-files.ts';
import { type CodexHook, listCodexHooks } from './hook-list.ts';
import { inlineToml } from './inline-toml.ts';

/**
 * The values for `--config` with which the hooks that the user has trusted run in the call's worktree.
 *
 * @throws SwarmError BAD_INPUT if one of them would not run or the task could change a guard, or as `listCodexHooks`.
 */
export async function hookOverrides(
  { environment, execution: { cwd, worktree }, query }: Pick<ClientCall, 'environment' | 'execution' | 'query'>,
  place: ScriptPlace,
): Promise<readonly string[]> {
  const expected = (await listCodexHooks(query, place.directories.find(existsSync) ?? place.cwd)).filter(isActive);
  if (expected.length === 0) return [];
  // The client looks for the checkout's hooks only where the worktree has this directory, too.
  for (const [at, directory] of directoriesUpTo(cwd, worktree?.root).entries()) {
    if (existsSync(join(place.directories[at] ?? directory, '.codex')))
      await mkdir(join(directory, '.codex')).catch(ifCode('EEXIST'));
  }
  const copies = expected.flatMap((hook) => copyOf(hook, place, environment) ?? []);
  const overrides = ['features.hooks=true', ...declarationsOf(copies)];
  const found = await listCodexHooks(query, cwd, overrides);
  const declared = found.filter(({ source }) => source === 'sessionFlags');
  const running = [...found.filter(isActive), ...declared];
  const missing = [...expected, ...copies].find(
    (hook) => !running.some(({ command, eventName }) => command === hook.command && eventName === hook.eventName),
  );
  if (missing !== undefined) {
    throw settingsError({
      problem: `Codex would not run the ${eventOf(missing)} hook of ${missing.sourcePath} in the task's worktree`,
      remedy: `make ${join(cwd, '.codex/config.toml')} enable what that of your checkout enables`,
    });
  }
  const state = Object.fromEntries([
    ...copies.map(({ key }) => [key, { enabled: false }]),
    ...declared.map(({ currentHash, key }) => [key, { enabled: true, trusted_hash: currentHash }]),
  ]);
  return [...overrides, `hooks.state=${inlineToml(state)}`];
}

function isActive({ enabled, trustStatus }: CodexHook): boolean {
  return enabled && (trustStatus === 'trusted' || trustStatus === 'managed');
}

/** The name of the hook's event in settings files. */
function eventOf({ eventName }: CodexHook): string {
  return eventName.charAt(0).toUpperCase() + eventName.slice(1);
}

/** Matches the programs that take their commands from the files of a project. */
const TASK_RUNNER = /^(g?make|just|task|mise|rake|p?npm|yarn|cargo|go|gradle|mvn|tox|nox|pytest|pre-commit|lefthook)$/;

/**
 * Whether a hook of the user's global settings only calls a program in `PATH`, without a path or a subcommand `run` or
 * `exec`. Such a hook serves all projects, so it counts like one that calls its program by an absolute path.
 */
function isInstalledTool({ command, source }: CodexHook, environment: Environment): boolean {
  const words = command?.split(' ') ?? [];
  const isPlain = (word: string): boolean =>
    /^[\w=-]+$/.test(word) && word !== 'run' && !isLauncher(word) && !TASK_RUNNER.test(word);
  return source === 'user' && words.every(isPlain) && findInPath(words[0] ?? '', environment) !== undefined;
}

/** The hook with the scripts of the checkout. Undefined if it has none, or belongs to a plugin or an administrator. */
function copyOf(hook: CodexHook, place: ScriptPlace, environment: Environment): CodexHook | undefined {
  if (!hook.command || isInstalledTool(hook, environment)) return undefined;
  const isReplaceable = hook.source === 'user' || hook.source === 'project';
  const { paths, unresolved } = scriptsOf({ command: hook.command }, place);
  const isRelative = (path: string) =>
    place.directories.some((one) => isWithin(one, path)) && !hook.command?.includes(path);
  const word = isReplaceable ? unresolved[0] : paths.find(isRelative);
  if (word !== undefined && eventOf(hook) === 'PreToolUse' && !hook.async) {
    throw settingsError({
      problem: `the PreToolUse guard of ${hook.sourcePath} runs ${quotedCommand(word)}, which a task could change or lack`,
      remedy: 'make it call an existing script or program by its absolute path, trust it again with /hooks in Codex',
    });
  }
  const command = scriptWithCheckoutScripts(hook.command, place);
  return isReplaceable && command !== hook.command ? { ...hook, command } : undefined;
}

/** The values for `--config` that declare `hooks`. The client adds them to those of its files. */
function declarationsOf(hooks: readonly CodexHook[]): readonly string[] {
  const groupOf = ({ additionalContextLimit, async, command, matcher, timeoutSec: timeout }: CodexHook) => ({
    matcher,
    hooks: [{ type: 'command', additionalContextLimit, async, command, timeout }],
  });
  return [...new Set(hooks.map(eventOf))].map(
    (event) => `hooks.${event}=${inlineToml(hooks.filter((hook) => eventOf(hook) === event).map(groupOf))}`,
  );
}
