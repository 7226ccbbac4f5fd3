/** The version of a task, with which a decision names the state that its user has seen. */
import type { Refusal } from '../commands/result.ts';
import type { TaskJson } from './task.ts';

type Task = Pick<TaskJson, 'changedIndex' | 'fence' | 'id' | 'merged' | 'role' | 'state' | 'submittedIndex'>;

/**
 * The version of a task that is parked, has failed or was cancelled: a log index that grows whenever the task stops again. It is
 * derived from fields that older members report too.
 *
 * A check judges the whole result, so its version also covers the other testers and the merged tasks among `tasksOfRun`.
 */
export function versionOf(task: Task, tasksOfRun: Iterable<Task>): number | undefined {
  if (task.state !== 'parked' && task.state !== 'failed' && task.state !== 'cancelled') return undefined;
  const related = task.role === 'tester' ? [...tasksOfRun].filter((one) => one.merged || one.role === 'tester') : [];
  return Math.max(...[task, ...related].map((one) => Math.max(one.changedIndex ?? one.submittedIndex, one.fence ?? 0)));
}

/** The task with its `version`, if it has one. */
export function withVersion<T extends Task>(task: T, tasksOfRun: Iterable<Task>): T & Pick<TaskJson, 'version'> {
  const version = versionOf(task, tasksOfRun);
  return version === undefined ? task : { ...task, version };
}

/** The rejection of a decision that was made on `version`; undefined if the task still has that version. */
export function whyOutdated(version: number, task: Task, tasksOfRun: Iterable<Task>): Refusal | undefined {
  if (versionOf(task, tasksOfRun) === version) return undefined;
  const subject = task.role === 'tester' ? `${task.id} or the result that it checks` : task.id;
  const message = `${subject} has changed since it was shown, so the decision was not applied; the task is ${task.state} now, look at it again`;
  return { ok: false, code: 'STALE_VERSION', message };
}
