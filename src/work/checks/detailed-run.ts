/** Runs `verify` so that its results tell which tests and which files have failed. */

import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { rm } from '#base/shell/files.ts';
import type { Worktree } from '../git/place.ts';
import type { Step, StepResult } from '../worktree/steps/step.ts';
import { Checkout } from './test-results/checkout.ts';
import { FailedFileReader } from './test-results/failed-files.ts';
import { readReportFile } from './test-results/report-file.ts';
import { withReportRequest } from './test-results/report-request.ts';
import { type TestResults, Totals, totalOf } from './test-results/results.ts';

type TestedResult = StepResult & { readonly tests?: TestResults };

/**
 * Calls `run` with a command that asks its runner for a report, where that is possible. The report replaces the results in the
 * output. Each file that has failed as a whole is added to the names of the failed tests, and to their count.
 */
export async function runDetailed(
  worktree: Worktree,
  step: Step,
  run: (step: Step) => Promise<TestedResult>,
): Promise<TestedResult> {
  const checkout = new Checkout(worktree.path, step.directory);
  // The report is in the checkout, because a sandbox has its own temporary directory. No file of the project has this name.
  const file = join(worktree.path, `.test-report-${randomUUID()}`);
  const command = step.report === undefined ? withReportRequest(step.command, { checkout, file }) : step.command;
  const reader = new FailedFileReader(checkout);
  const onOutput = (text: string): void => {
    reader.write(text);
    step.onOutput?.(text);
  };
  try {
    const result = await run({ ...step, command, onOutput });
    const tests = (command === step.command ? undefined : await readReport(file, checkout)) ?? result.tests;
    const files = result.kind === 'passed' ? [] : reader.end(tests === undefined ? 0 : totalOf(tests.counts));
    return tests === undefined && files.length === 0 ? result : { ...result, tests: withFailedFiles(tests, files) };
  } finally {
    await rm(file, { force: true, recursive: true });
  }
}

/** The results in a report. Undefined if the runner has written none or a part of one, as when it crashes. */
async function readReport(file: string, checkout: Checkout): Promise<TestResults | undefined> {
  const report = await readReportFile(file, checkout).catch(() => undefined);
  const totals = new Totals();
  if (report !== undefined) totals.add(report.format, report.run);
  return totals.results;
}

function withFailedFiles(tests: TestResults | undefined, files: readonly string[]): TestResults {
  const { counts = { passed: 0, failed: 0, skipped: 0 }, names = { passed: [], failed: [], skipped: [] } } =
    tests ?? {};
  return {
    ...{ runners: [], isNamed: true, ...tests },
    counts: { ...counts, failed: counts.failed + files.length },
    names: { ...names, failed: [...names.failed, ...files] },
  };
}
