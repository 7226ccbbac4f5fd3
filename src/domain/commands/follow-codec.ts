/** The type checks of `codec.ts` for the record in `follow-run`. */
import type * as follow from '../run/follow.ts';
import { CHECK_STATES, COMMENT_STATES, FOLLOW_STATES, MERGEABILITIES } from '../run/follow.ts';
import { isObject, list, oneOf, positive, record, type Shape, text } from './shape.ts';

function itemsOf<State extends string>(states: readonly State[]): Shape<follow.FollowItems<State>> {
  const state = oneOf<string>(...states);
  const counts = (value: unknown): value is follow.FollowItems<string>['counts'] =>
    isObject(value) && Object.entries(value).every(([key, count]) => state(key) && positive(count));
  const items = list(record<follow.FollowItem<string>>({ name: text, state, url: text }));
  return record<follow.FollowItems<string>>({ counts, items }) as Shape<follow.FollowItems<State>>;
}

export const followRecord = record<follow.FollowRecord>({
  version: positive,
  status: record<follow.FollowStatus>({
    state: oneOf(...FOLLOW_STATES),
    reason: text,
    url: text,
    remote: text,
    branch: text,
    base: text,
    head: text,
    mergeability: oneOf(...MERGEABILITIES),
    checks: itemsOf(CHECK_STATES),
    comments: itemsOf(COMMENT_STATES),
    repairRuns: list(text),
  }),
  journal: text,
});
