import { dirname, join } from 'node:path';
import * as z from 'zod';
import { managedFolder } from '#definitions/agents/places.ts';
import type { Environment } from '../client.ts';
import { filesIn, homeOf, projectDirectories, readSettingsFile, strings, table } from '../settings-files.ts';
import { directoryOf } from './descriptor.ts';

/** The parts of Claude Code's settings that our flags could override. */
export interface ClaudeSettings {
  readonly defaultMode: string | undefined;
  /** Rules for tools that need no permission. */
  readonly allow: readonly string[];
}

/** Whether the default mode denies what `default` would prompt for. */
export function isRestrictive({ defaultMode }: { readonly defaultMode?: string | undefined }): boolean {
  return defaultMode === 'plan' || defaultMode === 'dontAsk';
}

const fileSchema = z.object({
  permissions: z.object({ defaultMode: z.string().optional().catch(undefined), allow: strings }),
});

export interface SettingsLayer {
  readonly path: string;
  readonly source: 'managed' | 'project' | 'user';
  readonly content: Readonly<Record<string, unknown>>;
}

/**
 * Reads the settings files of the administrator, the project and the user, the highest precedence first.
 * Source: https://code.claude.com/docs/en/settings
 *
 * @throws SwarmError BAD_INPUT when a file exists and cannot be read.
 */
export async function readSettingsLayers(cwd: string, environment: Environment): Promise<readonly SettingsLayer[]> {
  const managed = managedFolder(environment.CLAUDE_CODE_MANAGED_SETTINGS_PATH);
  const projects = await projectDirectories(cwd);
  const read = (source: SettingsLayer['source'], paths: readonly string[]) =>
    paths.map(async (path) => ({ path, source, content: await readSettingsFile(path) }));
  const dropIns = (await filesIn(join(managed, 'managed-settings.d'), '.json')).toReversed();
  return Promise.all([
    ...read('managed', [...dropIns, join(managed, 'managed-settings.json')]),
    ...['settings.local.json', 'settings.json'].flatMap((name) =>
      read(
        'project',
        projects.map((one) => join(one, '.claude', name)),
      ),
    ),
    ...read('user', [join(directoryOf(environment, homeOf(environment)), 'settings.json')]),
  ]);
}

/** Whether a file of the administrator makes the client ignore all other permission rules. */
export function allowsOnlyManagedRules({ content, source }: SettingsLayer): boolean {
  return source === 'managed' && Boolean(content.allowManagedPermissionRulesOnly);
}

/** Names the variable or file that turns off the hooks of a session; undefined if they run. */
export function whyNoHooks(environment: Environment, layers: readonly SettingsLayer[]): string | undefined {
  return hooklessMode(environment, layers) ?? layers.find(disablesHooks)?.path;
}

function disablesHooks({ content, source }: SettingsLayer): boolean {
  const { allowManagedHooksOnly, disableAllHooks, strictPluginOnlyCustomization: pluginsOnly } = content;
  const isLocked =
    allowManagedHooksOnly === true || pluginsOnly === true || strings.parse(pluginsOnly).includes('hooks');
  return disableAllHooks === true || (source === 'managed' && isLocked);
}

/** Names the variable that puts the client into a mode without hooks, and the file that sets it; undefined if none does. */
export function hooklessMode(environment: Environment, layers: readonly SettingsLayer[]): string | undefined {
  const setIn = (variables: Readonly<Record<string, unknown>>, where = ''): readonly string[] =>
    ['CLAUDE_CODE_SAFE_MODE', 'CLAUDE_CODE_SIMPLE']
      .filter((name) => !/^(0|false|no|off|)$/i.test(String(variables[name] ?? '')))
      .map((name) => name + where);
  const ofFiles = layers.flatMap(({ content, path }) => setIn(table.parse(content.env), ` in ${path}`));
  return setIn(environment)[0] ?? ofFiles[0];
}

/**
 * Reads the default permission mode and the allow rules from all settings files.
 *
 * @throws SwarmError BAD_INPUT when a file exists and cannot be read.
 */
export async function readClaudeSettings(cwd: string, environment: Environment): Promise<ClaudeSettings> {
  const layers = (await readSettingsLayers(cwd, environment)).map(({ content, path }) => ({
    path,
    ...(fileSchema.safeParse(content).data?.permissions ?? { defaultMode: undefined, allow: [] }),
  }));
  // The client may not load the settings of other project directories, so those can add a restriction but not lift one.
  const others = (await projectDirectories(cwd)).slice(1).map((directory) => join(directory, '.claude'));
  const modes = layers.filter((layer) => isRestrictive(layer) || !others.includes(dirname(layer.path)));
  return {
    defaultMode: modes.find(({ defaultMode }) => defaultMode !== undefined)?.defaultMode,
    allow: [...new Set(layers.flatMap(({ allow }) => allow))],
  };
}
