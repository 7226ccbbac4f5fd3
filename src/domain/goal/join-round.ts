/** Turns an early tester into a tester of the first round. */

import { type Change, moveTaskToEnd, putTask } from '../machine/change.ts';
import { queueTask } from '../task/dependencies.ts';
import { freshBudget } from '../task/lifecycle.ts';
import { leaseOf, type TaskRecord } from '../task/task.ts';

/** Gives `early` the place and the settings of the `submitted` task. It keeps its report, findings, usage and attempt. */
export function joinRound(change: Change, early: TaskRecord, submitted: TaskRecord): void {
  const { order, spec, submittedAt, submittedIndex } = submitted;
  const joined = { ...early, order, spec, submittedAt, submittedIndex };
  moveTaskToEnd(change, early);
  if (leaseOf(joined) === undefined) return queueInRound(change, joined);
  putTask(change, joined);
  change.events.push({ type: 'phase', taskId: joined.id, phase: joined.stage ?? null });
}

/** Queues a tester that has joined its round. Its early attempt does not count against its limits. */
export function queueInRound(change: Change, tester: TaskRecord): void {
  const fresh = { ...tester, failures: 0, losses: 0, ...freshBudget(tester) };
  queueTask(change, fresh, { notBefore: 0, reason: 'the merged result needs its verdict' });
}
