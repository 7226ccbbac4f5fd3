/** The length of the longest chain of tasks that wait for a task. Among equal priorities, the longest goes first. */

import { MAX_CHAIN_LENGTH } from '#base/limits/tasks.ts';
import type { FullId } from '#base/values/ids.ts';
import { applies } from '../commands/level-rules.ts';
import { type Change, putTask } from './change.ts';

/**
 * Raises `chain` of the direct and indirect dependencies of these tasks. A value only grows, and stops at
 * `MAX_CHAIN_LENGTH`, so each dependency is visited a bounded number of times over all submissions.
 */
export function extendChains(change: Change, taskIds: readonly FullId[]): void {
  if (!applies('longestChainFirst', change.state)) return;
  const { tasks } = change.state;
  const raised = new Map<string, number>();
  const lengthOf = (id: string): number => raised.get(id) ?? tasks.get(id)?.chain ?? 0;
  // Dependents usually follow their dependencies, so in reverse one pass is enough. The set grows during the loop.
  const pending = new Set(taskIds.toReversed());
  for (const id of pending) {
    pending.delete(id);
    const length = Math.min(MAX_CHAIN_LENGTH, lengthOf(id) + 1);
    for (const dependency of tasks.get(id)?.spec.dependsOn ?? []) {
      const state = tasks.get(dependency)?.phase.state;
      if (state === undefined || state === 'completed' || lengthOf(dependency) >= length) continue;
      raised.set(dependency, length);
      pending.add(dependency);
    }
  }
  for (const [id, chain] of raised) {
    const record = tasks.get(id);
    if (record !== undefined) putTask(change, { ...record, chain });
  }
}
