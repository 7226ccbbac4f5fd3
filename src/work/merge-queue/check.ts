/** Runs the `setup` and `verify` of a task, and describes their failures. */

import { stepReason } from '#base/errors/reasons.ts';
import { present } from '#base/values/present.ts';
import type { Failure } from '#consensus/tasks/queue/merge-policy.ts';
import { MAX_FEEDBACK_CHARS, outputTail } from '#prompts/blocks.ts';
import { verifyHeading } from '#views/check-output.ts';
import { runVerify } from '../checks/verify.ts';
import type { TurnOptions } from '../checks/verify-seat.ts';
import { recordVerifyTime } from '../checks/verify-time.ts';
import type { Worktree } from '../git/place.ts';
import { hasDirectory } from '../worktree/files/directory.ts';
import { guardSharedState } from '../worktree/shared-state/guard.ts';
import { requireSpace } from '../worktree/steps/outages.ts';
import { runSetup, STEP_TIMEOUT_MS, type Step, type StepResult } from '../worktree/steps/step.ts';
import { firstLine } from './output.ts';
import type { CheckOutcome, CheckPhase, WaitListener } from './port.ts';

export interface CheckOptions extends TurnOptions, Pick<Step, 'confinement' | 'inputs' | 'isFresh' | 'timeline'> {
  /** The directory in which the commands run, relative to the top of the worktree. Default: the top. */
  readonly directory?: string;
  /** The task's `testReport`: a path or glob relative to `directory`. */
  readonly report?: string;
  readonly environment: Readonly<Record<string, string>>;
  readonly signal: AbortSignal;
  onOutput(text: string): void;
  /** Receives what `setup` prints. `onOutput` gets only a line that names the command. */
  onSetupOutput?(text: string): void;
  onSetupReused?(): void;
  /** Called when a command starts. */
  onPhase?(phase: CheckPhase): void;
}

export interface CleanCheck extends CheckOptions {
  /** The commit that `makeClean` has just checked out. */
  readonly commit: string;
  readonly setup: string | undefined;
  readonly verify: string;
  /** Maximum concurrent runs of `verify` on this machine. */
  readonly jobs: number | undefined;
  readonly onWait?: WaitListener | undefined;
}

/** Runs `setup` if the worktree needs it, and returns its failure. @throws the reason of `signal`. */
export async function checkSetup(
  worktree: Worktree,
  command: string,
  options: CheckOptions,
): Promise<Failure | undefined> {
  const missing = missingDirectory(worktree, { ...options, code: 'SETUP_FAILED', command });
  if (missing !== undefined) return missing;
  const onOutput = (text: string): void => options.onSetupOutput?.(text);
  const onStart = (): void => {
    options.onOutput(`setup: ${firstLine(command)}\n`);
    options.onPhase?.('setup');
  };
  const onNotReusable = (reason: string): void => options.onOutput(`setup cannot be reused: ${firstLine(reason)}\n`);
  const result = await guardSharedState(worktree, 'command', () =>
    runSetup(worktree, { ...options, command, onNotReusable, onOutput, timeoutMs: STEP_TIMEOUT_MS }, onStart),
  );
  options.signal.throwIfAborted();
  if (result.isReused) {
    options.onOutput(`setup: ${firstLine(command)} (reused)\n`);
    options.onSetupReused?.();
  }
  return failureOf(result, { code: 'SETUP_FAILED', command });
}

/**
 * Runs `verify`, and returns its outcome. `jobs` is the maximum of concurrent runs on this machine.
 *
 * @throws the reason of `signal`; SwarmError DISK_FULL.
 */
export async function checkVerify(
  worktree: Worktree,
  command: string,
  { jobs, ...options }: CheckOptions & { readonly jobs: number | undefined },
): Promise<CheckOutcome> {
  options.onOutput(verifyHeading(command));
  options.onPhase?.('verify');
  const missing = missingDirectory(worktree, { ...options, code: 'VERIFY_FAILED', command });
  if (missing !== undefined) return { kind: 'failed', failure: missing };
  const result = await guardSharedState(worktree, 'command', () =>
    runVerify(worktree, { ...options, command, timeoutMs: STEP_TIMEOUT_MS, ...present({ jobs }) }),
  );
  options.signal.throwIfAborted();
  const failure = failureOf(result, { code: 'VERIFY_FAILED', command });
  if (failure !== undefined) requireSpace(worktree, failure.output);
  const tests = present({ tests: result.tests });
  if (failure !== undefined) return { kind: 'failed', failure, ...tests };
  await recordVerifyTime(worktree.place, { directory: options.directory, verify: command }, result.durationMs);
  return { kind: 'passed', durationMs: Math.round(result.durationMs), output: outputTail(result.output), ...tests };
}

function missingDirectory(
  worktree: Worktree,
  { code, command, directory }: Pick<CheckOptions, 'directory'> & Pick<Failure, 'code'> & { readonly command: string },
): Failure | undefined {
  if (directory === undefined || hasDirectory(worktree, directory)) return undefined;
  const reason = `"${firstLine(command)}" failed: its directory ${firstLine(directory)} does not exist`;
  return {
    code,
    reason,
    output: `The command runs in ${directory}, which must remain a directory with committed files.`,
  };
}

function failureOf(
  { kind, output, reason = kind }: StepResult,
  { code, command }: Pick<Failure, 'code'> & { readonly command: string },
): Failure | undefined {
  if (kind === 'passed') return undefined;
  return {
    code,
    reason: stepReason({ command: firstLine(command), cause: firstLine(reason) }),
    output: output.slice(-MAX_FEEDBACK_CHARS),
  };
}
