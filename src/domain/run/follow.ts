/** What the log keeps about the pull request that a run follows. */

/**
 * - `following`: a process watches it.
 * - `stopped`: the user has stopped that process, or it has died.
 * - `needs-review`: following has stopped at a limit or an error.
 */
type FollowState = (typeof FOLLOW_STATES)[number];
export const FOLLOW_STATES = ['following', 'stopped', 'needs-review', 'merged', 'closed'] as const;

/** Most urgent first. `failed` waits for a repair, and `needs-decision` is left to the user. */
export type CheckState = (typeof CHECK_STATES)[number];
export const CHECK_STATES = [
  'needs-decision',
  'needs-approval',
  'fails-on-base',
  'cancelled',
  'failed',
  'repairing',
  'rerunning',
  'pending',
  'passed',
] as const;

/** Most urgent first. `addressed` and `answered` have a reply, and so has `needs-decision` unless a bot is at its limit. */
export type CommentState = (typeof COMMENT_STATES)[number];
export const COMMENT_STATES = [
  'needs-decision',
  'untrusted',
  'waiting',
  'repairing',
  'answered',
  'addressed',
  'resolved',
] as const;

/** `blocked`: by a review or another rule. `dequeued`: the forge's merge queue has removed it. */
export type Mergeability = (typeof MERGEABILITIES)[number];
export const MERGEABILITIES = [
  'mergeable',
  'conflicting',
  'behind',
  'blocked',
  'draft',
  'queued',
  'dequeued',
  'unknown',
] as const;

export interface FollowItem<State> {
  /** The name of a check, or the author and place of a comment. */
  readonly name: string;
  readonly state: State;
  /** Empty if there is none. */
  readonly url: string;
}

export interface FollowItems<State extends string> {
  /** Only the states that occur. */
  readonly counts: { readonly [Key in State]?: number };
  /** The most urgent ones, at most 50. */
  readonly items: readonly FollowItem<State>[];
}

/** The latest observation of a pull request. */
export interface FollowStatus {
  readonly state: FollowState;
  /** Why following waits or has ended, or why the pull request has left the merge queue; may be empty. */
  readonly reason: string;
  readonly url: string;
  /** The git remote that has `branch`. */
  readonly remote: string;
  readonly branch: string;
  /** The branch that it is to be merged into. */
  readonly base: string;
  /** The commit that `checks` and `mergeability` belong to. */
  readonly head: string;
  readonly mergeability: Mergeability;
  readonly checks: FollowItems<CheckState>;
  readonly comments: FollowItems<CommentState>;
  /** The ids of the runs that were started to repair it, oldest first. */
  readonly repairRuns: readonly string[];
}

export interface FollowRecord {
  /** Counts the writes. A follower that was replaced has an older one, and can record nothing. */
  readonly version: number;
  readonly status: FollowStatus;
  /** What the follower has done and is about to do, as JSON. */
  readonly journal: string;
}

/** The `source` of a task that answers comments. Like an imported task, such a task cannot close an issue. */
export const FEEDBACK_SOURCE = 'raft-manager:feedback';

/** The `source` of a task that repairs failed CI checks. The commands of CI count as that task's checks too. */
export const CI_SOURCE = 'raft-manager:ci';

/** Whether the pull request was open at the latest observation. */
export function isPullRequestOpen({ state }: FollowStatus): boolean {
  return state !== 'merged' && state !== 'closed';
}
