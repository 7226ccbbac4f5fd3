/** Tries the commands of a project file, as a run checks its base. */

import { invariant, SwarmError } from '#base/errors/errors.ts';
import { networkErrorIn } from '#base/shell/network-errors.ts';
import { OutputTail } from '#base/shell/output.ts';
import { present } from '#base/values/present.ts';
import { lackingVariable } from '#definitions/hooks/environment.ts';
import { inWorktrees } from '#definitions/task-file/task-file.ts';
import { firstLine } from '#work/merge-queue/output.ts';
import type { CheckPhase } from '#work/merge-queue/port.ts';
import { checkRepository } from '#work/worktree/checkout/check.ts';
import { withDisposablePlace } from '#work/worktree/planning-checkout.ts';
import { warnOfSharedModules } from '../config/maven-modules.ts';
import { allowProjectFile, type ProjectFile } from '../config/project-file.ts';
import { trialTaskFile } from '../config/trial-task.ts';
import type { RunContext } from '../record/context.ts';
import { verifyOnce } from '../result/verify-commit.ts';

interface TrialFailure {
  readonly reason: string;
  /** The end of what the failed command printed. */
  readonly output?: string;
}

export type TrialResult = { readonly kind: 'passed' } | ({ readonly kind: 'failed' } & TrialFailure);

/** The outcome for a file that has nothing to try. */
export const NO_VERIFY: TrialResult = {
  kind: 'failed',
  reason: 'there is no `verify` command to test the work of agents',
};

interface TrialOptions {
  /** The parent directory of the checkout. */
  readonly worktrees?: string | undefined;
  readonly signal: AbortSignal;
  /** Called with a line of text when a command starts, or has to wait. */
  onPhase(line: string): void;
  /** Whether the user has just read the commands. `onPhase` then names them without quoting them. */
  readonly areShown?: boolean;
}

/**
 * Runs `setup` and `verify` in a clean checkout of `HEAD`, and allows the file if they pass. The user must have confirmed
 * `file`; a later change on disk neither runs nor is allowed.
 *
 * @throws the reason of `signal`; SwarmError as `allowProjectFile`.
 */
export async function tryAndAllow(file: ProjectFile, options: TrialOptions, context: RunContext): Promise<TrialResult> {
  if (file.keys.verify === undefined) return NO_VERIFY;
  const failure = await tryCommands(file, { ...options, areShown: true }, context);
  if (failure !== undefined) return { kind: 'failed', reason: failure.reason, ...present({ output: failure.output }) };
  await allowProjectFile(file, context.environment);
  return { kind: 'passed' };
}

type Commands = Pick<ProjectFile, 'keys'> & Partial<Pick<ProjectFile, 'path'>>;

/**
 * Runs the `setup` and `verify` of `file`, which the user must have allowed, in a clean checkout of `HEAD`. Returns the
 * failure, or undefined if they pass.
 *
 * @throws the reason of `signal`
 */
export async function tryCommands(
  file: Commands,
  options: TrialOptions,
  context: RunContext,
): Promise<(TrialFailure & { readonly phase: CheckPhase }) | undefined> {
  // The output of `setup` is collected here, because the error for an outage does not include it.
  const setupOutput = new OutputTail();
  let phase: CheckPhase = file.keys.setup === undefined ? 'verify' : 'setup';
  const onCommand = (next: CheckPhase): void => {
    phase = next;
    const command = file.keys[next];
    if (command === undefined) return;
    const quoted = next === 'setup' ? firstLine(command) : command.trimEnd();
    options.onPhase(options.areShown ? `running ${next}` : `${next}: ${quoted}`);
  };
  const failure = await findFailure(file, { ...options, onCommand, setupOutput }, context).catch((error: unknown) => {
    if (!(error instanceof SwarmError)) throw error;
    const advice =
      networkErrorIn(setupOutput.text) === undefined ? '' : '; check the network, and your proxy and registry settings';
    return { reason: `${error.message}${advice}`, output: setupOutput.text };
  });
  options.signal.throwIfAborted();
  return failure && { ...failure, phase };
}

interface TrialListener {
  readonly setupOutput: OutputTail;
  onCommand(phase: CheckPhase): void;
}

async function findFailure(
  { keys, path }: Commands,
  { onCommand, onPhase, setupOutput, signal, worktrees }: TrialOptions & TrialListener,
  { cwd, environment, project, warn }: RunContext,
): Promise<TrialFailure | undefined> {
  const lacking = lackingVariable(environment, keys.envFrom ?? []);
  if (lacking !== undefined) return { reason: lacking };
  const { base, notes, repository, root } = await checkRepository(cwd, { taskFile: path, worktrees });
  for (const note of [...notes, (await warnOfSharedModules(repository, keys)) ?? []].flat()) warn(note);
  return withDisposablePlace({ commit: base, repository, root, signal, warn }, async (place) => {
    // Without a `verify`, a check would not run `setup` either.
    const [task] = inWorktrees(trialTaskFile({ ...keys, verify: keys.verify ?? 'true' }), {
      run: place.run,
      base,
    }).tasks;
    invariant(task !== undefined, 'the trial has a task');
    const check = { place, task, environment, stateDir: project.state, verifyJobs: undefined, signal };
    const outcome = await verifyOnce(base, {
      ...check,
      isFresh: true,
      onOutput: () => undefined,
      onPhase: onCommand,
      onSetupOutput: (text) => setupOutput.add(text),
      onTurn: (reason) => reason !== undefined && onPhase(reason),
      onWait: (reason) => reason !== undefined && onPhase(reason),
    });
    if (outcome.kind === 'passed' && outcome.notice !== undefined) warn(outcome.notice);
    return outcome.kind === 'failed' ? { reason: outcome.failure.reason, output: outcome.failure.output } : undefined;
  });
}
