/**
 * The effects of an attempt in a worktree. `WorktreeSteps` implements them with git and processes, and the simulator
 * with a model.
 */

import type { Rejection, RequestedWork } from '#domain/commands/queue-command.ts';
import type { Failure } from '#domain/queue/merge-policy.ts';
import type { AgentResult, Checks, Hold, Review } from '#domain/task/evidence.ts';
import type { SecondPass } from '#domain/task/second-pass-record.ts';
import type { WorktreeResult } from '#domain/task/worktree.ts';
import type { Conflict } from '#prompts/feedback.ts';
import type { ExecutionResult, HeldPaths } from '../executors/port.ts';
import type { MergeVerdict } from '../merge-queue/merger.ts';
import type { CommitOutcome } from '../worktree/commit/commit.ts';
import type { LockFailure } from '../worktree/conflicts/lock-files.ts';
import type { FinalVerdict, RetryVerdict, RoundVerdict } from './policy.ts';
import type { ReviewOrder, ReviewOutcome } from './reviewer/port.ts';

/** What an agent or a command has reported at the end of a round of work. */
export interface RoundReport extends Partial<ExecutionResult> {
  readonly output: string;
  /** The summary of this round alone, if that of `result` covers earlier rounds too. */
  readonly ownSummary?: string;
}

/** Marks a step on the author's work that a second pass follows. The attempt then keeps its agent, and asks no user. */
export interface BeforePass {
  readonly isBeforePass?: boolean;
}

/** The change of a task: the difference between `start` and `commit`. */
export interface CommittedChange {
  readonly start: string;
  readonly commit: string;
  /** Why content of the commit is held back. */
  readonly held?: string | undefined;
  /** A summary of the content that would be held back without a user's approval. */
  readonly approvedContent?: string | undefined;
  /** Describes the commit in a verdict. */
  readonly work: WorktreeResult;
}

/** What the checks have found in a change. */
export interface GateFindings
  extends Pick<ReviewOrder, 'acceptance' | 'checked'>,
    Pick<RequestedWork, 'addedTests' | 'obsoleteTests'> {
  readonly holds: readonly Hold[];
  /** Whether some `weakened` holds are about the guards of a client. Only a user can accept those. */
  readonly changesGuards?: boolean;
  /** The output of the checks that produced the findings in `holds`. */
  readonly details: string;
  readonly earlierTests?: NonNullable<Checks['earlierTests']>;
  /** Set if the commit fails `setup` or `verify`, so that its earlier tests cannot judge it. */
  readonly failure?: Failure;
  /** How the base fails on this machine, if another machine is to run the earlier tests. */
  readonly machineFault?: Failure;
  /** The user has asked for exactly this change, so nothing was checked. */
  readonly isRequested?: boolean;
  /** The reviews in the log, including those of this attempt. */
  readonly reviews?: readonly Review[] | undefined;
}

/** All that a failure of `verify` depends on and that can change during an attempt. */
export interface WorkFingerprint {
  /** The git tree at the tip of the task's branch. */
  readonly tree: string;
  readonly head: string;
  /**
   * The log index of the comments received. A comment may report a change outside the repository, such as a database
   * that now runs.
   */
  readonly commentsUpTo: number;
}

/**
 * The steps that the state machine of an attempt can ask for. A step waits out outages by itself. Any other error ends
 * the attempt, and the process may die during any step.
 */
export interface AttemptSteps {
  /** Returns why the commit that a user has approved cannot be delivered from this machine. */
  checkApprovedCommit(): Promise<string | undefined>;
  /** Brings a new or replanned worktree up to date. `missing`: why the task's directory cannot be used. */
  updateWorktree(): Promise<{ readonly conflicts: readonly Conflict[]; readonly missing: string | undefined }>;
  /** Runs `setup` if the worktree needs it. `advice` is `reason` with a remedy for the user. */
  runSetup(order: {
    readonly isFresh?: boolean;
    readonly showsFailure?: boolean;
  }): Promise<(Failure & { readonly advice: string }) | undefined>;

  /** Stores the agent's result before anything is committed. `isDeclared`: it has reported its changes as done. */
  recordRound(order: {
    readonly round: RoundReport;
  }): Promise<{ result: AgentResult | undefined; isDeclared: boolean }>;
  /** Commits the files of the worktree. `lockFailure`: a lock file could not be regenerated first. */
  commit(
    order: BeforePass & { readonly round: RoundReport },
  ): Promise<CommitOutcome | { readonly lockFailure: LockFailure }>;
  /** Returns the paths that the agent has created and git ignores, and names them in a note. */
  listIgnored(): Promise<readonly string[]>;
  /** Returns the request that verifies a task without changes; undefined if the user has asked for that outcome. */
  noChangeRequest(): Promise<RequestedWork | undefined>;

  /** Looks for content that must not land, and squashes history that had some. `warning`: the agent must be told. */
  screen(
    order: BeforePass & {
      readonly tip: string;
      readonly round: RoundReport;
    },
  ): Promise<
    Omit<CommittedChange, 'work'> & { readonly warning?: Pick<RetryVerdict, 'message' | 'onTold' | 'reason'> }
  >;
  /** Describes the change, and pushes it if there is a `remote`. */
  publish(
    order: BeforePass & Omit<CommittedChange, 'work'> & { readonly remote: string | undefined },
  ): Promise<CommittedChange>;
  /** Logs that the second pass on `change` is due, done or impossible. */
  recordPass(order: { change: CommittedChange; pass: SecondPass; round: RoundReport }): Promise<void>;
  /**
   * Archives the edits of a failed second pass, restores the author's commit, and logs that. Returns the author's work, and
   * the `comments` of users that only the pass has received.
   */
  abandonPass(order: {
    readonly reason: string;
    readonly round: RoundReport;
  }): Promise<{ readonly commit: string; readonly round: RoundReport; readonly comments?: string | undefined }>;
  /** Returns the fingerprint of the change; undefined while a comment waits for the agent. */
  fingerprint(order: { readonly change: CommittedChange }): Promise<WorkFingerprint | undefined>;
  /** Runs the checks. `mayDefer`: the earlier tests need not run now. `review`: the outcome, if it is known. */
  inspect(order: { change: CommittedChange; mayDefer: boolean; review?: ReviewOutcome }): Promise<GateFindings>;
  review(
    order: { change: CommittedChange; findings: GateFindings; round: RoundReport } & Pick<ReviewOrder, 'scope'>,
  ): Promise<ReviewOutcome>;
  /** Forgets lost tests before `verdict` parks the task: a retry counts them again, as the cause may be gone. */
  forgetLostTests(order: { readonly verdict: RoundVerdict }): Promise<void>;

  /** Releases the agent and waits for reserved files. Returns what keeps the work out of the queue, or else its `onto`. */
  prepareSubmission(order: {
    readonly requested: RequestedWork;
    readonly work: WorktreeResult;
  }): Promise<{ readonly reserved: HeldPaths } | { readonly comments: string } | Pick<RequestedWork, 'onto'>>;
  /** Submits the work, and waits until the merge queue has merged or rejected it. */
  enqueue(order: { requested: RequestedWork; round: RoundReport; work: WorktreeResult }): Promise<MergeVerdict>;
  /** Shows the verdict on work that was submitted before this process began, as `enqueue` shows its own. */
  showEarlierVerdict(order: { readonly verdict: MergeVerdict }): Promise<MergeVerdict>;
  /** Saves the ignored files of finished work, and adds the archive to it. */
  archive(order: { readonly work: WorktreeResult }): Promise<WorktreeResult>;

  /** Returns whether the head on which the queue rejected the work has commits that the work lacks. */
  findOtherWork(order: { readonly rejection: Rejection; readonly work: WorktreeResult }): Promise<boolean>;
  /** Stores that the files of `commit` lose tests. `wasAsked`: the agent has been told about such a loss before. */
  recordLostTests(order: {
    readonly commit: string;
    readonly rejection: Rejection;
    readonly work: WorktreeResult;
  }): Promise<{ readonly wasAsked: boolean; onTold(): Promise<void> }>;
  /** Waits until the merge queue lets the attempt continue after this rejection. */
  awaitQueueTurn(order: { readonly rejection: Rejection }): Promise<void>;
  takeComments(): Promise<string | undefined>;
  /** Merges the head into the worktree. Returns false if that leaves `conflict` to the agent. */
  catchUp(order: { readonly conflict: RetryVerdict }): Promise<boolean>;
  /**
   * Shows `notice`, waits for a free agent, brings the worktree up to date, and stores that a revision begins. There is
   * no `fingerprint` after a conflict, or if the same files may pass.
   */
  beginRevision(order: {
    readonly cause: Exclude<RoundVerdict, FinalVerdict>;
    readonly notice?: string;
  }): Promise<{ readonly message: string | undefined; readonly fingerprint?: WorkFingerprint | undefined }>;
  /** Shows `notice`, waits for free capacity, and discards a command's work so that it can run on the merged files. */
  discardWork(order: { readonly notice: string }): Promise<void>;
}

type OrderOf<K extends keyof AttemptSteps> = AttemptSteps[K] extends (order: infer Order) => unknown ? Order : never;

/** The call of one method of `AttemptSteps`, as data. */
export type AttemptEffect<K extends keyof AttemptSteps = keyof AttemptSteps> = {
  [P in K]: { readonly kind: P } & OrderOf<P>;
}[K];

/** An effect that has happened, with the value that it returned. */
export type EffectResult<K extends keyof AttemptSteps = keyof AttemptSteps> = {
  [P in K]: AttemptEffect<P> & { readonly value: Awaited<ReturnType<AttemptSteps[P]>> };
}[K];
