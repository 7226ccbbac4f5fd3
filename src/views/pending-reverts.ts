/** What the surfaces say about reverts that have not arrived. */

import { listText } from '#base/values/text.ts';
import type { PendingRevert, RunJson } from '#domain/run/run.ts';

/** What the user must do so that a revert arrives, as a clause. */
export function describeArrival({ command, pullRequest }: PendingRevert): string {
  return pullRequest === undefined
    ? `has not been delivered; to deliver it: ${command}`
    : `takes effect when ${pullRequest} is merged`;
}

/** One clause for each step that pending reverts need, as in `the revert of a, b has not been delivered; to deliver it: …`. */
export function describePendingReverts({ pendingReverts = [] }: Pick<RunJson, 'pendingReverts'>): readonly string[] {
  return [...Map.groupBy(pendingReverts, describeArrival)].map(
    ([arrival, some]) =>
      `the revert of ${listText(
        some.map(({ id }) => id),
        some.length,
      )} ${arrival}`,
  );
}
