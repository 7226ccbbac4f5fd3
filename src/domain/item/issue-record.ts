/**
 * Decides where a GitHub issue stands, from the facts of GitHub, git and the runs of this clone.
 *
 * ```
 * ready → in-run → in-review → delivered
 *   ↑       ↓          ↓           ↓
 *   └─ news ─ waits: asked, needless, given-up, rejected, undelivered; a revert is news itself
 * ```
 */

import type { IssueAttempt, IssueOutcome } from './issue-attempt.ts';
import { type IssueActivity, type IssueEvent, type IssueMark, listEventsSince, markIssue } from './issue-mark.ts';

/** A comment or review by a person with write access, on one of our pull requests. */
interface PullComment {
  readonly id: string;
  readonly author: string;
  readonly text: string;
  /** GitHub's time of its latest version, in ms. */
  readonly at: number;
  /** The sources of the issues that it names. */
  readonly names: readonly string[];
  /** Whether a follower has replied to it. */
  readonly hasReply: boolean;
}

export interface PastPullFacts {
  readonly state: 'CLOSED' | 'MERGED' | 'OPEN';
  readonly comments: readonly PullComment[];
}

/** What the runs, git and GitHub say about issues. The maps and sets have the sources of issues as keys, except `pulls`. */
export interface IssueFacts {
  /** The attempts at each issue, oldest first. */
  readonly attempts: ReadonlyMap<string, readonly IssueAttempt[]>;
  readonly issues?: ReadonlyMap<string, IssueActivity>;
  /** The pull requests of the attempts, by URL. One that is missing counts as open. */
  readonly pulls?: ReadonlyMap<string, PastPullFacts>;
  /** The pid of another `plan` that has taken the issue, and has not started its run. */
  readonly planners?: ReadonlyMap<string, number>;
  /** The issues of `--issue`, and those that the user's goal names. */
  readonly named?: ReadonlySet<string>;
  readonly answered?: ReadonlySet<string>;
}

/** What has become of an attempt. A fixed issue is in review, delivered, rejected, reverted, or only in the result of its run. */
export type Fate = Exclude<IssueOutcome, 'fixed'> | 'delivered' | 'in-review' | 'rejected' | 'undelivered';
export type PastAttempt = IssueAttempt & { readonly fate: Fate };

/** Why an issue is ready after an attempt. */
export type IssueNews = IssueEvent | 'completion' | 'request' | 'revert';

/** Where an issue stands, and the attempt that is the reason. */
export type IssueStanding =
  | { readonly state: 'ready'; readonly attempt?: PastAttempt; readonly news?: IssueNews }
  | { readonly state: 'in-planning'; readonly pid: number }
  | { readonly state: 'delivered' | 'in-review' | 'in-run' | 'waits'; readonly attempt: PastAttempt };

export type IssueRecord = IssueStanding & {
  readonly source: string;
  /** Its attempts, oldest first. */
  readonly history: readonly PastAttempt[];
  /** The comments on pull requests that concern it: those that name it, and all of one that was closed unmerged. */
  readonly answers: readonly PullComment[];
  /** Whether it has a comment that its latest attempt has not seen. */
  readonly hasNewComment: boolean;
  /** What a planner reads now. */
  readonly mark: IssueMark;
};

const NO_ACTIVITY: IssueActivity = { text: '', comments: [], labels: [], needs: [] };

export function findIssueRecord(source: string, facts: IssueFacts): IssueRecord {
  const history = listHistory(source, facts);
  const activity = facts.issues?.get(source) ?? NO_ACTIVITY;
  const answers = [...new Set(history.map((one) => findPull(one, facts)))].flatMap(
    (pull) => pull?.comments.filter(({ names }) => pull.state === 'CLOSED' || names.includes(source)) ?? [],
  );
  const unreplied = answers.flatMap(({ at, hasReply }) => (hasReply ? [] : at));
  const eventsSince = ({ seen, startedAt }: IssueAttempt): readonly IssueEvent[] =>
    listEventsSince(seen ?? { at: startedAt }, activity, unreplied);
  const latest = history.at(-1);
  return {
    ...findStanding({ activity, eventsSince, history, source }, facts),
    ...{ source, history, answers },
    hasNewComment: latest !== undefined && eventsSince(latest).includes('comment'),
    mark: markIssue(activity, unreplied),
  };
}

interface KnownIssue extends Pick<IssueRecord, 'history' | 'source'> {
  readonly activity: IssueActivity;
  eventsSince(attempt: IssueAttempt): readonly IssueEvent[];
}

function findStanding(issue: KnownIssue, facts: IssueFacts): IssueStanding {
  const { history, source } = issue;
  const held = history.findLast(
    ({ fate, isHeld, takesOutRejected }) => isHeld && !(takesOutRejected && fate === 'rejected'),
  );
  if (held !== undefined) return { state: 'in-run', attempt: held };
  const pid = facts.planners?.get(source);
  if (pid !== undefined) return { state: 'in-planning', pid };
  const attempt = history.findLast(({ fate, isCutShort }) => fate !== 'unfinished' && !isCutShort);
  if (attempt === undefined) return { state: 'ready' };
  const news = facts.named?.has(source) ? 'request' : findNews(attempt, issue, facts);
  if (news !== undefined) return { state: 'ready', attempt, news };
  return { state: attempt.fate === 'delivered' || attempt.fate === 'in-review' ? attempt.fate : 'waits', attempt };
}

function findNews(attempt: PastAttempt, issue: KnownIssue, facts: IssueFacts): IssueNews | undefined {
  const { fate } = attempt;
  const { activity, eventsSince, source } = issue;
  if (fate === 'reverted') return 'revert';
  // Agents would find the change that is about to be reverted, and report that the issue needs no work.
  if (attempt.pendingRevert !== undefined && fate !== 'rejected') return undefined;
  if (fate === 'delivered' || fate === 'in-review') return isReopened(attempt, facts) ? 'reopening' : undefined;
  if (facts.answered?.has(source)) return 'request';
  if (fate === 'rejected' && findPull(attempt, facts)?.comments.length) return 'comment';
  const awaited = [...activity.needs, ...listAwaitedIssues(attempt)];
  const hasCompletion = fate !== 'needless' && awaited.some((other) => isCompletedSince(attempt, other, facts));
  return eventsSince(attempt)[0] ?? (hasCompletion ? 'completion' : undefined);
}

/** Whether an issue was reopened after it was fixed. A reopening while the run worked says nothing about its open pull request. */
function isReopened({ endedAt, fate, seen, source }: PastAttempt, { issues }: IssueFacts): boolean {
  const at = issues?.get(source)?.reopenedAt ?? 0;
  return at > (seen?.at ?? endedAt) && (fate === 'delivered' || at > endedAt);
}

function listHistory(source: string, facts: IssueFacts): readonly PastAttempt[] {
  return (facts.attempts.get(source) ?? []).map((attempt) => {
    const isWithdrawn = findPull(attempt.pendingRevert ?? {}, facts)?.state === 'CLOSED';
    return { ...attempt, ...(isWithdrawn && { pendingRevert: undefined }), fate: findFate(attempt, facts) };
  });
}

function findFate(attempt: IssueAttempt, facts: IssueFacts): Fate {
  const { goneFrom, isMerged, landedOn, outcome, pullRequest, run } = attempt;
  if (outcome !== 'fixed') return outcome;
  if (goneFrom !== undefined || findPull(attempt.pendingRevert ?? {}, facts)?.state === 'MERGED') return 'reverted';
  if (landedOn !== undefined || isMerged) return 'delivered';
  if (pullRequest === undefined) return run?.state === 'finished' ? 'undelivered' : 'unfinished';
  const fates = { CLOSED: 'rejected', MERGED: 'delivered', OPEN: 'in-review' } as const;
  return fates[findPull(attempt, facts)?.state ?? 'OPEN'];
}

function findPull(
  { pullRequest = '' }: Pick<IssueAttempt, 'pullRequest'>,
  { pulls }: IssueFacts,
): PastPullFacts | undefined {
  return pulls?.get(pullRequest);
}

/** The id of an item that stands for an issue, or an agent's reference to one. The group is its number. */
const ISSUE_NAME = /(?:\b(?:item|context)-|(?<!\w)#)(\d{1,9})\b/g;

/** The sources of the issues that an attempt has named in its question, or as what a failed item needs. */
export function listAwaitedIssues({ account, needs = [], of = '', outcome, source }: IssueAttempt): readonly string[] {
  if (outcome !== 'asked' && outcome !== 'given-up') return [];
  const names = [of, ...(outcome === 'asked' ? [account] : needs)].join('\n');
  const sources = [...names.matchAll(ISSUE_NAME)].map(([, number = '']) => source.replace(/\d+$/, number));
  return [...new Set(sources)].filter((other) => other !== source);
}

/** Whether the issue `other` is complete, and the run of `attempt` did not have its work. */
function isCompletedSince({ startedAt }: IssueAttempt, other: string, facts: IssueFacts): boolean {
  const attempts = listHistory(other, facts);
  const beside = attempts.find((one) => one.startedAt === startedAt);
  if (beside?.outcome === 'fixed' || beside?.outcome === 'needless') return false;
  const latest = attempts.at(-1);
  if (latest?.fate === 'delivered' && latest.startedAt > startedAt && !isReopened(latest, facts)) return true;
  const completedAt = facts.issues?.get(other)?.completedAt;
  return completedAt !== undefined && (beside !== undefined || completedAt > startedAt);
}
