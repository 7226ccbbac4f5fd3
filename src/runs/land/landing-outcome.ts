/** What a landing reports. */

import type { RunResult } from '#consensus/tasks/run/run-result.ts';
import type { TaskArchive } from '#work/worktree/files/archive.ts';

/** Where the merged work of a run is. */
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
  /** How many of `lines` are notices, which precede the outcome. Absent: none. */
  readonly noticeCount?: number;
  /** The outcome to record in the log. Absent if no delivery was attempted. */
  readonly record?: RunResult;
}

/**
 * The state in which a run reaches its landing. `complete`: no task is left. `incomplete`: some are, so only a pull request
 * receives the work so far. `halted`: the user has stopped or cancelled the run, so nothing is delivered.
 */
export type Ending = 'complete' | 'incomplete' | 'halted';

/** Puts `notices` before the lines of a landing. */
export function withNotices(landing: Landing, notices: readonly string[]): Landing {
  if (notices.length === 0) return landing;
  return {
    ...landing,
    lines: [...notices, ...landing.lines],
    noticeCount: notices.length + (landing.noticeCount ?? 0),
  };
}

/** The lines of a landing for an error: its outcome, and then the notices that precede that in a report. */
export function withOutcomeFirst({ lines, noticeCount = 0 }: Landing): string[] {
  return [...lines.slice(noticeCount), ...lines.slice(0, noticeCount)];
}

/** The outcome of a landing. */
export type LandingOutcome = Landing & { readonly isInterrupted?: true };

/** Whether the landing gave up because of its signal. */
export function isInterrupted(outcome: LandingOutcome): boolean {
  return outcome.isInterrupted === true;
}

/** Converts an outcome into the form that reports have. */
export function landingOf({ isInterrupted: _isInterrupted, ...landing }: LandingOutcome): Landing {
  return landing;
}
