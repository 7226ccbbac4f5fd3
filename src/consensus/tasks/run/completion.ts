/** When the work of a run is over. */
import { submissionStatus } from '../task/submission-gate.ts';
import { isSettled, type TaskJson, type TaskState } from '../task/task.ts';

type Progress = Pick<TaskJson, 'dependsOn' | 'id' | 'state'>;

/** Whether an agent holds a task in this state. */
export function isActive(state: TaskState): boolean {
  return state === 'assigned' || state === 'running';
}

/**
 * Whether a task is running, ready to start, or waiting for the rest of its submission. If none is, the run cannot continue
 * without a decision.
 */
export function canProgress(tasks: readonly (Progress & { readonly reason?: string })[]): boolean {
  if (tasks.some((task) => task.state === 'parked' && submissionStatus(task) === 'waiting')) return true;
  const incomplete = new Set(tasks.filter(({ state }) => state !== 'completed').map(({ id }) => id));
  return tasks.some(({ dependsOn, state }) => !isSettled(state) && !dependsOn.some((id) => incomplete.has(id)));
}

export function allCompleted(tasks: readonly Pick<Progress, 'state'>[]): boolean {
  return tasks.every(({ state }) => state === 'completed');
}

/** Whether nothing is left to resume or review. Dropped tasks and their dependents do not count. */
export function isFinal(tasks: readonly Pick<Progress, 'state'>[]): boolean {
  const hasDropped = tasks.some(({ state }) => state === 'cancelled');
  return tasks.every(
    ({ state }) => state === 'completed' || (hasDropped && (state === 'cancelled' || state === 'blocked')),
  );
}
