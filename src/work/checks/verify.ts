/** Runs `verify`, and reads the results of its tests. */

import { timed } from '#base/state/timeline.ts';
import type { Worktree } from '../git/place.ts';
import { endDaemons } from '../worktree/isolation/daemons.ts';
import { runStep, type Step, type StepResult } from '../worktree/steps/step.ts';
import { Checkout } from './test-results/checkout.ts';
import { TestOutputReader } from './test-results/output.ts';
import { watchReports } from './test-results/reports.ts';
import { type TestResults, totalOf } from './test-results/results.ts';
import { type TurnOptions, takeVerifySeat } from './verify-seat.ts';

/** The one line that `runVerify` adds to the output of the command. */
export const VERIFY_WAITING_LINE = 'waiting for another verify command to finish\n';

/** The result of one run of `verify`. With exit code 0 the kind is `passed` even if no test passed: see `tests`. */
export interface VerifyResult extends StepResult {
  /** The results of the tests. Absent if the command is not a known test runner. */
  readonly tests?: TestResults;
}

/**
 * Runs `verify` in a clean checkout, where its output stays. At most `jobs` (default 1) run at a time on this machine,
 * over all processes of this user; waiting does not count for the timeout. Its daemons end before the next one starts.
 * With `isDetailed`, the results are those of `runDetailed`.
 *
 * @throws SwarmError STOPPED after `signal` while it waits.
 */
export async function runVerify(
  worktree: Worktree,
  step: Step & TurnOptions & { readonly jobs?: number; readonly isDetailed?: boolean },
): Promise<VerifyResult> {
  const { jobs = 1, timeline } = step;
  const release = await timed(timeline, 'seat', () =>
    takeVerifySeat(jobs, {
      ...step,
      onWait: () => step.onOutput?.(VERIFY_WAITING_LINE),
    }),
  );
  // One pipe keeps the order of lines: cargo names a test program on standard error, and its tests on standard output.
  const piped = { ...step, command: `exec 2>&1; ${step.command}` };
  const run = (own: Step): Promise<VerifyResult> =>
    own.report === undefined ? runAndReadOutput(worktree, own) : runAndReadReports(worktree, own, own.report);
  try {
    return await timed(timeline, 'verify', async () =>
      step.isDetailed ? (await import('./detailed-run.ts')).runDetailed(worktree, piped, run) : run(piped),
    );
  } finally {
    await endDaemons(worktree, 'verify').finally(release);
  }
}

async function runAndReadReports(worktree: Worktree, step: Step, pattern: string): Promise<VerifyResult> {
  const readReports = await watchReports(worktree, { pattern, directory: step.directory ?? '', signal: step.signal });
  const result = await runStep(worktree, step, 'verify');
  if (result.kind !== 'passed' && result.kind !== 'failed') return result;
  const outcome = await readReports();
  if ('tests' in outcome) return withTests(result, outcome.tests);
  // A command that has failed, for example in the compiler, has a better reason than its missing report.
  return result.kind === 'failed' ? result : { ...result, kind: 'failed', reason: outcome.error };
}

async function runAndReadOutput(worktree: Worktree, step: Step): Promise<VerifyResult> {
  const reader = new TestOutputReader(new Checkout(worktree.path, step.directory));
  const onOutput = (text: string): void => {
    reader.write(text);
    step.onOutput?.(text);
  };
  return withTests(await runStep(worktree, { ...step, onOutput }, 'verify'), reader.end());
}

function withTests(result: StepResult, tests: TestResults | undefined): VerifyResult {
  if (tests === undefined) return result;
  if (result.kind !== 'failed' || tests.isPartial || totalOf(tests.counts) > 0) return { ...result, tests };
  const reason = `no tests ran (${result.reason}), so nothing was verified`;
  return { ...result, tests, kind: 'could-not-start', reason };
}
