/** The commands of a review, and what a task keeps about one that has no verdict yet. All belong to log level 6. */
import type { TaskId } from '#base/values/ids.ts';
import type { AgentResult, Review } from './evidence.ts';
import type { Usage } from './usage.ts';

/** Finished work that has not reached the merge queue yet. The next attempt delivers it without calling its agent. */
export interface PendingReview {
  /** The log index of its `start-review`. */
  readonly index: number;
  readonly commit: string;
  /** The final message of its agent. */
  readonly output: string;
  readonly result?: AgentResult;
  /** The log index of the last comment that its agent has received. */
  readonly commentsUpTo: number;
}

/** What the reviewers of a task have used. It is part of `TaskRecord.usage`, but not of an attempt's `progress`. */
export interface ReviewSpending {
  readonly total: Usage;
  /** `total` at the last `retry`. */
  readonly before?: Usage;
  /** The latest call of a reviewer, and its share of `total`. */
  readonly call: string;
  readonly ofCall: Usage;
}

interface Fenced<Id extends TaskId> {
  readonly taskId: Id;
  readonly fence: number;
}

export interface ReviewCommandFields<Id extends TaskId> {
  /** Starts the phase `review`. `usage`: the total of the attempt's own agent. */
  readonly 'start-review': Fenced<Id> & Omit<PendingReview, 'index'> & { readonly usage?: Usage };
  /** Reports the total `usage` of one call of the reviewer so far, and at its end the verdict. Repeatable. */
  readonly 'record-review': Fenced<Id> & {
    readonly call: string;
    readonly usage?: Usage;
    readonly review?: Omit<Review, 'index'>;
  };
}

export interface ReviewResultValues {
  /** `spent`: what counts against the task's budget. */
  readonly 'start-review': { readonly spent: Usage };
  readonly 'record-review': { readonly spent: Usage };
}
