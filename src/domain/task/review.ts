/** Records reviews, and keeps work that needs one out of the merge queue until it is approved. */

import { MAX_EVIDENCE_ITEMS, MAX_OUTPUT_CHARS } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import { clip } from '#base/values/text.ts';
import type { CommandOf, TaskSpec } from '../commands/command.ts';
import type { RequestedWork } from '../commands/queue-command.ts';
import type { Refusal, TaskResult } from '../commands/result.ts';
import { withResultFindings, withReviewFindings } from '../findings/log.ts';
import { accept, type Change, findHeld, type Held, putTask, refuse } from '../machine/change.ts';
import { countUsage, updateTotals } from '../machine/controls.ts';
import type { MachineState } from '../machine/state.ts';
import { isDecided, isInQueue } from '../queue/queue-record.ts';
import type { Hold, Review } from './evidence.ts';
import { renewed } from './lease.ts';
import { hasMessageAfter } from './note.ts';
import type { SecondPass } from './second-pass-record.ts';
import { type TaskDetail, type TaskRecord, withoutPendingReview, withoutSecondPass } from './task.ts';
import { applyUsageUpdate, NO_USAGE, type Usage, usageSince, usageUpdate } from './usage.ts';
import type { WorktreeSpec } from './worktree.ts';

/** Moves a task to the review stage, stores the work to be reviewed, and renews the lease. */
export function startReview(change: Change, command: CommandOf<'start-review'>): TaskResult<'start-review'> {
  const held = findReviewed(change.state, command);
  if (!held.ok) return held;
  const { commentsUpTo, commit, fence, output, result, usage } = command;
  const counted = usage === undefined ? held.record : countUsage(change, held.record, { fence, usage });
  const { index } = change;
  const pendingReview = { index, commit, output: clip(output, MAX_OUTPUT_CHARS), commentsUpTo, ...present({ result }) };
  const phase = renewed(counted.phase, index);
  putTask(change, {
    ...withResultFindings(change, counted, command),
    pendingReview,
    phase,
    stage: 'review',
    reason: '',
  });
  return accept({ spent: spentBy(counted) });
}

/** Records the verdict of a review, and renews the lease. */
export function recordReview(change: Change, command: CommandOf<'record-review'>): TaskResult<'record-review'> {
  const held = findReviewed(change.state, command);
  if (!held.ok) return held;
  const { call, review, usage } = command;
  const { pendingReview, reviewSpending: spending, reviews = [], stage } = held.record;
  // A verdict ends the phase, so this command is a repeated one, or it has no `start-review`.
  if (stage !== 'review' || pendingReview === undefined) {
    if (spending?.call === call) return accept({ spent: spentBy(held.record) });
    return refuse('WRONG_STATE', `no review of ${command.taskId} has started`);
  }
  const known = spending?.call === call ? spending.ofCall : NO_USAGE;
  const update = usageUpdate(known, usage ?? known);
  const record: TaskRecord = {
    ...(usage === undefined ? held.record : updateTotals(change, held.record, update)),
    reviewSpending: { ...spending, total: applyUsageUpdate(spending?.total, update), call, ofCall: update.after },
    phase: renewed(held.record.phase, change.index),
  };
  if (review === undefined) putTask(change, record);
  else {
    putTask(change, {
      ...withReviewFindings(change, review.verdict === 'approve' ? record : withoutPendingReview(record), review),
      reviews: [...reviews, { ...review, index: pendingReview.index }].slice(-MAX_EVIDENCE_ITEMS),
      stage: 'working',
    });
  }
  return accept({ spent: spentBy(record) });
}

function findReviewed(state: MachineState, command: CommandOf<'record-review' | 'start-review'>): Held | Refusal {
  const held = findHeld(state, command);
  if (!held.ok) return held;
  const { id, merge, spec } = held.record;
  if (spec.worktree?.review === undefined) return refuse('WRONG_STATE', `${id} has no reviewer`);
  return isInQueue(merge) || isDecided(merge) ? refuse('WRONG_STATE', `${id} is already in the merge queue`) : held;
}

/**
 * Whether even work without holds needs a review. Under `when: findings` it does in place of a second pass that is not
 * done. It also does once the task has a verdict, or its agent could pass over requested changes by removing the hold.
 */
export function isReviewRequired(
  spec: WorktreeSpec | undefined,
  pass: SecondPass | undefined,
  reviews: readonly Review[] = [],
): boolean {
  return spec?.review !== undefined && (spec.review.when !== 'findings' || reviews.length > 0 || lacksPass(spec, pass));
}

/** Whether a task asks for a second pass and has no finished one. A review in its place must not be partial. */
export function lacksPass(spec: WorktreeSpec | undefined, pass: SecondPass | undefined): boolean {
  return spec?.secondPass === true && pass?.state !== 'done';
}

/** The narrowest review that may approve a task's work; undefined for a full one. */
export function reviewScopeOf(spec: WorktreeSpec | undefined, pass: SecondPass | undefined): Review['scope'] {
  return spec?.review?.when === 'findings' && pass?.state === 'done' ? 'holds' : undefined;
}

/** Whether a reviewer has missed no later plan, no message of a user and none of the `holds`. */
export function isReviewUpToDate(review: Review, task: TaskDetail, holds: readonly Hold[]): boolean {
  if (review.index <= (task.unresolvedReviewIndex ?? 0) || hasMessageAfter(task.notes, review.index)) return false;
  const isSeen = ({ kind, text }: Hold) => review.holds.some((seen) => seen.kind === kind && seen.text === text);
  return holds.slice(0, MAX_EVIDENCE_ITEMS).every(isSeen);
}

/** Whether git's own revert may merge without a review. After a verdict it may not, or an agent could pass over requested changes. */
export function exemptsPlainRevert(spec: WorktreeSpec | undefined, reviews: readonly Review[] = []): boolean {
  return spec?.reverts !== undefined && reviews.length === 0;
}

/** The rejection of work that needs a review, and that neither the reviewer nor a user has approved. */
export function whyUnreviewed(record: TaskRecord, requested: RequestedWork): Refusal | undefined {
  const { commit, isPlainRevert, reviewed, start } = requested;
  const { approvals = [], id, reviews = [], secondPass, spec } = record;
  if (!isReviewRequired(spec.worktree, secondPass, reviews) || commit === start) return undefined;
  if (isPlainRevert && exemptsPlainRevert(spec.worktree, reviews)) return undefined;
  const { coverage, scope, verdict } = reviews.findLast(({ diff }) => diff === reviewed) ?? {};
  const isWideEnough = scope === undefined || scope === reviewScopeOf(spec.worktree, secondPass);
  const isReadEnough = coverage !== 'partial' || !lacksPass(spec.worktree, secondPass);
  if (verdict === 'approve' && isWideEnough && isReadEnough) return undefined;
  if (approvals.some((approval) => approval.commit === commit || approval.commit === reviewed)) return undefined;
  return refuse('WRONG_STATE', `${id} requires a review, and commit ${commit.slice(0, 12)} was not approved`);
}

/** Keeps finished work and its second pass unless `revised` asks for other work, and verdicts unless it also names another reviewer. */
export function withReviewsFor(revised: TaskSpec, former: TaskRecord): TaskRecord {
  const record = withReviewDropped(revised, revised.worktree?.secondPass ? former : withoutSecondPass(former));
  const { unresolvedReview, reviews: _dropped, ...unreviewed } = record;
  const { prompt, run, worktree } = record.spec;
  // A task file still has the prompt that the planner has replaced.
  const isSamePrompt =
    prompt === revised.prompt || (unresolvedReview !== undefined && unresolvedReview.prompt === revised.prompt);
  if (!isSamePrompt || run !== revised.run) return withoutSecondPass(withoutPendingReview(unreviewed));
  const [before, after] = [worktree?.review, revised.worktree?.review];
  const isSame = (['agent', 'executor', 'model'] as const).every((key) => before?.[key] === after?.[key]);
  return after === undefined || isSame ? record : unreviewed;
}

/** Records that `revised` removes the reviewer, until a later revision adds one. */
function withReviewDropped(revised: TaskSpec, { reviewDropped, ...record }: TaskRecord): TaskRecord {
  const wasRequired = reviewDropped === true || record.spec.worktree?.review !== undefined;
  return wasRequired && revised.worktree?.review === undefined ? { ...record, reviewDropped: true } : record;
}

function spentBy({ usage = NO_USAGE, usageBefore = NO_USAGE }: TaskRecord): Usage {
  return usageSince(usageBefore, usage);
}

/** What the task's own agent had used at the last `retry`, which renewed its budget. */
export function spentBeforeRetry({ reviewSpending, usageBefore = NO_USAGE }: TaskRecord): Usage {
  return usageSince(reviewSpending?.before ?? NO_USAGE, usageBefore);
}

/** What the task's own agent has used since the last `retry`. */
export function spentByAgent(record: TaskRecord): Usage {
  const { before = NO_USAGE, total } = record.reviewSpending ?? {};
  return total === undefined ? spentBy(record) : usageSince(usageSince(before, total), spentBy(record));
}
