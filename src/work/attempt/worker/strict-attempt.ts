/** The confinement of an attempt's checks and hooks, and whether this machine can provide that of `strict`. */

import { hasCode } from '#base/errors/errors.ts';
import { filesOf } from '#definitions/agents/definition.ts';
import type { HookRun } from '#definitions/hooks/runner.ts';
import type { TaskSpec } from '#domain/commands/command.ts';
import { isPrompt } from '#domain/task/task.ts';
import { sandboxModeOf } from '../../executors/trust/sandbox-trust.ts';
import { confinementOf } from '../../executors/trust/task-confinement.ts';
import type { Worktree } from '../../git/place.ts';
import { runConfined } from '../../sandbox/confine.ts';
import { findRepository } from '../../worktree/checkout/check.ts';
import { type Confinement, isStrict, requireConfinement, runIn } from '../../worktree/isolation/confinement.ts';
import { userCommandLauncher } from '../../worktree/isolation/user-commands.ts';
import type { AttemptOptions } from './attempt-options.ts';

/** The confinement for everything that executes the task's files. An agent file can only raise it to `strict`. */
export function confinementOfAttempt(spec: TaskSpec, options: AttemptOptions): Confinement | undefined {
  const { definition, environment, swarmRoot, workspace } = options;
  const host = { environment, swarmRoot, workspace, protectedFiles: filesOf(definition) };
  if (sandboxModeOf(spec, definition) === 'strict') return confinementOf({ ...spec, sandbox: 'strict' }, host);
  // `auto` does not confine a script in a shared workspace, so that need not probe the sandbox.
  return spec.worktree !== undefined || isPrompt(spec) ? confinementOf(spec, host) : undefined;
}

/** Why this worker must not start the task; undefined if it may. Another worker may be able to. */
export async function whyNotConfined(spec: TaskSpec, options: AttemptOptions): Promise<string | undefined> {
  if (!isStrict(confinementOfAttempt(spec, options))) return undefined;
  const { definition, environment, workspace } = options;
  // The merge queue and the other tasks of the result know only the task's own mode.
  if (spec.worktree !== undefined && spec.sandbox !== 'strict') {
    return `agent ${definition.name} has \`sandbox: strict\`, but the task does not, so its files would run outside the sandbox; submit it with --sandbox strict`;
  }
  try {
    await requireConfinement(environment, spec.worktree && (await findRepository(workspace)));
    return undefined;
  } catch (error) {
    if (hasCode(error, 'SANDBOX_UNAVAILABLE')) return error.message;
    throw error;
  }
}

/** Confines an agent's hooks: the user has allowed their text, but not the task's files, which they may execute. */
export function hookLauncher(
  confinement: Confinement | undefined,
  { workspace, worktree }: { readonly workspace: string; readonly worktree: Worktree | undefined },
): HookRun['launch'] {
  if (!isStrict(confinement)) return worktree && userCommandLauncher(worktree, confinement);
  if (worktree !== undefined) return (run) => runIn(worktree, confinement, run);
  return (run) => runConfined(confinement.policyIn(workspace), run, confinement.environment);
}
