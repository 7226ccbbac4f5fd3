/** The earlier tests that tasks leave to the goal check. They belong to log level 15. */

import type { ItemJson } from '../item/item.ts';
import { itemState } from '../item/item-state.ts';
import { type Change, putTask } from '../machine/change.ts';
import { checkKey } from '../queue/check-key.ts';
import { markReverted } from '../task/reverts.ts';
import type { TaskJson, TaskRecord } from '../task/task.ts';
import { bareId, qualifiedId } from '../task/task-id.ts';
import { type GoalCheck, hasTester, LANDING_SOURCE, type RunGoal } from './goal.ts';

/**
 * Whether a task may leave its earlier tests to the goal check. That runs one `verify` on the whole result, so all `tasks` of
 * the run must have the same checks. A check need not follow an update from the target, and a removal belongs to no item.
 */
export function mayLeaveTests(
  { runId, spec }: TaskRecord,
  goal: RunGoal | undefined,
  tasks: readonly TaskRecord[],
): boolean {
  const { reverts, takesOut } = spec.worktree ?? {};
  if (!hasTester(goal) || spec.source === LANDING_SOURCE || (reverts ?? takesOut) !== undefined) return false;
  const keys = tasks.flatMap(({ id: taskId, runId: own, spec: { role, worktree, ...rest } }) =>
    own === runId && worktree !== undefined && role === undefined ? checkKey({ ...rest, taskId, worktree }) : [],
  );
  return new Set(keys).size === 1;
}

/** The tasks whose earlier tests the next goal check must run: their work is in the result, and has yet to land. */
export function listDueTasks(tasks: readonly TaskJson[], items: readonly ItemJson[] = []): readonly TaskJson[] {
  return markReverted(tasks).filter(({ abandoned, evidence, id, isLanded, merged, revertedBy }) => {
    const { isUnaccepted, outcome } = evidence?.earlierTests ?? {};
    if (!merged || (abandoned ?? isLanded ?? revertedBy) || !(outcome === 'deferred' || isUnaccepted)) return false;
    const own = items.filter(({ commits }) => commits?.some(({ task }) => task === bareId(id)));
    return own.length === 0 || own.some((item) => itemState(item).delivery !== 'skipped');
  });
}

/** Copies what a tester's attempt has found out about the earlier tests to the evidence of their tasks. */
export function recordEarlierTests(change: Change, { runId = '' }: TaskRecord, check: GoalCheck | undefined): void {
  for (const { task, ...found } of check?.earlierTests ?? []) {
    const record = change.state.tasks.get(qualifiedId(runId, task));
    const work = record?.last?.work;
    if (record?.last === undefined || work?.checks?.earlierTests === undefined) continue;
    const { isUnaccepted: _outdated, ...known } = work.checks.earlierTests;
    const checks = { ...work.checks, earlierTests: { ...known, ...found } };
    putTask(change, { ...record, last: { ...record.last, work: { ...work, checks } } });
    change.events.push({ type: 'phase', taskId: record.id, phase: null });
  }
}
