/** What later runs make of the items of a backlog: follow-ups continue them, and repairs of a pull request take them out. */

import { present } from '#base/values/present.ts';
import type { RunGoal } from '../goal/goal.ts';
import { CI_SOURCE, FEEDBACK_SOURCE } from '../run/follow.ts';
import { isRevert, listRevertedItemIds } from '../task/reverts.ts';
import type { TaskJson, TaskRecord } from '../task/task.ts';
import { toJson } from '../task/task-json.ts';
import { withRevertedItems } from './collect.ts';
import { asGone } from './delivery.ts';
import { type ItemClaim, type ItemJson, isItemAnswer, joinClaims } from './item.ts';
import { deriveState, itemState, withState } from './item-state.ts';

/** The part of a later run that concerns the items of an earlier one. */
export interface LaterRun {
  readonly id: string;
  /** Its own items. */
  readonly items: readonly ItemJson[];
  readonly droppedItems?: readonly ItemClaim[] | undefined;
}

/** See `RunJson.droppedItems`. `goal` and `tasks` are those of the run. */
export function listDroppedItems(
  goal: RunGoal | undefined,
  tasks: readonly TaskRecord[],
): readonly ItemClaim[] | undefined {
  const claims = tasks
    .filter(
      ({ spec }) => [CI_SOURCE, FEEDBACK_SOURCE].includes(spec.source ?? '') || isItemAnswer(spec) || isRevert(spec),
    )
    .map(toJson)
    .flatMap(listClaims);
  const isOwn = (id: string): boolean => goal?.criteria.some((one) => one.id === id) === true;
  return joinClaims(claims.filter(({ id, is }) => (is === 'open' || is === 'partial') && !isOwn(id)));
}

/** What a merged repair says about items. A revert of an item that finds nothing to undo shows that a repair has not said it. */
function listClaims(task: TaskJson): readonly ItemClaim[] {
  const { merged, result, state } = task;
  if (!isRevert(task)) return (merged && result?.items) || [];
  const gone = state === 'completed' && !merged ? listRevertedItemIds(task) : [];
  return gone.map((id) => ({ id, is: 'open', reason: 'The result no longer has its changes.' }));
}

/** The items of a run with what `run` has made of them. One that it has no answer for is not opened again. */
export function withLaterRun(items: readonly ItemJson[], run: LaterRun): readonly ItemJson[] {
  const changed = items.map((item): ItemJson => {
    const state = itemState(item);
    const later = run.items.find(({ id }) => id === item.id);
    if (later !== undefined && (later.tasks.length > 0 || state.is === 'open')) return { ...later, run: run.id };
    const claim = state.is === 'done' ? run.droppedItems?.find(({ id }) => id === item.id) : undefined;
    if (claim === undefined) return item;
    const dropped = deriveState(claim.is === 'open' ? 'reverted' : 'unmet', { ...state, evidence: undefined });
    return withState({ ...item, ...present({ reason: claim.reason }) }, dropped);
  });
  // Duplicates share the fate of their original.
  return run.droppedItems === undefined ? changed : withRevertedItems(changed, []);
}

/** The items that a later run has taken over, unless `tasks` include those of that run. */
export function listItemsElsewhere(
  items: readonly ItemJson[] | undefined,
  tasks: readonly Pick<TaskJson, 'runId'>[],
): readonly ItemJson[] {
  return (items ?? []).filter(({ run }) => run !== undefined && !tasks.some(({ runId }) => runId === run));
}

/** `items` with what git shows of them, by their ids, for a run whose log does not know it. */
export function withFates(
  items: readonly ItemJson[],
  { gone, landed }: Record<'gone' | 'landed', readonly string[]>,
): readonly ItemJson[] {
  const known = items.map((item) =>
    landed.includes(item.id) ? withState(item, deriveState(item.state, { ...item, delivery: 'landed' })) : item,
  );
  return withRevertedItems(
    known.map((item) => (gone.includes(item.id) ? asGone(item) : item)),
    [],
  );
}
