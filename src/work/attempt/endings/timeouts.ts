/** Says that `timeout` has ended a call, and what the user can do about it. */

import { durationText } from '#base/values/duration.ts';
import type { Millis } from '#base/values/ids.ts';
import type { TaskMachine } from '#domain/machine/machine.ts';
import { isPrompt, type TaskRecord } from '#domain/task/task.ts';

type TaskLog = Pick<TaskMachine, 'runs' | 'tasks'>;

/** The reason of an attempt whose call has reached `limitMs`, with the remedies that apply to this task. */
export function timeoutReason(record: TaskRecord, limitMs: Millis, log: TaskLog): string {
  // `durationText` would round 90 s to 2 min.
  const limit = limitMs % 60_000 === 0 ? durationText(limitMs) : `${limitMs / 1_000} s`;
  const retry = isPrompt(record.spec) ? 'a retry continues the work; ' : '';
  return `timed out after ${limit}; ${retry}for more time, ${howToRaise(record, log)}`;
}

/** Where a higher `timeout` takes effect. A resumed run reads its task file again, but not the project file. */
function howToRaise({ replannedFor, runId = '', spec, submittedIndex }: TaskRecord, { runs, tasks }: TaskLog): string {
  const hasFile = runs.get(runId)?.plan.file !== undefined;
  if (spec.role !== undefined) {
    return hasFile
      ? 'set a higher `timeout` at the top of the task file, and resume the run'
      : 'start a run with a higher `timeout` at the top of its plan';
  }
  const isAdded = [...tasks.values()].some((other) => other.runId === runId && other.submittedIndex < submittedIndex);
  // An edit of the file would undo the changes of the planner.
  return hasFile && !isAdded && replannedFor === undefined
    ? 'give the task a higher `timeout` in the task file, and resume the run'
    : 'add the task under a new id with a higher `timeout` (--task-timeout)';
}
