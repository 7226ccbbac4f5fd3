/** Condenses a reading of a pull request into what the log keeps and the surfaces show. Pure. */

import { MAX_FOLLOW_ITEMS, MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { plain } from '#base/shell/plain-text.ts';
import { shortened } from '#base/values/text.ts';
import {
  CHECK_STATES,
  COMMENT_STATES,
  type FollowItem,
  type FollowItems,
  type FollowStatus,
} from '#domain/run/follow.ts';
import type { Comment, PullRequestState } from '#integrations/forge.ts';
import type { Assessment } from './policy.ts';

const MAX_NAME_CHARS = 200;

export function observationOf(
  { base, branch, head, mergeability, reason, url, whyChecksMissing }: PullRequestState,
  { checks, comments, isConflictLeft }: Assessment,
): Omit<FollowStatus, 'remote' | 'repairRuns' | 'state'> {
  // The conflict is listed with the checks, so that every surface shows that it waits for the user.
  const conflict = { name: `conflict with ${base.name}`, state: 'needs-decision', url } as const;
  // Without this entry, the list could look as if all checks had passed.
  const missing = { name: 'checks that cannot be read', state: 'needs-decision', url } as const;
  const reasons = [plain(reason), whyChecksMissing].filter((one) => one).join('; ');
  return {
    ...{ reason: shortened(reasons, MAX_LINE_CHARS), url, branch, base: base.name, head, mergeability },
    checks: listed(CHECK_STATES, [
      ...(isConflictLeft ? [conflict] : []),
      ...(whyChecksMissing === undefined ? [] : [missing]),
      ...checks.map(({ check, state }) => ({ name: check.name, state, url: check.url })),
    ]),
    comments: listed(
      COMMENT_STATES,
      comments.map(({ comment, state }) => ({ name: nameOf(comment), state, url: comment.url })),
    ),
  };
}

/** Names a comment by its author and place, as in `ann on src/parse.ts:12` or `ann on src/parse.ts:9-12`. */
export function nameOf({ author, thread }: Comment): string {
  if (thread === undefined) return author.login;
  const { line, lineCount, path } = thread;
  if (line === undefined) return `${author.login} on ${path}`;
  return `${author.login} on ${path}:${lineCount === undefined ? '' : `${line - lineCount + 1}-`}${line}`;
}

function listed<State extends string>(order: readonly State[], all: readonly FollowItem<State>[]): FollowItems<State> {
  const groups = order.map((state) => [state, all.filter((item) => item.state === state)] as const);
  const counts = groups.flatMap(([state, { length }]) => (length === 0 ? [] : [[state, length]]));
  const items = groups.flatMap(([, group]) => group).slice(0, MAX_FOLLOW_ITEMS);
  return {
    counts: Object.fromEntries(counts),
    items: items.map(({ name, state, url }) => ({
      name: shortened(plain(name), MAX_NAME_CHARS),
      state,
      // Any service can set the link of its check.
      url: url.length <= MAX_LINE_CHARS && /^https?:\/\/[!-~]+$/.test(url) ? url : '',
    })),
  };
}
