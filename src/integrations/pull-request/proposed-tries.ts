/** Selects the tries for the record in a description. */

import type { GoalJson } from '#domain/goal/goal.ts';
import { isFixedItem } from '#domain/item/fixed.ts';
import type { IssueTry } from '#domain/item/issue-try.ts';
import type { ItemJson } from '#domain/item/item.ts';
import { itemState } from '#domain/item/item-state.ts';
import { findProposedCommit, type ItemPull } from '#domain/item/pulls.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { findItemWait, type ReportedRun } from '#views/waiting-items.ts';
import { toRevertIn } from '../issues/try-record.ts';

/** The fields of the `Work` of a description that decide its tries. */
interface TriedWork {
  readonly goal?: GoalJson | undefined;
  readonly pull?: ItemPull | undefined;
  readonly run?: ReportedRun;
  readonly tasks: readonly TaskJson[];
  readonly tries?: readonly IssueTry[];
}

/**
 * The tries of `work` as they stand once its pull request is pushed. The items are ahead of the logs of the earlier runs, which
 * know nothing of a revert or a repair until it is delivered.
 */
export function listProposedTries(work: TriedWork): readonly IssueTry[] {
  const { goal, pull, tasks, tries = [] } = work;
  const wasMerged = tasks.some(({ mergedIn }) => mergedIn);
  return tries.flatMap((logged) => {
    // The log says why the work has no pull request until this delivery has succeeded.
    const issueTry = logged.outcome === 'fixed' ? { ...logged, isCutShort: false, refusal: undefined } : logged;
    const item = goal?.items?.find(({ source }) => source === issueTry.source);
    if (pull !== undefined && !pull.items.includes(item?.id ?? '')) return [];
    if (goal === undefined || item === undefined) return issueTry;
    const isInEarlierPart = wasMerged && itemState(item).delivery === 'landed';
    if (issueTry.outcome === 'fixed' && !isFixedItem(item, goal))
      return toReverted(issueTry, { isInEarlierPart, pull });
    // The pull request of that part has its record.
    return isInEarlierPart ? [] : updateTry(issueTry, item, work);
  });
}

/** A try whose work is taken out. If another pull request has delivered the work, that takes effect only with the merge of this one. */
function toReverted(
  issueTry: IssueTry,
  { isInEarlierPart, pull }: Pick<TriedWork, 'pull'> & { readonly isInEarlierPart: boolean },
): IssueTry {
  const isDelivered = pull === undefined ? isInEarlierPart : issueTry.pullRequest !== pull.url;
  return isDelivered ? { ...issueTry, pendingRevert: toRevertIn('') } : { ...issueTry, outcome: 'reverted' };
}

function updateTry(issueTry: IssueTry, item: ItemJson, { pull, run, tasks }: TriedWork): IssueTry {
  const proposed = { ...issueTry, commits: issueTry.commits.map((id) => findProposedCommit(pull && [pull], id)) };
  // Another clone cannot continue a task that waits for a person, and must not build its issue again without news.
  const wait = findItemWait(item, { run, runId: item.run ?? run?.id ?? '', tasks });
  return wait?.task === undefined ? proposed : { ...proposed, outcome: 'given-up', account: wait.reason };
}
