/** Whether an item or an imported task has fixed its GitHub issue. */

import { oneLine } from '#base/values/text.ts';
import type { GoalJson } from '../goal/goal.ts';
import type { TaskJson } from '../task/task.ts';
import type { ItemJson } from './item.ts';
import { itemState } from './item-state.ts';

/** Whether an item is done and in the result, and a tester has shown that unless the run has none. */
export function isFixedItem(item: ItemJson, goal: Pick<GoalJson, 'status'>): boolean {
  const { delivery, evidence, is } = itemState(item);
  return is === 'done' && delivery !== 'skipped' && (evidence !== undefined || goal.status === 'off');
}

/** Why a completed task has not fixed the issue from which it was imported; undefined if it has. */
export function whyNotFixed({
  merged,
  result,
  revertedBy,
}: Pick<TaskJson, 'merged' | 'result' | 'revertedBy'>): string | undefined {
  if (revertedBy !== undefined) return `its work was reverted by ${revertedBy}`;
  if (!merged) return `it changed nothing${result?.summary ? `: ${oneLine(result.summary)}` : ''}`;
  return isPartialFix({ result }) ? 'it did only a part of its issue' : undefined;
}

/** Whether the coder of an imported issue says that it has done only a part. */
export function isPartialFix({ result }: { readonly result?: TaskJson['result'] | undefined }): boolean {
  return result?.items?.some(({ is }) => is === 'partial') === true;
}
