/** The command that counts a call of a model outside of any attempt, such as the one that fills in a pull request's template. */

import type { CommandOf } from '../commands/command.ts';
import type { TaskResult } from '../commands/result.ts';
import { accept, type Change, putTask, refuse } from '../machine/change.ts';
import { updateTotals } from '../machine/controls.ts';
import { NO_USAGE } from './usage.ts';

/** Adds the usage to that of the task, in any state, and so to its run and its budgets. */
export function addTaskUsage(change: Change, { taskId, usage }: CommandOf<'add-usage'>): TaskResult<'add-usage'> {
  const record = change.state.tasks.get(taskId);
  if (record === undefined) return refuse('UNKNOWN_TASK', `there is no task ${taskId}`);
  putTask(change, updateTotals(change, record, { before: NO_USAGE, after: usage }));
  change.events.push({ type: 'phase', taskId, phase: null });
  return accept({ taskId });
}
