/** Works out what the recorded approvals and reviews of a task mean for its latest work. */
import type { Approval, ApprovedWork, Hold, Review } from '#domain/task/evidence.ts';
import type { TaskJson } from '#domain/task/task.ts';

export type DecidedTask = Pick<TaskJson, 'code' | 'commit' | 'evidence' | 'history' | 'merged' | 'state'>;

export interface JudgedApproval extends Approval {
  /**
   * - `current`: the latest work relies on it.
   * - `unconfirmed`: the log does not show whether the latest work still has its holds.
   * - `outdated`: the work was revised, and no longer has these holds or needs a new decision on them.
   * - `withdrawn`: the agent got a message or other work afterwards.
   */
  readonly standing: 'current' | 'unconfirmed' | 'outdated' | 'withdrawn';
}

/** An approval, and those that followed it. */
interface Decision {
  readonly approval: Approval;
  readonly later: readonly Approval[];
}

/**
 * The approvals of a task, oldest first. What the gate has recorded about the latest commit decides. A current or
 * unconfirmed approval has only the holds that may remain, and any other has those that its user was shown.
 */
export function judgeApprovals(task: DecidedTask): readonly JudgedApproval[] {
  const { approvals = [], approvalWithdrawn } = task.evidence ?? {};
  const isEmpty = task.state === 'completed' && !task.merged && task.commit === null;
  const approved = isEmpty ? { holds: [] } : task.evidence?.approved;
  return approvals.map((approval, at): JudgedApproval => {
    const decision = { approval, later: approvals.slice(at + 1) };
    // The record may be older than an approval of the same commit.
    const isRecorded = approved !== undefined && (task.merged || approval.commit !== task.commit);
    const remaining = isRecorded ? recordedPart(approved, decision) : inferredPart(task, decision);
    return remaining ?? { ...approval, standing: approvalWithdrawn ? 'withdrawn' : 'outdated' };
  });
}

/** The part of an approval that the gate has relied on, if any. A hold belongs to the last approval of its kind. */
function recordedPart(approved: ApprovedWork, { approval, later }: Decision): JudgedApproval | undefined {
  const holds = approved.holds.filter(
    ({ kind }) => hasKind(approval, kind) && !later.some((one) => hasKind(one, kind)),
  );
  const isCurrent = approval.holds.length === 0 ? approved.commit === approval.commit : holds.length > 0;
  return isCurrent ? { ...approval, holds, standing: 'current' } : undefined;
}

/** The part of an approval that may still apply, if any, for work in progress and for logs without the gate's record. */
function inferredPart(task: DecidedTask, { approval, later }: Decision): JudgedApproval | undefined {
  const { approvalWithdrawn, holds: found = [], reviews = [] } = task.evidence ?? {};
  const isHeld = task.state === 'parked' && task.code === 'NEEDS_APPROVAL';
  const isLatest = task.commit === approval.commit;
  const isReplaced = later.some(({ commit }) => commit !== approval.commit) || (isHeld && !isLatest);
  const holds = approval.holds.filter(({ kind, text }) => {
    // Approved content stays approved in a revision. The attempt that receives a message keeps its approval.
    if (kind === 'content') return true;
    if (kind === 'test-loss') return !isReplaced;
    if (isReplaced || approvalWithdrawn) return false;
    if (kind === 'review') return !reviews.some((review) => hasFollowed(task, review, approval));
    return !(isHeld || task.state === 'completed') || found.some((hold) => hold.text === text);
  });
  const remaining = { ...approval, holds };
  const isUnseen = hasKind(remaining, 'content') || hasKind(remaining, 'test-loss');
  if (isUnseen && !isLatest) return { ...remaining, standing: 'unconfirmed' };
  const isCurrent = !approvalWithdrawn && (approval.holds.length === 0 ? !isReplaced : holds.length > 0);
  return isCurrent || (isUnseen && task.merged) ? { ...remaining, standing: 'current' } : undefined;
}

function hasKind({ holds }: Approval, kind: Hold['kind']): boolean {
  return holds.some((hold) => hold.kind === kind);
}

/** Whether the latest work relies on an approval, or may do so. */
export function mayApply({ standing }: JudgedApproval): boolean {
  return standing === 'current' || standing === 'unconfirmed';
}

/** Whether a review started after an approval. Attempts relate the log index of the one to the time of the other. */
function hasFollowed({ history = [] }: DecidedTask, { index }: Review, { at }: Approval): boolean {
  return history.some(({ fence, startedAt }) => startedAt !== null && startedAt >= at && fence <= index);
}

/** The approval with which a user has decided in place of the reviewer, if the latest work relies on one. */
export function overrulingApproval(task: DecidedTask): Approval | undefined {
  return judgeApprovals(task).findLast((approval) => mayApply(approval) && hasKind(approval, 'review'));
}

/**
 * The review of the latest work. Undefined if there is none, if a user has approved work that the reviewer has not seen, or if
 * the reviewer was removed and the task has another commit since.
 */
export function currentReview(task: DecidedTask): Review | undefined {
  const latest = task.evidence?.reviews.at(-1);
  if (task.evidence?.reviewDropped && task.commit !== latest?.commit) return undefined;
  const overruling = overrulingApproval(task);
  return overruling === undefined || overruling.commit === latest?.commit ? latest : undefined;
}
