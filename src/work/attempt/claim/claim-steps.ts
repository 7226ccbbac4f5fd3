/** The steps of an attempt for a claimant that works between them. Each may run in a new process. */

import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { withEscapes } from '#base/values/quote.ts';
import type { AttemptResult } from '#consensus/tasks/commands/command.ts';
import { commitOf } from '../../git/place.ts';
import { changeRecord, readRecord } from '../../worktree/record.ts';
import { watchClaim } from '../../worktree/shared-state/guard.ts';
import { followUpOf } from '../comments.ts';
import { Delivery } from '../delivery/delivery.ts';
import { isUnfinished } from '../delivery/worktree-ending.ts';
import { joinedMessage } from '../delivery/worktree-feedback.ts';
import type { Attempt } from '../open-attempt.ts';
import type { CheckFailure, Completed, Failed } from '../outcome.ts';
import { claimantVerdict, type Retry, type Verdict } from '../policy.ts';
import { withMarkers } from './markers.ts';

/** What a claimant reports at the end of its work. */
export type ClaimResult = Pick<AttemptResult, 'exitCode' | 'output' | 'usage'>;

/** A claimant is told about reserved files immediately, and decides whether to wait. */
const RESERVED_TIMEOUT_MS: Millis = 0;

/** As `Delivery.start`. The message also has comments, and what became of the work of earlier attempts. */
export async function startClaim(attempt: Attempt): ReturnType<Delivery['start']> {
  const delivery = new Delivery(attempt, RESERVED_TIMEOUT_MS);
  const start = await delivery.start();
  if (start.kind === 'failed') return start;
  const earlier = await delivery.earlierVerdict();
  const feedback = earlier?.kind === 'retry' ? await delivery.feedback(earlier) : start.message;
  await save(attempt);
  return { kind: 'ready', ...present({ message: await firstFollowUp(attempt, feedback) }) };
}

async function firstFollowUp({ task, worktree }: Attempt, feedback: string | undefined): Promise<string | undefined> {
  const tip = await commitOf(worktree.place, `refs/heads/${worktree.branch}`);
  const isApproved = tip !== undefined && tip === task.approvedCommit && !(await isUnfinished(worktree));
  const isMissing = task.approvedCommit !== undefined && !(await commitOf(worktree.place, task.approvedCommit));
  return joinedMessage(
    followUpOf(task).followUp,
    feedback && withMarkers(feedback),
    isMissing ? 'A user has approved a commit that exists only on another machine. Do the task again.' : undefined,
    tip !== undefined && tip === task.pendingReview?.commit
      ? 'The work in this worktree is finished and waits for its review. Complete the task without changing it.'
      : undefined,
    isApproved ? 'A user has approved the commit in this worktree. Complete the task without changing it.' : undefined,
  );
}

/** Delivers the work in the worktree. Returns the outcome of the attempt, or what the claimant must do first. */
export async function submitClaim(
  attempt: Attempt,
  result: ClaimResult,
): Promise<Completed | (Failed & CheckFailure) | Pick<Retry, 'code' | 'kind' | 'message'>> {
  const delivery = new Delivery(attempt, RESERVED_TIMEOUT_MS);
  const verdict = await deliver(attempt, delivery, result);
  const report = { ...result, ...present({ result: delivery.result }) };
  if (verdict.kind === 'completed') return { ...report, ...verdict };
  if (verdict.kind === 'failed' && verdict.code !== 'RESERVED') {
    await delivery.endDaemons();
    return { ...report, ...verdict };
  }
  const message = await feedbackOf(delivery, verdict);
  await delivery.restoreDaemons();
  await save(attempt);
  if (verdict.kind === 'retry') await verdict.onTold?.();
  return { kind: 'retry', code: verdict.kind === 'commented' ? 'NEW_COMMENTS' : verdict.code, message };
}

async function deliver({ lease, report }: Attempt, delivery: Delivery, result: ClaimResult): Promise<Verdict> {
  const earlier = await delivery.earlierVerdict();
  if (earlier?.kind === 'completed') return earlier;
  const message = await lease.takeComments();
  if (message !== undefined) return { kind: 'commented', message };
  const failure = await delivery.prepare();
  // The clean checkout decides whether `setup` works: here it may fail on files that are about to be regenerated.
  if (failure !== undefined) report(`${failure.reason}\n`);
  return claimantVerdict(await delivery.deliver(result), earlier);
}

async function feedbackOf(delivery: Delivery, verdict: Exclude<Verdict, Completed>): Promise<string> {
  if (verdict.kind === 'commented') return `Address these comments, then complete it again.\n${verdict.message ?? ''}`;
  if (verdict.kind === 'failed') return `Complete it again later, because ${withEscapes(verdict.reason)}`;
  const updated = verdict.code !== 'NO_CHANGES' && verdict.rejection && (await delivery.feedback(verdict));
  return withMarkers(updated || verdict.message);
}

/** Stores what later processes of this claim need. */
async function save({ lease, worktree }: Attempt): Promise<void> {
  await changeRecord(worktree.record, { claim: { fence: lease.claim.fence, commentsUpTo: lease.commentsUpTo } });
  await watchClaim(worktree);
}

/** The log index up to which earlier processes of this claim have received comments. */
export async function savedCommentsUpTo({ lease, worktree }: Attempt): Promise<number> {
  const { fence } = lease.claim;
  const saved = (await readRecord(worktree.record))?.claim;
  return saved?.fence === fence ? saved.commentsUpTo : fence;
}
