/** What the surfaces say about reverts that have not arrived. */

import { listText } from '#base/values/text.ts';
import type { PendingRevert, RunJson } from '#domain/run/run.ts';
import type { RevertedTask } from '#domain/task/worktree.ts';
import { type NamedItems, nameItem } from './item-names.ts';

/** What the user must do so that a revert arrives, as a clause. */
export function describeArrival({ command, pullRequest }: PendingRevert): string {
  return pullRequest === undefined
    ? `has not been delivered; to deliver it: ${command}`
    : `takes effect when ${pullRequest} is merged`;
}

/** The names of reverted tasks and items. One with `partOf` is an item. */
export function nameRevertedWork(
  work: readonly RevertedTask[],
  items: NamedItems | undefined,
  limit = work.length,
): string {
  return listText(
    work.map(({ id, partOf }) => (partOf === undefined ? id : nameItem(id, items))),
    limit,
  );
}

/** One clause for each step that pending reverts need, as in `the revert of a, b has not been delivered; to deliver it: …`. */
export function describePendingReverts({
  goal,
  pendingReverts = [],
}: Pick<RunJson, 'goal' | 'pendingReverts'>): readonly string[] {
  return [...Map.groupBy(pendingReverts, describeArrival)].map(
    ([arrival, some]) => `the revert of ${nameRevertedWork(some, goal?.items)} ${arrival}`,
  );
}
