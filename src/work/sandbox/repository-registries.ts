/** The registries that a repository's files name. They count only after the user has allowed the file. */
import { basename, join } from 'node:path';
import { sha256Of } from '#base/shell/digest.ts';
import type { HookSource } from '#definitions/hooks/trust.ts';
import { readSettings, unique } from './paths.ts';
import { REPOSITORY_SETTINGS, registriesIn } from './registries.ts';

export interface RegistryFile extends HookSource {
  readonly hosts: readonly string[];
}

/**
 * Reads the registries that a repository's file names. Undefined unless `path` is a readable settings file of a package
 * manager.
 */
export function readRegistryFile(path: string): RegistryFile | undefined {
  const isSettings = REPOSITORY_SETTINGS.some((name) => path.endsWith(`/${name}`));
  const bytes = isSettings ? readSettings(path) : undefined;
  if (bytes === undefined) return undefined;
  const sha256 = sha256Of(bytes);
  return { path, sha256, hosts: registriesIn(basename(path), bytes) };
}

/**
 * The files in `directories` that name registries other than `known`, each with only those.
 *
 * @param directories - in the user's checkout. An agent can edit the copies in its worktree.
 */
export function repositoryRegistries(
  directories: readonly string[],
  known: readonly string[],
): readonly RegistryFile[] {
  const allowed = new Set(known);
  const isNew = (host: string): boolean => !allowed.has(host) && !allowed.has(host.replace(/:\d+$/, ''));
  return unique(directories)
    .flatMap((directory) => REPOSITORY_SETTINGS.flatMap((name) => readRegistryFile(join(directory, name)) ?? []))
    .map((file) => ({ ...file, hosts: file.hosts.filter(isNew) }))
    .filter(({ hosts }) => hosts.length > 0);
}
