/** Keeps what `git config` has listed for as long as the files and variables that it read are unchanged. */
import { existsSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { ifSystemError, orElse } from '../errors/errors.ts';
import { basicVariables } from './git-environment.ts';

export interface GitSetting {
  /** The name of the setting, in lower case except for a subsection. */
  readonly name: string;
  /** `true` for a name without a value. */
  readonly value: string;
}

/** A checkout or a bare repository. */
export interface SettingsSource {
  /** Where git runs. */
  readonly directory: string;
  readonly gitDir: string;
  /** The git directory that all checkouts share. */
  readonly shared: string;
}

interface Listing {
  readonly settings: readonly GitSetting[];
  readonly variables: string;
  /** The content of each file; undefined if it is missing or unreadable. */
  readonly files: ReadonlyMap<string, string | undefined>;
}

/** The arguments of git whose output this module parses. */
export const LIST_SETTINGS = ['config', '--list', '--show-origin', '-z'];

const MAX_LISTINGS = 64;
const listings = new Map<string, Listing>();

/** The user's configuration files, the one with the lowest precedence first. They need not exist. */
export function globalConfigFiles(): readonly string[] {
  const { GIT_CONFIG_GLOBAL: named, XDG_CONFIG_HOME: xdg } = process.env;
  return named ? [named] : [join(xdg || join(homedir(), '.config'), 'git', 'config'), join(homedir(), '.gitconfig')];
}

/**
 * Parses the output of `LIST_SETTINGS` into settings, in the order in which git reads them. `file` is undefined for a
 * setting from the environment or the command line.
 */
export function parseSettings(output: string): readonly (GitSetting & { readonly file: string | undefined })[] {
  const entries = output.matchAll(/(?:file:([^\0]*)|[^\0]*)\0([^\0\n]*)(?:\n([^\0]*))?\0/gy);
  return Array.from(entries, ([, file, name = '', value = 'true']) => ({ file, name, value }));
}

/** The value that applies if the settings with these names override each other. */
export function lastValue(settings: readonly GitSetting[], ...names: readonly string[]): string | undefined {
  return settings.findLast(({ name }) => names.includes(name))?.value;
}

/** Whether a boolean setting is true, in any of git's spellings. */
export function isEnabled(settings: readonly GitSetting[], name: string): boolean {
  return /^(true|yes|on|-?0*[1-9]\d*)$/i.test(lastValue(settings, name) ?? '');
}

/**
 * The settings of a checkout, as the same array while they are unchanged. Undefined if they include further files, because
 * only git knows which of those apply to a checkout and its branch.
 *
 * @param list runs git with `LIST_SETTINGS`.
 */
export async function cachedSettings(
  source: SettingsSource,
  list: () => Promise<string>,
): Promise<readonly GitSetting[] | undefined> {
  const key = existsSync(worktreeConfig(source)) ? worktreeConfig(source) : source.shared;
  let listing = listings.get(key);
  if (listing === undefined || !isCurrent(listing)) {
    listing = await readListing(source, list);
    if (listings.size >= MAX_LISTINGS) listings.clear();
    // A file may have changed while git was running.
    if (isCurrent(listing)) listings.set(key, listing);
  }
  return listing.settings.some(({ name }) => /^include(?:if)?\./.test(name)) ? undefined : listing.settings;
}

function worktreeConfig({ gitDir }: SettingsSource): string {
  return join(gitDir, 'config.worktree');
}

async function readListing(source: SettingsSource, list: () => Promise<string>): Promise<Listing> {
  const variables = basicVariables();
  const system = variables.GIT_CONFIG_SYSTEM ?? '/etc/gitconfig';
  const usual = [system, ...globalConfigFiles(), join(source.shared, 'config'), worktreeConfig(source)];
  const files = new Map(usual.map((path) => [path, contentOf(path)]));
  const settings = parseSettings(await list());
  // The place of the system's file depends on how git was built.
  const origins = settings.flatMap(({ file }) => (file === undefined ? [] : resolve(source.directory, file)));
  for (const path of origins) if (!files.has(path)) files.set(path, contentOf(path));
  return { settings, variables: JSON.stringify(variables), files };
}

function isCurrent({ files, variables }: Listing): boolean {
  return variables === JSON.stringify(basicVariables()) && [...files].every(([path, text]) => contentOf(path) === text);
}

function contentOf(path: string): string | undefined {
  return existsSync(path) ? orElse(() => readFileSync(path, 'latin1'), ifSystemError) : undefined;
}
