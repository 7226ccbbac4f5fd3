/** Obtains the test results of a candidate's parent, from an earlier run of `verify` or a new one, and compares the two. */

import type { FullId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { Batch } from '#consensus/tasks/queue/merge-policy.ts';
import type { CheckedTask, RequestView } from '#consensus/tasks/queue/queue-view.ts';
import type { TestCounts } from '#consensus/tasks/task/evidence.ts';
import type { TestResults } from '../checks/test-results/results.ts';
import type { CheckOutcome, MergeWorkspace, VerifyRun, WaitListener } from './port.ts';
import {
  asIfFixed,
  type Baseline,
  baselineOf,
  commonTo,
  describeLoss,
  findHiddenLoss,
  findLoss,
  type Loss,
  mayLackVariables,
} from './test-loss.ts';

type Passed = Extract<CheckOutcome, { readonly kind: 'passed' }>;

export type ComparedOutcome =
  | (Passed & { readonly parentTests?: TestCounts })
  | Extract<CheckOutcome, { readonly kind: 'failed' }>;

const NOT_COMPARED: ComparedOutcome = {
  kind: 'failed',
  failure: {
    code: 'VERIFY_FAILED',
    reason: 'the tests could not be counted, because other work has hidden their output',
    output: 'This needs no change. Report your result again, so that the sources of the tests are compared instead.',
  },
};

interface TestCheckOptions {
  readonly workspace: MergeWorkspace;
  readonly parent: string;
  /** Without the requests that could not be stacked. */
  readonly batch: Batch;
  readonly signal: AbortSignal;
  onOutput(text: string): void;
  readonly onWait?: WaitListener | undefined;
}

/** A commit that the candidate is compared with. */
interface Reference {
  readonly commit: string;
  readonly runs: readonly VerifyRun[];
}

/** A command that reads these variables may run other tests for other tasks. */
const READS_IDS = /\b(?:TASK_IDS?|TASK_ATTEMPT|FENCE)\b/;

/** True if the checks may differ between tasks on the same files. Plans set `batch: 1` if a script reads the variables. */
export function mayDependOnTasks({ worktree: { batch, setup = '', verify = '' } }: CheckedTask): boolean {
  return batch === 1 || READS_IDS.test(`${setup}\n${verify}`);
}

/** The test results of one batch. All methods throw the errors of the workspace. */
export class TestCheck {
  readonly #options: TestCheckOptions;
  readonly #taskIds: readonly FullId[];
  readonly #readsIds: boolean;
  readonly #subject: string;

  constructor(options: TestCheckOptions) {
    const { requests, task } = options.batch;
    const { setup = '', verify = '' } = task.worktree;
    this.#options = options;
    this.#taskIds = requests.map(({ taskId }) => taskId);
    this.#readsIds = READS_IDS.test(`${setup}\n${verify}`);
    this.#subject = mayDependOnTasks(task) ? this.#taskIds.join() : '';
  }

  /**
   * Turns the pass of `commit` into a failure with the code TESTS_LOST if it has lost tests. Keeps the results of a commit
   * that can become a parent. The candidate should be released first, so that its checkout is free.
   */
  async conclude(commit: string, reported: CheckOutcome): Promise<ComparedOutcome> {
    const { batch, workspace } = this.#options;
    const { requests, task } = batch;
    if (task.worktree.verify === undefined) return reported;
    const outcome = await this.#confirmHiding(commit, reported);
    const isBase = requests.length === 0;
    const compared = isBase || outcome.kind === 'failed' ? outcome : await this.#compare(commit, outcome);
    if (isBase || compared.kind === 'passed') await workspace.tests.add({ commit, task }, this.#runOf(outcome));
    return { ...compared, ...(reported.isSetupReused && { isSetupReused: true }) };
  }

  /** Any test can print the phrases of turbo or Nx, so the visible results count unless the files explain them. */
  async #confirmHiding(commit: string, outcome: CheckOutcome): Promise<CheckOutcome> {
    const { batch, workspace } = this.#options;
    const { tests, ...uncounted } = outcome;
    if (!tests?.isPartial || (await workspace.tests.mayHideOutput({ commit, task: batch.task }))) return outcome;
    const { isPartial: _unconfirmed, ...visible } = tests;
    return visible.runners.length === 0 ? uncounted : { ...uncounted, tests: visible };
  }

  /** The gate compares the sources of tests only for work whose own files hide their output. */
  async #wereSourcesCompared(): Promise<boolean> {
    const { batch, workspace } = this.#options;
    for (const { work } of batch.requests) {
      if (work.commit === work.start || work.tests === 'may-lose') continue;
      if (!(await workspace.tests.mayHideOutput({ commit: work.commit, task: batch.task }))) return false;
    }
    return true;
  }

  async #compare(commit: string, outcome: Passed): Promise<ComparedOutcome> {
    const { batch, parent, signal, workspace } = this.#options;
    const { onto, requests, task } = batch;
    const { tests, ...uncounted } = outcome;
    if (tests?.isPartial) return (await this.#wereSourcesCompared()) ? uncounted : NOT_COMPARED;
    const commits = onto === undefined ? [parent] : await this.#stacked([]);
    const references = await Promise.all(commits.map((one) => this.#recall(one)));
    // The verdict does not depend on the parent then.
    const isSettled = commit === parent || tests?.counts.passed === 0 || requests.every(mayLose);
    const isCounted = async (): Promise<boolean> =>
      tests !== undefined ||
      references.some(({ runs }) => baselineOf(runs) !== undefined) ||
      (references.some(({ runs }) => !runs.some(({ hasPassed }) => hasPassed)) &&
        workspace.tests.mayRunTests({ commit: parent, task }, signal));
    const { baseline, loss: evident } =
      isSettled || !(await isCounted()) ? judge(references, tests, requests) : await this.#findLoss(references, tests);
    const loss = evident ?? (requests.length > 1 ? findHiddenLoss(baseline, outcome) : undefined);
    if (loss === undefined) return { ...outcome, ...present({ parentTests: baseline?.counts }) };
    const compared = { parent: baseline?.counts, candidate: tests?.counts };
    const withheld = mayLackVariables(loss, compared)
      ? await workspace.tests.withheld({ commit, task }, { output: outcome.output, signal })
      : undefined;
    return { kind: 'failed', failure: describeLoss(loss, { ...compared, withheld }), ...present({ tests }) };
  }

  async #findLoss(references: readonly Reference[], tests: TestResults | undefined): Promise<Judgement> {
    const { requests } = this.#options.batch;
    const found = await this.#confirm(references, tests, requests);
    if (found.loss === undefined || found.baseline?.isRed !== true || requests.length === 1) return found;
    return (await this.#isWaived(references, tests)) ? { ...found, loss: undefined } : found;
  }

  /**
   * Tasks that fix a parent together cannot be merged apart. To attribute a loss, those with a waiver are stacked first, one
   * by one, although they may still fail, and each step is compared with the one before.
   */
  async #isWaived(parent: readonly Reference[], tests: TestResults | undefined): Promise<boolean> {
    const { requests } = this.#options.batch;
    const losing = requests.filter(mayLose);
    const renaming = requests.filter(({ work }) => work.tests === 'may-rename');
    const others = requests.filter(({ work }) => work.tests === undefined);
    if (others.length === requests.length) return false;
    let references = losing.length === 0 ? parent : await this.#referencesWith(losing);
    for (const [at, request] of renaming.entries()) {
      const next = await this.#referencesWith([...losing, ...renaming.slice(0, at + 1)]);
      const step = next[0]?.runs.findLast((run) => run.tests !== undefined)?.tests;
      if (step === undefined || (await this.#confirm(references, asIfFixed(step), [request])).loss) return false;
      references = next;
    }
    if (others.length === 0) return true;
    const { baseline, loss } = await this.#confirm(references, tests, others);
    return baseline !== undefined && loss === undefined;
  }

  async #referencesWith(requests: readonly RequestView[]): Promise<readonly Reference[]> {
    const known = await Promise.all((await this.#stacked(requests)).map((commit) => this.#recall(commit)));
    return this.#verifyWhere(known, (runs) => runs.length === 0);
  }

  /** Verifies the references until they show no loss, or have shown it often enough. */
  async #confirm(
    known: readonly Reference[],
    tests: TestResults | undefined,
    requests: readonly RequestView[],
  ): Promise<Judgement> {
    let references = await this.#verifyWhere(known, (runs) => runs.length === 0);
    // The cause of a failure without results may have been temporary, such as an unreachable registry.
    references = await this.#verifyWhere(references, (runs) => runs.length === 1 && runs.every(isBlank));
    for (;;) {
      const judgement = judge(references, tests, requests);
      if (judgement.loss === undefined || judgement.loss.kind === 'unclear') return judgement;
      const own = references.map(({ commit, runs }) => ({ commit, runs: runs.filter((run) => this.#isOwn(run)) }));
      if (!own.some(({ runs }) => isUnconfirmed(runs))) return judgement;
      references = await this.#verifyWhere(own, isUnconfirmed);
    }
  }

  async #recall(commit: string): Promise<Reference> {
    const { batch, workspace } = this.#options;
    const all = await workspace.tests.read({ commit, task: batch.task });
    const own = all.filter((run) => this.#isOwn(run));
    return { commit, runs: own.length > 0 || this.#readsIds ? own : all.slice(-1) };
  }

  async #verifyWhere(
    references: readonly Reference[],
    isNeeded: (runs: readonly VerifyRun[]) => boolean,
  ): Promise<readonly Reference[]> {
    const verified: Reference[] = [];
    for (const one of references) verified.push(isNeeded(one.runs) ? await this.#verifyAgain(one) : one);
    return verified;
  }

  async #verifyAgain({ commit, runs }: Reference): Promise<Reference> {
    const { batch, onOutput, onWait, signal, workspace } = this.#options;
    const { task } = batch;
    onOutput(`verifying ${commit.slice(0, 12)}, to compare its tests (its output is not shown)\n`);
    const candidate = await workspace.stack({
      parent: commit,
      batch: { task, requests: [], isFresh: runs.length > 0 },
      signal,
    });
    const options = { onOutput: () => undefined, onWait, signal, taskIds: this.#taskIds };
    const outcome = await candidate.verify(options).finally(() => candidate.release());
    const run = this.#runOf(await this.#confirmHiding(commit, outcome));
    await workspace.tests.add({ commit, task }, run);
    return { commit, runs: [...runs, run] };
  }

  /** The parent with the user's commit and these requests. If that commit conflicts with the parent: both of them. */
  async #stacked(requests: readonly RequestView[]): Promise<readonly string[]> {
    const { batch, parent, signal, workspace } = this.#options;
    const candidate = await workspace.stack({ parent, batch: { ...batch, requests }, signal });
    candidate.release();
    return candidate.conflicts.length === 0 ? [candidate.commit] : [...new Set([parent, batch.onto ?? parent])];
  }

  #runOf({ kind, tests }: CheckOutcome): VerifyRun {
    return { hasPassed: kind === 'passed', subject: this.#subject, ...(!tests?.isPartial && present({ tests })) };
  }

  #isOwn({ subject }: VerifyRun): boolean {
    return subject === this.#subject;
  }
}

interface Judgement {
  readonly baseline: Baseline | undefined;
  readonly loss: Loss | undefined;
}

function judge(
  references: readonly Reference[],
  tests: TestResults | undefined,
  requests: readonly RequestView[],
): Judgement {
  const baselines = references.flatMap(({ runs }) => baselineOf(runs) ?? []);
  const baseline = baselines.length === 0 ? undefined : baselines.reduce(commonTo);
  const waivers = requests.map(({ work }) => work.tests);
  const obsolete = requests.length === 1 ? (requests[0]?.work.obsoleteTests ?? 0) : 0;
  const reduced = baseline && {
    ...baseline,
    required: Math.max(Math.min(1, baseline.required), baseline.required - obsolete),
  };
  return { baseline, loss: findLoss(reduced, tests, waivers) };
}

function mayLose({ work }: RequestView): boolean {
  return work.tests === 'may-lose';
}

/** A loss needs two runs of the parent with the same outcome, because names and skips may be random. */
function isUnconfirmed(runs: readonly VerifyRun[]): boolean {
  return runs.length < 2 || (runs.length === 2 && runs[0]?.hasPassed !== runs[1]?.hasPassed);
}

function isBlank({ hasPassed, tests }: VerifyRun): boolean {
  return !hasPassed && tests === undefined;
}
