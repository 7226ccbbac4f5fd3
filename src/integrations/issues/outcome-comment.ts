/** The comment that tells an issue why it has no pull request, or where that is, and what to do next. Its reader may have no terminal. */

import { shortened } from '#base/values/text.ts';
import type { IssueRecord } from '#domain/item/issue-record.ts';
import type { IssueTry } from '#domain/item/issue-try.ts';
import type { DeliveryRefusal } from '#domain/run/run-result.ts';
import { replaceIds } from '#views/item-names.ts';
import { replyText } from '../pull-request/text.ts';
import { formatTryRecord } from './try-record.ts';

/** The length of the reason and the evidence. A question is not cut to it, because the reader needs all of it to answer. */
const MAX_REASON_CHARS = 600;

/** The id of an item that stands for an issue. The group is its number. */
const ISSUE_ID = /^(?:item|context)-(\d+)$/;

/** Only such a comment is news, so no other makes a night take the issue. */
const WHO_COUNTS = 'The next run takes this issue again once someone with write access has commented.';

const DURING_REVIEW =
  'Please request changes there. If you close that pull request unmerged, the next run takes this issue again, with what is written here.';
const AFTER_MERGE = 'If something is missing, close this issue and reopen it, or open a new one.';

/**
 * What a comment says about a change that was refused, and what to do. The log of the run has the words of the remote.
 * The comment stays after a later delivery, so it must still be true then.
 */
const REFUSALS: Readonly<Record<DeliveryRefusal, readonly [finding: string, nextStep: string]>> = {
  push: [
    'a change for this issue is finished, but its push was refused.',
    'Work continues once a maintainer has allowed the push, or has set `branchPrefix` to a name that the rules for branches accept. The log of the run has the reason.',
  ],
  request: [
    'a change for this issue is finished and pushed, but GitHub refused to open its pull request.',
    'Work continues once a maintainer has allowed the token to create pull requests. The log of the run has the reason.',
  ],
  work: [
    'GitHub did not accept the change for this issue.',
    'Unless a pull request has followed, make the change by hand, or first remove the cause, which the log of the run names.',
  ],
};

/** Whether a try has ended so that its issue gets a comment: for good, and without a change that a pull request could show. */
export function isWorthComment({ isCutShort, isHeld, outcome, refusal }: IssueTry): boolean {
  if (refusal !== undefined) return true;
  return !isCutShort && !isHeld && (outcome === 'asked' || outcome === 'given-up' || outcome === 'needless');
}

/**
 * The answer to news on an issue that no news brings back, because its work is in a pull request. Undefined if none is due.
 * It is a copy of the latest try without an outcome, so its record marks the comment as ours, and decides nothing.
 */
export function toPointer(record: IssueRecord): IssueTry | undefined {
  const { hasOwnNews, history, source, state } = record;
  const [latest, open] = [history.at(-1), history.findLast(({ fate }) => fate === 'in-review')];
  const merged = record.state === 'delivered' && !record.issueTry.pendingRevert ? record.issueTry : undefined;
  const url = (open ?? merged)?.pullRequest;
  if (!hasOwnNews || !latest || !url || state === 'in-run' || state === 'in-planning') return undefined;
  const { endedAt, startedAt } = latest;
  const account = `the work on this issue ${open ? 'is' : 'was merged'} in ${url}`;
  return { source, outcome: 'unfinished', startedAt, endedAt, account, commits: [], isMerged: !open };
}

/** The comment on a try at an issue of the repository `path`, with its record. The try must have passed the outgoing filter. */
export function formatOutcomeComment(issueTry: IssueTry, path: string): string {
  const { account, isMerged, outcome } = issueTry;
  const [record, name] = [formatTryRecord([issueTry], path), '**raft-manager** (automated):'];
  if (outcome === 'unfinished') return `${record}\n\n${name} ${account}\n\n${isMerged ? AFTER_MERGE : DURING_REVIEW}`;
  const named = replaceIds(account, nameIssue);
  const quotation = replyText(outcome === 'asked' ? named : shortened(named, MAX_REASON_CHARS));
  const [finding, nextStep] = describeOutcome(issueTry);
  return [
    record,
    `${name} ${finding}`,
    ...(quotation === '' ? [] : [`> ${quotation}`]),
    `${nextStep} ${WHO_COUNTS}`,
  ].join('\n\n');
}

function describeOutcome({ of = '', outcome, refusal }: IssueTry): readonly [finding: string, nextStep: string] {
  if (refusal !== undefined) return REFUSALS[refusal];
  const other = nameIssue(of);
  if (outcome === 'given-up')
    return ['this issue could not be finished.', 'For another try, say what to do differently.'];
  if (outcome === 'needless') {
    const finding =
      other === undefined ? 'this issue seems to need no change.' : `this issue seems to be a duplicate of ${other}.`;
    return [finding, 'If you agree, close it. If not, say what is missing.'];
  }
  if (other === undefined) return ['this issue needs an answer before work can continue.', 'Please answer below.'];
  return [`this issue waits for ${other}.`, `Settle ${other} first, or answer below.`];
}

/** `#12` for the id of that issue's item. */
function nameIssue(id: string): string | undefined {
  return ISSUE_ID.test(id) ? id.replace(ISSUE_ID, '#$1') : undefined;
}
