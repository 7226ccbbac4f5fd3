/** The runs of `verify` that a goal check makes for itself: those of the earlier tests and of the proof. */

import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { CheckedTask } from '#domain/queue/queue-view.ts';
import type { Checked, CheckOutcome, MergeWorkspace } from '../../merge-queue/port.ts';

/** Where `verify` runs, and the task whose commands it has. */
export interface SuiteOrder {
  readonly signal: AbortSignal;
  readonly task: CheckedTask;
  readonly workspace: MergeWorkspace;
  onOutput(text: string): void;
}

interface SuiteRun extends Omit<Checked, 'task'> {
  /** The name of the run in the history of the machine, so that the merge queue does not take it for one of its own. */
  readonly subject: 'earlier tests' | 'proof';
  /** Whether `setup` must run, although its output could be reused. */
  readonly isFresh?: boolean;
  readonly verifyTimeoutMs?: Millis;
}

/** Runs `setup` and `verify` in a clean checkout of a commit, and adds that run to the history of the machine. */
export async function runSuite(
  { onOutput, signal, task, workspace }: SuiteOrder,
  { commit, isDetailed = false, isFresh = false, subject, ...limit }: SuiteRun,
): Promise<CheckOutcome> {
  const candidate = await workspace.stack({ parent: commit, batch: { task, requests: [], isFresh }, signal });
  const { tests: reported, ...outcome } = await candidate
    .verify({ isDetailed, onOutput, signal, ...limit })
    .finally(() => candidate.release());
  signal.throwIfAborted();
  // A runner that is stopped reports the tests that it interrupts as failed.
  const tests = outcome.kind === 'failed' && outcome.failure.isTimeout ? undefined : reported;
  const run = { hasPassed: outcome.kind === 'passed', subject, ...(!tests?.isPartial && present({ tests })) };
  await workspace.tests.add({ commit, isDetailed, task }, run);
  return { ...outcome, ...present({ tests }) };
}
