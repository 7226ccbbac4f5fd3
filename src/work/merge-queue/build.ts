/** One batch on its way through stacking and verification. */
import { hasCode, hasKind, SwarmError } from '#base/errors/errors.ts';
import type { Batch } from '#domain/queue/merge-policy.ts';
import type { RequestView } from '#domain/queue/queue-view.ts';
import { lineOf } from './output.ts';
import type { Candidate, CheckOutcome, CheckPhase, MergeWorkspace, WaitListener } from './port.ts';
import type { SplitNotice } from './split-text.ts';
import { type ComparedOutcome, TestCheck } from './test-check.ts';

/**
 * How a build ends: with the outcome of its checks, with an `error` for which no work is to blame, or `empty` because
 * nothing could be stacked.
 */
type BuildEnd = ComparedOutcome | { readonly kind: 'error'; readonly error: unknown } | { readonly kind: 'empty' };

interface BuildOrder {
  readonly workspace: MergeWorkspace;
  readonly parent: string;
  readonly batch: Batch;
  readonly signal: AbortSignal;
  readonly onWait?: WaitListener;
}

interface BuildListener {
  onOutput(text: string): void;
  onPhase(phase: CheckPhase): void;
  readonly onTurn: WaitListener;
  onSplit(notice: SplitNotice): Promise<void>;
}

export class Build {
  readonly batch: Batch;
  readonly parent: string;
  #candidate: Candidate | undefined;
  #end: BuildEnd | undefined;
  #done: Promise<void> = Promise.resolve();
  readonly #workspace: MergeWorkspace;
  readonly #onWait: WaitListener | undefined;
  readonly #abort = new AbortController();
  readonly #signal: AbortSignal;

  constructor({ batch, onWait, parent, signal, workspace }: BuildOrder) {
    this.batch = batch;
    this.parent = parent;
    this.#workspace = workspace;
    this.#onWait = onWait;
    this.#signal = AbortSignal.any([signal, this.#abort.signal]);
  }

  /** The stacked work. Undefined until stacking has succeeded. */
  get candidate(): Candidate | undefined {
    return this.#candidate;
  }

  /** The candidate's commit, or `parent` if there is no candidate. The next build is stacked on it. */
  get commit(): string {
    return this.#candidate?.commit ?? this.parent;
  }

  /** The requests that the outcome is about. */
  get stacked(): readonly RequestView[] {
    const stacked = this.#candidate && new Set(this.#candidate.stacked.map(({ taskId }) => taskId));
    return this.batch.requests.filter(({ taskId }) => stacked?.has(taskId) ?? true);
  }

  /** How the build has ended. Undefined while it is stacked or verified. */
  get end(): BuildEnd | undefined {
    return this.#end;
  }

  /** Resolves when `end` is known. Never rejects. */
  get done(): Promise<void> {
    return this.#done;
  }

  /** Stacks the batch on the parent. Never rejects: an error becomes the end of the build. */
  async stack(): Promise<void> {
    const { batch, parent } = this;
    try {
      this.#candidate = await this.#workspace.stack({ batch, parent, signal: this.#signal });
      if (this.#candidate.stacked.length === 0 && this.#candidate.conflicts.length > 0) this.#finish({ kind: 'empty' });
    } catch (error) {
      this.#finish(this.#endOf(error));
    }
  }

  /** Starts the verification, unless the build has already ended. `ahead`: the builds that it is stacked on. */
  verify({ onOutput, onPhase, onSplit, onTurn }: BuildListener, ahead: readonly Build[]): void {
    if (this.#candidate === undefined || this.#end !== undefined) return;
    this.#done = this.#candidate
      .verify({ signal: this.#signal, onOutput, onPhase, onTurn, onWait: this.#onWait })
      .then((outcome) => this.#compare(outcome, { ahead, onOutput, onSplit, onTurn }))
      .then(
        (outcome) => this.#finish(outcome),
        (error: unknown) => this.#finish(this.#endOf(error)),
      );
  }

  /**
   * Compares the test results with those of the parent, which are known once the builds ahead have passed. If one of
   * them fails, this build waits until it is aborted.
   */
  async #compare(
    outcome: CheckOutcome,
    { ahead, onOutput, onSplit, onTurn }: Omit<BuildListener, 'onPhase'> & { readonly ahead: readonly Build[] },
  ): Promise<ComparedOutcome> {
    const signal = this.#signal;
    this.#candidate?.release();
    if (outcome.kind === 'passed' && ahead.length > 0) await untilPassed(ahead, signal);
    const batch = { ...this.batch, requests: this.stacked };
    const check = new TestCheck({
      batch,
      onOutput,
      onSplit,
      onTurn,
      onWait: this.#onWait,
      parent: this.parent,
      signal,
      workspace: this.#workspace,
    });
    return check.conclude(this.commit, outcome);
  }

  /** Ends the build's commands, and frees its checkout. */
  async abort(): Promise<void> {
    this.#abort.abort();
    await this.#done;
    this.#candidate?.release();
  }

  #finish(end: BuildEnd): void {
    this.#end = end;
    this.#candidate?.release();
  }

  /**
   * The end of a build that has met `error`. Work that git cannot merge or check out must not block the queue, so it
   * fails like work that does not pass.
   */
  #endOf(error: unknown): BuildEnd {
    const { onto, requests } = this.batch;
    const isHeadAlone = requests.length === 0 && onto === undefined;
    // Another machine may have a sandbox.
    if (hasCode(error, 'SANDBOX_UNAVAILABLE')) return { kind: 'error', error };
    if (hasKind(error, 'killed', 'service')) return { kind: 'error', error };
    const isBlameless = isHeadAlone || this.#signal.aborted || this.#workspace.isTransient(error);
    // Another clone may have the commits that this one lacks.
    if (isBlameless || !(error instanceof SwarmError) || 'missing' in error.details) return { kind: 'error', error };
    // The commit that a request asks the result to move onto is part of its work.
    if (requests.length === 0) return { kind: 'empty' };
    return { kind: 'failed', failure: { code: 'MERGE_FAILED', reason: lineOf(error), output: '' } };
  }
}

/**
 * Resolves when all builds have ended without a failure, and stays pending if one fails.
 *
 * @throws SwarmError STOPPED when `signal` is aborted.
 */
function untilPassed(builds: readonly Build[], signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const stop = (): void => reject(new SwarmError('STOPPED', 'the build was aborted'));
    if (signal.aborted) return stop();
    signal.addEventListener('abort', stop, { once: true });
    void Promise.all(builds.map(({ done }) => done)).then(() => {
      if (builds.some(({ end }) => end?.kind === 'failed' || end?.kind === 'error')) return;
      signal.removeEventListener('abort', stop);
      resolve();
    });
  });
}
