/** Finds the scripts of a client's hooks and servers among the user's files. */

import { isAbsolute, join } from 'node:path';
import { gitFolderOf } from '#base/shell/git.ts';
import { clip, oneLine } from '#base/values/text.ts';
import { quoted } from '#base/values/words.ts';
import { type ClientLaunch, LAUNCH } from '#definitions/agents/client-keys.ts';
import {
  FROM_TOP,
  findHookScripts,
  type HookScripts,
  type ScriptLocator,
  withLocatedScripts,
} from '../../clients/hook-scripts.ts';
import { isFile } from '../../sandbox/paths.ts';
import { checkoutOf } from '../trust/sandbox-trust.ts';
import type { ClientCall, Environment } from './client.ts';
import { directoriesUpTo, homeOf, realPathOf, table, tables } from './settings-files.ts';
import { listingNotice } from './user-setup.ts';

/** The directories in which the paths in a command of a hook or server are resolved. */
export interface ScriptPlace {
  /** The task's directory. */
  readonly cwd: string;
  /** The task's directory in the user's checkout, followed by its parents up to the top of the checkout. */
  readonly directories: readonly string[];
  readonly home: string;
}

/** The `ScriptPlace` of a task whose directory in the user's checkout is `directory`. */
export function scriptPlace(directory: string, environment: Environment): ScriptPlace {
  const own = realPathOf(directory);
  return { cwd: own, directories: directoriesUpTo(own, checkoutOf(own)), home: homeOf(environment) };
}

/**
 * The `ScriptPlace` of a call in a worktree. Undefined for any other call, in a bare repository, and without a
 * `userDirectory`, as for the draft of a plan.
 */
export function checkoutPlace({
  environment,
  execution: { userDirectory, worktree },
}: Pick<ClientCall, 'environment' | 'execution'>): ScriptPlace | undefined {
  if (worktree === undefined || userDirectory === undefined) return undefined;
  return gitFolderOf(checkoutOf(userDirectory)) === undefined ? undefined : scriptPlace(userDirectory, environment);
}

/** Maximum length of a quoted command in a failure reason. It leaves room for the remedy. */
const MAX_QUOTED_CHARS = 80;

/** Quotes a hook's command, or a word of it, for a failure reason. */
export function quotedCommand(text: string): string {
  return quoted(clip(oneLine(text), MAX_QUOTED_CHARS));
}

/** The absolute paths that a `ScriptLocator` tries for `path`, the nearest first. */
export function candidatePaths(path: string, { directories, home }: ScriptPlace): readonly string[] {
  if (isAbsolute(path)) return [path];
  if (path.startsWith('~/')) return [join(home, path.slice(1))];
  const [name, roots] = path.startsWith(FROM_TOP)
    ? [path.slice(FROM_TOP.length), directories.slice(-1)]
    : [path, directories];
  return roots.map((root) => join(root, name));
}

function createUserLocator(place: ScriptPlace): ScriptLocator {
  return (path) => candidatePaths(path, place).find(isFile);
}

/** The scripts that `hook` starts in the user's checkout. */
export function findUserScripts(hook: ClientLaunch, place: ScriptPlace): HookScripts {
  return findHookScripts(hook, createUserLocator(place));
}

/** Rewrites an MCP server, so that it runs the script in the user's checkout, where a task cannot change it. */
export function withCheckoutScripts(server: ClientLaunch, place: ScriptPlace): ClientLaunch {
  const launch = { args: [], ...server };
  return findUserScripts(launch, place).paths.length === 0
    ? server
    : withLocatedScripts(launch, createUserLocator(place));
}

/** The script without which a hook cannot run; undefined if it lacks none. */
export function requiredScript({ missing }: HookScripts): string | undefined {
  return missing.find(({ isOptional }) => !isOptional)?.path.replace(FROM_TOP, '');
}

/** The hooks with a command in the value of a client's setting `hooks`, each with its event. */
export function listCommandHooks(events: unknown): readonly (ClientLaunch & Record<'command' | 'event', string>)[] {
  return Object.entries(table.parse(events)).flatMap(([event, groups]) =>
    tables
      .parse(groups)
      .flatMap((group) => tables.parse(group.hooks))
      .flatMap((hook) => {
        const launch = LAUNCH.safeParse(hook).data;
        return launch?.command === undefined ? [] : { ...launch, command: launch.command, event };
      }),
  );
}

/** The notice for those of the user's `hooks` whose commands cannot be read. */
export function unprotectedHookNotices(hooks: readonly ClientLaunch[]): readonly string[] {
  return listingNotice(
    'these hooks are unprotected, because they run something other than a script, so a task may be able to change what they do',
    hooks.filter((hook) => findHookScripts(hook).unreadable.length > 0).map(({ command = '' }) => oneLine(command)),
  );
}
