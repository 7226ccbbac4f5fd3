import type { ExecutionResult } from '../../executors/port.ts';
import type { Millis } from '../../protocol/ids.ts';
import { MAX_LINE_CHARS } from '../../protocol/limits.ts';
import type { WorktreeResult, WorktreeSpec } from '../../tasks/command.ts';
import { clip } from '../../tasks/text.ts';
import { watchCheckout } from '../../workspace/changes.ts';
import { checkRepository, ensureResult, findRepository } from '../../workspace/check.ts';
import { beginAgain, openConflicts } from '../../workspace/merge.ts';
import { commitOf, isMergedInto, resultBranch } from '../../workspace/place.ts';
import { catchUp, fetchRun } from '../../workspace/remote.ts';
import { type OpenTaskOptions, openWorktree, type TaskWorktree } from '../../workspace/worktree.ts';
import { type CheckFailure, Delivery, type DeliveryOptions } from './delivery.ts';
import { conflictText } from './worktree-feedback.ts';

/** The result of an executor, and what became of its commit. */
export type AttemptOutcome = ExecutionResult & { readonly work?: WorktreeResult };

/** How many times an agent may fix its work in one attempt before the task needs review. */
const MAX_CHECK_ROUNDS = 3;
const MAX_MERGE_ROUNDS = 2;

/** How long to wait for files that another instance has reserved. */
const RESERVED_TIMEOUT_MS: Millis = 10 * 60_000;
const MAX_LISTED_CHANGES = 5;

export interface WorktreeAttemptOptions extends Omit<DeliveryOptions, 'reservedTimeoutMs'> {
  /** Output of the previous attempt, which is kept if no agent has to work in this one. */
  readonly lastOutput: string;
  /** Lets the agent work. `message` is feedback on its work so far. */
  runAgent(message: string | undefined): Promise<ExecutionResult>;
}

/** Opens the worktree of a task on this machine. The caller must `release` it. */
export async function openTaskWorktree(
  spec: WorktreeSpec,
  {
    cwd,
    onLocked,
    signal,
    taskId,
    worktrees,
  }: OpenTaskOptions & {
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
  const worktree = await openWorktree(place, taskId, { onLocked, signal });
  if (remote !== undefined && !worktree.isNew) await catchUp(worktree, remote, { signal });
  return worktree;
}

/** One attempt at a task in its worktree: the agent works, and its commit is verified and merged. */
export class WorktreeAttempt {
  readonly #options: WorktreeAttemptOptions;
  readonly #delivery: Delivery;

  constructor(options: WorktreeAttemptOptions) {
    this.#options = options;
    this.#delivery = new Delivery({ ...options, reservedTimeoutMs: RESERVED_TIMEOUT_MS });
  }

  async run(): Promise<AttemptOutcome> {
    const { lastOutput, signal, task, worktree } = this.#options;
    const startedAt = performance.now();
    const ended = { exitCode: 0, reason: undefined, output: lastOutput };
    const tip = await commitOf(worktree.place, `refs/heads/${worktree.branch}`);
    // An earlier attempt ended between the merge and its record.
    if (tip !== undefined && tip !== worktree.start && (await this.#isMerged(tip))) {
      const work = await this.#delivery.recoveredWork(tip);
      return { outcome: 'completed', ...ended, durationMs: performance.now() - startedAt, work };
    }
    const setup = await this.#delivery.prepare();
    if (setup !== undefined) {
      const { code, output, reason } = setup;
      return { outcome: 'failed', ...ended, reason, code, output, durationMs: performance.now() - startedAt };
    }
    const isApproved = tip !== undefined && task.approvedCommit === tip;
    if (isApproved) return this.#untilMerged({ outcome: 'completed', ...ended, durationMs: 0 });
    // An earlier attempt may have stopped while its agent was resolving conflicts.
    const conflicts = await openConflicts(worktree, { signal });
    return this.#untilMerged(await this.#runAgent(conflicts.length === 0 ? undefined : conflictText(conflicts)));
  }

  /** Lets the agent fix its work until it is merged or needs review. */
  async #untilMerged(first: ExecutionResult): Promise<AttemptOutcome> {
    const { task } = this.#options;
    const left = { check: MAX_CHECK_ROUNDS, merge: MAX_MERGE_ROUNDS };
    let result = first;
    while (result.outcome === 'completed') {
      const verdict = await this.#delivery.deliver(result.output);
      if (verdict.kind === 'done') return { ...result, work: verdict.work };
      if (verdict.kind === 'commented') {
        result = await this.#runAgent(verdict.message);
        continue;
      }
      const isOver = verdict.kind === 'needs-review' || left[verdict.about] === 0;
      if (isOver || (verdict.about === 'check' && !task.isPrompt)) return this.#parked(result, verdict);
      left[verdict.about] -= 1;
      result = await this.#retry(clip(verdict.reason, MAX_LINE_CHARS), verdict.message);
    }
    return result;
  }

  #parked(result: ExecutionResult, { code, commit, reason: why }: CheckFailure): AttemptOutcome {
    const work = this.#delivery.unmergedWork(commit);
    return { ...result, outcome: 'failed', reason: clip(why, MAX_LINE_CHARS), code, next: 'park', work };
  }

  /** Sends feedback to an agent, or reruns a command task on the merged files. */
  async #retry(reason: string, message: string): Promise<ExecutionResult> {
    const { report, signal, task, worktree } = this.#options;
    if (task.isPrompt) {
      report(`${reason}; sending feedback to the agent\n`);
      return this.#runAgent(message);
    }
    report(`${reason}; rerunning the command on the merged files\n`);
    await beginAgain(worktree, { signal });
    return this.#runAgent();
  }

  /** Runs the agent, and adds a note if the user's checkout changed in the meantime. */
  async #runAgent(message?: string): Promise<ExecutionResult> {
    const { note, runAgent, worktree } = this.#options;
    const changes = await watchCheckout(worktree.place.repository);
    const result = await runAgent(message);
    const found = await changes();
    if (found.length === 0) return result;
    const shown = found.slice(0, MAX_LISTED_CHANGES).join('; ') + (found.length > MAX_LISTED_CHANGES ? '; …' : '');
    await note(
      `Your checkout changed while the agent was running: ${shown}. If you did not make these changes, the agent wrote outside its worktree.`,
    );
    return result;
  }

  #isMerged(commit: string): Promise<boolean> {
    const { place } = this.#options.worktree;
    return isMergedInto(place, commit, `refs/heads/${resultBranch(place.run)}`);
  }
}
