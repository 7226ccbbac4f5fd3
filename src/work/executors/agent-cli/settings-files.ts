import { existsSync, realpathSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { parse as parseJsonc } from 'jsonc-parser';
import { parse as parseToml } from 'smol-toml';
import * as z from 'zod';
import { ifMissing, isCode, messageOf } from '#base/errors/errors.ts';
import { decodeText } from '#base/shell/encoding.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import type { Execution } from '../port.ts';
import { settingsError } from '../results/causes.ts';

/** The content of a settings file. */
export type Settings = Readonly<Record<string, unknown>>;

/** A list in a settings file; empty when it is missing. */
export const strings = z
  .array(z.unknown())
  .catch([])
  .transform((items) => items.filter((item) => typeof item === 'string'));

/** A table in a settings file; empty when it is missing. */
export const table = z.record(z.string(), z.unknown()).catch(() => ({}));

/** A list of tables in a settings file; empty when it is missing. */
export const tables = z.array(table).catch([]);

/** Merges two sets of settings: joins lists and merges tables. For any other value, `other` takes precedence. */
export function mergeSettings(one: Settings, other: Settings): Settings {
  const result = { ...one };
  for (const [key, value] of Object.entries(other)) {
    const known = result[key];
    if (Array.isArray(value)) result[key] = [...new Set([...(Array.isArray(known) ? known : []), ...value])];
    else if (typeof value === 'object') result[key] = mergeSettings(table.parse(known), table.parse(value));
    else result[key] = value ?? known;
  }
  return result;
}

/** The home directory of a client with this environment. */
export function homeOf(environment: Environment): string {
  return environment.HOME || homedir();
}

/**
 * Reads a client's TOML file, or JSON file with comments. A missing file is empty.
 *
 * @throws SwarmError BAD_INPUT when it cannot be read, because its restrictions are then unknown.
 */
export async function readSettingsFile(path: string): Promise<Readonly<Record<string, unknown>>> {
  return parseSettingsFile(await readSettingsText(path), path);
}

/** Like `readSettingsFile`, for the `text` of the file at `path`. */
export function parseSettingsFile(text: string, path: string): Settings {
  try {
    return table.parse(path.endsWith('.toml') ? parseToml(text, { integersAsBigInt: 'asNeeded' }) : parseJsonc(text));
  } catch (error) {
    throw unreadable(path, error);
  }
}

/** Like `readSettingsFile`, for a file of any format. */
export async function readSettingsText(path: string): Promise<string> {
  try {
    return decodeText(await readFile(path));
  } catch (error) {
    if (isCode(error, 'ENOENT', 'ENOTDIR')) return '';
    throw unreadable(path, error);
  }
}

/**
 * Paths of the entries of `directory` whose names end with `suffix`, sorted. A missing directory has none.
 *
 * @throws SwarmError BAD_INPUT when it cannot be read.
 */
export async function filesIn(directory: string, suffix = ''): Promise<readonly string[]> {
  const names = await readdir(directory).catch((error: unknown) => {
    if (isCode(error, 'ENOENT', 'ENOTDIR')) return [];
    throw unreadable(directory, error);
  });
  return names
    .filter((name) => name.endsWith(suffix))
    .sort()
    .map((name) => join(directory, name));
}

/**
 * The error for a settings file that cannot be read. It has only the first line of the cause: the rest of a parse error
 * quotes the file, which may contain secrets.
 */
function unreadable(path: string, error: unknown): Error {
  const [cause] = messageOf(error).split('\n');
  return settingsError({ problem: `cannot read the restrictions in ${path}: ${cause}`, remedy: 'fix it' });
}

/** `path` without symbolic links, if it exists. */
export function realPathOf(path: string): string {
  return existsSync(path) ? realpathSync(path) : resolve(path);
}

/**
 * The directories whose project settings apply in `cwd`, nearest first: `cwd` and its parents within the repository.
 * For a linked worktree they include the main checkout, which has the untracked settings and is the directory that the
 * user's trust settings refer to.
 */
export async function projectDirectories(cwd: string): Promise<readonly string[]> {
  const { checkout, own } = await directoriesOf(cwd);
  return [...own, ...checkout];
}

/** The directory of the main checkout that corresponds to `cwd`; undefined unless `cwd` is in a linked worktree. */
export async function checkoutOf(cwd: string): Promise<string | undefined> {
  return (await directoriesOf(cwd)).checkout[0];
}

/** The directory of a call in the user's checkout. Without such a checkout, it is `cwd` itself. */
export async function userDirectoryOf({
  cwd,
  userDirectory,
}: Pick<Execution, 'cwd' | 'userDirectory'>): Promise<string> {
  return userDirectory ?? (await checkoutOf(cwd)) ?? cwd;
}

/** The real paths of `cwd` and its parents up to `root`, nearest first. Without `root`, `cwd` as it is. */
export function directoriesUpTo(cwd: string, root: string | undefined): readonly string[] {
  if (root === undefined) return [cwd];
  const top = realPathOf(root);
  const directories: string[] = [];
  for (let at = realPathOf(cwd); at.length > top.length; at = dirname(at)) directories.push(at);
  return [...directories, top];
}

async function directoriesOf(cwd: string): Promise<Readonly<Record<'checkout' | 'own', readonly string[]>>> {
  const start = realPathOf(cwd);
  const directories = [start];
  let root = start;
  while (!existsSync(join(root, '.git'))) {
    if (root === dirname(root)) return { own: [start], checkout: [] };
    root = dirname(root);
    directories.push(root);
  }
  const link = await readFile(join(root, '.git'), 'utf8').catch((error: unknown) =>
    isCode(error, 'EISDIR') ? '' : ifMissing(error),
  );
  // `.git` has vanished, as a placeholder of another agent's sandbox does.
  if (link === undefined) return directoriesOf(cwd);
  const common = /^gitdir: (.*)\/worktrees\/[^/]+$/.exec(link.trim())?.[1];
  if (common === undefined || basename(common) !== '.git') return { own: directories, checkout: [] };
  const main = realPathOf(dirname(resolve(root, common)));
  return { own: directories, checkout: directories.map((directory) => join(main, directory.slice(root.length))) };
}
