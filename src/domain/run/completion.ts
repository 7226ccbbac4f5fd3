/** When the work of a run is over. */
import { LANDING_SOURCE } from '../goal/goal.ts';
import { isRevert } from '../task/reverts.ts';
import { submissionStatus } from '../task/submission-gate.ts';
import { isMerging, isSettled, type TaskJson, type TaskState } from '../task/task.ts';

type Progress = Pick<TaskJson, 'dependsOn' | 'id' | 'isEarly' | 'state'>;

/** Whether an agent holds a task in this state. */
export function isActive(state: TaskState): boolean {
  return state === 'assigned' || state === 'running';
}

/** The tasks for which a run waits: all but its early testers. */
function listAwaited<Task extends Pick<Progress, 'isEarly'>>(tasks: readonly Task[]): readonly Task[] {
  return tasks.filter(({ isEarly }) => !isEarly);
}

/** Whether an agent holds a task for which the run waits. */
export function hasActiveTask(tasks: readonly Pick<Progress, 'isEarly' | 'state'>[]): boolean {
  return listAwaited(tasks).some(({ state }) => isActive(state));
}

/**
 * Whether a task is running, ready to start, or waiting for the rest of its submission. If none is, the run cannot continue
 * without a decision.
 */
export function canProgress(tasks: readonly (Progress & { readonly reason?: string })[]): boolean {
  if (tasks.some((task) => task.state === 'parked' && submissionStatus(task) === 'waiting')) return true;
  const incomplete = new Set(tasks.filter(({ state }) => state !== 'completed').map(({ id }) => id));
  return listAwaited(tasks).some(
    ({ dependsOn, state }) => !isSettled(state) && !dependsOn.some((id) => incomplete.has(id)),
  );
}

/** The fields of a task that decide whether it can progress within a budget. */
export type BudgetedTask = Progress & Pick<TaskJson, 'phase' | 'reason' | 'role' | 'source' | 'takesOut'>;

/** How much of a budget is left: some for every task, only the reserve for the goal check, or none. */
export type BudgetStage = 'open' | 'reserve' | 'spent';

/** Whether a task continues when only the reserve is left: it judges, removes or lands work, or is in the merge queue. */
export function mayUseReserve(task: BudgetedTask): boolean {
  const { role, source, takesOut } = task;
  if (isMerging(task)) return true;
  return role === 'tester' || takesOut !== undefined || source === LANDING_SOURCE || isRevert(task);
}

/** Like `canProgress`, but only for the tasks that the budget allows. */
export function canProgressAt(stage: BudgetStage, tasks: readonly BudgetedTask[]): boolean {
  if (stage !== 'reserve') return stage === 'open' && canProgress(tasks);
  const isStopped = (task: BudgetedTask): boolean => task.state !== 'completed' && !mayUseReserve(task);
  return canProgress(tasks.map((task) => (isStopped(task) ? { ...task, state: 'blocked' } : task)));
}

export function allCompleted(tasks: readonly Pick<Progress, 'state'>[]): boolean {
  return tasks.every(({ state }) => state === 'completed');
}

/** Whether nothing is left to resume or review. Dropped tasks and their dependents do not count. */
export function isFinal(tasks: readonly Pick<Progress, 'isEarly' | 'state'>[]): boolean {
  const hasDropped = tasks.some(({ state }) => state === 'cancelled');
  return listAwaited(tasks).every(
    ({ state }) => state === 'completed' || (hasDropped && (state === 'cancelled' || state === 'blocked')),
  );
}
