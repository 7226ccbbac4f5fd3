/** Compares the test results of a candidate with those of its parent, and turns a loss of tests into a failure. */

import { present } from '#base/values/present.ts';
import type { RequestView } from '#domain/queue/queue-view.ts';
import type { TestCounts } from '#domain/task/evidence.ts';
import type { TestResults } from '../checks/test-results/results.ts';
import { type Found, LossSearch, mayPassInParts, type SearchOptions } from './loss-search.ts';
import type { CheckOutcome, PassedCheck } from './port.ts';
import { asIfFixed, baselineOf, describeLoss, mayLackVariables } from './test-loss.ts';
import { type Judgement, judge, type Reference, TestReferences } from './test-references.ts';
import type { KnownSuites } from './test-suites.ts';

export type ComparedOutcome =
  | (PassedCheck & { readonly parentTests?: TestCounts; readonly suites?: KnownSuites })
  | (Extract<CheckOutcome, { readonly kind: 'failed' }> & Pick<Found, 'culprit'>);

/** A judgement, with what it has shown about the suites of the candidate. */
type Finding = Judgement & Found & { readonly suites?: KnownSuites };

const NOT_COMPARED: ComparedOutcome = {
  kind: 'failed',
  failure: {
    code: 'VERIFY_FAILED',
    reason: 'the tests could not be counted, because other work has hidden their output',
    output: 'This needs no change. Report your result again, so that the sources of the tests are compared instead.',
  },
};

/** Checks the test results of one batch for lost tests. All methods throw the errors of the workspace. */
export class TestCheck {
  readonly #options: SearchOptions;
  readonly #references: TestReferences;

  constructor(options: SearchOptions) {
    this.#options = options;
    this.#references = new TestReferences(options);
  }

  /**
   * Turns the pass of `commit` into a failure with the code TESTS_LOST if it has lost tests. Keeps the results of a commit
   * that can become a parent. The candidate should be released first, so that its checkout is free.
   */
  async conclude(commit: string, reported: CheckOutcome): Promise<ComparedOutcome> {
    const { batch, workspace } = this.#options;
    const { requests, task } = batch;
    if (task.worktree.verify === undefined) return reported;
    const outcome = await this.#references.confirmHiding(commit, reported);
    const isBase = requests.length === 0;
    const compared: ComparedOutcome =
      isBase || outcome.kind === 'failed' ? outcome : await this.#compare(commit, outcome);
    const suites = compared.kind === 'passed' ? compared.suites : undefined;
    const run = { ...this.#references.runOf(outcome), ...present({ suites }) };
    // One run must not count as two, which would confirm a loss.
    const isCounted = reported.isKnown && (await this.#references.hasRun(commit));
    if (!isCounted && (isBase || compared.kind === 'passed')) await workspace.tests.add({ commit, task }, run);
    return { ...compared, ...(reported.isSetupReused && { isSetupReused: true }) };
  }

  /**
   * Whether the gates have compared the sources of the tests for all work that needs it. A gate does so only for work
   * whose own files hide the output of tests.
   */
  async #wereSourcesCompared(): Promise<boolean> {
    const { batch, workspace } = this.#options;
    for (const { work } of batch.requests) {
      if (work.commit === work.start || work.tests === 'may-lose') continue;
      if (!(await workspace.tests.mayHideOutput({ commit: work.commit, task: batch.task }))) return false;
    }
    return true;
  }

  async #compare(commit: string, outcome: PassedCheck): Promise<ComparedOutcome> {
    const { batch, parent, signal, workspace } = this.#options;
    const { requests, task } = batch;
    const { tests, ...uncounted } = outcome;
    if (tests?.isPartial) return (await this.#wereSourcesCompared()) ? uncounted : NOT_COMPARED;
    const references = await this.#references.ofParent();
    // In these cases the verdict does not depend on the parent.
    const isSettled = commit === parent || tests?.counts.passed === 0 || requests.every(mayLose);
    const isCounted = async (): Promise<boolean> =>
      tests !== undefined ||
      references.some(({ runs }) => baselineOf(runs) !== undefined) ||
      (references.some(({ runs }) => !runs.some(({ hasPassed }) => hasPassed)) &&
        workspace.tests.mayRunTests({ commit: parent, task }, signal));
    const { baseline, culprit, loss, suites }: Finding =
      isSettled || !(await isCounted())
        ? judge(references, tests, requests)
        : await this.#findLoss(references, { commit, tests });
    if (loss === undefined) return { ...outcome, ...present({ parentTests: baseline?.counts, suites }) };
    const compared = { parent: baseline?.counts, candidate: tests?.counts };
    const withheld = mayLackVariables(loss, compared)
      ? await workspace.tests.withheld({ commit, task }, { output: outcome.output, signal })
      : undefined;
    return { kind: 'failed', failure: describeLoss(loss, { ...compared, withheld }), ...present({ culprit, tests }) };
  }

  async #findLoss(
    known: readonly Reference[],
    { commit, tests }: { readonly commit: string; readonly tests: TestResults | undefined },
  ): Promise<Finding> {
    const { requests } = this.#options.batch;
    const parent = await this.#references.withResults(known);
    const first = { ...judge(parent, tests, requests), references: parent };
    // The search confirms the loss of each task that has no waiver for it.
    const isSearched = first.baseline?.isRed === false && mayPassInParts(first.loss, requests);
    const { baseline, loss, references } = isSearched ? first : await this.#references.confirm(parent, tests, requests);
    if (baseline?.isRed === false && tests !== undefined) {
      const search = new LossSearch(this.#options, this.#references);
      return { baseline, ...(await search.run({ baseline, commit, loss, references, tests })) };
    }
    const mayBeWaived = loss !== undefined && baseline?.isRed === true && requests.length > 1;
    return { baseline, loss: mayBeWaived && (await this.#isWaived(references, tests)) ? undefined : loss };
  }

  /**
   * Whether the waivers of a batch cover its loss on a failing parent. Tasks that fix a parent together cannot be
   * merged apart. To attribute a loss, those with a waiver are stacked first, one by one, although they may still fail,
   * and each step is compared with the one before.
   */
  async #isWaived(parent: readonly Reference[], tests: TestResults | undefined): Promise<boolean> {
    const { requests } = this.#options.batch;
    const losing = requests.filter(mayLose);
    const renaming = requests.filter(({ work }) => work.tests === 'may-rename');
    const others = requests.filter(({ work }) => work.tests === undefined);
    if (others.length === requests.length) return false;
    let references = losing.length === 0 ? parent : await this.#references.with(losing);
    for (const [at, request] of renaming.entries()) {
      const next = await this.#references.with([...losing, ...renaming.slice(0, at + 1)]);
      const step = next[0]?.runs.findLast((run) => run.tests !== undefined)?.tests;
      if (step === undefined || (await this.#references.confirm(references, asIfFixed(step), [request])).loss)
        return false;
      references = next;
    }
    if (others.length === 0) return true;
    const { baseline, loss } = await this.#references.confirm(references, tests, others);
    return baseline !== undefined && loss === undefined;
  }
}

function mayLose({ work }: RequestView): boolean {
  return work.tests === 'may-lose';
}
