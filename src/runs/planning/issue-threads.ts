/** Collects what has been said about issues: on GitHub, on our pull requests, and by earlier tries. */

import { listText } from '#base/values/text.ts';
import type { PastTry } from '#domain/item/issue-record.ts';
import type { GithubSource } from '#integrations/import/github.ts';
import { type Issue, nodesOf, PAGE_SIZE } from '#integrations/import/github-issues.ts';
import { listShownComments, listTrustedComments, type TrustRules } from '#integrations/import/github-trust.ts';
import { visibleText } from '#integrations/import/visible-text.ts';
import type { IssueRemark } from '#prompts/issue-text.ts';
import type { IssueRecords } from '../read/issue-records.ts';

/** The most earlier tries at one issue that agents get: a rejected change, the question about it, and a failure. */
const MAX_TRIES = 3;

export interface ThreadSources extends Pick<GithubSource, 'permissions'>, Omit<TrustRules, 'permissions'> {
  readonly records: IssueRecords;
  /** What `describeChanges` has found. */
  readonly changes: ReadonlyMap<PastTry, string>;
}

/** A remark with GitHub's time in ms. */
type TimedRemark = IssueRemark & { readonly at: number };

/** The latest tries at an issue that have come to a conclusion, oldest first. */
export function listToldTries({ number }: Issue, records: IssueRecords): readonly PastTry[] {
  return (records.get(number)?.history ?? []).filter(({ fate }) => fate !== 'unfinished').slice(-MAX_TRIES);
}

/** The numbers of our pull requests for an issue that were closed unmerged, oldest first. */
export function listRejectedPulls({ number }: Issue, records: IssueRecords): readonly number[] {
  const rejected = (records.get(number)?.history ?? []).filter(({ fate }) => fate === 'rejected');
  return [...new Set(rejected.flatMap(({ pullRequest = '' }) => /\d+$/.exec(pullRequest)?.map(Number) ?? []))];
}

/** The trusted remarks about an issue, oldest first. The permissions of its commenters must be loaded. */
export function listRemarks(issue: Issue, sources: ThreadSources): readonly IssueRemark[] {
  const { changes, permissions, records } = sources;
  const onIssue = listTrustedComments(issue, sources).map((comment): TimedRemark => {
    const kind = permissions.canWrite(comment) ? 'comment' : 'reporter';
    const text = visibleText(comment.body, kind === 'comment' ? 'writer' : 'stranger');
    return { kind, author: comment.author?.login ?? '', text, at: comment.createdAt };
  });
  const onPulls = (records.get(issue.number)?.answers ?? []).map(
    ({ at, author, id, text }): TimedRemark => ({
      kind: 'pull-request',
      author,
      commentId: id,
      text: visibleText(text, 'writer'),
      at,
    }),
  );
  const tries = listToldTries(issue, records).flatMap((issueTry): TimedRemark | readonly [] => {
    const { account, fate, seen, startedAt } = issueTry;
    const text = `${account}\n\n${changes.get(issueTry) ?? ''}`.trim() || 'This clone has no details.';
    return fate === 'unfinished' ? [] : { kind: 'attempt', fate, text, at: seen?.at ?? startedAt };
  });
  // A try has the time of the last event that it has seen, and the sort is stable.
  return [...onIssue, ...onPulls, ...tries].sort((one, other) => one.at - other.at);
}

/** One warning that names the issues of which a reader sees more comments than the agents. Empty if there are none. */
export function describeOmittedComments(issues: readonly Issue[], rules: TrustRules): readonly string[] {
  const isCut = (issue: Issue): boolean =>
    nodesOf(issue.comments).length === PAGE_SIZE ||
    listTrustedComments(issue, rules).length < listShownComments(issue).length;
  const numbers = issues.filter(isCut).map(({ number }) => `#${number}`);
  const reporter =
    rules.trustedLabels.length === 0 || rules.whyNoVouching ? '' : ", and the reporter's from before the label";
  const rule = `of the last ${PAGE_SIZE}, agents get only those of people with write access${reporter}`;
  return numbers.length === 0 ? [] : [`${listText(numbers, PAGE_SIZE)}: comments were left out; ${rule}`];
}
