import { dirname, join } from 'node:path';
import { runBash } from '#base/shell/bash.ts';
import { failureOf, type ProgramResult } from '#base/shell/program.ts';
import { type Timeline, timed } from '#base/state/timeline.ts';
import { durationText } from '#base/values/duration.ts';
import type { Millis } from '#base/values/ids.ts';
import type { Worktree } from '../../git/place.ts';
import { withFileSandboxCause, withSandboxCause } from '../../sandbox/blocked.ts';
import { canonical } from '../../sandbox/paths.ts';
import { widenCheckout } from '../checkout/sparse-checkout.ts';
import { attributeRepositories } from '../files/nested-repositories.ts';
import { asSetup } from '../files/provenance.ts';
import { type Confinement, isStrict, withWritable } from '../isolation/confinement.ts';
import { daemonMark, endDaemons, hasDaemons } from '../isolation/daemons.ts';
import { runIsolated } from '../isolation/environment.ts';
import { unshareFiles } from '../isolation/shared-files.ts';
import { changeRecord, readRecord } from '../record/record.ts';
import { type ReuseOptions, reuseOrRun } from '../setup/reuse.ts';
import type { SourceReads } from '../setup/source-reads.ts';
import { readSetupState } from '../setup/state.ts';
import { removeDependencyLinks } from './dependency-links.ts';

/** A command of the plan that this program runs in a worktree. */
export interface Step extends ReuseOptions {
  /** A script for bash. */
  readonly command: string;
  /** Where the command runs, relative to the top of the worktree. Default: the top. */
  readonly directory?: string | undefined;
  /** A path or glob, from `directory`, of the reports that are read instead of the output. Only `verify` uses it. */
  readonly report?: string | undefined;
  /** The task's `setupInputs`. Only `setup` uses them. Default: they are inferred. */
  readonly inputs?: readonly string[] | false | undefined;
  /** The whole environment; `RAFT_SLOT` and the variables of `daemonMark` are added. */
  readonly environment: Readonly<Record<string, string>>;
  /** The sandbox of the command. Undefined if it is off, or the machine has none. */
  readonly confinement: Confinement | undefined;
  readonly timeoutMs: Millis;
  readonly timeline?: Timeline | undefined;
  /** Aborting ends the command and all that it has started. */
  readonly signal: AbortSignal;
  onOutput?(text: string): void;
  /** Receives the reason why the output of `setup` cannot be reused at all, or for other commits. */
  onNotReusable?(reason: string, scope?: 'other commits'): void;
}

/**
 * How a step has ended. `could-not-start` proves nothing, neither good nor bad: a program is missing, or the command
 * failed without finding a test. `reason` is written for people, and is undefined if the step passed.
 */
export interface StepResult {
  readonly kind: 'passed' | 'failed' | 'could-not-start' | 'timed-out' | 'cancelled';
  readonly exitCode: number | undefined;
  readonly reason: string | undefined;
  /** The end of what the command wrote to stdout and stderr. */
  readonly output: string;
  readonly durationMs: Millis;
  /** True if `setup` did not run, because the checkout has the output of an earlier run with the same inputs. */
  readonly isReused?: boolean;
}

/** The time limit of a step. A longer one would keep others from verifying their work for too long. */
export const STEP_TIMEOUT_MS: Millis = 30 * 60_000;

/**
 * Runs `setup` in a worktree, unless it has succeeded there and its inputs are still the same. Call it before each use,
 * also after a merge. Its daemons keep running until `endDaemons`, after which it is needed again. The first call after
 * `populate` may reuse the output of an earlier run.
 */
export async function runSetup(worktree: Worktree, step: Step, onStart?: () => void): Promise<StepResult> {
  const { isSetupReused, isUnused, needsDaemons, prepared: earlier } = (await readRecord(worktree.record)) ?? {};
  const state = await readSetupState(worktree, isUnused ? step : { ...step, onNotReusable: () => undefined });
  const isCurrent = state.matches(earlier) && !(step.isFresh && isSetupReused);
  if (isCurrent && (!needsDaemons || (await hasDaemons(worktree)))) return NOT_NEEDED;
  await endDaemons(worktree);
  // A setup that fails or is killed may have removed what the earlier one installed.
  if (isUnused || earlier !== undefined)
    await changeRecord(worktree.record, { isUnused: undefined, prepared: undefined });
  const startedAt = performance.now();
  const run = (reads?: SourceReads): Promise<StepResult> => {
    onStart?.();
    return runSetupCommand(worktree, step, reads);
  };
  const result = await timed(step.timeline, 'setup', async () =>
    isUnused ? reuseOrRun(worktree, { ...step, ...state }, run) : run(),
  );
  if (result !== 'reused' && result.kind !== 'passed') return result;
  await changeRecord(worktree.record, {
    prepared: await state.stamp(),
    wasPrepared: true,
    isSetupReused: result === 'reused' || undefined,
    needsDaemons: await hasDaemons(worktree),
  });
  return result === 'reused'
    ? { ...NOT_NEEDED, durationMs: Math.round(performance.now() - startedAt), isReused: true }
    : result;
}

async function runSetupCommand(worktree: Worktree, step: Step, reads: SourceReads | undefined): Promise<StepResult> {
  await removeDependencyLinks(worktree);
  const startedAt = Date.now();
  // Under `auto`, `setup` may link a dependency from outside the repository into the directory around the worktree.
  const confinement =
    step.confinement?.mode === 'auto'
      ? withWritable(step.confinement, canonical(dirname(worktree.path)))
      : step.confinement;
  // A copy could give a strict task a file that is hidden from it. Its sandbox prevents hard links to a cache.
  const unshare = () => (isStrict(confinement) ? undefined : unshareFiles(worktree, startedAt));
  const command = () => runStep(worktree, { ...step, confinement }, 'setup');
  const run = () => attributeRepositories(worktree, () => reads?.watch(command) ?? command()).finally(unshare);
  const result = await asSetup(worktree, run);
  if (result.kind === 'passed') await widenCheckout(worktree);
  return result;
}

const NOT_NEEDED: StepResult = { kind: 'passed', exitCode: 0, reason: undefined, output: '', durationMs: 0 };

/** Runs the command once. `kind` marks its daemons, which the caller must end. */
export async function runStep(worktree: Worktree, step: Step, kind: 'setup' | 'verify'): Promise<StepResult> {
  const mark = daemonMark(worktree, kind === 'setup' ? step : kind);
  const result = await runBash({
    ...step,
    script: step.command,
    // Without a terminal, runners must neither watch for changes nor write missing snapshots.
    environment: { CI: 'true', ...step.environment, ...mark, RAFT_SLOT: String(worktree.slot) },
    cwd: join(worktree.path, step.directory ?? ''),
    launch: (run) => runIsolated(worktree, step.confinement, run),
  });
  return resultOf(result, step, worktree.path);
}

function resultOf({ durationMs, end, output }: ProgramResult, step: Step, root: string): StepResult {
  const { confinement, timeoutMs } = step;
  const failure = failureOf(end, timeoutMs);
  const common = { exitCode: failure === undefined ? 0 : failure.exitCode, output, durationMs };
  if (failure === undefined) return { kind: 'passed', reason: undefined, ...common };
  const { exitCode, outcome, reason } = failure;
  if (end.kind === 'could-not-start') return { kind: 'could-not-start', reason, ...common };
  if (outcome === 'timed-out')
    return { kind: outcome, reason: `timed out after ${durationText(timeoutMs)}`, ...common };
  // Bash defines these exit codes.
  if (exitCode === 126) return { kind: 'could-not-start', reason: 'command not executable', ...common };
  if (exitCode === 127) return { kind: 'could-not-start', reason: 'command not found', ...common };
  if (confinement?.mode === 'auto')
    return { kind: outcome, reason: withFileSandboxCause(reason, output, confinement.policyIn(root)), ...common };
  return { kind: outcome, reason: confinement ? withSandboxCause(reason, output) : reason, ...common };
}
