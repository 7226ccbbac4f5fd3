/** Detects that `setup` and `verify` would run unconfined although the user has not chosen that. */

import type { Environment } from '#definitions/hooks/environment.ts';
import type { SandboxMode } from '#domain/task/sandbox.ts';
import { isSandboxDisabled, sandboxProblem } from './availability.ts';
import { hasFileSandbox } from './file-sandbox.ts';

interface Steps {
  readonly sandbox?: SandboxMode | undefined;
  readonly worktree?: Readonly<Partial<Record<'remote' | 'setup' | 'verify', string | undefined>>> | undefined;
}

/** Whether the task has a `setup` or `verify` that belongs in the file sandbox. */
export function needsFileSandbox({ sandbox = 'auto', worktree }: Steps): boolean {
  return sandbox === 'auto' && Boolean(worktree?.setup || worktree?.verify);
}

/** Whether a task needs the file sandbox, and this machine has none. A user who has disabled it has made that choice. */
export function lacksFileSandbox(tasks: Iterable<Steps>, environment: Environment): boolean {
  return !isSandboxDisabled(environment) && Iterator.from(tasks).some(needsFileSandbox) && !hasFileSandbox(environment);
}

/**
 * Why this machine must neither work on nor verify a task that has a remote and no run. Such a task may have been added on
 * any machine, so its user may not have been told that this one has no sandbox.
 */
export function whyUnfitForRemoteTask(
  task: Steps & { readonly runId?: string | undefined },
  environment: Environment,
): string | undefined {
  if (task.runId !== undefined || task.worktree?.remote === undefined || !lacksFileSandbox([task], environment))
    return undefined;
  return 'this machine has no sandbox for setup and verify; run "raft-manager doctor --sandbox" there, or add the task with --sandbox off';
}

/** The problem and its remedies if `lacksFileSandbox`, as a clause. */
export async function whyStepsUnconfined(
  tasks: Iterable<Steps>,
  environment: Environment,
): Promise<string | undefined> {
  if (!lacksFileSandbox(tasks, environment)) return undefined;
  const problem = (await sandboxProblem(environment)) ?? 'the sandbox cannot start';
  return `setup and verify would run agents' code with your rights, because ${problem}`;
}
