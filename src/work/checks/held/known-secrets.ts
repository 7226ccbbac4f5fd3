/** Collects the secrets that tasks can get on this machine, from every source. What it learns stays in memory. */
import { basename, join } from 'node:path';
import type { Environment } from '#definitions/hooks/environment.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { CLIENTS, clientFiles } from '../../clients/catalog.ts';
import { entriesIn, pathsBelow, readSettings, UserDirectories, unique } from '../../sandbox/paths.ts';
import { userRegistryFiles } from '../../sandbox/registry-tokens.ts';
import { isSecretPath } from '../../worktree/files/secret-files.ts';
import { type SecretValue, secretValuesOf, variableSecrets } from './secret-values.ts';
import { readUserSecrets, type UserSecrets } from './user-secrets.ts';

/** The tasks whose secrets are wanted, and the environment of the process that runs them. */
export interface Handover {
  readonly environment: Environment;
  readonly tasks: readonly Partial<Pick<TaskSpec, 'env' | 'envFrom' | 'sandboxPaths'>>[];
}

/** Matches the names of the files in which a client keeps variables, hooks and MCP servers. */
const SETTINGS_FILE = /^(?:\.env|(?:settings|config)[\w.]*\.(?:json|toml))$/;
const FRONT_MATTER = /^---.*?\n---/s;
/** The most values that are taken from files outside the checkout. Each slows the search. */
const MAX_VALUES = 1000;

/** The secrets of the files in `checkout`, as `readUserSecrets` finds them, and `handedSecrets`. */
export function readKnownSecrets(checkout: string, handover: Handover, signal?: AbortSignal): Promise<UserSecrets> {
  return readUserSecrets(checkout, signal, handedSecrets(checkout, handover));
}

/**
 * The secrets in variables, and in the settings of package managers and clients. The whole environment is searched,
 * because it includes whatever a command, a hook, a client or an MCP server inherits.
 */
export function handedSecrets(checkout: string, { environment, tasks }: Handover): readonly SecretValue[] {
  const taken = new Set(tasks.flatMap(({ envFrom = [] }) => envFrom));
  const variables = [environment, ...tasks.map(({ env = {} }) => env)].flatMap((one) => Object.entries(one));
  const user = new UserDirectories(environment);
  const listed = unique(tasks.flatMap(({ sandboxPaths = [] }) => sandboxPaths))
    .map((path) => user.resolve(checkout, path))
    .flatMap((top) => pathsBelow(top).filter((path) => path === top || isSecretPath(path)));
  const logins = CLIENTS.flatMap((client) => client.credentials(user));
  const inFiles = unique([
    ...listed,
    ...logins,
    ...userRegistryFiles(user),
    ...clientSettings(checkout, environment),
  ]).flatMap((source) => {
    const text = readSettings(source)?.toString() ?? '';
    const settings = source.endsWith('.md') ? (FRONT_MATTER.exec(text)?.[0] ?? '') : text;
    return secretValuesOf(settings, { source, isSecretFile: isSecretPath(source) || logins.includes(source) });
  });
  return [
    ...variables.flatMap(([name, value = '']) => variableSecrets({ name, value, isTaken: taken.has(name) })),
    ...inFiles.slice(0, MAX_VALUES),
  ];
}

/** The settings and agent files of all clients, both the user's and those in `checkout`. */
function clientSettings(checkout: string, environment: Environment): readonly string[] {
  const { home } = new UserDirectories(environment);
  const names = ['.mcp.json', ...clientFiles('settings')];
  const filesIn = (directory: string): string[] => entriesIn(directory).map(({ name }) => join(directory, name));
  const directories = CLIENTS.flatMap((one) => [
    ...one.statePaths(environment, home),
    join(checkout, one.files.directory),
  ]);
  return [
    ...names.map((name) => join(checkout, name)),
    ...directories
      .flatMap(filesIn)
      .filter((path) => SETTINGS_FILE.test(basename(path)) || names.includes(basename(path))),
    ...directories.flatMap((directory) => filesIn(join(directory, 'agents'))),
  ];
}
