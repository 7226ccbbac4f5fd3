/** Converts the outcome of a landing into what the log records and what reports contain. */

import { present } from '#base/values/present.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { RunResult } from '#domain/run/run-result.ts';
import type { LandingActor, LandingFacts, LandingOutcome, Refusal } from '#views/landing-outcome.ts';
import { itemProposalError, landingError, landingLines } from '#views/landing-text.ts';
import { resultBranch } from '#work/git/place.ts';
import type { TaskArchive } from '#work/worktree/files/archive.ts';
import { followCommandOf } from '../read/following.ts';

export type { LandingOutcome };

/** Where the merged work of a run is, in the form that `run --json` and the board's API have released. */
export interface Landing {
  /** The result branch, which has all merged work. */
  readonly result: string;
  /** The branch that the result was merged into; null if there is none. */
  readonly into: string | null;
  /** Present if the result did not land because it fails `verify`. */
  readonly verified?: false;
  /** The URL of the pull request. */
  readonly pullRequest?: string;
  /** The script that the user should run at the top of their checkout, if the landing has changed dependency files. */
  readonly setup?: string;
  /** What happened to the git state that all worktrees share. Absent if nothing did. */
  readonly sharedGitState?: readonly string[];
  /** The archives of the ignored files that agents wrote. Absent if there are none. */
  readonly archived?: readonly TaskArchive[];
  /** A description of the outcome, with the command to run next. */
  readonly lines: readonly string[];
  /** `lines` without what the closing message of a backlog says: the count of tasks, and the address of a pull request. */
  readonly shortLines: readonly string[];
  /** How many of `lines` are notices, which precede the outcome. Absent: none. */
  readonly noticeCount?: number;
  /** The notices about remaining archives and branches, which `lines` has too. Absent if there are none. */
  readonly housekeeping?: readonly string[];
  /** The outcome to record in the log. Absent if no delivery was attempted. */
  readonly record?: RunResult;
}

/**
 * The state in which a run reaches its landing. `complete`: no task is left. `incomplete`: some are, so only a pull request
 * receives the work so far. `halted`: the user has stopped or cancelled the run, so nothing is delivered.
 */
export type RunEnding = 'complete' | 'incomplete' | 'halted';

/** The fields that every outcome of a landing has, with no notices yet. */
export function factsOf(by: LandingActor, run: RunJson, target: LandingFacts['target'] = {}): LandingFacts {
  const { id, into } = run;
  return {
    by,
    run: { id, into },
    result: resultBranch(id),
    target,
    follow: followCommandOf(run),
    notices: [],
    backlogItems: run.goal?.items,
  };
}

/** Whether the landing gave up because of its signal. */
export function isInterrupted(outcome: LandingOutcome): boolean {
  return outcome.kind === 'blocked' && outcome.refusal.kind === 'interrupted';
}

/** Whether a branch has the whole result. */
export function hasLanded(outcome: LandingOutcome): outcome is Extract<LandingOutcome, { into: string }> {
  return (outcome.kind === 'landed' && outcome.earlyHead === undefined) || outcome.kind === 'already-landed';
}

/** The `result` that the run stores for an outcome. Undefined if no delivery was attempted, and nothing new was found. */
export function recordOf(outcome: LandingOutcome): RunResult | undefined {
  switch (outcome.kind) {
    case 'landed': {
      const { into, earlyHead: commit, setup } = outcome;
      return { ...(commit === undefined ? { into } : { part: { into, commit } }), ...present({ setup }) };
    }
    case 'already-landed':
      return outcome.isRecorded ? undefined : { into: outcome.into };
    case 'proposed':
      return { pullRequest: outcome.url, ...present({ error: itemProposalError(outcome) }) };
    case 'blocked':
    case 'mismatched':
      return { error: landingError(outcome) };
    case 'recorded': {
      const { error, into, pullRequest } = outcome.record ?? {};
      // A record makes the caller follow the pull request, and so displace a stand-in that already follows it.
      if (pullRequest != null) return outcome.isFollowed ? undefined : { pullRequest };
      return into == null && error != null ? { error } : undefined;
    }
    default:
      return undefined;
  }
}

/** Converts an outcome into the form that reports have. */
export function landingOf(outcome: LandingOutcome): Landing {
  const { archived, housekeeping, notices, reconciled, result, sharedGitState } = outcome;
  const record = recordOf(outcome);
  const pullRequest = (outcome.kind === 'recorded' ? outcome.record : record)?.pullRequest ?? undefined;
  return {
    result,
    into: hasLanded(outcome) ? outcome.into : null,
    ...(failsVerify(outcome) && { verified: false }),
    ...present({
      pullRequest,
      setup: record?.setup ?? reconciled?.setup,
      sharedGitState,
      archived,
      housekeeping,
      record,
    }),
    lines: landingLines(outcome),
    shortLines: landingLines(outcome, 'short'),
    ...(notices.length > 0 && { noticeCount: notices.length }),
  };
}

function failsVerify(outcome: LandingOutcome): boolean {
  if (outcome.kind === 'mismatched') return outcome.mismatch.kind === 'incompatible';
  return outcome.kind === 'blocked' && isFailedCheck(outcome.refusal);
}

function isFailedCheck(refusal: Refusal): boolean {
  if (refusal.kind === 'pull-branch-moved') return refusal.mismatch.kind === 'incompatible';
  if (refusal.kind === 'base-needed') return refusal.cause.kind === 'failed';
  return refusal.kind === 'result-fails' || refusal.kind === 'target-fails';
}
