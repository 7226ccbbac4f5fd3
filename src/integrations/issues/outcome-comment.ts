/** The comment that tells an issue why it has no pull request, and what to do next. Its reader may have no terminal. */

import { shortened } from '#base/values/text.ts';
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

/**
 * What a comment says about a change that was refused, and what to do. The log of the run has the words of the remote.
 * The comment stays after a later delivery, so it must still be true then.
 */
const REFUSALS: Readonly<Record<DeliveryRefusal, readonly [finding: string, nextStep: string]>> = {
  push: [
    'a change for this issue is finished, but its push was refused.',
    'Work goes on once a maintainer has allowed the push, or has set `branchPrefix` to a name that the rules for branches accept. The log of the run has the reason.',
  ],
  request: [
    'a change for this issue is finished and pushed, but GitHub refused to open its pull request.',
    'Work goes on once a maintainer has allowed the token to create pull requests. The log of the run has the reason.',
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

/** The comment on a try at an issue of the repository `path`, with its record. The try must have passed the outgoing filter. */
export function formatOutcomeComment(issueTry: IssueTry, path: string): string {
  const { account, outcome } = issueTry;
  const named = replaceIds(account, nameIssue);
  const quotation = replyText(outcome === 'asked' ? named : shortened(named, MAX_REASON_CHARS));
  const [finding, nextStep] = describeOutcome(issueTry);
  return [
    formatTryRecord([issueTry], path),
    `**raft-manager** (automated): ${finding}`,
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
  if (other === undefined) return ['this issue needs an answer before work can go on.', 'Please answer below.'];
  return [`this issue waits for ${other}.`, `Settle ${other} first, or answer below.`];
}

/** `#12` for the id of that issue's item. */
function nameIssue(id: string): string | undefined {
  return ISSUE_ID.test(id) ? id.replace(ISSUE_ID, '#$1') : undefined;
}
