import { agentEnvironment, type Worktree } from '../../git/place.ts';
import { withGitWrapper } from '../../git/wrapper-path.ts';
import { type Environment, inheritedEnvironment, mayBeSet, takenVariables } from '../../hooks/environment.ts';
import type { TaskSpec } from '../../tasks/commands/command.ts';

/** Variables that commands commonly need besides PATH, HOME, LANG and TERM. Secrets are passed by `env` only. */
const TASK_VARIABLES = ['USER', 'LOGNAME', 'SHELL', 'TMPDIR', 'TZ', 'LC_ALL', 'LC_CTYPE', 'CI', 'NO_COLOR'];

/** With these the user turns git hook managers off, or tells them what to run. */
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
  worktree: Pick<Worktree, 'slot'> | undefined,
): Record<string, string> {
  const environment = {
    ...inheritedEnvironment(from, TASK_VARIABLES),
    ...(worktree === undefined ? {} : { ...inheritedEnvironment(from, HOOK_VARIABLES), ...agentEnvironment(worktree) }),
    ...takenVariables(from, envFrom),
    ...Object.fromEntries(Object.entries(env).filter(([name]) => mayBeSet(name))),
  };
  return worktree === undefined ? environment : withGitWrapper(environment, worktree);
}
