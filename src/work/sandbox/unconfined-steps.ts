/** Detects that `setup` and `verify` would run unconfined although the user has not chosen that. */

import type { SandboxMode } from '#consensus/tasks/task/sandbox.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import { isSandboxDisabled, sandboxProblem } from './availability.ts';
import { hasFileSandbox } from './file-sandbox.ts';

interface Steps {
  readonly sandbox?: SandboxMode | undefined;
  readonly worktree?: { readonly setup?: string | undefined; readonly verify?: string | undefined } | undefined;
}

/** Whether the task has a `setup` or `verify` that belongs in the file sandbox. */
export function needsFileSandbox({ sandbox = 'auto', worktree }: Steps): boolean {
  return sandbox === 'auto' && Boolean(worktree?.setup || worktree?.verify);
}

/** Whether a task needs the file sandbox, and this machine has none. A user who has disabled it has made that choice. */
export function lacksFileSandbox(tasks: Iterable<Steps>, environment: Environment): boolean {
  return !isSandboxDisabled(environment) && Iterator.from(tasks).some(needsFileSandbox) && !hasFileSandbox(environment);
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
