/** The verdicts on a round of work, how many revisions an attempt allows, and how long it keeps an idle agent. */

import type { Millis } from '#base/values/ids.ts';
import type { Rejection } from '#domain/commands/queue-command.ts';
import type { WorktreeResult } from '#domain/task/worktree.ts';
import { UNCHECKED_WORK } from '#prompts/feedback.ts';
import { type CheckFailure, type CompletedAttempt, type FailedAttempt, parked } from './outcome.ts';

/** A verdict that ends the attempt. */
export type FinalVerdict = CompletedAttempt | (FailedAttempt & CheckFailure);

/** The result of checking one round of work: the outcome of the attempt, or the reason for another round. */
export type RoundVerdict =
  | FinalVerdict
  /** A user commented before the work was merged. No `message`: the comments are from before this attempt. */
  | { readonly kind: 'commented'; readonly message: string | undefined }
  | RetryVerdict;

/** A verdict that asks for another round, because the agent can fix the failure after the step `beginRevision`. */
export interface RetryVerdict extends CheckFailure {
  readonly kind: 'retry';
  /**
   * The kind of failure. `combination`: the work fails together with work that was merged after it started. `base`: the
   * base fails alike. `held`: the work has content that must not land, or the reviewer has requested changes.
   */
  readonly about: 'check' | 'combination' | 'conflict' | 'base' | 'held';
  /** The feedback for the agent. */
  readonly message: string;
  /** The rejection, if the merge queue has returned the work. */
  readonly rejection?: Rejection;
  /** The agent has handed in the same work again, so this is the earlier verdict. */
  readonly isRepeated?: true;
  /** Records that the agent has received `message`. Until this is called, a later attempt sends the message again. */
  onTold?(): Promise<void>;
}

/** What a rejection by the merge queue is about. `hasOtherWork`: it was tried with work that the worktree lacked. */
export function subjectOfRejection({
  code,
  hasOtherWork,
  isBaseRed,
}: Rejection & { readonly hasOtherWork: boolean }): RetryVerdict['about'] {
  if (code === 'MERGE_CONFLICT') return 'conflict';
  if (code === 'BASE_FAILING') return 'base';
  return hasOtherWork && isBaseRed === undefined ? 'combination' : 'check';
}

/**
 * Whether the same files on `head` would fail again. The checks have repeated the failure once to rule out a flaky test.
 * On a failing base, the outcome also depends on the other work in the queue.
 */
export function isConclusive({ code, rejection }: RetryVerdict, head: string): boolean {
  if (code !== 'VERIFY_FAILED' && code !== 'SETUP_FAILED') return false;
  return rejection === undefined || (rejection.head === head && !rejection.isBaseRed && !rejection.isUnchecked);
}

/**
 * The verdict on work that the merge queue has returned because its earlier tests must run first. Its message reaches
 * an agent only if an attempt has ended meanwhile.
 */
export function uncheckedVerdict(rejection: Rejection, work: WorktreeResult): RetryVerdict {
  return {
    kind: 'retry',
    about: 'combination',
    code: rejection.code,
    reason: rejection.reason,
    message: UNCHECKED_WORK,
    rejection,
    work,
  };
}

/**
 * The verdict for a claimant that decides itself how often to revise. Completing the same commit again says that the
 * base's failure is not this task's to fix. `earlier`: the verdict on what it submitted before.
 */
export function claimantVerdict(verdict: RoundVerdict, earlier: RoundVerdict | undefined): RoundVerdict {
  if (verdict.kind !== 'retry' || verdict.about !== 'base') return verdict;
  const isRepeated =
    earlier?.kind === 'retry' && earlier.about === 'base' && earlier.work?.commit === verdict.work?.commit;
  return isRepeated ? parked(verdict) : { ...verdict, code: 'VERIFY_FAILED' };
}

/**
 * The most revisions after a conflict in one attempt. Each conflict means that other work was merged first, so the
 * limit allows for as many agents as a run has.
 */
const MAX_CONFLICTS = 20;
const MAX_FIXES = 3;

/** How often the work was revised in one attempt. */
export interface RevisionCounts {
  readonly conflicts: number;
  readonly fixes: number;
  /** How many failures of the base the work had fixed at its latest revision for the others. */
  readonly fixedOfBase?: number;
}

export const NO_REVISIONS: RevisionCounts = { conflicts: 0, fixes: 0 };

/** Counts the revision that a verdict asks for. Undefined if none is left for this kind of failure. */
export function countRevision(
  before: RevisionCounts,
  { about, rejection }: RetryVerdict,
  worker: 'agent' | 'command',
): RevisionCounts | undefined {
  const { conflicts, fixedOfBase = 0, fixes } = before;
  const fix = (limit: number) => (fixes < limit ? { ...before, fixes: fixes + 1 } : undefined);
  // `holdBack` and the reviewer have their own limits, which span attempts.
  if (about === 'held') return before;
  if (about === 'conflict') return conflicts < MAX_CONFLICTS ? { ...before, conflicts: conflicts + 1 } : undefined;
  // A command cannot react to a failure. It can only run again, on other files.
  if (worker === 'command') return about === 'combination' ? fix(1) : undefined;
  if (about !== 'base' || rejection === undefined) return fix(MAX_FIXES);
  // Only an agent that has fixed further failures of the base is likely to fix the others.
  const fixed = rejection.fixedOfBase ?? 0;
  const after = fixed > fixedOfBase ? fix(MAX_FIXES) : undefined;
  return after && { ...after, fixedOfBase: fixed };
}

/** The least that a model's round on a new task is expected to take. A quick round of one task says little about the next. */
const USUAL_ROUND_MS: Millis = 180_000;
/** How long an idle agent is kept while its work is committed. Commits rarely fail, so slow hooks are not awaited. */
const QUICK_COMMIT_MS: Millis = 2_000;

/**
 * How long the agent of finished work stays idle before it is given to another task, while the attempt waits for its
 * `commit` or for the safeguards before its `review`.
 *
 * Once the agent is given away, the review may wait for a whole round of that task. The agent is therefore kept until its
 * idle time equals a round, which loses at most twice as much as the best choice, however long the safeguards take.
 */
export function keepAgentMs(awaited: 'commit' | 'review', longestRoundMs: Millis): Millis {
  return awaited === 'commit' ? QUICK_COMMIT_MS : Math.max(USUAL_ROUND_MS, longestRoundMs);
}
