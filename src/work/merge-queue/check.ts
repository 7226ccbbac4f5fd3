/** Runs the `setup` and `verify` of a task, and describes their failures. */

import { ifSwarmError } from '#base/errors/errors.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { Failure } from '#domain/queue/merge-policy.ts';
import { changedFilesNotice } from '#domain/queue/queue-record.ts';
import { outputTail } from '#prompts/blocks.ts';
import { verifyHeading } from '#views/check-output.ts';
import { FailureReader, type OutputReport } from '../checks/failure-reader.ts';
import { runVerify, VERIFY_WAITING_LINE } from '../checks/verify.ts';
import type { TurnOptions } from '../checks/verify-seat.ts';
import { recordVerifyTime } from '../checks/verify-time.ts';
import type { Worktree } from '../git/place.ts';
import { filesChangedSince } from '../worktree/files/changed-since.ts';
import { hasDirectory } from '../worktree/files/directory.ts';
import { guardSharedState } from '../worktree/shared-state/guard.ts';
import { requireSpace } from '../worktree/steps/outages.ts';
import { explainOutsideDependency } from '../worktree/steps/outside-dependency.ts';
import { runSetup, STEP_TIMEOUT_MS, type Step, type StepResult } from '../worktree/steps/step.ts';
import { firstLine, withAdvice } from './output.ts';
import type { CheckOutcome, CheckPhase, WaitListener } from './port.ts';

export interface CheckOptions
  extends TurnOptions,
    Pick<Step, 'confinement' | 'inputs' | 'isExact' | 'isFresh' | 'timeline'> {
  /** The directory in which the commands run, relative to the top of the worktree. Default: the top. */
  readonly directory?: string;
  /** The task's `testReport`: a path or glob relative to `directory`. */
  readonly report?: string;
  readonly environment: Readonly<Record<string, string>>;
  readonly signal: AbortSignal;
  readonly verifyTimeoutMs?: Millis;
  /** As for `Candidate.verify`. */
  readonly isDetailed?: boolean;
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
  const reader = new FailureReader();
  const onOutput = (text: string): void => {
    reader.write(text);
    options.onSetupOutput?.(text);
  };
  const onStart = (): void => {
    options.onOutput(`setup: ${firstLine(command)}\n`);
    options.onPhase?.('setup');
  };
  const onNotReusable: Step['onNotReusable'] = (reason, scope) =>
    options.onOutput(`setup cannot be reused${scope === undefined ? '' : ` for ${scope}`}: ${firstLine(reason)}\n`);
  const result = await guardSharedState(worktree, 'command', () =>
    runSetup(worktree, { ...options, command, onNotReusable, onOutput, timeoutMs: STEP_TIMEOUT_MS }, onStart),
  );
  options.signal.throwIfAborted();
  if (result.isReused) {
    options.onOutput(`setup: ${firstLine(command)} (reused)\n`);
    options.onSetupReused?.();
  }
  if (result.kind === 'passed') return undefined;
  return describeFailure(worktree, result, { ...options, ...reader.report(), code: 'SETUP_FAILED', command });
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
  const reader = new FailureReader();
  const onOutput = (text: string): void => {
    if (text !== VERIFY_WAITING_LINE) reader.write(text);
    options.onOutput(text);
  };
  const [startedAt, timeoutMs] = [Date.now(), Math.min(options.verifyTimeoutMs ?? Infinity, STEP_TIMEOUT_MS)];
  const result = await guardSharedState(worktree, 'command', () =>
    runVerify(worktree, { ...options, command, onOutput, timeoutMs, ...present({ jobs }) }),
  );
  options.signal.throwIfAborted();
  const tests = present({ tests: result.tests });
  if (result.kind !== 'passed') {
    const report = reader.report(result.tests?.names?.failed);
    requireSpace(worktree, report.output);
    if (report.footer !== '') options.onOutput(report.footer);
    const failure = await describeFailure(worktree, result, { ...options, ...report, code: 'VERIFY_FAILED', command });
    return { kind: 'failed', failure, ...tests };
  }
  await recordVerifyTime(worktree.place, { directory: options.directory, verify: command }, result.durationMs);
  // The notice is only a hint, so a checkout that git cannot read must not replace the verdict.
  const changed = (await filesChangedSince(worktree, startedAt).catch(ifSwarmError)) ?? [];
  const facts = { ...tests, ...(changed.length > 0 && { notice: changedFilesNotice(changed) }) };
  return { kind: 'passed', durationMs: Math.round(result.durationMs), output: outputTail(result.output), ...facts };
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

async function describeFailure(
  worktree: Worktree,
  { kind, reason: cause = kind }: StepResult,
  failed: OutputReport & Pick<Failure, 'code'> & Pick<Step, 'command' | 'confinement' | 'directory'>,
): Promise<Failure> {
  const { code, command, output, whole } = failed;
  const reason = `"${firstLine(command)}" failed: ${firstLine(cause)}`;
  const advice = await explainOutsideDependency(worktree, failed);
  const timeout = kind === 'timed-out' && ({ isTimeout: true } as const);
  return { code, reason: advice === undefined ? reason : withAdvice(reason, advice), output, whole, ...timeout };
}
