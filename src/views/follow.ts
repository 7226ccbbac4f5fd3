/** What the surfaces say about a followed pull request. */
import type { CheckState, CommentState, FollowItems, FollowStatus, Mergeability } from '#domain/run/follow.ts';

/** Follows a count, or the name of a check or comment. */
export const ITEM_TEXTS: Readonly<Record<CheckState | CommentState, string>> = {
  'needs-decision': 'left to you',
  'needs-approval': 'awaiting approval',
  'fails-on-base': 'failing on the base too',
  cancelled: 'cancelled',
  failed: 'failed',
  repairing: 'with an agent',
  rerunning: 'to be rerun',
  pending: 'pending',
  passed: 'passed',
  untrusted: 'ignored as untrusted',
  waiting: 'waiting',
  answered: 'answered',
  addressed: 'addressed',
  resolved: 'resolved',
};

const MERGE_TEXTS: Readonly<Record<Mergeability, string | undefined>> = {
  mergeable: undefined,
  unknown: undefined,
  conflicting: 'conflicts with its base',
  behind: 'must be updated with its base',
  blocked: 'awaits a review or a required check',
  draft: 'is a draft',
  queued: 'is in the merge queue',
  dequeued: 'was removed from the merge queue',
};

const STATE_TEXTS: Readonly<Record<FollowStatus['state'], string>> = {
  following: 'followed',
  stopped: 'no longer followed',
  'needs-review': 'needs review',
  merged: 'merged',
  closed: 'closed without a merge',
};

export function followStateText({ state }: FollowStatus): string {
  return STATE_TEXTS[state];
}

/** `1 failed, 3 passed`; empty if there are none. */
export function itemCountsText({ counts }: FollowItems<CheckState> | FollowItems<CommentState>): string {
  return Object.entries(counts)
    .map(([state, count]) => `${count} ${ITEM_TEXTS[state as keyof typeof ITEM_TEXTS]}`)
    .join(', ');
}

/** What keeps an open pull request from being merged, besides its checks and comments. */
export function mergeText({ mergeability, state }: FollowStatus): string | undefined {
  return state === 'merged' || state === 'closed' ? undefined : MERGE_TEXTS[mergeability];
}

/** `followed; checks: 3 passed; comments: 1 addressed`. It has no text by others. */
export function followSummary(status: FollowStatus): string {
  return `${followStateText(status)}; ${pullSummary(status)}`;
}

/** `checks: 3 passed; comments: 1 addressed`, after what keeps the pull request from being merged. */
export function pullSummary(status: FollowStatus): string {
  const comments = itemCountsText(status.comments);
  const checks = `checks: ${itemCountsText(status.checks) || 'none yet'}`;
  return [mergeText(status), checks, comments && `comments: ${comments}`].filter((part) => part).join('; ');
}

/** The heading of the open pull requests in the report of a night. */
export const EARLIER_PULLS_HEADING = 'Pull requests of earlier nights that wait for a review';

/** Whether nothing is under way, so that the status is worth a notification. */
export function isFollowSettled({ checks, comments, state }: FollowStatus): boolean {
  if (state !== 'following') return state !== 'stopped';
  const states = [...Object.keys(checks.counts), ...Object.keys(comments.counts)];
  if (states.includes('needs-decision') || states.includes('needs-approval')) return true;
  return states.length > 0 && !states.some((one) => /^(?:failed|repairing|rerunning|pending|waiting)$/.test(one));
}

/** Whether an open pull request has something that only the user can deal with. */
export function followNeedsUser({ checks, comments, mergeability, state }: FollowStatus): boolean {
  if (state !== 'following') return state === 'needs-review';
  const { cancelled, 'fails-on-base': onBase, 'needs-approval': unapproved, 'needs-decision': left } = checks.counts;
  return (
    mergeability === 'dequeued' ||
    (cancelled ?? onBase ?? unapproved ?? left ?? comments.counts['needs-decision']) !== undefined
  );
}
