/** Decides which settings of the user's checkout a task gets. The client never loads those of a worktree. */

import * as z from 'zod';
import { present } from '#base/values/present.ts';
import type { ToolRules } from '#definitions/agents/fields.ts';
import { allowsServer } from '../../permissions/restrictions.ts';
import { findUserScripts, quotedCommand, requiredScript, withCheckoutScripts } from '../checkout-scripts.ts';
import { mergeSettings, type Settings, strings, table } from '../settings-files.ts';
import type { TaskHooks } from '../task-hooks.ts';
import { activeHooks, BLOCKING_EVENT, type GeminiHook, withProtectedHooks } from './hooks.ts';
import type { GeminiSettings, SettingsFile } from './settings.ts';

/** The keys of a project that could give an agent more than its `tools` and its worktree. Their deny rules are kept. */
export const WIDENING_KEYS: readonly string[] = [
  'policyPaths',
  'adminPolicyPaths',
  'tools.allowed',
  'tools.discoveryCommand',
  'mcp.serverCommand',
  'context.includeDirectories',
];

/** The keys of a project whose restrictions become flags and policy rules. */
const CONVERTED_KEYS = ['general.defaultApprovalMode', 'mcp', 'tools.core'];

/** The restrictions of a project that no flag or policy rule can express. Each is a list, or a switch that is on. */
const RESTRICTING_KEYS = [
  'context.fileFiltering.customIgnoreFilePaths',
  'security.environmentVariableRedaction.blocked',
  'security.environmentVariableRedaction.enabled',
  'security.toolSandboxing',
  'skills.disabled',
];

/** The allow lists that a project replaces instead of extending them, so that it can narrow those of the user. */
const REPLACED_KEYS = [
  'security.allowedExtensions',
  'security.environmentVariableRedaction.allowed',
  'tools.sandboxAllowedPaths',
];

/** The value of a dotted `key`. */
export function settingAt(settings: Settings, key: string): unknown {
  return key.split('.').reduce<unknown>((value, name) => table.parse(value)[name], settings);
}

/** `settings` with `value` for a dotted `key`, or without that key if `value` is undefined. */
function withSetting(settings: Settings, key: string, value?: unknown): Settings {
  if (settingAt(settings, key) === value) return settings;
  const [name = '', ...rest] = key.split('.');
  const inner = rest.length === 0 ? value : withSetting(table.parse(settings[name]), rest.join('.'), value);
  return present({ ...settings, [name]: inner });
}

/** The keys that a settings file turns on, or sets to a string or list that is not empty. */
export function keysInUse({ content }: SettingsFile, keys: readonly string[]): readonly string[] {
  return keys.filter((key) => [settingAt(content, key)].flat().some(Boolean));
}

/**
 * `settings` with the hooks and restrictions that the project's files have lost by a switch of branches. The client runs
 * a hook only once, even if a file has it twice.
 *
 * @throws SwarmError as `TaskHooks.readLostSettings`.
 */
export async function withLostGuards(settings: GeminiSettings, hooks: TaskHooks): Promise<GeminiSettings> {
  const checkout = settings.checkout.map(async (file) => {
    const lost = { ...file, content: await hooks.readLostSettings(file.path) };
    const guards = keysInUse(lost, ['hooks', ...RESTRICTING_KEYS]);
    const kept = guards.reduce((all, key) => withSetting(all, key, settingAt(lost.content, key)), {});
    const content = guards.includes('hooks')
      ? withSetting(file.content, 'hooksConfig', lost.content.hooksConfig)
      : file.content;
    return { ...file, content: mergeSettings(content, kept) };
  });
  return { ...settings, checkout: await Promise.all(checkout) };
}

/** The hooks of `file` that the client alone would run in the trusted checkout. */
export function activeHooksOfFile(
  { content }: SettingsFile,
  { checkout, user }: GeminiSettings,
): readonly GeminiHook[] {
  const config = [user, ...checkout].map((file) => table.parse(file.content.hooksConfig)).reduce(mergeSettings);
  return activeHooks(content, config);
}

/** Why a task would lack a guard of the user's checkout, with the remedy; undefined if all guards apply. */
export function checkoutGuardProblem(
  settings: GeminiSettings,
  hooks?: TaskHooks,
): Record<'problem' | 'remedy', string> | undefined {
  for (const file of settings.checkout) {
    const guards = activeHooksOfFile(file, settings).filter(({ event }) => BLOCKING_EVENT.test(event));
    const [hook] = guards.map(({ event, name }) => `the ${event} hook ${quotedCommand(name)}`);
    if (hook !== undefined && !file.isTrusted) {
      return {
        problem: `${hook} in ${file.path} cannot run, because you have not trusted that folder in Gemini CLI`,
        remedy: `run "gemini" in ${file.place.cwd} to trust it, or remove the hook`,
      };
    }
    const guard = hook ?? keysInUse(file, RESTRICTING_KEYS)[0];
    if (guard !== undefined && settings.restartsInSandbox) {
      return {
        problem: `${guard} in ${file.path} cannot be passed into the sandbox of Gemini CLI`,
        remedy: 'turn off GEMINI_SANDBOX and tools.sandbox',
      };
    }
    for (const { command, event } of guards.filter((one) => one.event.startsWith('Before'))) {
      const script = requiredScript(
        hooks?.findScripts({ command }, file.place) ?? findUserScripts({ command }, file.place),
      );
      if (script === undefined) continue;
      return {
        problem: `a ${event} hook in ${file.path} cannot run, because your checkout lacks ${quotedCommand(script)}`,
        remedy: 'add that script, or remove the hook',
      };
    }
  }
  return undefined;
}

/** The user's settings, with those of the checkout that an agent with these `tools` gets. */
export function taskSettings(
  { blockedServers, checkout, user }: GeminiSettings,
  tools: ToolRules,
  hooks: TaskHooks,
): Settings {
  const project = checkout.map((file) => withProtectedHooks(passedSettings(file), file.place, hooks));
  const all = project.reduce(overlaid, withProtectedHooks(user.content, user.place, hooks));
  const servers = checkout
    .filter(({ isTrusted }) => isTrusted)
    .flatMap(serversIn)
    .filter(([name]) => allowsServer(tools, name) && !blockedServers.includes(name));
  // A server replaces one of the same name as a whole.
  const mcpServers = { ...table.parse(all.mcpServers), ...Object.fromEntries(servers) };
  return servers.length === 0 ? all : { ...all, mcpServers };
}

/** Merges the settings of a project over `lower`. */
function overlaid(lower: Settings, project: Settings): Settings {
  const replaced = REPLACED_KEYS.filter((key) => settingAt(project, key) !== undefined);
  const kept = replaced.reduce((rest, key) => withSetting(rest, key), lower);
  return mergeSettings(kept, project);
}

/** The part of a project's file that a task gets, apart from its servers. Without trust, that is only its restrictions. */
function passedSettings(file: SettingsFile): Settings {
  const { content, isTrusted } = file;
  if (!isTrusted) {
    return keysInUse(file, RESTRICTING_KEYS).reduce((kept, key) => withSetting(kept, key, settingAt(content, key)), {});
  }
  const withheld = [...WIDENING_KEYS, ...CONVERTED_KEYS, 'mcpServers'];
  return withheld.reduce((kept, key) => withSetting(kept, key), content);
}

/** A server that runs in the project's directory. With `cwd`, its paths are relative to another one. */
const localServer = z.looseObject({ command: z.string(), args: strings, cwd: z.undefined().optional() });

/** The MCP servers of a file with their names. They run their scripts from the user's checkout. */
function serversIn({ content, place }: SettingsFile): readonly (readonly [string, unknown])[] {
  return Object.entries(table.parse(content.mcpServers)).map(([name, server]) => {
    const { data } = localServer.safeParse(server);
    return [name, data === undefined ? server : withCheckoutScripts(data, place)];
  });
}
