/** What the log keeps about a second pass, in which a new conversation of a task's coder runs and repairs its work. */
import type { TaskId } from '#base/values/ids.ts';
import type { FindingReport } from '../findings/finding.ts';
import type { AgentResult } from './evidence.ts';
import type { PendingReview } from './review-record.ts';
import type { Usage } from './usage.ts';

/** The state of a task's second pass. A task has none until its author has committed a change. */
export type SecondPass =
  /** The pass is running, or the next attempt continues it. */
  | { readonly state: 'due'; readonly authorCommit: string; readonly hasRunCommand?: true }
  | {
      readonly state: 'done';
      readonly authorCommit: string;
      /** The commit with the repairs. It equals `authorCommit` if there are none. */
      readonly commit: string;
      /** What the pass says it has not searched. Absent if it has named nothing. */
      readonly notSearched?: string;
    }
  /** The pass has failed or was impossible. `reason` is a clause, such as "the coder has no shell". */
  | { readonly state: 'not-done'; readonly reason: string };

/** What the author has handed to the second pass besides its commit. */
export interface AuthorWork {
  /** The commit at which its change starts. */
  readonly start: string;
  readonly result: AgentResult;
  /** The log index of the last comment that it has received. */
  readonly commentsUpTo: number;
}

/** The fields of the command `record-pass`. */
export interface PassUpdate<Id extends TaskId = TaskId> {
  readonly taskId: Id;
  readonly fence: number;
  readonly pass: SecondPass;
  /** Required to begin a pass. */
  readonly author?: AuthorWork;
  /** What the pass says about findings. */
  readonly findings?: readonly FindingReport[];
  /** The work that goes to the gate after the pass, and that the next attempt delivers without an agent. */
  readonly finished?: Omit<PendingReview, 'index'>;
  /** The total of the attempt. */
  readonly usage?: Usage;
}
