/** What the delivery of a task needs from its reviewer agent. */

import type { FailureCause } from '#domain/task/cause.ts';
import type { Review } from '#domain/task/evidence.ts';
import type { Usage } from '#domain/task/usage.ts';
import type { ReviewedWork } from '#prompts/reviewer.ts';

/** One change to review: the difference between `start` and `commit`. */
export interface ReviewOrder extends ReviewedWork {
  readonly commit: string;
  /** The review that has accepted holds, if the work has changed since only by a resolution in documentation. */
  readonly acceptance?: Review | undefined;
  /** The total usage of the task's agent in this attempt. */
  readonly usage?: Usage | undefined;
}

export type ReviewOutcome =
  /** The reviewer approves. `review.diff` must be passed to the merge queue as `RequestedWork.reviewed`. */
  | { readonly kind: 'approved'; readonly review: Review }
  /**
   * The reviewer requests changes, and limits the number of such rounds. `reason` is one line for the user, and
   * `message` is for the task's agent.
   */
  | { readonly kind: 'changes'; readonly reason: string; readonly message: string }
  /**
   * A user must decide: the reviewer has escalated, given no valid verdict, or requested changes that cannot be passed
   * on, as for a command task.
   */
  | { readonly kind: 'escalated'; readonly reason: string; readonly cause?: FailureCause };

export interface Reviewer {
  /**
   * Reuses the logged verdict on the same change and holds; otherwise calls the reviewer agent and logs its verdict.
   *
   * @throws SwarmError STALE_FENCE; the reason of the attempt's signal; `ReviewerUnavailable` on an instance. Callers let
   *   these pass.
   */
  review(order: ReviewOrder): Promise<ReviewOutcome>;
}
