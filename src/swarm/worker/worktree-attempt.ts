import type { ExecutionResult } from '../../executors/port.ts';
import type { Millis } from '../../protocol/ids.ts';
import { MAX_LINE_CHARS } from '../../protocol/limits.ts';
import { present } from '../../protocol/present.ts';
import { isStop } from '../../tasks/final-message.ts';
import { bareId } from '../../tasks/task-id.ts';
import { clip } from '../../tasks/text.ts';
import type { WorktreeResult, WorktreeSpec } from '../../tasks/worktree.ts';
import { watchCheckout } from '../../workspace/changes.ts';
import { checkWorktrees, findRepository } from '../../workspace/check.ts';
import { type Confinement, guardSubmodules } from '../../workspace/confinement.ts';
import { endDaemons } from '../../workspace/daemons.ts';
import { whyNoDirectory } from '../../workspace/directory.ts';
import { commitOf } from '../../workspace/place.ts';
import { detachSubmodules } from '../../workspace/planted-submodules.ts';
import { withOwnMoves } from '../../workspace/reflog.ts';
import { catchUp, fetchRun } from '../../workspace/remote.ts';
import { fetchCommits } from '../../workspace/result-branch.ts';
import { guardSharedState } from '../../workspace/shared-state/guard.ts';
import { hasMergeOf } from '../../workspace/task-start.ts';
import { type OpenTaskOptions, openWorktree, type TaskWorktree } from '../../workspace/worktree.ts';
import type { Merger } from '../merge-queue/merger.ts';
import { Delivery } from './delivery.ts';
import type { DeliveryOptions } from './delivery-options.ts';
import { missingApproval } from './hold-back.ts';
import { RevertRounds } from './revert-rounds.ts';
import { Revisions } from './revisions.ts';
import type { CheckFailure, Retry, Verdict } from './verdict.ts';
import { isUnfinished, resultIn } from './worktree-ending.ts';
import { conflictText } from './worktree-feedback.ts';

/** The result of an executor, and what became of its commit. */
export type AttemptOutcome = ExecutionResult & { readonly work?: WorktreeResult };

/** How long to wait for files that another instance has reserved. */
const RESERVED_TIMEOUT_MS: Millis = 10 * 60_000;
const MAX_LISTED_CHANGES = 5;

export interface WorktreeAttemptOptions extends Omit<DeliveryOptions, 'isRequested' | 'reservedTimeoutMs'> {
  /** What the previous attempt reported, which is kept if no agent has to work in this one. */
  readonly last: Pick<ExecutionResult, 'denied' | 'output' | 'result'> | undefined;
  /** Lets the agent work. `message` is feedback on its work so far. */
  runAgent(message: string | undefined): Promise<ExecutionResult>;
}

interface TaskLocation extends OpenTaskOptions {
  /** A directory in the repository. */
  readonly cwd: string;
  readonly confinement: Confinement | undefined;
  readonly merger: Merger;
  readonly signal: AbortSignal;
  /** The bare id. */
  readonly taskId: string;
  /** The parent directory of all worktrees. Default: beside the repository. */
  readonly worktrees: string | undefined;
}

/** Opens the worktree of a task on this machine. The caller must `release` it. */
export async function openTaskWorktree(spec: WorktreeSpec, location: TaskLocation): Promise<TaskWorktree> {
  const { confinement, cwd, merger, onLocked, signal, taskId, worktrees } = location;
  const { base, remote, run } = spec;
  if (remote !== undefined) {
    // This machine may not have the base commit yet.
    const clone = { repository: await findRepository(cwd), root: cwd, run };
    await fetchRun(clone, remote, { signal });
    await fetchCommits(clone, [base], { remote, signal });
  }
  const { repository, root } = await checkWorktrees(cwd, { base, worktrees });
  const worktree = await openWorktree(await merger.open({ repository, root }), taskId, { onLocked, signal });
  try {
    // An earlier attempt may have been killed while its agent worked.
    if (confinement !== undefined && !worktree.isNew) await detachSubmodules(worktree);
    if (remote !== undefined && !worktree.isNew) {
      await endDaemons(worktree);
      await withOwnMoves(worktree, () => catchUp(worktree, remote, { signal }));
    }
    return worktree;
  } catch (error) {
    worktree.release();
    throw error;
  }
}

/** One attempt at a task in its worktree: the agent works, and revises its commit until the merge queue has merged it. */
export class WorktreeAttempt {
  readonly #options: WorktreeAttemptOptions;
  readonly #delivery: Delivery;
  readonly #revert: RevertRounds | undefined;

  constructor(options: WorktreeAttemptOptions) {
    this.#options = options;
    const { reverts } = options.spec;
    this.#revert = reverts === undefined ? undefined : new RevertRounds(reverts, options);
    const isRequested = async (commit: string) => (await this.#revert?.isUnedited(commit)) === true;
    this.#delivery = new Delivery({ ...options, isRequested, reservedTimeoutMs: RESERVED_TIMEOUT_MS });
  }

  run(): Promise<AttemptOutcome> {
    return this.#run().finally(() => this.#delivery.endDaemons());
  }

  async #run(): Promise<AttemptOutcome> {
    const { last, task, worktree } = this.#options;
    const taskId = bareId(task.id);
    const startedAt = performance.now();
    const output = last?.output ?? '';
    const blank = { outcome: 'completed', exitCode: 0, reason: undefined, output, durationMs: 0 } as const;
    const unchanged = { ...blank, ...present({ denied: last?.denied, result: last?.result }) };
    const tip = await this.#earlierTip();
    // An attempt below log level 6 can end between its merge and its record.
    if (tip !== undefined && !worktree.isNew && (await hasMergeOf(worktree.place, { commit: tip, taskId }))) {
      return this.#untilMerged(unchanged, await this.#delivery.recover(tip, unchanged));
    }
    if (tip !== undefined && task.approvedCommit === tip && !(await this.#hasStopped(unchanged))) {
      await this.#delivery.prepare();
      return this.#untilMerged(unchanged);
    }
    if (tip !== undefined && task.pendingReview?.commit === tip && !(await this.#hasStopped(unchanged))) {
      const { output: said, result } = task.pendingReview;
      await this.#delivery.prepare();
      return this.#untilMerged({ ...unchanged, output: said, ...present({ result }) });
    }
    const earlier = await this.#delivery.earlierVerdict();
    const elsewhere = earlier === undefined ? await missingApproval(this.#options) : undefined;
    if (elsewhere !== undefined) return this.#parked(unchanged, { code: 'NEEDS_APPROVAL', reason: elsewhere });
    const conflicts = earlier === undefined ? await this.#delivery.open() : [];
    const missing = earlier === undefined ? await whyNoDirectory(worktree, this.#options.spec.directory) : undefined;
    if (missing !== undefined) {
      return {
        ...blank,
        outcome: 'failed',
        exitCode: undefined,
        reason: missing,
        code: 'BAD_INPUT',
        next: 'final',
      };
    }
    const failure = await this.#delivery.prepare();
    if (earlier !== undefined) return this.#untilMerged(unchanged, earlier);
    // Conflict markers in a manifest make `setup` fail.
    if (conflicts.length > 0) return this.#untilMerged(await this.#runAgent(conflictText(conflicts)));
    if (failure === undefined) return this.#untilMerged(await this.#runAgent());
    const { code, reason } = failure;
    return {
      ...blank,
      outcome: 'failed',
      reason,
      code,
      output: failure.output,
      durationMs: performance.now() - startedAt,
    };
  }

  /** The tip of the task's branch, if an earlier attempt may have left a commit that this one can deliver. */
  async #earlierTip(): Promise<string | undefined> {
    const { task, worktree } = this.#options;
    if (worktree.isNew && task.approvedCommit === undefined && task.pendingReview === undefined) return undefined;
    return commitOf(worktree.place, `refs/heads/${worktree.branch}`);
  }

  /** Whether the worktree may have partial work, which an earlier approval or review does not cover. */
  async #hasStopped(last: ExecutionResult): Promise<boolean> {
    const { task, worktree } = this.#options;
    return task.prompt !== undefined && (isStop(resultIn(last)) || isUnfinished(worktree));
  }

  /** Lets the agent fix its work until it is merged or needs review. `known`: the verdict on `first`. */
  async #untilMerged(first: ExecutionResult, known?: Verdict): Promise<AttemptOutcome> {
    const revisions = new Revisions(this.#options.task.prompt === undefined ? 'command' : 'agent');
    let result = first;
    for (let given = known; result.outcome === 'completed'; given = undefined) {
      const verdict = given ?? (await this.#delivery.deliver(result));
      result = { ...result, ...present({ result: this.#delivery.result }) };
      if (verdict.kind === 'done') return { ...result, work: verdict.work };
      if (verdict.kind === 'commented') {
        result = await this.#runAgent(await this.#delivery.feedback(verdict));
        continue;
      }
      if (verdict.kind === 'needs-review' || !revisions.take(verdict)) return this.#parked(result, verdict);
      result = await this.#retry(verdict);
    }
    return result;
  }

  #parked(result: ExecutionResult, failure: CheckFailure): AttemptOutcome {
    const { code, reason, work = { branch: this.#options.worktree.branch, merged: false, verified: false } } = failure;
    return { ...result, outcome: 'failed', reason: clip(reason, MAX_LINE_CHARS), code, next: 'park', work };
  }

  /** Sends feedback to an agent, or reruns a command task on the merged files. */
  async #retry(verdict: Retry): Promise<ExecutionResult> {
    const { report, task } = this.#options;
    const reason = clip(verdict.reason.replace(/\.$/, ''), MAX_LINE_CHARS);
    if (task.prompt !== undefined) {
      report(`${reason}; sending feedback to the agent\n`);
      const result = await this.#runAgent(await this.#delivery.feedback(verdict));
      if (result.outcome === 'completed') await verdict.onTold?.();
      return result;
    }
    report(`${reason}; rerunning the command on the merged files\n`);
    await this.#delivery.beginAgain();
    return this.#runAgent();
  }

  /** Runs the agent, and adds a note if the user's checkout changed in the meantime. */
  async #runAgent(feedback?: string): Promise<ExecutionResult> {
    const { confinement, note, runAgent, worktree } = this.#options;
    const round =
      feedback === undefined && this.#revert !== undefined ? await this.#revert.start() : { message: feedback };
    if ('result' in round) return round.result;
    const changes = await watchCheckout(worktree.place.repository);
    const work = () => guardSubmodules(worktree, confinement, () => runAgent(round.message));
    const result = await guardSharedState(worktree, 'client', work);
    await this.#delivery.noteSharedState();
    const found = await changes();
    if (found.length === 0) return result;
    const shown = found.slice(0, MAX_LISTED_CHANGES).join('; ') + (found.length > MAX_LISTED_CHANGES ? '; …' : '');
    await note(
      `Your checkout changed while the agent was running: ${shown}. If you did not make these changes, the agent wrote outside its worktree.`,
    );
    return result;
  }
}
