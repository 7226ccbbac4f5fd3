/** Renders a merge queue for a model. */
import { asData, clip } from '#base/values/text.ts';
import type { QueueJson } from '#domain/queue/queue-view.ts';
import { currentNotices, QUEUE_LISTS, queueProblems, queueSummary } from '#views/queue-text.ts';

/** These keep a result small enough for a model's context. */
const MAX_IDS = 20;
const MAX_NOTICES = 3;
const MAX_NOTICE_CHARS = 600;

/** Each list has its first ids; `summary` counts all. */
export function queueRow(queue: QueueJson) {
  const { baseFailure, holder, name, waitsFor } = queue;
  const lists = Object.fromEntries(QUEUE_LISTS.map((list) => [list, queue[list].slice(0, MAX_IDS)]));
  const notices = currentNotices(queue)
    .slice(-MAX_NOTICES)
    .map((notice) => clip(notice, MAX_NOTICE_CHARS));
  return { name, summary: queueSummary(queue), holder, ...lists, baseFailure, waitsFor, notices };
}

/** Reasons quote commands and their output, so they are marked as data. */
export function queueText(queue: QueueJson): string {
  const { name, notices, summary } = queueRow(queue);
  return [
    `merge queue ${name}: ${summary}`,
    ...queueProblems(queue, asData),
    ...(notices.length === 0 ? [] : [`notices: ${asData(notices)}`]),
  ].join(', ');
}
