/** What the delivery of a task needs from its reviewer agent. */
import type { AgentResult, EarlierTests, Hold, Review } from '#consensus/tasks/task/evidence.ts';
import type { Usage } from '#consensus/tasks/task/usage.ts';

/** One change to review: the difference between `start` and `commit`. */
export interface ReviewOrder {
  readonly start: string;
  readonly commit: string;
  /** The findings of the checks, which an approval accepts. */
  readonly holds: readonly Hold[];
  /**
   * What the automatic checks have covered; absent if they were skipped. `deferred`: the earlier tests are left to the
   * merge queue. `unconfirmed`: they have failed in their only run.
   */
  readonly checked?:
    | { readonly earlierTests: EarlierTests['outcome'] | 'deferred' | 'unconfirmed' | undefined }
    | undefined;
  /** Output that explains the holds, such as that of failing earlier tests. */
  readonly details?: string | undefined;
  /** The final message of the task's agent, or the output of its command. */
  readonly output: string;
  readonly result?: AgentResult | undefined;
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
  | { readonly kind: 'escalated'; readonly reason: string };

export interface Reviewer {
  /**
   * Reuses the logged verdict on the same change and holds; otherwise calls the reviewer agent and logs its verdict.
   *
   * @throws SwarmError STALE_FENCE; the reason of the attempt's signal; `ReviewerUnavailable` on an instance. Callers let
   *   these pass.
   */
  review(order: ReviewOrder): Promise<ReviewOutcome>;
}
