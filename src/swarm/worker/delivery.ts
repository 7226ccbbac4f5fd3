import type { ErrorCode } from '../../protocol/errors.ts';
import type { Millis } from '../../protocol/ids.ts';
import { MAX_NOTE_CHARS } from '../../protocol/limits.ts';
import { present } from '../../protocol/present.ts';
import type { Diffstat, WorktreeResult, WorktreeSpec } from '../../tasks/command.ts';
import { bareId } from '../../tasks/task-id.ts';
import { clip } from '../../tasks/text.ts';
import { readChanges } from '../../workspace/changes.ts';
import { makeClean, markVerified } from '../../workspace/clean-checkout.ts';
import { changedPaths, commitAll } from '../../workspace/commit.ts';
import { readDiffstat } from '../../workspace/diffstat.ts';
import { keepFor, keptPaths, missingFrom, untrackedIn } from '../../workspace/ignored-files.ts';
import { type Merge, type MergeOutcome, mergeResultInto, mergeTask, publishMerge } from '../../workspace/merge.ts';
import { gitAt, type Worktree } from '../../workspace/place.ts';
import { fetchRun, pushResult, pushTask } from '../../workspace/remote.ts';
import { runSetup, runVerify, STEP_TIMEOUT_MS, type Step, type StepResult } from '../../workspace/step.ts';
import { ownStart } from '../../workspace/task-start.ts';
import { weakenedTests } from '../../workspace/weakened-tests.ts';
import type { TaskWorktree } from '../../workspace/worktree.ts';
import type { Measure } from '../telemetry/task-tracer.ts';
import type { MergeLock } from './merge-lock.ts';
import {
  cleanFailureReason,
  cleanFailureText,
  conflictText,
  firstLine,
  ignoredNote,
  noChanges,
  outputTail,
} from './worktree-feedback.ts';

export interface DeliveryOptions {
  readonly task: {
    readonly id: string;
    readonly title: string;
    readonly isPrompt: boolean;
    /** The commit that a user has approved for merging. */
    readonly approvedCommit: string | undefined;
  };
  readonly spec: WorktreeSpec;
  readonly worktree: TaskWorktree;
  readonly mergeLock: Pick<MergeLock, 'take' | 'waitForFiles'>;
  /** How long to wait for files that another agent has reserved. */
  readonly reservedTimeoutMs: Millis;
  /** Environment of `setup` and `verify`. */
  readonly environment: Readonly<Record<string, string>>;
  /** Maximum concurrent `verify` runs on this machine. Default: 1. */
  readonly verifyJobs: number | undefined;
  /** Reports how long `setup`, `verify` and `merge` take. */
  readonly measure: Measure;
  readonly signal: AbortSignal;
  /** User comments that the agent has not received yet. Called last before the result branch moves. */
  takeComments(): Promise<string | undefined>;
  /** Writes progress output. */
  report(text: string): void;
  /** Adds a note to the task. */
  note(text: string): Promise<void>;
}

type VerifiableMerge = Extract<MergeOutcome, { readonly kind: 'merged' }>;

/** The outcome of checking one round of work. */
export type Verdict =
  | { readonly kind: 'done'; readonly work: WorktreeResult }
  /** A user commented before the work was merged. */
  | { readonly kind: 'commented'; readonly message: string }
  | (Rejection & { readonly kind: 'retry' })
  | (CheckFailure & { readonly kind: 'needs-review' });

export interface CheckFailure {
  readonly code: ErrorCode;
  readonly reason: string;
  readonly commit?: string | undefined;
}

/** The agent can fix it. `message` is for the agent, `reason` for the user. */
interface Rejection extends CheckFailure {
  readonly about: 'check' | 'merge';
  readonly message: string;
}

/** Takes the work in a task's worktree to the result branch. Instances and claimants both use it. */
export class Delivery {
  readonly #options: DeliveryOptions;
  /** Ids of trees that have passed `verify` in the task's worktree. */
  readonly #passed = new Set<string>();
  /** By commit. Read before the merge, which keeps it out of the merge lock. */
  readonly #diffstats = new Map<string, Diffstat | undefined>();
  /** Untracked paths at the start of the attempt, after `setup`. */
  #untrackedBefore: ReadonlySet<string> = new Set();
  /** The last note about ignored files. */
  #noted = '';
  #output = '';

  constructor(options: DeliveryOptions) {
    this.#options = options;
  }

  /**
   * Runs `setup` if the worktree needs it, and returns its failure. `untracked`: the untracked paths at the start of the
   * attempt, if that was in another process.
   */
  async prepare(untracked?: readonly string[]): Promise<(CheckFailure & { readonly output: string }) | undefined> {
    const { spec, worktree } = this.#options;
    const failure = spec.setup === undefined ? undefined : await this.#runSetup(worktree);
    if (failure !== undefined) return { ...failure, output: this.#output };
    this.#untrackedBefore = new Set(untracked ?? (await untrackedIn(worktree)));
    return undefined;
  }

  /** Commits, verifies and merges what is in the worktree. `output` is the agent's final message. */
  async deliver(output: string): Promise<Verdict> {
    const { environment, mergeLock, reservedTimeoutMs, signal, task, worktree } = this.#options;
    const message = `${task.title}\n\nTask: ${bareId(task.id)}\n`;
    const committed = await commitAll(worktree, { message, environment, signal });
    if ('refused' in committed) {
      const refusal = `Your changes could not be committed:\n${outputTail(committed.refused)}`;
      return {
        kind: 'retry',
        about: 'check',
        code: 'COMMIT_REFUSED',
        reason: firstLine(committed.refused),
        message: refusal,
      };
    }
    const { commit } = committed;
    if (commit === undefined) return this.#withoutChange(output);
    const { remote } = this.#options.spec;
    if (remote !== undefined) await pushTask(worktree, remote, { commit, signal });
    this.#diffstats.set(
      commit,
      await readDiffstat(worktree.place, { start: await ownStart(worktree, commit), commit }),
    );
    const files = await changedPaths(worktree, commit);
    const reserved = await mergeLock.waitForFiles(files, { signal, timeoutMs: reservedTimeoutMs });
    if (reserved !== undefined) {
      const reason = `the task changes files reserved by ${reserved.holder}: ${reserved.paths.join(', ')}`;
      return { kind: 'needs-review', code: 'RESERVED', reason, commit };
    }
    const tree = await this.#treeOf(commit);
    const failure = this.#passed.has(tree) ? undefined : await this.#verify(worktree);
    if (failure !== undefined) {
      const text = `${failure.reason}. Fix the cause. Do not delete, skip or weaken tests. Last lines of output:`;
      return { kind: 'retry', about: 'check', ...failure, commit, message: `${text}\n${outputTail(this.#output)}` };
    }
    this.#passed.add(tree);
    const weakened = await this.#findWeakened(commit);
    if (weakened !== undefined) return { kind: 'needs-review', code: 'NEEDS_APPROVAL', reason: weakened, commit };
    const merged = (verdict: Verdict) => ({ error: 'reason' in verdict ? verdict.reason : undefined });
    return this.#options.measure('merge', () => this.#merge(commit), merged);
  }

  /** Findings that require approval before this commit is merged. */
  async #findWeakened(commit: string): Promise<string | undefined> {
    const { spec, task, worktree } = this.#options;
    if (task.approvedCommit === commit) return undefined;
    const changes = await readChanges(worktree, commit);
    const found = await weakenedTests({ verify: spec.verify, changes });
    return found.length === 0 ? undefined : found.join(' ');
  }

  /** A command may make no changes; a model must give a reason. */
  async #withoutChange(output: string): Promise<Verdict> {
    const { task, worktree } = this.#options;
    const isExplained = !task.isPrompt || /^\W*NO CHANGES\W*:\W*\w/m.test(output);
    if (isExplained) return { kind: 'done', work: this.unmergedWork() };
    const kept = await keptPaths(worktree);
    const isAgents = (path: string): boolean => !this.#untrackedBefore.has(path) || kept.includes(path);
    const ignored = (await untrackedIn(worktree)).filter(isAgents);
    await this.#keep(ignored);
    return { kind: 'retry', about: 'check', code: 'NO_CHANGES', ...noChanges(ignored) };
  }

  /** Work is not merged until the agent has received all user comments. */
  async #commented(): Promise<Verdict | undefined> {
    const message = await this.#options.takeComments();
    return message === undefined ? undefined : { kind: 'commented', message };
  }

  async #merge(commit: string): Promise<Verdict> {
    const { mergeLock, signal, spec, task, worktree } = this.#options;
    const commented = await this.#commented();
    if (commented !== undefined) return commented;
    const { remote } = spec;
    const finished = { taskId: bareId(task.id), title: task.title, commit };
    const held = await mergeLock.take(signal);
    let rejection: Rejection | undefined;
    try {
      while (rejection === undefined) {
        if (remote !== undefined) await fetchRun(worktree.place, remote, { signal });
        const merge = await mergeTask(worktree.place, finished, { signal });
        if (merge.kind === 'merged-already') return { kind: 'done', work: this.#mergedWork(commit) };
        const end = merge.kind === 'conflict' ? conflictIn(merge.files) : await this.#finish(merge, commit);
        if (end !== undefined && 'kind' in end) return end;
        rejection = end;
      }
    } finally {
      await held.release();
    }
    const { conflicts } = rejection.about === 'merge' ? await mergeResultInto(worktree, { signal }) : { conflicts: [] };
    return { kind: 'retry', ...rejection, commit, ...(conflicts.length > 0 && { message: conflictText(conflicts) }) };
  }

  /** Verifies a merge and publishes it. Undefined if `result` has moved since it was made. */
  async #finish(merge: VerifiableMerge, commit: string): Promise<Verdict | Rejection | undefined> {
    try {
      const failure = await this.#verifyMerge(merge);
      if (failure !== undefined) return await this.#explain(failure, merge, commit);
      await this.#narrowKept(merge.worktree);
      const commented = await this.#commented();
      if (commented !== undefined) return commented;
      return (await this.#publish(merge)) ? { kind: 'done', work: this.#mergedWork(commit) } : undefined;
    } finally {
      merge.worktree.release();
    }
  }

  /** Finds what the task's worktree has and the clean checkout lacks, and keeps the worktree for it. */
  async #explain({ code, reason }: CheckFailure, merge: VerifiableMerge, commit: string): Promise<Rejection> {
    const { worktree } = this.#options;
    const ignored = await missingFrom(merge.worktree, worktree);
    await this.#keep(ignored);
    const hasOtherWork = merge.tree !== (await this.#treeOf(commit));
    const cleanFailure = { reason, output: this.#output, hasOtherWork, ignored };
    const about = hasOtherWork ? 'merge' : 'check';
    return { code, about, reason: cleanFailureReason(cleanFailure), message: cleanFailureText(cleanFailure) };
  }

  /** Keeps the worktree for these ignored paths, and names them in a note. */
  async #keep(ignored: readonly string[]): Promise<void> {
    const { note, worktree } = this.#options;
    const text = clip(ignoredNote(ignored, worktree.path), MAX_NOTE_CHARS);
    if (ignored.length === 0 || text === this.#noted) return;
    this.#noted = text;
    await keepFor(worktree, [...(await keptPaths(worktree)), ...ignored]);
    await note(text);
  }

  /** What a clean checkout has after `verify` has passed is committed or generated, so no reason to keep the worktree. */
  async #narrowKept(clean: Worktree): Promise<void> {
    const { worktree } = this.#options;
    const kept = await keptPaths(worktree);
    if (kept.length === 0) return;
    const isRelated = (path: string): boolean => kept.some((one) => one.startsWith(path) || path.startsWith(one));
    await keepFor(worktree, (await missingFrom(clean, worktree)).filter(isRelated));
  }

  /** False if `result` has moved since the merge was made. */
  async #publish(merge: Merge): Promise<boolean> {
    const { signal, spec, worktree } = this.#options;
    const { place } = worktree;
    if (spec.remote !== undefined && !(await pushResult(place, spec.remote, { commit: merge.commit, signal })))
      return false;
    return publishMerge(place, merge);
  }

  /** Also runs for files that have passed in the task's worktree, where ignored files may have helped. */
  async #verifyMerge({ commit, worktree }: VerifiableMerge): Promise<CheckFailure | undefined> {
    const { signal, spec } = this.#options;
    if (spec.verify !== undefined) await makeClean(worktree, commit, { signal });
    const setup = spec.setup === undefined ? undefined : await this.#runSetup(worktree);
    const failure = setup ?? (await this.#verify(worktree));
    if (failure === undefined && spec.verify !== undefined) await markVerified(worktree.place, commit);
    return failure;
  }

  async #runSetup(worktree: Worktree): Promise<CheckFailure | undefined> {
    const { setup = '' } = this.#options.spec;
    const result = await this.#options.measure('setup', () => runSetup(worktree, this.#step(setup)), errorOf);
    return this.#failureOf(result, { code: 'SETUP_FAILED', command: setup });
  }

  async #verify(worktree: Worktree): Promise<CheckFailure | undefined> {
    const { verify } = this.#options.spec;
    if (verify === undefined) return undefined;
    this.#options.report(`verify: ${verify}\n`);
    const { measure, verifyJobs: jobs } = this.#options;
    const step = { ...this.#step(verify), ...present({ jobs }) };
    const result = await measure('verify', () => runVerify(worktree, step), errorOf);
    return this.#failureOf(result, { code: 'VERIFY_FAILED', command: verify });
  }

  #failureOf(
    { kind, output, reason }: StepResult,
    { code, command }: { readonly code: ErrorCode; readonly command: string },
  ): CheckFailure | undefined {
    this.#options.signal.throwIfAborted();
    if (kind === 'passed') return undefined;
    this.#output = output;
    return { code, reason: `"${firstLine(command)}" failed: ${reason ?? kind}` };
  }

  #step(command: string): Step {
    const { environment, report, signal } = this.#options;
    return { command, environment, signal, timeoutMs: STEP_TIMEOUT_MS, onOutput: report };
  }

  async #treeOf(commit: string): Promise<string> {
    const { place } = this.#options.worktree;
    return (await gitAt(place, ['rev-parse', `${commit}^{tree}`])).stdout.trim();
  }

  /** The record of a commit that an earlier attempt has merged. */
  async recoveredWork(commit: string): Promise<WorktreeResult> {
    const { worktree } = this.#options;
    this.#diffstats.set(
      commit,
      await readDiffstat(worktree.place, { start: await ownStart(worktree, commit), commit }),
    );
    return this.#mergedWork(commit);
  }

  /** The record of work that `deliver` did not merge. Without `commit`, the task has changed nothing. */
  unmergedWork(commit?: string): WorktreeResult {
    const diffstat = commit === undefined ? undefined : this.#diffstats.get(commit);
    return { branch: this.#options.worktree.branch, merged: false, verified: false, ...present({ commit, diffstat }) };
  }

  #mergedWork(commit: string): WorktreeResult {
    return { ...this.unmergedWork(commit), merged: true, verified: this.#options.spec.verify !== undefined };
  }
}

function conflictIn(files: readonly string[]): Rejection {
  const reason = `merge conflict in ${files.join(', ')}`;
  const message = `Other tasks have been merged, and their changes are now in your worktree. Review ${files.join(', ')}.`;
  return { code: 'MERGE_CONFLICT', about: 'merge', reason, message };
}

function errorOf({ kind, reason = kind }: StepResult): { readonly error: string | undefined } {
  return { error: kind === 'passed' ? undefined : reason };
}
