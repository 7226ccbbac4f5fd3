/**
 * Keeps Cargo's builds inside a checkout. Cargo identifies a package by its path in the workspace and compares modification
 * times, so in a shared directory it takes the build of another checkout for its own.
 */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, relative, resolve } from 'node:path';
import * as z from 'zod/mini';
import { decodeText } from '#base/shell/encoding.ts';
import { isWithin } from '#base/shell/files.ts';
import { upwardsFrom } from '#base/shell/parent-directories.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { canonical, readSettings } from '../../sandbox/paths.ts';

type Variables = Readonly<Record<string, string>>;

/** The keys of `[build]` that name a directory, and the variables that override them, in order of precedence. */
const VARIABLES = {
  'target-dir': ['CARGO_TARGET_DIR', 'CARGO_BUILD_TARGET_DIR'],
  'build-dir': ['CARGO_BUILD_BUILD_DIR'],
} as const;

type Key = keyof typeof VARIABLES;

interface Setting {
  readonly value: string;
  /** The directory from which a relative value starts. */
  readonly base: string;
}

const configSchema = z.object({
  build: z.optional(z.object({ 'target-dir': z.optional(z.string()), 'build-dir': z.optional(z.string()) })),
  include: z.optional(z.array(z.union([z.string(), z.object({ path: z.string() })]))),
});

/**
 * The variables that replace those of Cargo's directories that lie outside the checkout, for a command that starts in `cwd`.
 *
 * @throws SwarmError as `runGit` does.
 */
export async function cargoVariables(
  worktree: Worktree,
  { cwd, environment }: { readonly cwd: string; readonly environment: Variables },
): Promise<Variables> {
  const [top, start] = [canonical(worktree.path), canonical(cwd)];
  const home = resolve(start, environment.CARGO_HOME || join(environment.HOME ?? homedir(), '.cargo'));
  const directories = [
    ...upwardsFrom(relative('/', start) || '.').map((directory) => join('/', directory, '.cargo')),
    home,
  ];
  const pathOf = ({ base, value }: Setting): string =>
    canonical(resolve(base, value.replace('{workspace-root}', start).replace('{cargo-cache-home}', home)));
  const isOwn = (setting: Setting): boolean => isWithin(top, pathOf(setting));
  const variables: Record<string, string> = {};
  for (const key of ['target-dir', 'build-dir'] as const) {
    const value = VARIABLES[key].map((name) => environment[name]).find(Boolean);
    const [setting] = value === undefined ? await settingsIn(directories, key) : [{ value, base: start }];
    if (setting === undefined || isOwn(setting)) continue;
    // A variable also overrides the settings of a subdirectory, whose scripts rely on them.
    const nested = (await settingsIn(await trackedConfigDirectories(worktree), key)).find(isOwn);
    const own = nested === undefined ? join(start, 'target') : pathOf(nested);
    for (const name of VARIABLES[key]) variables[name] = own;
  }
  return variables;
}

async function trackedConfigDirectories(worktree: Worktree): Promise<readonly string[]> {
  const { stdout } = await gitIn(worktree, ['ls-files', '-z', '--', ':(glob)**/.cargo/config*']);
  const files = stdout.split('\0').slice(0, -1);
  return files.map((file) => join(worktree.path, dirname(file)));
}

/**
 * The values of `key` in Cargo's configuration in `directories`. They are in order of precedence if the directories
 * are. Cargo prefers the file without an extension.
 */
async function settingsIn(directories: readonly string[], key: Key): Promise<readonly Setting[]> {
  const pending = directories.flatMap((one) => [join(one, 'config'), join(one, 'config.toml')].find(existsSync) ?? []);
  const seen = new Set<string>();
  const settings: Setting[] = [];
  for (let file = pending.shift(); file !== undefined; file = pending.shift()) {
    const bytes = readSettings(file);
    if (bytes === undefined || seen.has(canonical(file))) continue;
    seen.add(canonical(file));
    const config = await parseConfig(decodeText(bytes));
    // Cargo may accept a file that this parser rejects, and any directory could be in it.
    const value = config === undefined ? '/' : config.build?.[key];
    if (value !== undefined) settings.push({ value, base: dirname(dirname(file)) });
    // A later include overrides an earlier one.
    for (const one of config?.include ?? []) {
      pending.unshift(resolve(dirname(file), typeof one === 'string' ? one : one.path));
    }
  }
  return settings;
}

/**
 * Parses a configuration file of Cargo; undefined if the text is invalid. The parser is imported on demand, because it
 * would slow down the start of every instance.
 */
async function parseConfig(text: string): Promise<z.infer<typeof configSchema> | undefined> {
  const { parse, TomlError } = await import('smol-toml');
  try {
    return configSchema.safeParse(parse(text, { integersAsBigInt: 'asNeeded' })).data;
  } catch (error) {
    if (error instanceof TomlError) return undefined;
    throw error;
  }
}
