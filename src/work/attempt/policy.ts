/** What follows a round of work: the end of the attempt, or another round. No input or output. */

import type { Rejection } from '#consensus/tasks/commands/queue-command.ts';
import type { WorktreeResult } from '#consensus/tasks/task/worktree.ts';
import { failsAlike } from '../checks/failure-signature.ts';
import { type CheckFailure, type Completed, type Failed, parked } from './outcome.ts';

/** The result of checking one round of work: the outcome of the attempt, or the reason for another round. */
export type Verdict =
  | Completed
  | (Failed & CheckFailure)
  /** A user commented before the work was merged. No `message`: the comments are from before this attempt. */
  | { readonly kind: 'commented'; readonly message: string | undefined }
  | Retry;

/** The agent can fix it, after `feedback`. */
export interface Retry extends CheckFailure {
  readonly kind: 'retry';
  /**
   * `combination`: it fails together with work that was merged after it started. `base`: the base fails alike.
   * `held`: it has content that must not land, or the reviewer has requested changes.
   */
  readonly about: 'check' | 'combination' | 'conflict' | 'base' | 'held';
  /** For the agent. */
  readonly message: string;
  /** Present if the merge queue has returned it. */
  readonly rejection?: Rejection;
  /** Must be called when the agent has received `message`. Until then, a later attempt sends it again. */
  onTold?(): Promise<void>;
}

/** What a rejection by the merge queue is about. `hasOtherWork`: it was tried with work that the worktree lacked. */
export function subjectOfRejection({
  code,
  hasOtherWork,
  isBaseRed,
}: Rejection & { readonly hasOtherWork: boolean }): Retry['about'] {
  if (code === 'MERGE_CONFLICT') return 'conflict';
  if (code === 'BASE_FAILING') return 'base';
  return hasOtherWork && isBaseRed === undefined ? 'combination' : 'check';
}

/** The verdict on work that must pass the gate again. It reaches an agent only if an attempt has ended meanwhile. */
export function uncheckedVerdict(rejection: Rejection, work: WorktreeResult): Retry {
  const message =
    'The previous attempt ended before the work in this worktree was merged, and that work may be incomplete or fail tests. Finish it, including any earlier feedback, and report your result.';
  return {
    kind: 'retry',
    about: 'combination',
    code: rejection.code,
    reason: rejection.reason,
    message,
    rejection,
    work,
  };
}

/** True for the result of `uncheckedVerdict`. */
export function isUnchecked(verdict: Verdict): boolean {
  return verdict.kind === 'retry' && verdict.rejection?.isUnchecked === true;
}

/**
 * The verdict for a claimant that decides itself how often to revise. Completing the same commit again says that the
 * base's failure is not this task's to fix. `earlier`: the verdict on what it submitted before.
 */
export function claimantVerdict(verdict: Verdict, earlier: Verdict | undefined): Verdict {
  if (verdict.kind !== 'retry' || verdict.about !== 'base') return verdict;
  const isRepeated =
    earlier?.kind === 'retry' && earlier.about === 'base' && earlier.work?.commit === verdict.work?.commit;
  return isRepeated ? parked(verdict) : { ...verdict, code: 'VERIFY_FAILED' };
}

/** Each conflict means that other work was merged first, so the limit allows for as many agents as a run has. */
const MAX_CONFLICTS = 20;
const MAX_FIXES = 3;

/** Counts how often work is revised in one attempt before the task needs review. */
export class Revisions {
  readonly #worker: 'agent' | 'command';
  #conflicts = 0;
  #fixes = 0;
  /** The latest failure that the base shares. */
  #shared: Rejection | undefined;

  constructor(worker: 'agent' | 'command') {
    this.#worker = worker;
  }

  /** Counts the revision that a verdict asks for, and parks the task if none is left for this kind of failure. */
  limit(verdict: Verdict): Verdict {
    return verdict.kind === 'retry' && !this.#take(verdict) ? parked(verdict) : verdict;
  }

  #take({ about, rejection }: Retry): boolean {
    // `holdBack` has its own limit, which spans attempts.
    if (about === 'held') return true;
    if (about === 'conflict') return ++this.#conflicts <= MAX_CONFLICTS;
    // A command cannot react to a failure. It can only run again, on other files.
    if (this.#worker === 'command') return about === 'combination' && ++this.#fixes === 1;
    if (about !== 'base' || rejection === undefined) return ++this.#fixes <= MAX_FIXES;
    const before = this.#shared;
    this.#shared = rejection;
    // An agent that has fixed some of the base's failures may fix the others.
    return before === undefined || (!failsAlike(rejection, before) && ++this.#fixes < MAX_FIXES);
  }
}
