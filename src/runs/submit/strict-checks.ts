/** Checks before any agent or command starts that tasks with `sandbox: strict` can be confined. */

import { SwarmError } from '#base/errors/errors.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { whyMixed } from '#domain/run/strict-results.ts';
import { hasCommitHook } from '#work/git/git-hooks.ts';
import { requireConfinement } from '#work/worktree/isolation/confinement.ts';

interface Machine {
  readonly environment: Environment;
  /** The path of the tasks' repository; undefined if this machine does not have it. */
  readonly repository: string | undefined;
}

/**
 * Checks that this machine can confine the strict tasks among `tasks`, and returns warnings.
 *
 * @throws SwarmError BAD_INPUT if strict tasks share a result with others; SANDBOX_UNAVAILABLE with what to install.
 */
export async function checkStrict(tasks: readonly TaskSpec[], machine: Machine): Promise<readonly string[]> {
  const strict = tasks.filter(({ sandbox }) => sandbox === 'strict');
  if (strict.length === 0) return [];
  const mixed = whyMixed(tasks);
  if (mixed !== undefined) throw new SwarmError('BAD_INPUT', mixed);
  const repository = strict.some(({ worktree }) => worktree !== undefined) ? machine.repository : undefined;
  await requireConfinement(machine.environment, repository);
  if (repository === undefined || !(await hasCommitHook(repository))) return [];
  return [
    'With `sandbox: strict`, your git hooks do not run on the commits of tasks, because they could execute files of an agent. Add their checks to `verify`',
  ];
}

/**
 * Checks that no task of a started run gains or loses its strict sandbox.
 *
 * @throws SwarmError BAD_INPUT if an option or an edit of the task file adds or removes `strict` for work that has
 *   started in worktrees.
 */
export function checkStrictKept(before: readonly TaskSpec[], after: readonly TaskSpec[]): void {
  const wasStrict = new Map(
    before.flatMap(({ id, sandbox, worktree }) => (worktree ? [[id, sandbox === 'strict']] : [])),
  );
  const changed = after.find(({ id, sandbox }) => wasStrict.get(id) === (sandbox !== 'strict'));
  if (changed === undefined) return;
  const message = `cannot ${changed.sandbox === 'strict' ? 'add' : 'remove'} \`sandbox: strict\` for task ${changed.id} of a run that has started; undo that change, or start a new run`;
  throw new SwarmError('BAD_INPUT', message);
}
