/** What the surfaces say about where a GitHub issue stands. */

import type { IssueNews, IssueStanding, PastTry } from '#domain/item/issue-record.ts';
import { describeArrival } from './pending-reverts.ts';

/** Why an issue is not ready, as a clause that follows its name. */
export function describeStanding(standing: Exclude<IssueStanding, { state: 'ready' }>): string {
  if (standing.state === 'in-planning') return `is being planned by process ${standing.pid}`;
  const { issueTry, state } = standing;
  const { isMerged, landedOn, pendingRevert, pullRequest, run } = issueTry;
  if (state === 'waits') return describeWait(issueTry);
  if (state === 'in-run') {
    const command =
      run?.state === 'needs-review' ? 'review --run' : run?.state === 'interrupted' ? 'runs resume' : 'runs watch';
    return `is in the unfinished run ${run?.id} (to continue that: raft-manager ${command} ${run?.id})`;
  }
  if (pendingRevert !== undefined) return `has a revert, which ${describeArrival(pendingRevert)}`;
  if (landedOn !== undefined) return `has landed on ${landedOn} with run ${run?.id}`;
  if (isMerged) return `was merged as a part of run ${run?.id}`;
  return `is done in the ${state === 'delivered' ? 'merged' : 'open'} pull request ${pullRequest}`;
}

function describeWait({ fate, isUnreadable, run }: PastTry): string {
  if (isUnreadable) return 'has a record on GitHub that is damaged, or needs a newer release of raft-manager';
  if (fate === 'undelivered' && run === undefined) return 'was done in another clone, which has not delivered it';
  if (fate === 'undelivered')
    return `is done in run ${run?.id}, which has not landed (to see why: raft-manager runs show ${run?.id})`;
  if (fate === 'rejected') return 'had its pull request closed without a comment';
  return fate === 'asked' ? 'has an unanswered question' : fate === 'needless' ? 'needed no work' : 'was given up';
}

/** Why an issue is planned again, as a clause that follows its name. */
export function describeNews(news: IssueNews, { fate }: PastTry): string {
  if (news === 'comment' && fate === 'rejected') return 'had its pull request closed, and has a comment';
  return NEWS[news];
}

const NEWS: Readonly<Record<IssueNews, string>> = {
  comment: 'has a new comment',
  completion: 'has waited for an issue that is now complete',
  edit: 'was edited',
  label: 'was labelled again',
  reopening: 'was reopened',
  request: 'is named in this command',
  revert: 'was reverted',
};
