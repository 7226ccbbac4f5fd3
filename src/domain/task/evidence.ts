/** What the log records about how the work of a task was checked. It belongs to log level 6, unless noted. */
import type { FindingReport } from '../findings/finding.ts';
import type { AgentChoice, GoalCheck, ProposedTask } from '../goal/goal.ts';
import type { ItemClaim } from '../item/item.ts';

export const REVIEW_CONDITIONS = ['always', 'findings'] as const;

/** Chooses the agent that reviews a task before it is merged. An empty object selects the defaults. */
export interface ReviewSpec extends AgentChoice {
  /** `findings`: only if a check would hold the work. Default: `always`. Requires log level 7. */
  readonly when?: (typeof REVIEW_CONDITIONS)[number];
}

export const RESULT_STATUSES = ['done', 'no-change', 'blocked', 'question'] as const;

/** The result that an agent reports with its final message. */
export interface AgentResult {
  readonly status: (typeof RESULT_STATUSES)[number];
  /** The agent's own account of what it did, why nothing had to change, what blocks it, or what it asks. */
  readonly summary: string;
  /** The summary of the last round alone, if `summary` covers earlier rounds too. From log level 10. */
  readonly answer?: string;
  /** Why the agent changed or removed existing tests. */
  readonly testChanges?: string;
  /** Problems that the agent has noticed, and that do not block its task. From level 7, like `check` and `proposed`. */
  readonly concerns?: readonly string[];
  /** What a tester or a second pass says about new and known findings. From level 11. */
  readonly findings?: readonly FindingReport[];
  /** What a coder or a second pass says about items. From level 12. */
  readonly items?: readonly ItemClaim[];
  /** The report of a tester. */
  readonly check?: GoalCheck;
  /** The answer of a planner. */
  readonly proposed?: readonly ProposedTask[];
}

export interface TestCounts {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
  /** How many of `passed` are whole packages, as `go test` reports them without `-v`. Absent if none is. */
  readonly packages?: number;
}

/** The run of `verify` that allowed a task to be merged. */
export interface Verification {
  readonly command: string;
  /** The id of the git tree that passed. It contains the work of the whole batch. */
  readonly tree: string;
  /** How many tasks were verified together, including this one. */
  readonly batchSize: number;
  /** Absent if the command is not a recognized test runner or hides output, so that only its exit code counted. */
  readonly tests?: TestCounts;
  /** The counts of the commit on which the batch was stacked. */
  readonly parentTests?: TestCounts;
  /** How the same tree failed before it passed. */
  readonly flaky?: string;
  /** `verify` ran with the output of an earlier `setup` that had the same inputs. */
  readonly setupReused?: boolean;
}

export const EARLIER_OUTCOMES = ['passed', 'failed', 'waived', 'reviewed', 'deferred'] as const;

/** The run of the earlier versions of the tests that a task has changed or removed, against its source. */
export interface EarlierTests {
  /**
   * - `waived`: they did not run, because of `testChanges: allow`.
   * - `reviewed`: they did not run, because the reviewer gets the edits as a hold. From log level 15, like the next.
   * - `deferred`: the goal check or the merge queue has yet to run them.
   */
  readonly outcome: (typeof EARLIER_OUTCOMES)[number];
  /** The test files that the task has changed or removed; at most `MAX_EVIDENCE_ITEMS`, as is `failing`. */
  readonly files: readonly string[];
  /** Names of tests, as far as the runner reports them. */
  readonly failing: readonly string[];
  /** Whether the task has only added lines to their files. Absent if they have failed at its gate. From log level 7. */
  readonly onlyAdded?: boolean;
  /** Present if they have failed in a goal check, and no user has accepted that. The next check runs them again. From log level 15. */
  readonly isUnaccepted?: true;
}

export const HOLD_KINDS = ['content', 'weakened', 'earlier-tests', 'test-loss', 'review', 'damage'] as const;

/** A finding that keeps a commit from being merged until a user or the reviewer accepts it. */
export interface Hold {
  /**
   * - `content`: a secret or other content that must not land. Only a user can accept it.
   * - `weakened`: a check was loosened, or a client's guards were changed. Only a user can accept the latter.
   * - `earlier-tests`: the earlier versions of changed tests fail, or a reviewer must read the changes.
   * - `test-loss`: no test passes, or tests that passed before no longer do.
   * - `review`: the reviewer has not approved.
   * - `damage`: the second pass has left known damage, and no tester follows. Only a user can accept it. From log level 15.
   */
  readonly kind: (typeof HOLD_KINDS)[number];
  /** A description of the finding, in one line. */
  readonly text: string;
}

/** What the approvals of users cover in one commit. */
export interface ApprovedWork {
  /** The approved findings that the commit still has. */
  readonly holds: readonly Hold[];
  /** The commit that a user has approved. Absent if the work was revised since. */
  readonly commit?: string;
}

/** The checks of one commit. */
export interface Checks {
  /** The findings on the commit, including accepted ones, except approved content and an approved loss of tests. */
  readonly holds?: readonly Hold[];
  /** Absent if the task has no approval, and below log level 9. */
  readonly approved?: ApprovedWork;
  /** Absent if no existing test was changed. */
  readonly earlierTests?: EarlierTests;
  /** Present once the commit has passed `verify` in the merge queue. */
  readonly verification?: Verification;
}

/** A user's approval of a commit. */
export interface Approval {
  readonly by: string;
  /** Wall clock in ms. */
  readonly at: number;
  readonly commit: string;
  /** What was known about the commit. The approval waives only holds of these kinds. */
  readonly holds: readonly Hold[];
}

export const REVIEW_VERDICTS = ['approve', 'request-changes', 'escalate'] as const;

export interface ReviewComment {
  /** Relative to the top of the repository. */
  readonly file: string;
  /** Counted from 1, in the task's version of the file. */
  readonly line?: number;
  readonly text: string;
  /** The id of the known finding whose repair it requires. Absent if it raises a new one. From log level 11. */
  readonly finding?: string;
}

export const REVIEW_COVERAGES = ['partial', 'unknown'] as const;

/** The verdict of a reviewer agent. */
export interface Review {
  /** Identifies the change that was reviewed, independently of the commit on which it is stacked. */
  readonly diff: string;
  /** The change is the difference between `start` and `commit`. */
  readonly start: string;
  readonly commit: string;
  /** The log index at which the review started. Its reviewer was given the comments before it. */
  readonly index: number;
  readonly verdict: (typeof REVIEW_VERDICTS)[number];
  readonly summary: string;
  readonly comments: readonly ReviewComment[];
  /** Problems that the reviewer has noticed, and that do not block the task. From log level 7. */
  readonly concerns?: readonly string[];
  /** The reviewer was given the previous review's concerns, and has repeated those that still apply instead of answering by id. */
  readonly restatesConcerns?: true;
  /** Its answers about earlier findings. From log level 11. */
  readonly findings?: readonly FindingReport[];
  /** `holds`: the reviewer has judged only the holds and earlier requests for changes. Absent for a full review. From log level 11. */
  readonly scope?: 'holds';
  /**
   * How much the reviewer has read of a diff that was too long for its message. `partial`: it has left some unread.
   * `unknown`: its client does not show that. Absent if it has seen the whole diff. From log level 11.
   */
  readonly coverage?: (typeof REVIEW_COVERAGES)[number];
  readonly agent: string;
  readonly executor: string;
  readonly model?: string;
  /** The holds that the reviewer was given. */
  readonly holds: readonly Hold[];
}

/** A reviewer's last request for changes, which has stopped a task and gone to the planner. From log level 10. */
export interface UnresolvedReview {
  /** The task's prompt before the planner could rewrite it. */
  readonly prompt: string;
  readonly comments: readonly ReviewComment[];
}

/** The checks of a task's latest commit, and the decisions on all of its commits, oldest first. */
export interface Evidence extends Checks {
  readonly reviews: readonly Review[];
  readonly approvals: readonly Approval[];
  /** A message or other work for its agent has withdrawn the approvals. */
  readonly approvalWithdrawn?: true;
  /** The task required a review until `revise` removed its reviewer. */
  readonly reviewDropped?: true;
}
