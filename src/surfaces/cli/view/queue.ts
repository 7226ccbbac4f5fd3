/** A merge queue in `status` and `runs show`. */

import { plain } from '#base/shell/plain-text.ts';
import { listText } from '#base/values/text.ts';
import type { QueueJson } from '#domain/queue/queue-view.ts';
import { bareId } from '#domain/task/task-id.ts';
import { currentNotices, listLabel, QUEUE_LISTS, queueSummary } from '#views/queue-text.ts';

const MAX_IDS = 8;

const REMARKS = {
  verifying: '',
  waiting: '',
  returned: ' (rejected; waiting for a free agent)',
  standby: ' (parked until the base passes)',
} as const;

/** A blank line, a summary, and a row for each list that has tasks, each problem and the latest `maxNotices` notices. */
export function queueLines(queue: QueueJson, maxNotices = Number.POSITIVE_INFINITY): readonly string[] {
  const { baseFailure, name, waitsFor } = queue;
  const lists = QUEUE_LISTS.filter((list) => queue[list].length > 0);
  const rows: readonly (readonly [string, string])[] = [
    ...lists.map((list) => [listLabel(list, waitsFor), idsText(queue[list].map(bareId)) + REMARKS[list]] as const),
    ...(baseFailure === null ? [] : [['base fails', baseFailure] as const]),
    ...(waitsFor === null ? [] : [['delayed', waitsFor] as const]),
    ...currentNotices(queue)
      .slice(-maxNotices)
      .map((notice) => ['notice', notice] as const),
  ];
  return [
    '',
    plain(`merge queue ${name}: ${queueSummary(queue)}`),
    ...rows.map(([label, text]) => `  ${label.padEnd(12)}${plain(text)}`),
  ];
}

/** `a, b, c`; a long list ends with `and 12 more`. */
export function idsText(ids: readonly string[]): string {
  return listText(ids, MAX_IDS);
}
