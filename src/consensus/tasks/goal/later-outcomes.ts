/** What later runs make of the items of a backlog: follow-ups continue them, and repairs of a pull request take them out. */

import { present } from '#base/values/present.ts';
import { CI_SOURCE, FEEDBACK_SOURCE } from '../run/follow.ts';
import type { TaskRecord } from '../task/task.ts';
import { toJson } from '../task/task-json.ts';
import { withRevertedItems } from './collect-items.ts';
import type { RunGoal } from './goal.ts';
import { type ItemClaim, type ItemJson, isItemAnswer, joinClaims } from './item.ts';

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
  const repairs = tasks
    .filter(({ spec }) => spec.source === CI_SOURCE || spec.source === FEEDBACK_SOURCE || isItemAnswer(spec))
    .map(toJson)
    .filter(({ merged }) => merged);
  const claims = repairs.flatMap(({ result }) => result?.items ?? []);
  const isOwn = (id: string): boolean => goal?.criteria.some((one) => one.id === id) === true;
  return joinClaims(claims.filter(({ id, is }) => (is === 'open' || is === 'partial') && !isOwn(id)));
}

/** The items of a run with what `run` has made of them. One that it has no answer for is not opened again. */
export function withLaterRun(items: readonly ItemJson[], run: LaterRun): readonly ItemJson[] {
  const changed = items.map((item): ItemJson => {
    const later = run.items.find(({ id }) => id === item.id);
    if (later !== undefined && (later.tasks.length > 0 || item.state === 'open')) return { ...later, run: run.id };
    const claim = item.state === 'done' ? run.droppedItems?.find(({ id }) => id === item.id) : undefined;
    if (claim === undefined) return item;
    const { evidence: _outdated, ...rest } = item;
    return { ...rest, state: claim.is === 'open' ? 'reverted' : 'unmet', ...present({ reason: claim.reason }) };
  });
  // Duplicates share the fate of their original.
  return run.droppedItems === undefined ? changed : withRevertedItems(changed, []);
}
