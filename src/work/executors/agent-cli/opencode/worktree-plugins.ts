/**
 * Keeps a task's code out of the process that runs the guards. OpenCode imports the plugins of its working directory even
 * if the project's configuration is turned off, although it then ignores their hooks.
 */
import { dirname, join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import { isWithin } from '#base/shell/files.ts';
import { ifGitRefuses, runGit } from '#base/shell/git.ts';
import { isFile } from '../../../sandbox/paths.ts';
import { settingsError } from '../../results/causes.ts';
import type { ClientCall } from '../client.ts';
import { directoriesUpTo, readSettingsFile, readSettingsText, realPathOf, strings } from '../settings-files.ts';
import { type ConfigPlaces, configFilesIn, discoverPlugins, readConfigFiles } from './config-files.ts';

/** Matches a relative import, and captures its path without `.js`, which may stand for `.ts`. */
const RELATIVE_IMPORT = /\b(?:require|import|from)[\s(]*["'](\.\.?\/[^"'\n]*?)(?:\.js)?["']/g;
const MODULE_ENDINGS = ['', '.js', '.ts', '/index.js', '/index.ts'];

/**
 * Checks that each plugin of the worktree is the user's code: as in their checkout or the run's base, or as they have committed it.
 *
 * @throws SwarmError BAD_INPUT otherwise.
 */
export async function requireCheckoutPlugins(
  { environment, execution: { cwd, worktree } }: ClientCall,
  { checkout, loaded }: ConfigPlaces,
): Promise<void> {
  const [own, top] = [realPathOf(cwd), realPathOf(worktree?.root ?? cwd)];
  const originalOf = (path: string): string => join(checkout.cwd, relative(own, path));
  const toLoaded = (path: string): string => join(loaded.cwd, relative(own, path));
  const requireCommitted = async (path: string): Promise<void> => {
    if (await isAsCommitted(path, { checkout: originalOf(top), worktree: top }).catch(ifGitRefuses)) return;
    throw settingsError({
      problem: `OpenCode would run plugin code through ${path}, which differs from your checkout`,
      remedy: `review that file, then remove it or make it equal to ${originalOf(path)}`,
    });
  };
  const project = directoriesUpTo(own, top);
  const directories = project.map((one) => join(one, '.opencode'));
  const files = [...project, ...directories].flatMap(configFilesIn);
  for (const path of files) {
    const known = await listedIn(toLoaded(path));
    if ((await listedIn(path)).some((plugin) => !known.some((one) => isDeepStrictEqual(one, plugin))))
      await requireCommitted(path);
  }
  const listed = strings.parse([(await readConfigFiles(files, environment)).plugin].flat(2));
  const urls = [...(await discoverPlugins(directories)), ...listed].filter((one) => one.startsWith('file:///'));
  const modules = new Set(urls.map((url) => fileURLToPath(url)));
  for (const module of modules) {
    for (const path of MODULE_ENDINGS.map((end) => module + end).filter((one) => isWithin(top, one) && isFile(one))) {
      const text = await readSettingsText(path);
      if (text !== (await readSettingsText(toLoaded(path)))) await requireCommitted(path);
      for (const [, name = ''] of text.matchAll(RELATIVE_IMPORT)) modules.add(resolve(dirname(path), name));
    }
  }
}

/** Whether a file of the worktree is as in the last commit that the worktree shares with the user's checkout. */
async function isAsCommitted(
  path: string,
  { checkout, worktree }: Record<'checkout' | 'worktree', string>,
): Promise<boolean> {
  const git = async (cwd: string, args: readonly string[]) => (await runGit(args, { cwd })).stdout.trim();
  const name = relative(worktree, realPathOf(path));
  const base = await git(checkout, ['merge-base', 'HEAD', await git(worktree, ['rev-parse', 'HEAD'])]);
  const committed = await git(checkout, ['rev-parse', '--verify', `${base}:${name}`]);
  // The file is hashed in the checkout, because a task can change the index and the attributes of its worktree.
  return committed === (await git(checkout, ['hash-object', `--path=${name}`, '--', path]));
}

/** The plugins that a configuration file lists, under the current key or the newer one. */
async function listedIn(path: string): Promise<readonly unknown[]> {
  const { plugin = [], plugins = [] } = await readSettingsFile(path);
  return [plugin, plugins].flat();
}
