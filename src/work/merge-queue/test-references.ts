/** Obtains the test results of the commits that a candidate is compared with, from earlier runs of `verify` or new ones. */

import type { FullId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { Batch } from '#domain/queue/merge-policy.ts';
import type { CheckedTask, RequestView } from '#domain/queue/queue-view.ts';
import type { TestResults } from '../checks/test-results/results.ts';
import type { CheckOutcome, MergeWorkspace, VerifyRun, WaitListener } from './port.ts';
import { type Baseline, baselineOf, commonTo, findLoss, type Loss } from './test-loss.ts';

export interface ReferenceOptions {
  readonly workspace: MergeWorkspace;
  readonly parent: string;
  /** The batch, without the requests that could not be stacked. */
  readonly batch: Batch;
  readonly signal: AbortSignal;
  onOutput(text: string): void;
  readonly onWait?: WaitListener | undefined;
  readonly onTurn?: WaitListener | undefined;
}

/** A commit that the candidate is compared with. */
export interface Reference {
  readonly commit: string;
  readonly runs: readonly VerifyRun[];
}

/** The outcome of a comparison: what had to pass, and what of that was lost. */
export interface Judgement {
  readonly baseline: Baseline | undefined;
  readonly loss: Loss | undefined;
}

/** A command that reads these variables may run other tests for other tasks. */
const READS_IDS = /\b(?:TASK_IDS?|TASK_ATTEMPT|FENCE)\b/;

/** True if the checks may differ between tasks on the same files. Plans set `batch: 1` if a script reads the variables. */
export function mayDependOnTasks({
  worktree: { batch, setup = '', verify = '' },
}: Pick<CheckedTask, 'worktree'>): boolean {
  return batch === 1 || READS_IDS.test(`${setup}\n${verify}`);
}

/** The commits that one batch is compared with, and their runs. All methods throw the errors of the workspace. */
export class TestReferences {
  readonly #options: ReferenceOptions;
  readonly #taskIds: readonly FullId[];
  readonly #readsIds: boolean;
  readonly #subject: string;

  constructor(options: ReferenceOptions) {
    const { requests, task } = options.batch;
    const { setup = '', verify = '' } = task.worktree;
    this.#options = options;
    this.#taskIds = requests.map(({ taskId }) => taskId);
    this.#readsIds = READS_IDS.test(`${setup}\n${verify}`);
    this.#subject = mayDependOnTasks(task) ? this.#taskIds.join() : '';
  }

  /** The parent, with the runs that are known of it. */
  async ofParent(): Promise<readonly Reference[]> {
    const { batch, parent } = this.#options;
    const commits = batch.onto === undefined ? [parent] : await this.#stacked([]);
    return Promise.all(commits.map((commit) => this.#recall(commit)));
  }

  /** Stacks these requests of the batch on the parent, and verifies the result unless a run of it is known. */
  async with(requests: readonly RequestView[]): Promise<readonly Reference[]> {
    return this.verified(await this.#stacked(requests));
  }

  /** Returns these commits with their runs, and verifies those of which no run is known. */
  async verified(commits: readonly string[]): Promise<readonly Reference[]> {
    const known = await Promise.all(commits.map((commit) => this.#recall(commit)));
    return this.#verifyWhere(known, (runs) => runs.length === 0);
  }

  /**
   * Keeps the results of an outcome marked as partial only if the commit's files can hide the output of tests. Any test
   * can print the phrases of turbo or Nx, so otherwise the visible results count.
   */
  async confirmHiding(commit: string, outcome: CheckOutcome): Promise<CheckOutcome> {
    const { batch, workspace } = this.#options;
    const { tests, ...uncounted } = outcome;
    if (!tests?.isPartial || (await workspace.tests.mayHideOutput({ commit, task: batch.task }))) return outcome;
    const { isPartial: _unconfirmed, ...visible } = tests;
    return visible.runners.length === 0 ? uncounted : { ...uncounted, tests: visible };
  }

  /** Verifies the references that have no results yet. Returns them with their runs. */
  async withResults(known: readonly Reference[]): Promise<readonly Reference[]> {
    const references = await this.#verifyWhere(known, (runs) => runs.length === 0);
    // The cause of a failure without results may have been temporary, such as an unreachable registry.
    return this.#verifyWhere(references, (runs) => runs.length === 1 && runs.every(isBlank));
  }

  /** Verifies the references until they show no loss, or have shown it often enough. Returns them with their runs. */
  async confirm(
    known: readonly Reference[],
    tests: TestResults | undefined,
    requests: readonly RequestView[],
  ): Promise<Judgement & { readonly references: readonly Reference[] }> {
    let references = await this.withResults(known);
    for (;;) {
      const judgement = { ...judge(references, tests, requests), references };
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
    const { batch, onOutput, onTurn, onWait, signal, workspace } = this.#options;
    const { task } = batch;
    onOutput(`verifying ${commit.slice(0, 12)}, to compare its tests (its output is not shown)\n`);
    const candidate = await workspace.stack({
      parent: commit,
      batch: { task, requests: [], isFresh: runs.length > 0, acceptsKnown: true },
      signal,
    });
    const options = { onOutput: () => undefined, onTurn, onWait, signal, taskIds: this.#taskIds };
    const outcome = await candidate.verify(options).finally(() => candidate.release());
    const run = this.runOf(await this.confirmHiding(commit, outcome));
    await workspace.tests.add({ commit, task }, run);
    return { commit, runs: [...runs, run] };
  }

  /**
   * Stacks the user's commit and these requests on the parent, and returns the new commit. After a conflict, returns
   * the parent and the user's commit instead.
   */
  async #stacked(requests: readonly RequestView[]): Promise<readonly string[]> {
    const { batch, parent, signal, workspace } = this.#options;
    const candidate = await workspace.stack({ parent, batch: { ...batch, requests }, signal });
    candidate.release();
    return candidate.conflicts.length === 0 ? [candidate.commit] : [...new Set([parent, batch.onto ?? parent])];
  }

  /** Whether the history has a run of the queue on the files of `commit`. */
  async hasRun(commit: string): Promise<boolean> {
    return (await this.#recall(commit)).runs.some((run) => this.#isOwn(run));
  }

  /** An outcome as the history keeps it. */
  runOf({ kind, tests }: CheckOutcome): VerifyRun {
    return { hasPassed: kind === 'passed', subject: this.#subject, ...(!tests?.isPartial && present({ tests })) };
  }

  #isOwn({ subject }: VerifyRun): boolean {
    return subject === this.#subject;
  }
}

/** Compares the results of `requests` with the runs that are known of the references. */
export function judge(
  references: readonly Reference[],
  tests: TestResults | undefined,
  requests: readonly RequestView[],
): Judgement {
  const baselines = references.flatMap(({ runs }) => baselineOf(runs) ?? []);
  const baseline = baselines.length === 0 ? undefined : baselines.reduce(commonTo);
  const waivers = requests.map(({ work }) => work.tests);
  const loss = findLoss(baseline, tests, waivers);
  const [request] = requests;
  if (loss === undefined || request === undefined || requests.length > 1) return { baseline, loss };
  const obsolete = request.work.obsoleteTests ?? 0;
  const reduced = baseline && {
    ...baseline,
    required: Math.max(Math.min(1, baseline.required), baseline.required - obsolete),
  };
  return { baseline, loss: findLoss(reduced, tests, waivers) };
}

/**
 * Whether the parent needs another run. A loss needs two runs of the parent with the same outcome, because names and
 * skips may be random.
 */
function isUnconfirmed(runs: readonly VerifyRun[]): boolean {
  return runs.length < 2 || (runs.length === 2 && runs[0]?.hasPassed !== runs[1]?.hasPassed);
}

function isBlank({ hasPassed, tests }: VerifyRun): boolean {
  return !hasPassed && tests === undefined;
}
