/** Tries the commands of a project file, as a run checks its base. */
import { lackingVariable } from '../../hooks/environment.ts';
import { invariant, SwarmError } from '../../protocol/errors.ts';
import type { TaskFile } from '../../task-file/admit.ts';
import { PROJECT_FILE_NAME, type ProjectKeys } from '../../task-file/project-keys.ts';
import { inWorktrees, parseTaskFile } from '../../task-file/task-file.ts';
import { checkRepository } from '../../worktree/open/check.ts';
import { withDisposablePlace } from '../../worktree/open/planning-checkout.ts';
import { allowProjectFile, type ProjectFile } from '../config/project-file.ts';
import type { RunContext } from '../context.ts';
import { verifyOnce } from '../land/verify-commit.ts';

export type Trial = { readonly kind: 'passed' } | { readonly kind: 'failed'; readonly reason: string };

interface TrialOptions {
  /** The parent directory of the checkout. */
  readonly worktrees?: string | undefined;
  readonly signal: AbortSignal;
  onOutput(text: string): void;
}

/** One task with the commands, variables and sandbox that `project` gives to every task. */
export function trialTaskFile(project: ProjectKeys): TaskFile {
  return parseTaskFile(PROJECT_FILE_NAME, 'workspace: worktree\ntasks: [{id: trial, prompt: trial}]', { project });
}

/**
 * Runs `setup` and `verify` in a clean checkout of `HEAD`, and allows the file if they pass. The user must have confirmed
 * `file`; a later change on disk neither runs nor is allowed.
 *
 * @throws the reason of `signal`; SwarmError as `allowProjectFile`.
 */
export async function tryAndAllow(file: ProjectFile, options: TrialOptions, context: RunContext): Promise<Trial> {
  const reason = await findFailure(file, options, context).catch((error: unknown) => {
    if (error instanceof SwarmError) return error.message;
    throw error;
  });
  options.signal.throwIfAborted();
  if (reason !== undefined) return { kind: 'failed', reason };
  await allowProjectFile(file, context.environment);
  return { kind: 'passed' };
}

async function findFailure(
  { keys, path }: ProjectFile,
  { onOutput, signal, worktrees }: TrialOptions,
  { cwd, environment, project, warn }: RunContext,
): Promise<string | undefined> {
  if (keys.verify === undefined) return 'there is no `verify` command, so nothing would test the work of agents';
  const lacking = lackingVariable(environment, keys.envFrom ?? []);
  if (lacking !== undefined) return lacking;
  const { base, notes, repository, root } = await checkRepository(cwd, { taskFile: path, worktrees });
  for (const note of notes) warn(note);
  return withDisposablePlace({ commit: base, repository, root, signal, warn }, async (place) => {
    const [task] = inWorktrees(trialTaskFile(keys), { run: place.run, base }).tasks;
    invariant(task !== undefined, 'the trial has a task');
    const check = { place, task, environment, stateDir: project.state, verifyJobs: undefined, signal, onOutput };
    const outcome = await verifyOnce(base, check);
    return outcome.kind === 'failed' ? outcome.failure.reason : undefined;
  });
}
