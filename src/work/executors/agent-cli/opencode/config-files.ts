/** Reads configuration files of OpenCode without starting it, which would run plugins and write into the user's checkout. */
import { dirname, join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { type ParseError, parse as parseJsonc } from 'jsonc-parser';
import * as z from 'zod';
import { settingsError } from '../../results/causes.ts';
import type { ScriptPlace } from '../checkout-scripts.ts';
import type { Environment } from '../client.ts';
import { filesIn, readSettingsText, type Settings, table } from '../settings-files.ts';
import { directoriesOf } from './descriptor.ts';

/** The two places of a task's configuration: the user's `checkout`, and the one that is `loaded`, which is that or its mirror. */
export type ConfigPlaces = Readonly<Record<'checkout' | 'loaded', ScriptPlace>>;

/** Where the client looks for configuration, in the order in which it reads it. */
interface ConfigSources {
  /** The directory of the user's global configuration. */
  readonly global: string;
  /** `OPENCODE_CONFIG`, and the project's files outside `.opencode`. */
  readonly early: readonly string[];
  /** The `.opencode` directories, and `custom`. */
  readonly directories: readonly string[];
  /** `OPENCODE_CONFIG_DIR`, if it is set. */
  readonly custom: readonly string[];
  /** The files of `directories`. */
  readonly late: readonly string[];
  /** The global, early and late files. */
  readonly all: readonly string[];
}

/** The `ConfigSources` in the user's checkout. */
export function configSources(
  { cwd, directories: project, home }: ScriptPlace,
  environment: Environment,
): ConfigSources {
  const given = (path: string | undefined) => (path ? [resolve(cwd, path)] : []);
  const { config } = directoriesOf(environment, home);
  const custom = given(environment.OPENCODE_CONFIG_DIR);
  const directories = [...new Set([...[...project, home].map((one) => join(one, '.opencode')), ...custom])];
  const early = [...given(environment.OPENCODE_CONFIG), ...project.toReversed().flatMap(configFilesIn)];
  const late = directories.flatMap(configFilesIn);
  return {
    all: [join(config, 'config.json'), ...configFilesIn(config), ...early, ...late],
    custom,
    global: config,
    directories,
    early,
    late,
  };
}

/** The possible configuration files of `directory`. */
export function configFilesIn(directory: string): readonly string[] {
  return [join(directory, 'opencode.json'), join(directory, 'opencode.jsonc')];
}

/** The directories in `parents` that the client searches for `kind`, which it accepts in singular and plural. */
export function directoriesOfKind(kind: string, parents: readonly string[]): readonly string[] {
  return parents.flatMap((one) => [join(one, kind), join(one, `${kind}s`)]);
}

/** The file URLs of the plugins that the client finds in the configuration `directories` without an entry in `plugin`. */
export async function discoverPlugins(directories: readonly string[]): Promise<readonly string[]> {
  const entries = await Promise.all(directoriesOfKind('plugin', directories).map((one) => filesIn(one)));
  return entries.flat().flatMap((path) => (/\.[jt]s$/.test(path) ? pathToFileURL(path).href : []));
}

/**
 * Merges the files as the client does, later ones over earlier ones. Paths that start at a file become absolute.
 *
 * @throws SwarmError BAD_INPUT if a file exists and cannot be read.
 */
export async function readConfigFiles(paths: readonly string[], environment: Environment): Promise<Settings> {
  const layers = await Promise.all(paths.map((path) => readConfigFile(path, environment)));
  const joined = (key: string) => layers.flatMap((layer) => layer[key] ?? []);
  return { ...layers.reduce(overlaid, {}), instructions: joined('instructions'), plugin: joined('plugin') };
}

async function readConfigFile(path: string, environment: Environment): Promise<Settings> {
  const text = (await readSettingsText(path))
    .replaceAll(/\{env:([^{}]+)\}/g, (_text, name: string) => environment[name] ?? '')
    .replaceAll(/\{file:(?!~?\/)/g, (start) => `${start}${JSON.stringify(dirname(path)).slice(1, -1)}/`);
  const config = parseConfigText(path, text.trim() || '{}');
  // A plugin is a path or a package, or a pair of that and its options.
  const located = (plugin: unknown): unknown => {
    if (Array.isArray(plugin)) return [located(plugin[0]), ...plugin.slice(1)];
    return typeof plugin === 'string' && /^[./]/.test(plugin)
      ? pathToFileURL(resolve(dirname(path), plugin)).href
      : plugin;
  };
  return { ...config, plugin: [config.plugin ?? []].flat().map(located) };
}

/** Merges tables; any other value of `upper` replaces that of `lower`. A single action in `permission` is a rule for `*`. */
function overlaid(lower: Settings, upper: Settings): Settings {
  const entries = Object.entries(upper).map(([key, written]) => {
    const value = key === 'permission' && typeof written === 'string' ? { '*': written } : written;
    const isTable = typeof value === 'object' && value !== null && !Array.isArray(value);
    return [key, isTable ? overlaid(table.parse(lower[key]), table.parse(value)) : value];
  });
  return { ...lower, ...Object.fromEntries(entries) };
}

/**
 * Parses `text` as a JSON object with comments. The error names `source` and does not quote `text`, which may contain
 * secrets.
 */
export function parseConfigText(source: string, text: string): Readonly<Record<string, unknown>> {
  const errors: ParseError[] = [];
  const { data } = z.record(z.string(), z.unknown()).safeParse(parseJsonc(text, errors, { allowTrailingComma: true }));
  if (data !== undefined && errors.length === 0) return data;
  throw settingsError({
    problem: `cannot read your OpenCode permissions: ${source} is not a JSON object`,
    remedy: 'fix it',
  });
}
