/** Detects a client's own rules for reading paths. They do not cover a copy of a file under another path. */
import { resolve } from 'node:path';
import type { Environment } from '#definitions/hooks/environment.ts';
import { clientNamed, descriptorOf } from '../../clients/catalog.ts';
import { filesIn, homeOf, projectDirectories, readSettingsText } from './settings-files.ts';

/**
 * Whether the settings of `executor` may have any of its `pathRules`.
 *
 * @throws SwarmError BAD_INPUT if a settings file cannot be read.
 */
export async function mayHavePathRules(
  executor: string,
  { cwd, environment }: { readonly cwd: string; readonly environment: Environment },
): Promise<boolean> {
  const { pathRules } = descriptorOf(executor);
  if (typeof pathRules !== 'object') return pathRules === 'unknown';
  const names = pathRules.files(environment, homeOf(environment));
  const globs = (await projectDirectories(cwd)).flatMap((directory) => names.map((name) => resolve(directory, name)));
  const texts = await Promise.all([...new Set(globs)].map(readMatching));
  const variables = Object.keys(environment).filter((name) => clientNamed(executor)?.namespace.test(name));
  return pathRules.pattern.test([...texts, ...variables.map((name) => environment[name])].join('\n'));
}

/** The joined texts of the files that match `glob`, in which a name may start with `*`. */
async function readMatching(glob: string): Promise<string> {
  const [start = '', ...parts] = glob.split('/*');
  let paths = [start];
  for (const [suffix, ...rest] of parts.map((part) => part.split('/'))) {
    const found = await Promise.all(paths.map((path) => filesIn(path, suffix)));
    paths = found.flat().map((path) => resolve(path, ...rest));
  }
  return (await Promise.all(paths.map(readSettingsText))).join('\n');
}
