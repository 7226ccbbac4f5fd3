import type { ExecutionResult } from '../../executors/port.ts';
import type { Millis } from '../../protocol/ids.ts';
import { MAX_LINE_CHARS, MAX_NOTE_CHARS } from '../../protocol/limits.ts';
import { present } from '../../protocol/present.ts';
import type { WorktreeResult, WorktreeSpec } from '../../tasks/command.ts';
import { isPrompt, type TaskRecord } from '../../tasks/task.ts';
import { clip } from '../../tasks/text.ts';
import { readChanges, watchCheckout } from '../../workspace/changes.ts';
import { checkRepository, ensureResult, findRepository } from '../../workspace/check.ts';
import { makeClean, markVerified } from '../../workspace/clean-checkout.ts';
import { changedPaths, commitAll } from '../../workspace/commit.ts';
import { keepFor, keptPaths, missingFrom, untrackedIn } from '../../workspace/ignored-files.ts';
import {
  beginAgain,
  type Merge,
  type MergeOutcome,
  mergeResultInto,
  mergeTask,
  openConflicts,
  publishMerge,
} from '../../workspace/merge.ts';
import { commitOf, gitAt, isMergedInto, resultBranch, type Worktree } from '../../workspace/place.ts';
import { catchUp, fetchRun, pushResult, pushTask } from '../../workspace/remote.ts';
import { runSetup, runVerify, STEP_TIMEOUT_MS, type Step, type StepResult } from '../../workspace/step.ts';
import { weakenedTests } from '../../workspace/weakened-tests.ts';
import { openWorktree, type TaskWorktree } from '../../workspace/worktree.ts';
import type { Measure } from '../telemetry/task-tracer.ts';
import type { AgentRounds } from './agent-rounds.ts';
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

/** The result of an executor, and what became of its commit. */
export type AttemptOutcome = ExecutionResult & { readonly work?: WorktreeResult };

/** How many times an agent may fix its work in one attempt before the task needs review. */
const MAX_CHECK_ROUNDS = 3;
const MAX_MERGE_ROUNDS = 2;

/** How long to wait for files that another instance has reserved. */
const RESERVED_TIMEOUT_MS: Millis = 10 * 60_000;
const MAX_LISTED_CHANGES = 5;

export interface WorktreeAttemptOptions {
  readonly record: TaskRecord;
  readonly spec: WorktreeSpec;
  readonly worktree: TaskWorktree;
  readonly agent: Pick<AgentRounds, 'run' | 'takeComments'>;
  readonly mergeLock: Pick<MergeLock, 'take' | 'waitForFiles'>;
  /** Environment of `setup` and `verify`. */
  readonly environment: Readonly<Record<string, string>>;
  /** Maximum concurrent `verify` runs on this machine. Default: 1. */
  readonly verifyJobs: number | undefined;
  /** Reports how long `setup`, `verify` and `merge` take. */
  readonly measure: Measure;
  readonly signal: AbortSignal;
  /** Writes progress output. */
  report(text: string): void;
  /** Adds a note to the task. */
  note(text: string): Promise<void>;
}

type VerifiableMerge = Extract<MergeOutcome, { readonly kind: 'merged' }>;

/** The outcome of checking one round of work. */
type Verdict =
  | { readonly kind: 'done'; readonly work?: WorktreeResult }
  /** A user commented before the work was merged. */
  | { readonly kind: 'commented'; readonly message: string }
  | (Rejection & { readonly kind: 'retry' })
  | (CheckFailure & { readonly kind: 'needs-review' });

interface CheckFailure {
  readonly code: string;
  readonly reason: string;
  readonly commit?: string | undefined;
}

/** The agent can fix it. `message` is for the agent, `reason` for the user. */
interface Rejection extends CheckFailure {
  readonly about: 'check' | 'merge';
  readonly message: string;
}

/** Opens the worktree of a task on this machine. The caller must `release` it. */
export async function openTaskWorktree(
  spec: WorktreeSpec,
  {
    cwd,
    signal,
    taskId,
    worktrees,
  }: {
    readonly cwd: string;
    readonly signal: AbortSignal;
    readonly taskId: string;
    readonly worktrees: string | undefined;
  },
): Promise<TaskWorktree> {
  const { base, remote, run } = spec;
  // Fetch first, because this machine may not have the base commit yet.
  if (remote !== undefined)
    await fetchRun({ repository: await findRepository(cwd), root: cwd, run }, remote, { signal });
  const { repository, root } = await checkRepository(cwd, { base, worktrees });
  const place = { repository, root, run };
  await ensureResult(place, base);
  const worktree = await openWorktree(place, taskId, { signal });
  if (remote !== undefined && !worktree.isNew) await catchUp(worktree, remote, { signal });
  return worktree;
}

/** One attempt at a task in its worktree: the agent works, and its commit is verified and merged. */
export class WorktreeAttempt {
  readonly #options: WorktreeAttemptOptions;
  /** Ids of trees that have passed `verify` in the task's worktree. */
  readonly #passed = new Set<string>();
  /** Untracked paths at the start of the attempt, after `setup`. */
  #untrackedBefore: ReadonlySet<string> = new Set();
  /** The last note about ignored files. */
  #noted = '';
  #output = '';

  constructor(options: WorktreeAttemptOptions) {
    this.#options = options;
  }

  async run(): Promise<AttemptOutcome> {
    const { record, signal, spec, worktree } = this.#options;
    const startedAt = performance.now();
    const ended = { exitCode: 0, reason: undefined, output: record.last?.output ?? '' };
    const tip = await commitOf(worktree.place, `refs/heads/${worktree.branch}`);
    // An earlier attempt ended between the merge and its record.
    if (tip !== undefined && tip !== worktree.start && (await this.#isMerged(tip))) {
      return { outcome: 'completed', ...ended, durationMs: performance.now() - startedAt, work: this.#work(tip) };
    }
    const setup = spec.setup === undefined ? undefined : await this.#runSetup(worktree);
    if (setup !== undefined) {
      const { code, reason } = setup;
      return {
        outcome: 'failed',
        ...ended,
        reason,
        code,
        output: this.#output,
        durationMs: performance.now() - startedAt,
      };
    }
    this.#untrackedBefore = new Set(await untrackedIn(worktree));
    const isApproved = tip !== undefined && record.approvedCommit === tip;
    if (isApproved) return this.#untilMerged({ outcome: 'completed', ...ended, durationMs: 0 });
    // An earlier attempt may have stopped while its agent was resolving conflicts.
    const conflicts = await openConflicts(worktree, { signal });
    return this.#untilMerged(await this.#runAgent(conflicts.length === 0 ? undefined : conflictText(conflicts)));
  }

  /** Lets the agent fix its work until it is merged or needs review. */
  async #untilMerged(first: ExecutionResult): Promise<AttemptOutcome> {
    const { record } = this.#options;
    const left = { check: MAX_CHECK_ROUNDS, merge: MAX_MERGE_ROUNDS };
    let result = first;
    while (result.outcome === 'completed') {
      const verdict = await this.#check(result);
      if (verdict.kind === 'done') return { ...result, ...(verdict.work === undefined ? {} : { work: verdict.work }) };
      if (verdict.kind === 'commented') {
        result = await this.#runAgent(verdict.message);
        continue;
      }
      const isOver = verdict.kind === 'needs-review' || left[verdict.about] === 0;
      if (isOver || (verdict.about === 'check' && !isPrompt(record.spec))) return this.#parked(result, verdict);
      left[verdict.about] -= 1;
      result = await this.#retry(clip(verdict.reason, MAX_LINE_CHARS), verdict.message);
    }
    return result;
  }

  #parked(result: ExecutionResult, { code, commit, reason: why }: CheckFailure): AttemptOutcome {
    const { branch } = this.#options.worktree;
    const work = { branch, merged: false, verified: false, ...(commit === undefined ? {} : { commit }) };
    return { ...result, outcome: 'failed', reason: clip(why, MAX_LINE_CHARS), code, next: 'park', work };
  }

  /** Sends feedback to an agent, or reruns a command task on the merged files. */
  async #retry(reason: string, message: string): Promise<ExecutionResult> {
    const { record, report, signal, worktree } = this.#options;
    if (isPrompt(record.spec)) {
      report(`${reason}; sending feedback to the agent\n`);
      return this.#runAgent(message);
    }
    report(`${reason}; rerunning the command on the merged files\n`);
    await beginAgain(worktree, { signal });
    return this.#runAgent();
  }

  async #check(result: ExecutionResult): Promise<Verdict> {
    const { environment, record, mergeLock, signal, worktree } = this.#options;
    const message = `${record.spec.title}\n\nTask: ${record.id}\n`;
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
    if (commit === undefined) return this.#withoutChange(result);
    const { remote } = this.#options.spec;
    if (remote !== undefined) await pushTask(worktree, remote, { commit, signal });
    const files = await changedPaths(worktree, commit);
    const reserved = await mergeLock.waitForFiles(files, { signal, timeoutMs: RESERVED_TIMEOUT_MS });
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
    const { record, spec, worktree } = this.#options;
    if (record.approvedCommit === commit) return undefined;
    const changes = await readChanges(worktree, commit);
    const found = await weakenedTests({ verify: spec.verify, changes });
    return found.length === 0 ? undefined : found.join(' ');
  }

  /** Runs the agent, and adds a note if the user's checkout changed in the meantime. */
  async #runAgent(message?: string): Promise<ExecutionResult> {
    const { agent, note, worktree } = this.#options;
    const changes = await watchCheckout(worktree.place.repository);
    const result = await agent.run(message);
    const found = await changes();
    if (found.length === 0) return result;
    const shown = found.slice(0, MAX_LISTED_CHANGES).join('; ') + (found.length > MAX_LISTED_CHANGES ? '; …' : '');
    await note(
      `Your checkout changed while the agent was running: ${shown}. If you did not make these changes, the agent wrote outside its worktree.`,
    );
    return result;
  }

  /** A command may make no changes; a model must give a reason. */
  async #withoutChange({ output }: ExecutionResult): Promise<Verdict> {
    const { record, worktree } = this.#options;
    if (!isPrompt(record.spec) || /^\W*NO CHANGES\W*:\W*\w/m.test(output)) return { kind: 'done' };
    const kept = await keptPaths(worktree);
    const isAgents = (path: string): boolean => !this.#untrackedBefore.has(path) || kept.includes(path);
    const ignored = (await untrackedIn(worktree)).filter(isAgents);
    await this.#keep(ignored);
    return { kind: 'retry', about: 'check', code: 'NO_CHANGES', ...noChanges(ignored) };
  }

  /** Work is not merged until the agent has received all user comments. */
  #commented(): Verdict | undefined {
    const message = this.#options.agent.takeComments();
    return message === undefined ? undefined : { kind: 'commented', message };
  }

  async #merge(commit: string): Promise<Verdict> {
    const { record, mergeLock, signal, spec, worktree } = this.#options;
    const commented = this.#commented();
    if (commented !== undefined) return commented;
    const { remote } = spec;
    const task = { taskId: record.id, title: record.spec.title, commit };
    const held = await mergeLock.take(signal);
    let rejection: Rejection | undefined;
    try {
      while (rejection === undefined) {
        if (remote !== undefined) await fetchRun(worktree.place, remote, { signal });
        const merge = await mergeTask(worktree.place, task, { signal });
        if (merge.kind === 'merged-already') return { kind: 'done', work: this.#work(commit) };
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
      const commented = this.#commented();
      if (commented !== undefined) return commented;
      return (await this.#publish(merge)) ? { kind: 'done', work: this.#work(commit) } : undefined;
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
    { code, command }: { readonly code: string; readonly command: string },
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

  #isMerged(commit: string): Promise<boolean> {
    const { place } = this.#options.worktree;
    return isMergedInto(place, commit, `refs/heads/${resultBranch(place.run)}`);
  }

  async #treeOf(commit: string): Promise<string> {
    const { place } = this.#options.worktree;
    return (await gitAt(place, ['rev-parse', `${commit}^{tree}`])).stdout.trim();
  }

  #work(commit: string): WorktreeResult {
    const { spec, worktree } = this.#options;
    return { branch: worktree.branch, commit, merged: true, verified: spec.verify !== undefined };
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
