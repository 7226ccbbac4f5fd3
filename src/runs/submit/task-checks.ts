/** Checks before any agent starts that new tasks can work in their worktrees. */

import { SwarmError } from '#base/errors/errors.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { packageOfHooks } from '#work/git/hook-programs.ts';
import { isolationWarnings, whyNotIsolated } from '#work/worktree/isolation/commands.ts';
import { checkoutsOf } from '#work/worktree/isolation/other-checkouts.ts';
import { warnOfSharedModules } from '../config/maven-modules.ts';
import { checkDirectories } from './task-directories.ts';

/**
 * Checks the git hooks, commands and directories of tasks, and returns warnings. `environment` is what the workers
 * inherit.
 *
 * @throws SwarmError BAD_INPUT if a task's directory is missing, the user's git hooks would reject all its commits, or
 * its commands depend on another checkout.
 */
export async function checkTasksIn(
  repository: string,
  tasks: readonly TaskSpec[],
  environment: Environment,
): Promise<readonly string[]> {
  await checkHooks(repository, tasks, environment);
  return [...(await checkIsolation(repository, tasks, environment)), ...(await checkDirectories(repository, tasks))];
}

async function checkIsolation(
  repository: string,
  tasks: readonly TaskSpec[],
  environment: Environment,
): Promise<ReadonlySet<string>> {
  const warnings = new Set<string>();
  const checked = new Set<string>();
  let checkouts: readonly string[] | undefined;
  for (const { env, id, worktree } of tasks) {
    const { directory, setup, verify } = worktree ?? {};
    const key = JSON.stringify([directory, setup, verify, env.PATH]);
    if ((setup ?? verify) === undefined || checked.has(key)) continue;
    checked.add(key);
    checkouts ??= checkoutsOf(repository);
    const commands = { setup, verify, environment: { ...environment, ...env } };
    const problem = await whyNotIsolated(commands, checkouts);
    if (problem !== undefined) throw new SwarmError('BAD_INPUT', `task ${id} ${problem}`);
    for (const warning of isolationWarnings(commands, checkouts)) warnings.add(warning);
    const aboutMaven = await warnOfSharedModules(repository, { directory, setup, verify });
    if (aboutMaven !== undefined) warnings.add(aboutMaven);
  }
  return warnings;
}

async function checkHooks(repository: string, tasks: readonly TaskSpec[], environment: Environment): Promise<void> {
  // A command may install the packages itself, and costs nothing if it does not.
  const task = tasks.find(
    ({ env, run, sandbox, worktree }) =>
      worktree !== undefined &&
      sandbox !== 'strict' &&
      worktree.setup === undefined &&
      run === undefined &&
      !Object.keys(env).some((name) => name.startsWith('HUSKY')),
  );
  const needed = task && (await packageOfHooks(repository, environment));
  if (task === undefined || needed === undefined) return;
  const { hook, program } = needed;
  const cause = `your ${hook} hook runs ${program} from node_modules, which the worktree of task ${task.id} will not have`;
  const skip = program === 'husky-run' ? 'HUSKY_SKIP_HOOKS=1' : 'HUSKY=0';
  throw new SwarmError(
    'BAD_INPUT',
    `${cause}. Add "setup: npm ci" or its equivalent, or set ${skip} to skip the hooks`,
  );
}
