/**
 * Decides whether a batch that passes `verify` loses tests, if its results alone do not show that: a waiver holds only for its
 * own task, and without names one task's new tests can hide what another loses.
 *
 * The search verifies the first tasks of the batch, halving only the parts that stay in doubt. So a single task is judged as a
 * serial queue would judge it, with at most one run for each task, and a batch without a loss is merged whole.
 */

import { hasAddedTests } from '#domain/queue/merge-policy.ts';
import type { RequestView } from '#domain/queue/queue-view.ts';
import type { TestResults } from '../checks/test-results/results.ts';
import { namingAdvice, partsText, type SplitNotice, withoutSuiteText } from './split-text.ts';
import { type Baseline, findHiddenLoss, type Loss } from './test-loss.ts';
import {
  type Judgement,
  judge,
  type Reference,
  type ReferenceOptions,
  type TestReferences,
} from './test-references.ts';
import { type DeclaredTests, expectedGain, inherit, type KnownSuites, NO_SUITES, suiteToTry } from './test-suites.ts';

export interface SearchOptions extends ReferenceOptions {
  /** Tells the user why the batch needs further runs. */
  onSplit?(notice: SplitNotice): Promise<void>;
}

/** A batch that passes, on a parent that passes. */
interface Compared extends Judgement {
  readonly commit: string;
  readonly tests: TestResults;
  readonly references: readonly Reference[];
  readonly baseline: Baseline;
}

/**
 * The requests of the batch from index `from` up to but excluding `to`, with the references before them and the test
 * results after them.
 */
interface Part {
  readonly from: number;
  readonly to: number;
  readonly before: readonly Reference[];
  readonly tests: TestResults | undefined;
}

/** Why a batch must not be merged. `culprit`: the request that loses tests on top of those before it, if one was found. */
export interface Found {
  readonly loss: Loss | undefined;
  readonly culprit?: RequestView | undefined;
}

/** The outcome for a part with a loss, or with a half that fails `verify`. */
type Stop = Pick<Found, 'culprit'>;

/** The search for lost tests in one batch. It throws the errors of the workspace. */
export class LossSearch {
  readonly #options: SearchOptions;
  readonly #references: TestReferences;
  /** The tests that each request declares. Empty if the runner names its tests. */
  #declared: readonly DeclaredTests[] = [];
  #suites = NO_SUITES;

  constructor(options: SearchOptions, references: TestReferences) {
    this.#options = options;
    this.#references = references;
  }

  /** Returns the loss that keeps the batch from being merged, and what is known about the suites of the candidate. */
  async run(compared: Compared): Promise<Found & { readonly suites: KnownSuites }> {
    const { batch, workspace } = this.#options;
    const { baseline, references, tests } = compared;
    if (!tests.isNamed) {
      const known = references[0]?.runs.findLast(({ suites }) => suites !== undefined)?.suites ?? NO_SUITES;
      this.#declared = await Promise.all(batch.requests.map(({ work }) => workspace.declaredTests(work)));
      this.#suites = inherit(known, this.#declared, tests.counts.passed - baseline.required);
    }
    const found = await this.#findLoss(compared);
    return { ...found, suites: this.#suites };
  }

  async #findLoss(compared: Compared): Promise<Found> {
    const { batch, onSplit } = this.#options;
    const { requests } = batch;
    const { baseline, loss, references, tests } = compared;
    if (!mayPassInParts(loss, requests)) return { loss };
    const whole = { from: 0, to: requests.length, before: references, tests };
    const doubtOf = () => loss ?? (requests.some(extendsTests) ? this.#hiddenLoss(whole, baseline) : undefined);
    if (doubtOf() !== undefined) await this.#trySuites(compared);
    const doubt = doubtOf();
    if (doubt === undefined) return { loss: undefined };
    const counts = { parent: baseline.counts, candidate: tests.counts };
    const declared = loss === undefined ? expectedGain(this.#declared, this.#suites) : undefined;
    await onSplit?.({ reason: partsText(requests, doubt, { ...counts, declared }), advice: namingAdvice(tests) });
    const stop = await this.#searchHalves(whole);
    return stop === undefined ? { loss: undefined } : { ...stop, loss: doubt };
  }

  /** Verifies the candidate without one suite at a time, until those that `verify` does not count explain the gain. */
  async #trySuites({ baseline, commit, loss, tests }: Compared): Promise<void> {
    const { batch, onSplit, signal, workspace } = this.#options;
    const gain = tests.counts.passed - baseline.required;
    const spareRuns = this.#spareRuns(loss);
    for (let runs = 0; runs < spareRuns; runs += 1) {
      const suite = suiteToTry(this.#suites, this.#declared, gain);
      if (suite === undefined) return;
      await onSplit?.({ reason: withoutSuiteText(batch.requests, suite), advice: namingAdvice(tests) });
      const reduced = await workspace.commitWithoutSuite(commit, { suite, signal });
      const { passed, skipped } = latestPass(await this.#references.verified([reduced]))?.tests?.counts ?? {};
      const kind = passed === tests.counts.passed && skipped === tests.counts.skipped ? 'uncounted' : 'counted';
      this.#suites = { ...this.#suites, [kind]: [...this.#suites[kind], suite] };
    }
  }

  /** How many runs the batch can spend on suites, and still cost no more than a serial queue if the search follows. */
  #spareRuns(loss: Loss | undefined): number {
    const { requests } = this.#options.batch;
    const isDoubtful = ({ work }: RequestView, at: number): boolean =>
      loss !== undefined ||
      work.tests !== undefined ||
      expectedGain(this.#declared.slice(at, at + 1), this.#suites) > 0;
    const halvings = requests.filter(isDoubtful).length * Math.ceil(Math.log2(requests.length));
    // A serial queue verifies every task, and runs the earlier tests for each that adds some. The batch has done both once.
    const savedOnEarlierTests = Math.max(0, requests.filter(hasAddedTests).length - 1);
    return savedOnEarlierTests + Math.max(0, requests.length - 1 - halvings);
  }

  /**
   * Searches both halves of a part for a loss; undefined if neither has one. They cannot be compared if the first fails
   * `verify` without the second.
   */
  async #searchHalves({ before, from, tests, to }: Part): Promise<Stop | undefined> {
    const middle = Math.floor((from + to) / 2);
    const between = await this.#references.with(this.#options.batch.requests.slice(0, middle));
    const run = latestPass(between);
    if (run === undefined) return {};
    const first = await this.#search({ from, to: middle, before, tests: run.tests });
    return first ?? this.#search({ from: middle, to, before: between, tests });
  }

  async #search(part: Part): Promise<Stop | undefined> {
    const { before, from, tests, to } = part;
    const requests = this.#options.batch.requests.slice(from, to);
    if (requests.length === 1) {
      const { loss } = await this.#references.confirm(before, tests, requests);
      return loss && { culprit: requests[0] };
    }
    const { baseline, loss } = judge(before, tests, requests);
    return (loss ?? this.#hiddenLoss(part, baseline)) && this.#searchHalves(part);
  }

  #hiddenLoss({ from, tests, to }: Part, baseline: Baseline | undefined): Loss | undefined {
    const waivers = this.#options.batch.requests.slice(from, to).map(({ work }) => work.tests);
    const gain = expectedGain(this.#declared.slice(from, to), this.#suites);
    return findHiddenLoss(baseline, tests, { gain, waivers });
  }
}

/**
 * Whether a search could clear the batch of a suspected loss. It cannot clear an evident loss without a waiver; the
 * merge policy finds the task at fault.
 */
export function mayPassInParts(loss: Loss | undefined, requests: readonly RequestView[]): boolean {
  if (requests.length === 1) return false;
  if (loss === undefined || loss.kind === 'unclear') return true;
  return loss.kind === 'fewer' && requests.some(({ work }) => work.tests !== undefined);
}

/** Whether the work only adds lines to test files, which may disable a test although its earlier version passes. */
function extendsTests({ outcome, work }: RequestView): boolean {
  return outcome.checks?.earlierTests?.onlyAdded ?? (work.addedTests !== undefined && work.tests === undefined);
}

/** The latest passing run of a reference. Undefined without one, and for two references, which mean that stacking failed. */
function latestPass([reference, other]: readonly Reference[]) {
  return other === undefined ? reference?.runs.findLast(({ hasPassed }) => hasPassed) : undefined;
}
