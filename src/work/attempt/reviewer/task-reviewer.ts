/** Reviews the work of one attempt: reuses or obtains a verdict, logs it, and limits the rounds. */

import { hasExternalCode } from '#base/errors/errors.ts';
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { isGitRefusal } from '#base/shell/git-errors.ts';
import { retry, tolerate } from '#base/time/request-retry.ts';
import { present } from '#base/values/present.ts';
import { lastChars, shortened } from '#base/values/text.ts';
import type { CommandFields, TaskFence } from '#domain/commands/command.ts';
import type { Review } from '#domain/task/evidence.ts';
import { isReviewRequired, isReviewUpToDate, lacksPass } from '#domain/task/review.ts';
import { reviewRounds } from '#domain/task/review-rounds.ts';
import type { TaskDetail } from '#domain/task/task.ts';
import { exhaustion, type Usage } from '#domain/task/usage.ts';
import { changesMessage } from '#prompts/feedback.ts';
import { commentText } from '#prompts/passages.ts';
import { markedSummary, reviewHeading, verdictHeading } from '#views/check-output.ts';
import { mayHelp } from '../../executors/results/failures.ts';
import type { Measure } from '../../merge-queue/measure.ts';
import type { CommandLog } from '../../merge-queue/port.ts';
import { diffId, isRestackOf } from '../../worktree/diff/review-diff.ts';
import type { AttemptCapacity } from '../lease/capacity.ts';
import type { AttemptOutcome, FailedAttempt } from '../outcome.ts';
import { budgetOf, type CallSetting, callReviewer, type ReviewAnswer, type ReviewCall } from './call.ts';
import { bearsOnHolds } from './changed-files.ts';
import type { ConsultedAgent } from './consultation.ts';
import type { Reviewer, ReviewOrder, ReviewOutcome } from './port.ts';
import type { InformedAnswer } from './read-to-end.ts';
import { newCallId } from './resumable-call.ts';
import { toReviewEntry } from './review-entry.ts';
import { withScope } from './scope.ts';
import { type ReviewerVerdict, readVerdict } from './verdict.ts';

/** The most calls for one verdict. Only a call that gave no verdict is repeated. */
const MAX_CALLS = 2;
/** How much of an answer without a verdict is quoted in the reason of the parked task. */
const MAX_QUOTED_CHARS = 160;

/** Ends an attempt whose reviewer is stopped by its account, its client or a hard budget. The next one starts at the review. */
export class ReviewerUnavailable extends Error {
  readonly outcome: AttemptOutcome;

  constructor(outcome: AttemptOutcome & { readonly reason: string }) {
    super(outcome.reason);
    this.outcome = outcome;
  }
}

export interface TaskReviewerOptions extends Omit<CallSetting, 'fence'> {
  readonly claim: TaskFence;
  readonly log: CommandLog;
  readonly capacity: Pick<AttemptCapacity, 'acquire'>;
  readonly measure: Measure;
  /** What a usage limit or a missing login does. `release` throws `ReviewerUnavailable`. */
  readonly onHold: 'escalate' | 'release';
  /** Whether a worker with another client or account could review the work. */
  hasOtherReviewer(): boolean;
  /** Returns the reviewer agent. @throws SwarmError BAD_INPUT if its agent file or its executor cannot be used. */
  agent(): Promise<ConsultedAgent>;
  /** The task as the log has it now. */
  task(): Promise<TaskDetail>;
  /** The log index up to which the task's agent has received comments. */
  commentsUpTo(): number;
  /** Writes to the progress output and the transcript. */
  report(text: string): void;
}

/** Why there is no verdict. `isFinal`: another call would end alike. */
interface NoVerdict extends Partial<Pick<FailedAttempt, 'cause' | 'code' | 'next'>> {
  readonly error: string;
  readonly isFinal?: boolean;
  /** What the reviewer has answered instead. It is for the user; the next call gets only `error`. */
  readonly answer?: string;
}

export class TaskReviewer implements Reviewer {
  readonly #options: TaskReviewerOptions;
  /** The log indexes of the requests for changes that the task's agent has received in this attempt. */
  readonly #told = new Set<number>();

  constructor(options: TaskReviewerOptions) {
    this.#options = options;
  }

  async review(order: ReviewOrder): Promise<ReviewOutcome> {
    const { place, task: read } = this.#options;
    const [task, diff] = [await read(), await diffId(place, order)];
    const logged = await this.#logged(task, order, diff);
    if (logged !== undefined) return this.#outcomeOf(logged, task);
    const missing = await this.#obtain(order, diff);
    if (missing !== undefined) return this.#withoutVerdict(missing);
    const after = await read();
    const review = after.evidence?.reviews.findLast((one) => one.diff === diff);
    if (review === undefined) return escalated('the verdict of the reviewer is not in the log');
    this.#options.report(verdictText(review));
    return this.#outcomeOf(review, after);
  }

  /**
   * Escalates a review without a verdict to a user. Throws `ReviewerUnavailable` instead if the call has failed in a
   * way that another available client may not.
   */
  #withoutVerdict(missing: NoVerdict): ReviewOutcome {
    const why = { reason: reasonLine(this.#whyMissing(missing)), ...present({ cause: missing.cause }) };
    if (!mayHelp('another-client', missing) || !this.#options.hasOtherReviewer()) return { kind: 'escalated', ...why };
    throw new ReviewerUnavailable({ kind: 'failed', next: 'park', ...why, ...present({ code: missing.code }) });
  }

  #whyMissing({ answer = '', error }: NoVerdict): string {
    const { claim, history } = this.#options;
    const reason = `the reviewer gave no verdict: ${error}`;
    if (answer.trim() === '') return reason;
    const logs = history === undefined ? '' : `; see "raft-manager task logs ${claim.taskId}"`;
    return `${reason}; it ends with "${endOf(answer)}"${logs}`;
  }

  /** The verdict on this change, unless its scope is too narrow, or its reviewer has missed later holds, comments or plans. */
  async #logged(task: TaskDetail, order: ReviewOrder, diff: string): Promise<Review | undefined> {
    // A review that even work without holds needs is about the documentation too.
    const kept = isReviewRequired(this.#options.spec, task.secondPass) ? undefined : order.acceptance?.index;
    const review = task.evidence?.reviews.findLast((one) => one.diff === diff || one.index === kept);
    if (review === undefined || !isReviewUpToDate(review, task, order.holds)) return undefined;
    if (review.scope !== undefined && order.scope === undefined) return undefined;
    if (isTooPartial(review, task)) return undefined;
    return review.index === kept || (await isRestackOf(this.#options.place, review, order)) ? review : undefined;
  }

  #outcomeOf(review: Review, { evidence, isPrompt, unresolvedReviewIndex }: TaskDetail): ReviewOutcome {
    const { index, verdict } = review;
    const said = verdictLine(review);
    if (verdict === 'approve') return { kind: 'approved', review };
    if (verdict === 'escalate') return escalated(`the reviewer escalated: ${said}`);
    const reason = reasonLine(`the reviewer requested changes: ${said}`);
    if (isPrompt !== true) return escalated(reason);
    const { limit, used } = reviewRounds(evidence?.reviews, unresolvedReviewIndex);
    const after = unresolvedReviewIndex === undefined ? `${limit - 1} rounds` : 'the plan was revised';
    if (used >= limit) return escalated(`the reviewer still requests changes after ${after}: ${said}`);
    // Asking again would only repeat the review until it happens to approve.
    if (this.#told.has(index)) return escalated(`the agent did not make the requested changes: ${said}`);
    this.#told.add(index);
    return { kind: 'changes', reason, message: changesMessage(review) };
  }

  /** Calls the reviewer and logs its verdict. Returns why there is no verdict, or undefined on success. */
  async #obtain(order: ReviewOrder, diff: string): Promise<NoVerdict | undefined> {
    const { claim, commentsUpTo, log, report, signal } = this.#options;
    const { commit, output, result, usage } = order;
    const pending = { commit, output, commentsUpTo: commentsUpTo(), ...present({ result, usage }) };
    let missing: NoVerdict | undefined;
    for (let calls = 0; calls < MAX_CALLS && missing?.isFinal !== true; calls += 1) {
      const { spent } = await retry(() => log.execute({ kind: 'start-review', ...claim, ...pending }), { signal });
      const task = await this.#options.task();
      const exhausted = exhaustion(spent, budgetOf(task));
      if (exhausted !== undefined) return { error: `the task's budget is exhausted: ${exhausted}` };
      // This wait follows `start-review`, so that the agent's work is not redone if the lease ends during it.
      await this.#options.capacity.acquire('checks');
      missing = await this.#call({ order, task, spent, error: missing?.error }, diff).catch((error: unknown) => {
        if (signal.aborted || !hasExternalCode(error)) throw error;
        return { error: error.message, isFinal: isGitRefusal(error) };
      });
      if (missing === undefined) return undefined;
      report(`${verdictHeading('no verdict', missing.error)}\n`);
    }
    return missing;
  }

  async #call(
    request: Pick<ReviewCall, 'error' | 'order' | 'spent' | 'task'>,
    diff: string,
  ): Promise<NoVerdict | undefined> {
    const { claim, measure, report, signal } = this.#options;
    const { commit, holds, start } = request.order;
    const [id, agent] = [newCallId(), await this.#options.agent()];
    const by = { agent: agent.definition.name, executor: agent.executor.name };
    report(reviewHeading(commit, by));
    const subject = withScope({ ...request, agent });
    const onUsage = (total: Usage) => this.#saveUsage(id, total);
    const call = { ...request, ...subject, onUsage };
    const answer = await measure(
      'review',
      () => callReviewer({ ...this.#options, fence: claim.fence }, call),
      ({ reason: error, usage: used }) => ({ error, usage: used }),
    );
    const { coverage, usage } = answer;
    const verdict = verdictOf(answer, call);
    if ('error' in verdict) {
      if (usage !== undefined) await this.#record({ call: id, usage });
      signal.throwIfAborted();
      const { hold, isSuspended } = answer;
      if ((hold ?? isSuspended) !== undefined && this.#options.onHold === 'release')
        throw new ReviewerUnavailable({ kind: 'handed-back', reason: verdict.error, ...present({ hold }) });
      return verdict;
    }
    const extent = present({ coverage, scope: subject.order.scope });
    const facts = { diff, start, commit, holds, ...by, ...extent, ...present({ model: usage?.model ?? agent.model }) };
    const review = toReviewEntry({ ...facts, ...verdict }, call.findings);
    await this.#record({ call: id, review, ...present({ usage }) });
    return undefined;
  }

  async #record(fields: Omit<CommandFields['record-review'], keyof TaskFence>): Promise<void> {
    const { claim, log, signal } = this.#options;
    await retry(() => log.execute({ kind: 'record-review', ...claim, ...fields }), { signal });
  }

  /**
   * Logs the usage of a call so far. A report that is lost is included in the next one.
   *
   * @throws SwarmError STALE_FENCE
   */
  async #saveUsage(call: string, usage: Usage): Promise<void> {
    const { claim, log } = this.#options;
    await tolerate(
      () => log.execute({ kind: 'record-review', ...claim, call, usage }),
      (error) => {
        if (error.code === 'STALE_FENCE') throw error;
      },
    );
  }
}

/** The verdict in an answer. An approval accepts the holds, so it counts only if the reviewer has read what they are about. */
function verdictOf(answer: ReviewAnswer, { order, task }: ReviewCall): ReviewerVerdict | NoVerdict {
  if (answer.outcome !== 'completed') return failureOf(answer);
  const verdict = readVerdict(answer, answer.id);
  if ('error' in verdict) return { ...verdict, answer: answer.output };
  if (isTooPartial({ ...answer, ...verdict }, task))
    return { error: 'it has approved without reading the whole diff, which no second pass has searched' };
  if (verdict.verdict !== 'approve' || order.holds.length === 0) return verdict;
  const unread = [...new Set(answer.unread.map(({ file }) => file))].find((file) => bearsOnHolds(file, order));
  return unread === undefined ? verdict : { error: `it has accepted the holds without reading the diff of ${unread}` };
}

/** Whether an approval after a partial review would stand in for a second pass. */
function isTooPartial(
  { coverage, verdict }: Partial<Pick<InformedAnswer, 'coverage'>> & Pick<Review, 'verdict'>,
  task: TaskDetail,
): boolean {
  return verdict === 'approve' && coverage === 'partial' && lacksPass(task.worktree ?? undefined, task.secondPass);
}

/** Why a failed call gave no verdict. A further call continues after a timeout, and otherwise begins a new conversation. */
function failureOf(answer: ReviewAnswer): NoVerdict {
  const { cause, code, hold, next = 'retry', outcome, reason = outcome } = answer;
  const mayPass =
    hold === undefined && outcome === 'failed' && (next === 'retry' || mayHelp('new-conversation', answer));
  const mayContinue = outcome === 'timed-out' && answer.isKept;
  const remedy = outcome === 'timed-out' ? '; the `timeout` of a task with a prompt also limits its review' : '';
  const error = (hold?.reason ?? reason) + remedy;
  return { error, isFinal: !mayPass && !mayContinue, next, ...present({ code, cause }) };
}

function endOf(answer: string): string {
  const text = answer.trim();
  return text.length <= MAX_QUOTED_CHARS ? text : `…${lastChars(text, MAX_QUOTED_CHARS)}`;
}

function escalated(reason: string): ReviewOutcome {
  return { kind: 'escalated', reason: reasonLine(reason) };
}

function reasonLine(text: string): string {
  return shortened(text.replaceAll(/[\s\p{Cc}]+/gu, ' '), MAX_LINE_CHARS);
}

/** The verdict for the task's progress output and transcript. */
function verdictText(review: Review): string {
  const heading = verdictHeading(review.verdict, markedSummary(review));
  return [heading, ...review.comments.map((comment) => `- ${commentText(comment)}`), ''].join('\n');
}

/** The summary and comments in one line. */
function verdictLine({ comments, summary }: Review): string {
  return [summary, ...comments.map(commentText)].join(' · ');
}
