/** Finds the plugins that are enabled in Claude Code, and their parts. Source: https://code.claude.com/docs/en/plugins/loading */

import { basename, delimiter, dirname, isAbsolute, join, resolve } from 'node:path';
import * as z from 'zod';
import { ifBadInput } from '#base/errors/errors.ts';
import { isWithin } from '#base/shell/files.ts';
import type { AgentPlace } from '#definitions/agents/places.ts';
import { isFile } from '../../../sandbox/paths.ts';
import type { Environment } from '../client.ts';
import { filesIn, homeOf, readSettingsFile, realPathOf, strings, table } from '../settings-files.ts';
import { directoryOf } from './descriptor.ts';
import { readSettingsLayers, type SettingsLayer } from './settings.ts';

/** The plugin of this package. Its agents are the packaged ones. */
export const OWN_PLUGIN = 'raft-manager';

const text = z.string().optional().catch(undefined);
/** One path or inline definition, or a list of them. */
const parts = z
  .unknown()
  .transform((value) => [value].flat())
  .optional();

/** The fields of a manifest or of an entry in a marketplace that name the parts of a plugin. */
const manifestSchema = z.object({
  name: text,
  /** The path of the plugin, if the marketplace contains it. */
  source: text,
  agents: parts,
  commands: parts,
  skills: parts,
  hooks: parts,
  mcpServers: parts,
  userConfig: table.optional(),
  defaultEnabled: z.boolean().optional().catch(undefined),
});

type Manifest = z.output<typeof manifestSchema>;

const installsSchema = z.array(z.object({ installPath: z.string(), projectPath: text })).catch([]);
const marketplaceSchema = z.object({ installLocation: z.string(), source: z.object({ source: text }) });

/** The directory of a plugin, and what its marketplace and manifest say about it. */
export interface Plugin {
  /** `NAME@MARKETPLACE` */
  readonly id: string;
  readonly root: string;
  readonly entry: Manifest;
}

/** The places of the agents of the `enabledPlugins`. */
export async function pluginPlaces(directory: string, environment: Environment): Promise<readonly AgentPlace[]> {
  return (await enabledPlugins(directory, environment)).flatMap((one) => {
    const plugin = { name: one.entry.name ?? '', root: one.root };
    return pluginPaths(one, 'agents').map((path) => ({ owner: 'plugin', path, plugin }));
  });
}

/** The directory of the user's settings. */
export function configOf(environment: Environment): string {
  return directoryOf(environment, homeOf(environment));
}

/** The directory in which the client keeps plugins and their data. */
export function pluginStore(environment: Environment): string {
  return environment.CLAUDE_CODE_PLUGIN_CACHE_DIR || join(configOf(environment), 'plugins');
}

/**
 * The plugins other than ours that a session in `directory` would load. A file that cannot be read enables
 * nothing: every start searches for agents, also for other clients.
 */
export async function enabledPlugins(directory: string, environment: Environment): Promise<readonly Plugin[]> {
  const store = pluginStore(environment);
  const [inline, personal, shared] = await Promise.all([
    (environment.CLAUDE_CODE_PLUGIN_DIRS ?? '').split(delimiter).filter(isAbsolute),
    pluginsAmongSkills(configOf(environment)),
    pluginsAmongSkills(join(directory, '.claude')),
  ]);
  if (inline.length + personal.length + shared.length + (await entriesOf(store)).length === 0) return [];
  const layers = (await readSettingsLayers(directory, environment).catch(ifBadInput)) ?? [];
  const settings = new Map(
    layers.toReversed().flatMap(({ content }) => Object.entries(table.parse(content.enabledPlugins))),
  );
  const inPlace = async (root: string, origin: string): Promise<Plugin | undefined> => {
    const entry = await readManifest(root);
    const id = `${entry.name}@${origin}`;
    return (settings.get(id) ?? entry.defaultEnabled) === false ? undefined : { id, root, entry };
  };
  const located = await Promise.all([
    ...inline.map((root) => inPlace(root, 'inline')),
    ...[...settings].map(([id, isEnabled]) => (isEnabled ? locate(id, { directory, store }) : undefined)),
    ...[...personal, ...shared].map((root) => inPlace(root, 'skills-dir')),
  ]);
  const plugins = await Promise.all(located.flatMap((plugin) => (plugin === undefined ? [] : named(plugin))));
  const isSynced = layers.every(({ content, source }) => source === 'project' || content.syncClaudeAiPlugins !== false);
  for (const plugin of isSynced ? await syncedPlugins(store, environment) : []) {
    const { name } = plugin.entry;
    // Any other plugin with the name takes precedence, and so does a later download.
    if (settings.get(`${name}@synced`) !== false && plugins.every(({ entry }) => entry.name !== name))
      plugins.push(plugin);
  }
  return plugins.filter(({ entry: { name } }) => name !== undefined && name !== OWN_PLUGIN);
}

/** The client's own state, which has the user's account and MCP servers. */
export function readClientState(environment: Environment): Promise<Readonly<Record<string, unknown>>> {
  return read(join(environment.CLAUDE_CONFIG_DIR || homeOf(environment), '.claude.json'));
}

/** The directory in `store` to which the client downloads the plugins or skills of its account on claude.ai. */
export async function syncedDirectory(store: string, environment: Environment): Promise<string> {
  const { accountUuid, organizationUuid } = table.parse((await readClientState(environment)).oauthAccount);
  return join(store, 'synced', `${organizationUuid}_${accountUuid}`);
}

/** The plugins that the client has downloaded for its account on claude.ai, latest first. An update is in `NAME~gNUMBER`. */
async function syncedPlugins(store: string, environment: Environment): Promise<readonly Plugin[]> {
  const downloads = (await entriesOf(await syncedDirectory(store, environment)))
    .filter((root) => !isFile(root) && !basename(root).startsWith('.'))
    .map((root) => {
      const [name, generation = 1] = basename(root).split(/~g(?=\d+$)/);
      return { id: `${name}@synced`, root, entry: { name }, generation: Number(generation) };
    });
  return Promise.all(downloads.sort((one, other) => other.generation - one.generation).map(named));
}

/** The client's copy of the server-side settings. */
export function readRemoteSettings(environment: Environment): Promise<SettingsLayer['content']> {
  return read(join(configOf(environment), 'remote-settings.json'));
}

/** The tables of hooks in the `layers`, in the client's copy of the server-side settings, and in the plugins. */
export async function configuredHooks(
  layers: readonly SettingsLayer[],
  directory: string,
  environment: Environment,
): Promise<readonly unknown[]> {
  const remote = await readRemoteSettings(environment);
  return [...layers.map(({ content }) => content.hooks), remote.hooks, ...(await pluginHooks(directory, environment))];
}

/** The hooks of the `enabledPlugins`, each with the path of its directory filled in. */
async function pluginHooks(directory: string, environment: Environment): Promise<readonly unknown[]> {
  const hooks = (await enabledPlugins(directory, environment)).map(async (plugin) => {
    const escaped = JSON.stringify(plugin.root).slice(1, -1);
    const json = JSON.stringify(await definitionsOf(plugin, 'hooks'));
    return JSON.parse(json.replaceAll(/\$\{?CLAUDE_PLUGIN_ROOT\}?/g, () => escaped));
  });
  return (await Promise.all(hooks)).flat();
}

/** The names of the MCP servers of the `enabledPlugins`. */
export async function pluginServers(directory: string, environment: Environment): Promise<readonly string[]> {
  const names = (await enabledPlugins(directory, environment)).map(async (plugin) =>
    (await definitionsOf(plugin, 'mcpServers'))
      .flatMap(Object.keys)
      .map((name) => `plugin:${plugin.entry.name}:${name}`),
  );
  return (await Promise.all(names)).flat();
}

/** The tables of a plugin's hooks or servers, from its files and its manifest. */
async function definitionsOf(plugin: Plugin, part: 'hooks' | 'mcpServers'): Promise<readonly object[]> {
  const files = await Promise.all(pluginPaths(plugin, part).map(read));
  return [...files, ...(plugin.entry[part] ?? [])].map((one) => table.parse(table.parse(one)[part] ?? one));
}

async function pluginsAmongSkills(claudeDirectory: string): Promise<readonly string[]> {
  return (await entriesOf(join(claudeDirectory, 'skills'))).filter((root) => isFile(manifestOf(root)));
}

/** Finds the plugin `NAME@MARKETPLACE`. A plugin of a local marketplace is loaded in place, although it has an installed copy. */
async function locate(
  id: string,
  { directory, store }: Readonly<Record<'directory' | 'store', string>>,
): Promise<Plugin | undefined> {
  const [name, origin = ''] = id.split(/@(?=[^@]*$)/);
  const installs = installsSchema.parse(table.parse((await read(join(store, 'installed_plugins.json'))).plugins)[id]);
  const isHere = (path: string | undefined): boolean => path !== undefined && isWithin(path, realPathOf(directory));
  const install =
    installs.find(({ projectPath }) => isHere(projectPath)) ??
    installs.find(({ projectPath }) => !projectPath) ??
    installs[0];
  const marketplace = marketplaceSchema.safeParse((await read(join(store, 'known_marketplaces.json')))[origin]).data;
  const listed = marketplace && (await readEntry(marketplace.installLocation, name));
  const isLocal = ['directory', 'file'].includes(marketplace?.source.source ?? '');
  const root = (isLocal ? listed?.root : undefined) ?? install?.installPath ?? listed?.root;
  return root === undefined ? undefined : { id, root, entry: { ...listed?.entry, name } };
}

/** The entry of a plugin in the marketplace at `location`, and its directory if the marketplace contains it. */
async function readEntry(location: string, name: string | undefined): Promise<Partial<Plugin>> {
  const file = isFile(location) ? location : join(location, '.claude-plugin/marketplace.json');
  const entries = z
    .array(table.pipe(manifestSchema))
    .catch([])
    .parse((await read(file)).plugins);
  const entry = entries.find((one) => one.name === name) ?? {};
  return { entry, ...(entry.source?.startsWith('.') && { root: resolve(dirname(dirname(file)), entry.source) }) };
}

/** The default path of each part of a plugin. */
const PARTS = {
  agents: 'agents',
  commands: 'commands',
  skills: 'skills',
  hooks: 'hooks/hooks.json',
  mcpServers: '.mcp.json',
};

type Part = keyof typeof PARTS;

/** Completes a plugin from its own manifest, which overrides its name and adds to its parts. */
async function named({ entry, id, root }: Plugin): Promise<Plugin> {
  const own = await readManifest(root);
  const joined = (Object.keys(PARTS) as Part[]).map((part) => [part, [...(own[part] ?? []), ...(entry[part] ?? [])]]);
  return { id, root, entry: { ...own, ...Object.fromEntries(joined), name: own.name ?? entry.name } };
}

/** The paths of one part within a plugin. Listed agents and commands replace the default; other parts add to it. */
export function pluginPaths({ entry, root }: Plugin, part: Part): readonly string[] {
  const listed = strings.parse(entry[part]);
  const isReplaced = listed.length > 0 && (part === 'agents' || part === 'commands');
  const paths = [...(isReplaced ? [] : [PARTS[part]]), ...listed].map((path) => resolve(root, path));
  return [...new Set(paths)].filter((path) => isWithin(root, path));
}

function manifestOf(root: string): string {
  return join(root, '.claude-plugin/plugin.json');
}

async function readManifest(root: string): Promise<Manifest> {
  return manifestSchema.parse(await read(manifestOf(root)));
}

/** The content of a JSON file; empty unless it is a regular file that can be read. */
async function read(path: string): Promise<Readonly<Record<string, unknown>>> {
  return (isFile(path) ? await readSettingsFile(path).catch(ifBadInput) : undefined) ?? {};
}

async function entriesOf(directory: string): Promise<readonly string[]> {
  return (await filesIn(directory).catch(ifBadInput)) ?? [];
}
