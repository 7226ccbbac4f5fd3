/** Values of the port, for the tests that need no server. */

import type { FollowStatus } from '#domain/run/follow.ts';
import type { Check, Comment, PullRequestState } from '#integrations/forge.ts';

export const HEAD = 'a'.repeat(40);
const URL = 'https://github.com/acme/app/pull/7';

export const PULL: PullRequestState = {
  ...{ id: 'PR', url: URL, state: 'open', branch: 'raft/r/result', head: HEAD, hasDependents: false },
  base: { name: 'main', commit: 'b'.repeat(40), checks: [] },
  ...{ mergeability: 'mergeable', reason: '', checks: [], comments: [], hasDraftReview: false },
};

export const STATUS: FollowStatus = {
  ...{ state: 'following', reason: '', url: URL, remote: 'origin', branch: PULL.branch, base: 'main', head: HEAD },
  ...{
    mergeability: 'mergeable',
    checks: { counts: {}, items: [] },
    comments: { counts: {}, items: [] },
    repairRuns: [],
  },
};

export function check(name: string, state: Check['state'], more: Partial<Check> = {}): Check {
  return { id: name, name, state, url: '', ...more };
}

export function comment(more: Partial<Comment> = {}): Comment {
  return {
    id: 'C',
    revision: 'r1',
    author: { login: 'ann', kind: 'writer' },
    body: 'Why?',
    url: '',
    isResolved: false,
    ...more,
  };
}
