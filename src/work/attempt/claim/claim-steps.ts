/** Starts and submits the claim of a task. The claimant works between the two calls, and each may run in a new process. */

import { invariant } from '#base/errors/errors.ts';
import type { Millis } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { AttemptResult } from '#domain/commands/command.ts';
import { CLAIM_TEXTS, joinedMessage, withMarkers } from '#prompts/feedback.ts';
import { commitOf } from '../../git/place.ts';
import { changeRecord, readRecord } from '../../worktree/record/record.ts';
import { watchClaim } from '../../worktree/shared-state/guard.ts';
import { readFacts } from '../delivery/facts.ts';
import { CLAIMANT_OBSTACLE, recoverPass } from '../delivery/second-pass.ts';
import { endSetupDaemons, setUpWorktree } from '../delivery/worktree-setup.ts';
import { WorktreeSteps } from '../delivery/worktree-steps.ts';
import { isUnfinished } from '../endings/worktree-ending.ts';
import { followUpOf } from '../lease/comments.ts';
import { advance } from '../loop.ts';
import { resume } from '../machine/resume.ts';
import type { AgentStep, AttemptEntry, AttemptState } from '../machine/state.ts';
import type { ActiveAttempt } from '../open-attempt.ts';
import type { CheckFailure, CompletedAttempt, FailedAttempt } from '../outcome.ts';
import type { RetryVerdict } from '../policy.ts';
import { restoreSnapshot } from '../snapshot/restore.ts';

/** What a claimant reports at the end of its work. */
export type ClaimResult = Pick<AttemptResult, 'exitCode' | 'output' | 'usage'>;

/** The wait for reserved files: none. A claimant is told immediately, and decides whether to wait. */
const RESERVED_TIMEOUT_MS: Millis = 0;

async function enter(attempt: ActiveAttempt, entry: AttemptEntry): ReturnType<typeof advance> {
  const facts = { ...(await readFacts(attempt, entry)), passObstacle: CLAIMANT_OBSTACLE };
  return advance(new WorktreeSteps(attempt, RESERVED_TIMEOUT_MS), resume(facts));
}

/**
 * Prepares the worktree of a claimed task. The returned `message` gives the claimant the comments of users, what must
 * be repaired, and what became of earlier work.
 */
export async function startClaim(
  opened: ActiveAttempt,
): Promise<(FailedAttempt & CheckFailure) | { readonly kind: 'ready'; readonly message?: string }> {
  const { attempt, message } = await restoreSnapshot(opened);
  const { state, step } = await enter(await recoverPass(attempt, CLAIMANT_OBSTACLE), { kind: 'open-claim' });
  if (step.kind === 'end') {
    invariant(step.outcome.kind === 'failed', 'a claim is not completed by opening it');
    return step.outcome;
  }
  await save(attempt, state);
  return { kind: 'ready', ...present({ message: await firstFollowUp(attempt, joinedMessage(message, step.message)) }) };
}

async function firstFollowUp(
  { task, worktree }: ActiveAttempt,
  feedback: string | undefined,
): Promise<string | undefined> {
  const tip = await commitOf(worktree.place, `refs/heads/${worktree.branch}`);
  const isApproved = tip !== undefined && tip === task.approvedCommit && !(await isUnfinished(worktree));
  const isMissing = task.approvedCommit !== undefined && !(await commitOf(worktree.place, task.approvedCommit));
  return joinedMessage(
    followUpOf(task).followUp,
    feedback && withMarkers(feedback),
    isMissing ? CLAIM_TEXTS.approvedElsewhere : undefined,
    tip !== undefined && tip === task.pendingReview?.commit ? CLAIM_TEXTS.inReview : undefined,
    isApproved ? CLAIM_TEXTS.approved : undefined,
  );
}

/** Delivers the work in the worktree. Returns the outcome of the attempt, or what the claimant must do first. */
export async function submitClaim(
  attempt: ActiveAttempt,
  report: ClaimResult,
): Promise<CompletedAttempt | (FailedAttempt & CheckFailure) | Pick<RetryVerdict, 'code' | 'kind' | 'message'>> {
  const { state, step } = await enter(attempt, { kind: 'complete-claim', report });
  if (step.kind === 'end') {
    if (step.outcome.kind === 'failed') await endSetupDaemons(attempt);
    return step.outcome;
  }
  // The commit has ended the daemons of `setup`, and the claimant may need them again.
  const { needsDaemons, prepared } = (await readRecord(attempt.worktree.record)) ?? {};
  if (needsDaemons && prepared !== undefined) await setUpWorktree(attempt, 'used');
  await save(attempt, state);
  if (step.cause?.kind === 'retry') await step.cause.onTold?.();
  return { kind: 'retry', ...requestOf(step) };
}

function requestOf({ cause, message = '' }: AgentStep): Pick<RetryVerdict, 'code' | 'message'> {
  invariant(cause !== undefined, 'a claimant revises its work only after a verdict');
  if (cause.kind === 'retry') return { code: cause.code, message: withMarkers(message) };
  if (cause.kind === 'failed') {
    return { code: cause.code, message: CLAIM_TEXTS.delayed(cause.reason) };
  }
  return { code: 'NEW_COMMENTS', message: CLAIM_TEXTS.commented(message) };
}

/** Stores what later processes of this claim need. */
async function save({ lease, worktree }: ActiveAttempt, { missingProgram }: AttemptState): Promise<void> {
  const claim = { fence: lease.claim.fence, commentsUpTo: lease.commentsUpTo, missingProgram };
  await changeRecord(worktree.record, { claim });
  await watchClaim(worktree);
}

/** The log index up to which earlier processes of this claim have received comments. */
export async function savedCommentsUpTo({ lease, worktree }: ActiveAttempt): Promise<number> {
  const { fence } = lease.claim;
  const saved = (await readRecord(worktree.record))?.claim;
  return saved?.fence === fence ? saved.commentsUpTo : fence;
}
