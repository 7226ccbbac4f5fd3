import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { shortened } from '#base/values/text.ts';
import { bareId } from '#consensus/tasks/task/task-id.ts';
import { isStop } from '#definitions/agents/final-message.ts';
import type { ExecutionResult } from '../executors/port.ts';
import { watchCheckout } from '../git/changes.ts';
import { commitOf, gitIn } from '../git/place.ts';
import { guardSharedState } from '../worktree/shared-state/guard.ts';
import { guardSubmodules } from '../worktree/steps/confinement.ts';
import { hasMergeOf } from '../worktree/task-start.ts';
import { Delivery } from './delivery/delivery.ts';
import { missingApproval } from './delivery/hold-back.ts';
import { despiteFullDisk, despiteOutages } from './delivery/outages.ts';
import { isUnfinished, resultIn } from './delivery/worktree-ending.ts';
import type { Attempt } from './open-attempt.ts';
import { type AttemptOutcome, outcomeOfRound, parked, reportOfRound } from './outcome.ts';
import { isUnchecked, type Retry, Revisions, type Verdict } from './policy.ts';
import { RevertRounds } from './revert-rounds.ts';

/** How long to wait for files that another instance has reserved. */
const RESERVED_TIMEOUT_MS: Millis = 10 * 60_000;
const MAX_LISTED_CHANGES = 5;

/** Who does the work: the executor of a worker, or the function of a claimant. */
interface Agent {
  /** What the previous attempt reported, which is kept if no agent has to work in this one. */
  readonly last: Pick<ExecutionResult, 'denied' | 'output' | 'result'> | undefined;
  /** The commit that the previous attempt submitted, unless a user has commented since. */
  readonly submitted?: string | undefined;
  /** Lets the agent work. `message` is feedback on its work so far. */
  run(message: string | undefined): Promise<ExecutionResult>;
}

/** Drives an attempt in a worktree: the agent works, and revises its commit until the merge queue has merged it. */
export class AttemptDriver {
  readonly #attempt: Attempt;
  readonly #agent: Agent;
  readonly #delivery: Delivery;
  readonly #revert: RevertRounds | undefined;

  constructor(attempt: Attempt, agent: Agent) {
    this.#attempt = attempt;
    this.#agent = agent;
    const { reverts } = attempt.spec;
    this.#revert = reverts === undefined ? undefined : new RevertRounds(reverts, attempt);
    const isRequested = async (commit: string) => (await this.#revert?.isUnedited(commit)) === true;
    this.#delivery = new Delivery({ ...attempt, isRequested }, RESERVED_TIMEOUT_MS);
  }

  run(): Promise<AttemptOutcome> {
    return this.#run()
      .finally(() => this.#attempt.capacity.endChecks())
      .finally(() => this.#delivery.endDaemons());
  }

  async #run(): Promise<AttemptOutcome> {
    const { task, worktree } = this.#attempt;
    const { last } = this.#agent;
    const taskId = bareId(task.id);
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
    if (earlier === undefined) return this.#start(unchanged);
    const needsOnlyGate = isUnchecked(earlier) && (await this.#isAsSubmitted());
    await this.#delivery.prepare();
    return this.#untilMerged(unchanged, needsOnlyGate ? undefined : earlier);
  }

  /** False if the agent may have begun a revision of what the previous attempt submitted. */
  async #isAsSubmitted(): Promise<boolean> {
    const { signal, worktree } = this.#attempt;
    const tip = await commitOf(worktree.place, `refs/heads/${worktree.branch}`);
    if (tip === undefined || tip !== this.#agent.submitted) return false;
    return (await gitIn(worktree, ['status', '--porcelain', '--untracked-files=normal'], { signal })).stdout === '';
  }

  /** Lets the agent work, because earlier attempts have left nothing to deliver. `last`: what they reported. */
  async #start(last: ExecutionResult): Promise<AttemptOutcome> {
    const elsewhere = await missingApproval(this.#attempt);
    if (elsewhere !== undefined) return this.#untilMerged(last, parked({ code: 'NEEDS_APPROVAL', reason: elsewhere }));
    const start = await this.#delivery.start();
    if (start.kind === 'ready') return this.#untilMerged(await this.#runAgent(start.message));
    // The exit code in the log is never that of `setup`, which `reason` has.
    const hasSetupRun = start.code !== 'BAD_INPUT';
    return hasSetupRun ? { ...start, exitCode: 0 } : { ...start, output: last.output };
  }

  /** The tip of the task's branch, if an earlier attempt may have left a commit that this one can deliver. */
  async #earlierTip(): Promise<string | undefined> {
    const { task, worktree } = this.#attempt;
    if (worktree.isNew && task.approvedCommit === undefined && task.pendingReview === undefined) return undefined;
    return commitOf(worktree.place, `refs/heads/${worktree.branch}`);
  }

  /** Whether the worktree may have partial work, which an earlier approval or review does not cover. */
  async #hasStopped(last: ExecutionResult): Promise<boolean> {
    const { task, worktree } = this.#attempt;
    return task.prompt !== undefined && (isStop(resultIn(last)) || isUnfinished(worktree));
  }

  /** Lets the agent fix its work until it is merged or needs review. `known`: the verdict on `first`. */
  async #untilMerged(first: ExecutionResult, known?: Verdict): Promise<AttemptOutcome> {
    const revisions = new Revisions(this.#attempt.task.prompt === undefined ? 'command' : 'agent');
    let round = first;
    for (let pending = known; round.outcome === 'completed'; pending = undefined) {
      const verdict = revisions.limit(pending ?? (await this.#delivery.deliver(round)));
      const report = { ...reportOfRound(round), ...present({ result: this.#delivery.result }) };
      if (verdict.kind === 'completed') return { ...report, ...verdict };
      if (verdict.kind === 'failed') {
        const work = verdict.work ?? { branch: this.#attempt.worktree.branch, merged: false, verified: false };
        return { ...report, ...verdict, work, reason: shortened(verdict.reason, MAX_LINE_CHARS) };
      }
      if (verdict.kind === 'retry') round = await this.#retry(verdict);
      else round = await this.#runAgent(await this.#delivery.feedback(verdict));
    }
    return outcomeOfRound(round);
  }

  /** Sends feedback to an agent, or reruns a command task on the merged files. */
  async #retry(verdict: Retry): Promise<ExecutionResult> {
    const { report, task } = this.#attempt;
    const reason = shortened(verdict.reason.replace(/\.$/, ''), MAX_LINE_CHARS);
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
    const { confinement, lease, worktree } = this.#attempt;
    const round =
      feedback === undefined && this.#revert !== undefined ? await this.#revert.start() : { message: feedback };
    if ('result' in round) return round.result;
    const changes = await watchCheckout(worktree.place.repository);
    const work = () => guardSubmodules(worktree, confinement, () => this.#agent.run(round.message));
    const result = await guardSharedState(
      worktree,
      'client',
      () => despiteFullDisk(this.#attempt, work),
      (repair) => despiteOutages(this.#attempt, repair),
    );
    await this.#delivery.noteSharedState();
    const found = await changes();
    if (found.length === 0) return result;
    const shown = found.slice(0, MAX_LISTED_CHANGES).join('; ') + (found.length > MAX_LISTED_CHANGES ? '; …' : '');
    await lease.note(
      `Your checkout changed while the agent was running: ${shown}. If you did not make these changes, the agent wrote outside its worktree.`,
    );
    return result;
  }
}
