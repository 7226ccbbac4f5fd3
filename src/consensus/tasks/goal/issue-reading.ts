/** What the host of a run has found when it read the issues of the goal again. It belongs to log level 13. */

/** How the issue of an item has changed since it was planned. */
export interface IssueChange {
  /** The id of the item. */
  readonly item: string;
  /** One line that names the issue. */
  readonly text: string;
  /** Present if it was closed as not planned, or as a duplicate whose work no other item needs. */
  readonly isNotPlanned?: true;
}

/** The latest reading of the issues before a landing. */
export interface IssueReading {
  readonly changes: readonly IssueChange[];
  /** The default branch of their repository. GitHub closes issues only for a pull request into it. */
  readonly defaultBranch?: string;
  /** Why the issues could not be read. The other fields are then those of an earlier reading, if there was one. */
  readonly error?: string;
}

/** The `source` of a task that takes out the items whose issues have `isNotPlanned`. */
export const NOT_PLANNED_SOURCE = 'raft-manager:not-planned';

/** The `reason` of such an item. */
export const NOT_PLANNED_REASON =
  'Its issue was closed as not planned or as a duplicate. Reopen it before another try.';
