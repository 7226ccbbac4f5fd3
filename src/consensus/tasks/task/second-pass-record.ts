/** What the log keeps about a second pass, in which a new conversation of a task's coder runs and repairs its work. */

/** First level with the key `secondPass`, and with the `scope` of a review. */
export const SECOND_PASS_LEVEL = 11;

/** The state of a task's second pass. A task has none until its author has committed a change. */
export type SecondPass =
  /** The pass is running, or the next attempt continues it. */
  | { readonly state: 'due'; readonly authorCommit: string }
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
