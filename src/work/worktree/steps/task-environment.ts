import { isAbsolute } from 'node:path';
import { isWithin } from '#base/shell/files.ts';
import { toolVariables } from '#base/shell/tool-variables.ts';
import { type Environment, inheritedEnvironment, mayBeSet, takenVariables } from '#definitions/hooks/environment.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { agentEnvironment, type Worktree } from '../../git/place.ts';
import { withGitWrapper } from '../../git/wrapper-path.ts';
import { canonical } from '../../sandbox/paths.ts';
import { withMiseTrust } from '../checkout/mise-trust.ts';
import { redirectionTo } from '../isolation/other-checkouts.ts';

/** Variables that commands commonly need besides PATH, HOME, LANG and TERM. Secrets are passed by `envFrom` only. */
const TASK_VARIABLES = ['USER', 'LOGNAME', 'SHELL', 'TMPDIR', 'TZ', 'LC_ALL', 'LC_CTYPE', 'CI', 'NO_COLOR'];

/** Variables with which the user turns git hook managers off, or tells them what to run. */
const HOOK_VARIABLES = [
  'HUSKY',
  'HUSKY_SKIP_HOOKS',
  'LEFTHOOK',
  'LEFTHOOK_BIN',
  'LEFTHOOK_EXCLUDE',
  'SKIP_SIMPLE_GIT_HOOKS',
];

/** The environment of a task's commands, without the variables that describe the attempt. */
export function taskEnvironment(
  { env, envFrom = [] }: Pick<TaskSpec, 'env' | 'envFrom'>,
  from: Environment,
  worktree: Worktree | undefined,
): Record<string, string> {
  const environment = {
    ...inheritedEnvironment(from, TASK_VARIABLES),
    ...(worktree === undefined ? toolVariables(from) : worktreeVariables(from, worktree)),
    ...takenVariables(from, envFrom),
    ...Object.fromEntries(Object.entries(env).filter(([name]) => mayBeSet(name))),
  };
  return worktree === undefined ? environment : withGitWrapper(environment, worktree);
}

/**
 * The variables of tools, git hooks and agents for a command in a worktree. Tool variables that point into a checkout
 * or the user's virtual environment are omitted, because a command could use or change the files there.
 */
function worktreeVariables(from: Environment, worktree: Worktree): Record<string, string> {
  const activated = [from.VIRTUAL_ENV ?? '', from.CONDA_PREFIX ?? ''].filter(isAbsolute).map(canonical);
  const excluded = [...redirectionTo(worktree).checkouts, ...activated];
  const isExcluded = (path: string): boolean => excluded.some((directory) => isWithin(directory, path));
  const tools = Object.entries(toolVariables(from)).filter(([, value]) => !pathsIn(value).some(isExcluded));
  return {
    ...withMiseTrust(Object.fromEntries(tools), worktree),
    ...inheritedEnvironment(from, HOOK_VARIABLES),
    ...agentEnvironment(worktree),
  };
}

/** The canonical paths that a value may name: as a list like `PATH`, or among options and `file:` URLs. */
function pathsIn(value: string): readonly string[] {
  return [...new Set([...value.split(':'), ...value.split(/[\s:,|="']/)])].filter(isAbsolute).map(canonical);
}
