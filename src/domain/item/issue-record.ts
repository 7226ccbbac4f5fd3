/**
 * Decides where a GitHub issue stands, from the facts of GitHub, git and the runs of this clone.
 *
 * ```
 * ready → in-run → in-review → delivered
 *   ↑       ↓          ↓           ↓
 *   └─ news ─ waits: asked, needless, given-up, rejected, undelivered; a revert is news itself
 * ```
 */

import { type IssueActivity, type IssueEvent, type IssueMark, listEventsSince, markIssue } from './issue-mark.ts';
import type { IssueOutcome, IssueTry } from './issue-try.ts';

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
  /** The tries at each issue, oldest first. */
  readonly tries: ReadonlyMap<string, readonly IssueTry[]>;
  readonly issues?: ReadonlyMap<string, IssueActivity>;
  /** The pull requests of the tries, by URL. One that is missing counts as open. */
  readonly pulls?: ReadonlyMap<string, PastPullFacts>;
  /** The pid of another `plan` that has taken the issue, and has not started its run. */
  readonly planners?: ReadonlyMap<string, number>;
  /** The issues of `--issue`, and those that the user's goal names. */
  readonly named?: ReadonlySet<string>;
  readonly answered?: ReadonlySet<string>;
}

/** What has become of a try. A fixed issue is in review, delivered, rejected, reverted, or only in the result of its run. */
export type Fate = Exclude<IssueOutcome, 'fixed'> | 'delivered' | 'in-review' | 'rejected' | 'undelivered';
export type PastTry = IssueTry & { readonly fate: Fate };

/** Why an issue is ready after a try. */
export type IssueNews = IssueEvent | 'completion' | 'request' | 'revert';

/** Where an issue stands, and the try that is the reason. */
export type IssueStanding =
  | { readonly state: 'ready'; readonly issueTry?: PastTry; readonly news?: IssueNews }
  | { readonly state: 'in-planning'; readonly pid: number }
  | { readonly state: 'delivered' | 'in-review' | 'in-run' | 'waits'; readonly issueTry: PastTry };

export type IssueRecord = IssueStanding & {
  readonly source: string;
  /** Its tries, oldest first. */
  readonly history: readonly PastTry[];
  /** The comments on pull requests that concern it: those that name it, and all of one that was closed unmerged. */
  readonly answers: readonly PullComment[];
  /** Whether it has a comment that its latest try has not seen. */
  readonly hasNewComment: boolean;
  /** Whether anything has happened on the issue itself, and not on a pull request, that its latest try has not seen. */
  readonly hasOwnNews: boolean;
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
  const eventsSince = ({ seen, startedAt }: IssueTry, onPulls = unreplied): readonly IssueEvent[] =>
    listEventsSince(seen ?? { at: startedAt }, activity, onPulls);
  const latest = history.at(-1);
  return {
    ...findStanding({ activity, eventsSince, history, source }, facts),
    ...{ source, history, answers },
    hasNewComment: latest !== undefined && eventsSince(latest).includes('comment'),
    hasOwnNews: latest !== undefined && eventsSince(latest, []).length > 0,
    mark: markIssue(activity, unreplied),
  };
}

interface KnownIssue extends Pick<IssueRecord, 'history' | 'source'> {
  readonly activity: IssueActivity;
  eventsSince(issueTry: IssueTry): readonly IssueEvent[];
}

function findStanding(issue: KnownIssue, facts: IssueFacts): IssueStanding {
  const { history, source } = issue;
  const held = history.findLast(
    ({ fate, isHeld, takesOutRejected }) => isHeld && !(takesOutRejected && fate === 'rejected'),
  );
  if (held !== undefined) return { state: 'in-run', issueTry: held };
  const pid = facts.planners?.get(source);
  if (pid !== undefined) return { state: 'in-planning', pid };
  const issueTry = history.findLast(({ fate, isCutShort }) => fate !== 'unfinished' && !isCutShort);
  if (issueTry === undefined) return { state: 'ready' };
  const news = facts.named?.has(source) ? 'request' : findNews(issueTry, issue, facts);
  if (news !== undefined) return { state: 'ready', issueTry, news };
  return { state: issueTry.fate === 'delivered' || issueTry.fate === 'in-review' ? issueTry.fate : 'waits', issueTry };
}

function findNews(issueTry: PastTry, issue: KnownIssue, facts: IssueFacts): IssueNews | undefined {
  const { fate } = issueTry;
  const { activity, eventsSince, source } = issue;
  if (fate === 'reverted') return 'revert';
  // Agents would find the change that is about to be reverted, and report that the issue needs no work.
  if (issueTry.pendingRevert !== undefined && fate !== 'rejected') return undefined;
  if (fate === 'delivered' || fate === 'in-review') return isReopened(issueTry, facts) ? 'reopening' : undefined;
  if (facts.answered?.has(source)) return 'request';
  if (fate === 'rejected' && findPull(issueTry, facts)?.comments.length) return 'comment';
  const awaited = [...activity.needs, ...listAwaitedIssues(issueTry)];
  const hasCompletion = fate !== 'needless' && awaited.some((other) => isCompletedSince(issueTry, other, facts));
  return eventsSince(issueTry)[0] ?? (hasCompletion ? 'completion' : undefined);
}

/** Whether an issue was reopened after it was fixed. A reopening while the run worked says nothing about its open pull request. */
function isReopened({ endedAt, fate, seen, source }: PastTry, { issues }: IssueFacts): boolean {
  const at = issues?.get(source)?.reopenedAt ?? 0;
  return at > (seen?.at ?? endedAt) && (fate === 'delivered' || at > endedAt);
}

function listHistory(source: string, facts: IssueFacts): readonly PastTry[] {
  return (facts.tries.get(source) ?? []).map((issueTry) => {
    const isWithdrawn = findPull(issueTry.pendingRevert ?? {}, facts)?.state === 'CLOSED';
    return { ...issueTry, ...(isWithdrawn && { pendingRevert: undefined }), fate: findFate(issueTry, facts) };
  });
}

function findFate(issueTry: IssueTry, facts: IssueFacts): Fate {
  const { goneFrom, isMerged, landedOn, outcome, pullRequest, run } = issueTry;
  if (outcome !== 'fixed') return outcome;
  if (goneFrom !== undefined || findPull(issueTry.pendingRevert ?? {}, facts)?.state === 'MERGED') return 'reverted';
  if (landedOn !== undefined || isMerged) return 'delivered';
  if (pullRequest === undefined) return (run?.state ?? 'finished') === 'finished' ? 'undelivered' : 'unfinished';
  const fates = { CLOSED: 'rejected', MERGED: 'delivered', OPEN: 'in-review' } as const;
  return fates[findPull(issueTry, facts)?.state ?? 'OPEN'];
}

function findPull(
  { pullRequest = '' }: Pick<IssueTry, 'pullRequest'>,
  { pulls }: IssueFacts,
): PastPullFacts | undefined {
  return pulls?.get(pullRequest);
}

/** The id of an item that stands for an issue, or an agent's reference to one. The group is its number. */
const ISSUE_NAME = /(?:\b(?:item|context)-|(?<!\w)#)(\d{1,9})\b/g;

/** The sources of the issues that a try has named in its question, or as what a failed item needs. */
export function listAwaitedIssues({ account, needs = [], of = '', outcome, source }: IssueTry): readonly string[] {
  if (outcome !== 'asked' && outcome !== 'given-up') return [];
  const names = [of, outcome === 'asked' ? account : '', ...needs].join('\n');
  const sources = [...names.matchAll(ISSUE_NAME)].map(([, number = '']) => source.replace(/\d+$/, number));
  return [...new Set(sources)].filter((other) => other !== source);
}

/** Whether the issue `other` is complete, and the run of `issueTry` did not have its work. */
function isCompletedSince({ startedAt }: IssueTry, other: string, facts: IssueFacts): boolean {
  const tries = listHistory(other, facts);
  const beside = tries.find((one) => one.startedAt === startedAt);
  if (beside?.outcome === 'fixed' || beside?.outcome === 'needless') return false;
  const latest = tries.at(-1);
  if (latest?.fate === 'delivered' && latest.startedAt > startedAt && !isReopened(latest, facts)) return true;
  const completedAt = facts.issues?.get(other)?.completedAt;
  return completedAt !== undefined && (beside !== undefined || completedAt > startedAt);
}
