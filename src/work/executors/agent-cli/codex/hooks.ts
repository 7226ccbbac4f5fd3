/**
 * Gives a worktree the hooks that Codex runs in the user's checkout. The client reads them from there. One with a script of
 * the project is turned off for the call, and replaced by a protected copy.
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { ifCode } from '#base/errors/errors.ts';
import { mkdir } from '#base/shell/files.ts';
import { findRelativeScript } from '../../../clients/hook-scripts.ts';
import { settingsError } from '../../results/causes.ts';
import { quotedCommand, requiredScript, type ScriptPlace } from '../checkout-scripts.ts';
import type { ClientCall } from '../client.ts';
import { directoriesUpTo, table } from '../settings-files.ts';
import type { TaskHooks } from '../task-hooks.ts';
import { type CodexHook, listCodexHooks } from './hook-list.ts';
import { inlineToml } from './inline-toml.ts';
import { type CodexSettings, listHookFiles } from './settings.ts';

interface HookSources {
  readonly hooks: TaskHooks;
  readonly place: ScriptPlace;
  readonly settings: CodexSettings;
}

/**
 * The values for `--config` with which the hooks that the user has trusted run in the call's worktree.
 *
 * @throws SwarmError BAD_INPUT if one of them would not run or a guard cannot be protected, or as `listCodexHooks`.
 */
export async function hookOverrides(
  { execution: { cwd, worktree }, query }: Pick<ClientCall, 'execution' | 'query'>,
  sources: HookSources,
): Promise<readonly string[]> {
  const { place } = sources;
  const list = (values?: readonly string[]) =>
    listCodexHooks(query, place.directories.find(existsSync) ?? place.cwd, values);
  const present = (await list()).filter(isActive);
  const lost = (await findLostHooks(list, sources)).filter(
    (hook) => !present.some((one) => one.currentHash === hook.currentHash),
  );
  if (present.length + lost.length === 0) return [];
  // The client looks for the checkout's hooks only where the worktree has this directory, too.
  for (const [at, directory] of directoriesUpTo(cwd, worktree?.root).entries()) {
    if (existsSync(join(place.directories[at] ?? directory, '.codex')))
      await mkdir(join(directory, '.codex')).catch(ifCode('EEXIST'));
  }
  const replaced = present.flatMap((hook) => protectedCopy(hook, sources) ?? []);
  const copies = [...replaced, ...lost.map((hook) => protectedCopy(hook, sources) ?? hook)];
  const overrides = ['features.hooks=true', ...declarationsOf(copies)];
  const found = await listCodexHooks(query, cwd, overrides);
  const declared = found.filter(({ source }) => source === 'sessionFlags');
  const running = [...found.filter(isActive), ...declared];
  const missing = [...present, ...copies].find(
    (hook) => !running.some(({ command, eventName }) => command === hook.command && eventName === hook.eventName),
  );
  if (missing !== undefined) {
    throw settingsError({
      problem: `Codex would not run the ${eventOf(missing)} hook of ${missing.sourcePath} in the task's worktree`,
      remedy: `make ${join(cwd, '.codex/config.toml')} enable what that of your checkout enables`,
    });
  }
  const state = Object.fromEntries([
    ...replaced.map(({ key }) => [key, { enabled: false }]),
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

/** The hooks of the run's base that the user has reviewed, and whose files a switch of branches has removed or changed. */
async function findLostHooks(
  list: (overrides: readonly string[]) => Promise<readonly CodexHook[]>,
  { hooks, place, settings }: HookSources,
): Promise<readonly CodexHook[]> {
  const lost: CodexHook[] = [];
  for (const sourcePath of settings.trust === 'trusted' ? listHookFiles(place.directories) : []) {
    const events = Object.entries(table.parse((await hooks.readLostSettings(sourcePath)).hooks));
    if (events.length === 0) continue;
    const trusted = settings.reviewedHooks.flatMap(({ hash, key }) => (key.startsWith(`${sourcePath}:`) ? hash : []));
    // Only the client can compute the hash that the user has trusted.
    const found = await list(events.map(([event, groups]) => `hooks.${event}=${inlineToml(groups)}`));
    const reviewed = found.filter(
      ({ currentHash, source }) => source === 'sessionFlags' && trusted.includes(currentHash),
    );
    lost.push(...reviewed.map((hook) => ({ ...hook, source: 'project', sourcePath })));
  }
  return lost;
}

/** The protected copy of a hook. Undefined if it has no script of the project, or belongs to a plugin or an administrator. */
function protectedCopy(hook: CodexHook, { hooks, place }: HookSources): CodexHook | undefined {
  if (!hook.command) return undefined;
  const isReplaceable = hook.source === 'user' || hook.source === 'project';
  const { command } = hooks.protect({ command: hook.command }, place);
  const scripts = hooks.findScripts({ command: hook.command }, place);
  const isGuard = eventOf(hook) === 'PreToolUse' && !hook.async;
  const missing = requiredScript(scripts);
  if (isGuard && isReplaceable && missing !== undefined) {
    throw settingsError({
      problem: `the PreToolUse guard of ${hook.sourcePath} cannot run, because your checkout lacks ${quotedCommand(missing)}`,
      remedy: 'add that script, or remove the hook',
    });
  }
  if (command === hook.command) return undefined;
  const script = findRelativeScript({ command: hook.command });
  if (isGuard && !isReplaceable && script !== undefined && scripts.paths.length > 0) {
    throw settingsError({
      problem: `the PreToolUse guard of ${hook.sourcePath} runs ${quotedCommand(script)}, which a task could change`,
      remedy: 'make it call that script by its absolute path',
    });
  }
  return isReplaceable ? { ...hook, command } : undefined;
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
