/** Decides whether a failure of the earlier tests is caused by the task's changes to them. */

import { withoutSequences } from '#base/values/terminal-sequences.ts';
import { failsAlike } from '../failure-signature.ts';
import type { TestResults } from '../test-results/results.ts';

/**
 * The files that a trial runs on. `earlier`: the task's source with the earlier tests. `own`: the task's commit.
 * `base`: the files before the task.
 */
export type Subject = 'earlier' | 'own' | 'base';

interface Failure {
  readonly reason: string;
  readonly output: string;
  readonly isTimeout?: true;
}

/** One run of `setup` and `verify`. */
export interface Trial<F extends Failure = Failure> {
  /** How the run failed. Undefined if it passed. */
  readonly failure: F | undefined;
  /** The test results of the run. Undefined if no test runner has reported any. */
  readonly tests: TestResults | undefined;
  /** Whether the run reused the output of an earlier `setup`. Only the first run may do so. */
  readonly isSetupReused?: boolean | undefined;
}

export type Judgement<F extends Failure = Failure> =
  /** No earlier test fails, except those that fail on the base and on the task's commit too. */
  | { readonly kind: 'passed' }
  /** The runner finds no test to run, and found none before the task either. */
  | { readonly kind: 'no-tests' }
  /** Tests ran before the task, and none of them runs now. */
  | { readonly kind: 'not-run' }
  /** Earlier tests fail with the task's source. `failing` has their names, if known. */
  | { readonly kind: 'failed'; readonly failure: F; readonly failing: readonly string[] }
  /** All three subjects fail without test results, so the earlier tests may not have run. */
  | { readonly kind: 'unknown'; readonly failure: F }
  /** The task's commit has a failure that the base lacks. */
  | { readonly kind: 'own-failure'; readonly failure: F };

/**
 * Runs the earlier tests and judges the outcome. A failure must occur twice to count. Calls `run` once if the earlier tests
 * pass, and at most six times otherwise.
 *
 * @param confirmed A failure of the earlier tests that has already occurred twice, on other files. A run is not repeated
 *   if it has no further failure.
 */
export async function judgeEarlierTests<F extends Failure>(
  run: (subject: Subject) => Promise<Trial<F>>,
  confirmed?: Trial,
): Promise<Judgement<F>> {
  let known: Trial<F> | undefined;
  const base = async (): Promise<Trial<F>> => (known ??= await run('base'));
  const first = await runFirst(run, confirmed);
  if (foundNoTests(first) && foundNoTests(await base())) return { kind: 'no-tests' };
  if (first.failure === undefined) return { kind: foundNoTests(first) ? 'not-run' : 'passed' };
  const own = await runOwn(run, base);
  if (own.failure !== undefined && !isWithin(own, await base())) return { kind: 'own-failure', failure: own.failure };
  if (isWithin(first, own))
    return hasRunTests(first) ? { kind: 'passed' } : { kind: 'unknown', failure: first.failure };
  if (failsOnlyStyle(first) && isComplete(first, { base: await base(), own })) return { kind: 'passed' };
  return confirm(first.failure.isTimeout || isWithin(first, confirmed) ? first : await run('earlier'), own);
}

/**
 * Runs the earlier tests for the first time. A timeout and a run without tests are not confirmed later, so either is
 * repeated here if a reused `setup` may have caused it.
 */
async function runFirst<T extends Trial>(run: (subject: Subject) => Promise<T>, confirmed?: Trial): Promise<T> {
  const first = await run('earlier');
  const isFinal = first.failure === undefined ? foundNoTests(first) : first.failure.isTimeout;
  return isFinal && first.isSetupReused && !isWithin(first, confirmed) ? run('earlier') : first;
}

/** Runs the task's own commit, and repeats the run if it has a failure that the base lacks, other than a timeout. */
async function runOwn<T extends Trial>(run: (subject: Subject) => Promise<T>, base: () => Promise<Trial>): Promise<T> {
  const own = await run('own');
  return own.failure === undefined || isWithin(own, await base()) || own.failure.isTimeout ? own : run('own');
}

function confirm<F extends Failure>(earlier: Trial<F>, own: Trial): Judgement<F> {
  if (earlier.failure === undefined || (hasRunTests(earlier) && isWithin(earlier, own))) return { kind: 'passed' };
  const excused = new Set(own.tests?.names?.failed);
  const failing = failedIn(earlier).filter((name) => !excused.has(name));
  return { kind: 'failed', failure: earlier.failure, failing };
}

/**
 * Whether as many tests passed in `earlier` as on the base, or on the task's commit if the base ran none. A test file
 * that does not load is not always counted as a failure, but its tests are missing.
 */
function isComplete(earlier: Trial, { base, own }: Record<'base' | 'own', Trial>): boolean {
  return passedIn(earlier) >= passedIn(hasRunTests(base) ? base : own);
}

/** True if `trial` fails, and has no failure that `other` lacks. */
function isWithin(trial: Trial, other: Trial | undefined): boolean {
  if (trial.failure === undefined || other?.failure === undefined) return false;
  const { counts, names } = trial.tests ?? {};
  if (counts === undefined || counts.failed === 0) return failsAlike(other.failure, trial.failure);
  if (counts.failed > (other.tests?.counts.failed ?? 0)) return false;
  const others = other.tests?.names?.failed ?? [];
  if (names === undefined || names.failed.length < counts.failed) return failsAlike(other.failure, trial.failure);
  const known = new Set(others);
  return names.failed.every((name) => known.has(name));
}

function failedIn({ tests }: Trial): readonly string[] {
  return [...new Set(tests?.names?.failed)];
}

function passedIn({ tests }: Trial): number {
  return tests?.counts.passed ?? 0;
}

function hasRunTests(trial: Trial): boolean {
  return passedIn(trial) + (trial.tests?.counts.failed ?? 0) > 0;
}

/**
 * The messages of the runners that fail if they find no test. Counts alone cannot show that case, because they are also
 * zero if a test file does not load.
 */
const NO_TESTS = /\bNo (?:tests|test files) found\b|\bno tests ran\b|^Ran 0 tests|\b\d+ deselected in /m;

/** True if the runner has reported that it has no test to run. */
export function foundNoTests(trial: Trial): boolean {
  const { failure, tests } = trial;
  if (tests === undefined || tests.isPartial || hasRunTests(trial)) return false;
  return failure === undefined || NO_TESTS.test(withoutSequences(failure.output));
}

/** Reports of tools that check the form of tests or their coverage, which the task's own tests have to satisfy. */
const STYLE: readonly RegExp[] = [
  // Coverage thresholds of jest, vitest, c8, nyc, node:test and pytest-cov.
  /coverage threshold for \w+ .*not met|[Cc]overage .{0,60}does not meet|Required test coverage of .* not reached/,
  // eslint, prettier, biome and knip.
  /^\u2716 \d+ problems? \(|Code style issues found|^Checked \d+ files? in |^Unused (?:exports|files|\w*[dD]ependencies) \(/m,
  // black, ruff and rustfmt.
  /^[Ww]ould reformat|^Diff in \S+\.rs/m,
];

function failsOnlyStyle({ failure, tests }: Trial): boolean {
  if (failure === undefined || tests === undefined || tests.counts.failed > 0 || tests.counts.passed === 0)
    return false;
  const output = withoutSequences(failure.output);
  return STYLE.some((pattern) => pattern.test(output));
}
