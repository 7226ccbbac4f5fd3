/** How all surfaces name the phase of a task and the state of a merge queue. */
import { WAITING_FOR_TURN } from '#base/errors/reasons.ts';
import { noticeKind } from '#domain/queue/queue-record.ts';
import type { QueueJson } from '#domain/queue/queue-view.ts';
import { countsText, type TaskJson } from '#domain/task/task.ts';
import { isCompletedUnmet } from './goal-report.ts';

/** The lists of a queue, in the order in which they are shown. */
export const QUEUE_LISTS = ['verifying', 'waiting', 'returned', 'standby'] as const;

/** `running`, or `running (verifying)` if the phase says more than the state; `interrupted` if its run has stopped, and `reverted`. */
export function stateAndPhase({
  interrupted,
  phase,
  ...task
}: Pick<TaskJson, 'interrupted' | 'phase' | 'reason' | 'result' | 'revertedBy' | 'role' | 'state'>): string {
  if (interrupted) return 'interrupted';
  if (task.revertedBy !== undefined) return 'reverted';
  if (isCompletedUnmet(task)) return 'completed (unmet)';
  if (task.role === 'tester' && task.state === 'completed' && !task.result?.check) return 'completed (unchecked)';
  if (phase != null && task.reason === WAITING_FOR_TURN) return `${task.state} (waiting to verify)`;
  return phase == null || phase === 'working' ? task.state : `${task.state} (${phase})`;
}

/** True if a queue has neither work, a holder nor a problem. */
export function isQueueIdle(queue: QueueJson): boolean {
  const { baseFailure, holder, waitsFor } = queue;
  return (baseFailure ?? holder ?? waitsFor) === null && QUEUE_LISTS.every((list) => queue[list].length === 0);
}

/** The name under which a list of a queue is shown. A batch that only waits for its turn is `next`, and not `verifying`. */
export function listLabel(list: (typeof QUEUE_LISTS)[number], waitsFor: string | null): string {
  return list === 'verifying' && waitsFor === WAITING_FOR_TURN ? 'next' : list;
}

/** `2 verifying, 3 waiting, run by coder-1` */
export function queueSummary(queue: QueueJson): string {
  const sizes = QUEUE_LISTS.map((list) => [listLabel(list, queue.waitsFor), queue[list].length] as const);
  const counts = countsText(Object.fromEntries(sizes));
  return `${counts || 'empty'}, ${queue.holder === null ? 'no worker runs it' : `run by ${queue.holder}`}`;
}

/** A failing base, and why the queue cannot progress. `quote` is applied to the text from commands. */
export function queueProblems({ baseFailure, waitsFor }: QueueJson, quote = (text: string): string => text): string[] {
  return [
    ...(baseFailure === null ? [] : [`base fails: ${quote(baseFailure)}`]),
    ...(waitsFor === null ? [] : [`delayed: ${quote(waitsFor)}`]),
  ];
}

/** The notices for a view that also shows `baseFailure`. */
export function currentNotices({ notices }: QueueJson): readonly string[] {
  return notices.filter((notice) => noticeKind(notice) !== 'base-fails');
}

/** True if a run's queue is worth showing: it is in use, or has something to report. */
export function isQueueNotable(queue: QueueJson | null | undefined): queue is QueueJson {
  return queue != null && (!isQueueIdle(queue) || currentNotices(queue).length > 0);
}
