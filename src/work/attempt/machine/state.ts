/** The state of an attempt in a worktree, the steps that it asks for, and the events that advance it. */

import type { AttemptResult } from '#domain/commands/command.ts';
import type { RequestedWork } from '#domain/commands/queue-command.ts';
import type { AgentResult, Checks } from '#domain/task/evidence.ts';
import type { SecondPass } from '#domain/task/second-pass-record.ts';
import type { TaskDetail } from '#domain/task/task.ts';
import type { WorktreeResult, WorktreeSpec } from '#domain/task/worktree.ts';
import type { Conflict } from '#prompts/feedback.ts';
import type { ExecutionResult } from '../../executors/port.ts';
import type { MergeVerdict } from '../../merge-queue/merger.ts';
import type { WorktreeRecord } from '../../worktree/record/record.ts';
import type { CompletedAttempt } from '../outcome.ts';
import type { FinalVerdict, RetryVerdict, RevisionCounts, RoundVerdict } from '../policy.ts';
import type { AttemptEffect, EffectResult, RoundReport, WorkFingerprint } from '../steps.ts';

/** How the attempt is entered. A claimant works between two calls, each of which may run in a new process. */
export type AttemptEntry =
  /** An attempt that runs until it ends. `last` is the report of the previous attempt, which is kept if no agent has to work. */
  | { readonly kind: 'run'; readonly last: Pick<ExecutionResult, 'denied' | 'output' | 'result'> | undefined }
  | { readonly kind: 'open-claim' }
  | { readonly kind: 'complete-claim'; readonly report: Pick<AttemptResult, 'exitCode' | 'output' | 'usage'> };

/** What the log, the worktree's record and git show when the attempt is entered. */
export interface AttemptFacts {
  readonly entry: AttemptEntry;
  readonly task: Pick<
    TaskDetail,
    'approvedCommit' | 'authorWork' | 'evidence' | 'id' | 'unresolvedReviewIndex' | 'pendingReview' | 'secondPass'
  > &
    /** `prompt` is undefined for a command. */
    Readonly<Record<'prompt' | 'source', string | undefined>>;
  readonly spec: WorktreeSpec;
  readonly record: Pick<WorktreeRecord, 'claim' | 'isRevising' | 'isUnfinished' | 'wasPrepared'>;
  readonly branch: string;
  /** Why the agent of this attempt cannot do a second pass, as a clause. Absent if it can. */
  readonly passObstacle?: string | undefined;
  /** Whether another attempt follows if this one fails. */
  readonly hasRetryLeft?: boolean | undefined;
  /** Whether the worktree was created for this attempt. Its branch may be older. */
  readonly isNew: boolean;
  /** The tip of the branch, if an earlier attempt may have left a commit that this one can deliver. */
  readonly tip?: string | undefined;
  /** A description of the work in `tip`, if the result already contains that commit. */
  readonly merged?: WorktreeResult | undefined;
  /** The verdict of the merge queue on work that was submitted before. Absent if there is none yet, or the work is lost. */
  readonly earlier?: MergeVerdict | undefined;
  /**
   * Whether the worktree has exactly the work that was submitted before, and no user has commented since. Without `earlier`,
   * that work has failed only as the base did, and the task was retried.
   */
  readonly isAsSubmitted?: boolean;
}

/** What the merge queue needs to know about work that has passed the gate. */
export interface GatePass {
  readonly kind: 'pass';
  readonly checks: Checks;
  readonly request: Pick<RequestedWork, 'addedTests' | 'isPlainRevert' | 'obsoleteTests' | 'reviewed' | 'tests'>;
}

/** The work of a round is being committed, or is verified as it is because it has no commit. */
export interface CommitPhase {
  readonly kind: 'committing';
  /** Whether the agent has reported its changes, if there are any, as done. */
  readonly isDeclared: boolean;
  /** The number of conflicts of this round that were resolved without the agent. */
  readonly merges: number;
  /** The decision of the gate, while it applies. An automatic merge adds nothing that was not checked or approved. */
  readonly pass?: GatePass | undefined;
}

/** The commit `tip` is on its way through the gate and the merge queue. */
export interface SubmitPhase extends Pick<CommitPhase, 'merges' | 'pass'> {
  readonly kind: 'submitting';
  readonly tip: string;
  /** Why the commit goes through the gate again. Each cause counts once, in this order. */
  readonly repeats?: 'unchecked' | 'loss';
}

type Phase =
  /** The worktree is made ready for its first round, which must resolve `conflicts`. */
  | { readonly kind: 'starting'; readonly conflicts: readonly Conflict[] }
  /** The verdict in `AttemptFacts.earlier` is being examined. A claimant gets `message` unless it must revise. */
  | { readonly kind: 'examining-earlier'; readonly message?: string | undefined }
  /** The worktree is made ready to act on `verdict`, or without one to deliver the work that it has. */
  | { readonly kind: 'resuming'; readonly verdict?: RoundVerdict }
  /** The result has the work already, because an attempt below log level 6 ended between its merge and its record. */
  | { readonly kind: 'recovering' }
  /** The agent has its turn, or is about to. */
  | { readonly kind: 'working' }
  | CommitPhase
  | SubmitPhase;

/** The state of an attempt between two steps. It is not stored: after a crash, `resume` derives a new one from the facts. */
export interface AttemptState {
  readonly facts: AttemptFacts;
  readonly phase: Phase;
  /** The latest round. Before the first one, it stands for the previous attempt. */
  readonly round: RoundReport;
  /** The agent's result for the work that is being delivered. It replaces that of `round`. */
  readonly result?: AgentResult | undefined;
  /** The result of the latest round that had a commit. */
  readonly committedResult?: AgentResult | undefined;
  /** The verdict on what a claimant has submitted with its previous call. */
  readonly earlier?: RoundVerdict;
  readonly revisions: RevisionCounts;
  /** The state of the task's second pass, as the log has it. */
  readonly secondPass?: SecondPass | undefined;
  /** Set once a commit has reached the gate since the attempt was entered. */
  readonly hasSubmitted?: true;
  /** The failure that the agent was last told about, and the files that it was left with. */
  readonly failure?: { readonly verdict: RetryVerdict; readonly fingerprint: WorkFingerprint } | undefined;
  /** Whether earlier tests may be left to the merge queue. False once the queue has returned such work. */
  readonly mayDefer: boolean;
  /** The line in which the latest git hook that refused a commit has reported a missing program. */
  readonly missingProgram?: string | undefined;
}

/** Gives the agent its turn. `cause`: the verdict that asks for it, of which `message` informs the agent. */
export interface AgentStep {
  readonly kind: 'runAgent';
  readonly message?: string | undefined;
  readonly cause?: Exclude<RoundVerdict, CompletedAttempt>;
}

export type AttemptStep = AttemptEffect | AgentStep | { readonly kind: 'end'; readonly outcome: FinalVerdict };

/** A step that has happened. A failed round is no event, and ends the attempt as an error does, unless it `failsSecondPass`. */
export type AttemptEvent = EffectResult | (AgentStep & { readonly value: RoundReport });

/** A state, and the step whose event advances it. */
export interface Transition<S extends AttemptStep = AttemptStep> {
  readonly state: AttemptState;
  readonly step: S;
}
