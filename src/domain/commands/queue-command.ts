/** The commands of the merge queue, and the machine's responses. All belong to log level 6. */
import type { FullId, TaskId } from '#base/values/ids.ts';
import type { FoldedWork, ItemDivision, MergedPart } from '../item/division.ts';
import type { TestCounts } from '../task/evidence.ts';

/** Identifies the holder of a queue. The fence is the log index of its `take-queue`. */
export interface QueueFence {
  /** The name of the queue: `WorktreeSpec.run` of its tasks. */
  readonly queue: string;
  readonly fence: number;
}

/** Identifies one request of a task to be merged. `index` is the log index of its `enqueue`. */
export interface RequestId<Id extends TaskId = TaskId> {
  readonly taskId: Id;
  readonly index: number;
}

/** The commits that a task asks to merge. */
export interface RequestedWork {
  /** The tip of its branch. */
  readonly commit: string;
  /** Its own change is the difference between this commit and `commit`. A task without changes names one twice. */
  readonly start: string;
  /** A commit of the user that the result lacks and `commit` contains. The result moves onto it. */
  readonly onto?: string;
  /**
   * Required for a task with a reviewer, unless a user has approved `commit` itself: the `diff` of the approving review, or
   * the approved commit from which automatic merges have made `commit`.
   */
  readonly reviewed?: string;
  /** The change is exactly git's revert of `WorktreeSpec.reverts`, which needs no review; from level 9. */
  readonly isPlainRevert?: true;
  /**
   * - `may-rename`: it changes lines of tests, which is judged separately, so names may change if no fewer
   *   tests pass.
   * - `may-lose`: its changes to tests are accepted, so fewer may pass.
   */
  readonly tests?: 'may-rename' | 'may-lose';
  /** How many fewer tests may pass under `may-rename`, because their removal or the failure of their earlier versions was accepted. */
  readonly obsoleteTests?: number;
  /** The first `MAX_REQUEST_FILES` paths that it changes; from level 7. Without them it takes no part in repair turns. */
  readonly files?: readonly string[];
  /** The first `MAX_EVIDENCE_ITEMS` test files that it edits, if the queue must run their earlier versions; from level 7. */
  readonly addedTests?: readonly string[];
  /** How to divide the change into commits; from level 12. It has no effect on the files of the result. */
  readonly division?: ItemDivision;
}

/** What stacking has made of a task's work. */
export interface StackedWork {
  /** The task's last commit. */
  readonly commit: string;
  /** All its commits, if its `division` was applied. */
  readonly parts?: readonly MergedPart[];
  /** Why its `division` was not applied. */
  readonly whyUndivided?: string;
}

export const REJECTION_CODES = [
  'VERIFY_FAILED',
  'SETUP_FAILED',
  'BASE_FAILING',
  'MERGE_CONFLICT',
  'MERGE_FAILED',
  'NEW_COMMENTS',
  'TESTS_LOST',
] as const;

/** Why the queue returned work to its task. */
export interface Rejection {
  readonly code: (typeof REJECTION_CODES)[number];
  /** Why the work was rejected, in one line. */
  readonly reason: string;
  /** The output of the command that failed. A long one is cut, and ends with its failures. */
  readonly output: string;
  /** The head on which the work was tried. */
  readonly head: string;
  /** Paths that git ignores in the task's worktree, and that the clean checkout lacked. */
  readonly ignored?: readonly string[];
  /** The head fails without this work too. If the task parks, its work is tried together with later work. */
  readonly isBaseRed?: true;
  /** The number of failure lines of the base that the work has removed. Only with `BASE_FAILING`, from log level 15. */
  readonly fixedOfBase?: number;
  /**
   * Set if the earlier tests of the batch have not clearly passed, which may be the fault of any of its tasks. The attempt
   * must run its earlier tests alone, and submit its work again without `addedTests`. From level 7.
   */
  readonly isUnchecked?: true;
}

/**
 * What an attempt needs an agent for.
 *
 * - `checks`: its agent has finished, but a review or quick feedback may follow.
 * - `none`: it is in checks that call no model.
 * - `round`: its agent works again.
 */
export type CapacityUse = 'checks' | 'none' | 'round';

/** How long the latest passing run of `verify` in a queue took, and whose command it was. From level 7. */
export interface VerifyTime {
  readonly taskId: FullId;
  readonly durationMs: number;
}

/** The outcome of verifying the head alone. */
export interface BaseOutcome {
  readonly commit: string;
  readonly failure?: string;
  /** The task whose commands have run. From level 8. */
  readonly taskId?: string;
}

/** A commit and the commit that replaces it. */
export interface Rewrite {
  readonly from: string;
  readonly to: string;
}

/** The commands of a queue's holder, and those that choose one. */
export interface QueueCommandFields<Id extends TaskId = TaskId> {
  /** Creates a queue at `head`, unless it exists. `task` is required for a queue that belongs to no run. */
  readonly 'start-queue': {
    readonly queue: string;
    readonly head: string;
    readonly task?: { readonly taskId: Id; readonly fence: number };
  };
  /** Rejected with RESERVED while the queue has another holder, or is left to other machines. */
  readonly 'take-queue': HostFence & {
    readonly queue: string;
    readonly holder: string;
    /** The machines to which the queue is left have not made progress with it. From level 8. */
    readonly isLastResort?: true;
  };
  /** Renews the holder's lease. Absent fields do not change. */
  readonly 'report-queue': QueueFence & {
    /** The tasks whose work is being verified. */
    readonly verifying?: readonly FullId[];
    /** Why the queue cannot progress; empty if it can. */
    readonly waitsFor?: string;
    readonly base?: BaseOutcome;
    readonly verifyTime?: VerifyTime;
    /** Why a batch needs further runs of `verify`. Watchers get it as a notice, which is not stored. From level 9. */
    readonly splitReason?: string;
    /** What the user should change, for example to avoid such runs. It becomes a notice of the queue, unless it is one already. From level 9. */
    readonly advice?: string;
    /** Output of `setup` and `verify`, for watchers; not stored. */
    readonly output?: string;
  };
  readonly 'release-queue': QueueFence;
  /** Proposed by the coordinator, like `expire`. */
  readonly 'expire-queue': QueueFence & { readonly renewedAt: number };
  /** The commit point of a merge: moves the head. Rejected unless all these requests still wait. */
  readonly 'decide-merge': QueueFence &
    HostFence &
    Rewrite & {
      readonly tasks: readonly (RequestId<FullId> & StackedWork)[];
      /** Commits of `from` that `to` replaces, because the result was restacked. */
      readonly rewritten: readonly Rewrite[];
      /** Present if `to` has the files of `from` in a folded history: the tasks whose commits have changed. From level 14. */
      readonly folded?: readonly FoldedWork[];
      /** `to` has passed `verify` in a clean checkout. */
      readonly verified: boolean;
      /** The end of the output of `verify`. */
      readonly output?: string;
      /** How the same files failed before they passed. */
      readonly flaky?: string;
      /** `verify` ran with the output of an earlier `setup` that had the same inputs. */
      readonly setupReused?: boolean;
      /** The tree of `to`, if it is verified. */
      readonly tree?: string;
      /** The tests of `to` and of `from`, if `verify` is a recognized test runner. */
      readonly tests?: TestCounts;
      readonly parentTests?: TestCounts;
      /** The source of `to` passes the earlier tests. Required for work with `addedTests`; from level 7. */
      readonly passesEarlierTests?: true;
    };
  /** The branches have followed the decision for `head`. `notice`: why the result branch could not simply follow. */
  readonly 'record-merge': QueueFence & { readonly head: string; readonly notice?: string };
  /**
   * Rejects a merge request. From level 8, the work may instead stay in the queue for another machine, which ends the
   * lease of the holder.
   */
  readonly 'reject-merge': QueueFence & RequestId<Id> & { readonly rejection: Rejection };
  /** The commit point of a landing: `into` may move to `to`, which must be the head. */
  readonly 'decide-landing': QueueFence & HostFence & { readonly into: string; readonly to: string };
}

export interface QueueResultValues {
  readonly 'start-queue': { readonly head: string };
  readonly 'take-queue': QueueFence & { readonly leaseMs: number };
  readonly 'report-queue': QueueFence;
  readonly 'release-queue': QueueFence;
  readonly 'expire-queue': QueueFence;
  readonly 'decide-merge': QueueFence;
  readonly 'record-merge': QueueFence;
  readonly 'reject-merge': QueueFence;
  readonly 'decide-landing': QueueFence;
}

/** The field of a command that names the host which sends it. */
export interface HostFence {
  /** The command is rejected unless the run still has this fence; see `whyFenced`. Since level 10. */
  readonly hostFence?: { readonly runId: string; readonly fence: number };
}
