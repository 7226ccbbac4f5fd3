/** The command that logs the rows of a closing message. */

import type { CommandOf } from '../commands/command.ts';
import type { TaskResult } from '../commands/result.ts';
import { accept, type Change, putTask, refuse } from '../machine/change.ts';
import { updateTotals } from '../machine/controls.ts';
import { NO_USAGE } from '../task/usage.ts';

/** Stores a digest with the tester `taskId`, whose usage then includes that of the call. A repetition changes nothing. */
export function recordDigest(
  change: Change,
  { digest, taskId, usage }: CommandOf<'record-digest'>,
): TaskResult<'record-digest'> {
  const record = change.state.tasks.get(taskId);
  if (record?.spec.role?.name !== 'tester') return refuse('UNKNOWN_TASK', `${taskId} is no tester of a run`);
  if (record.digest?.verdict === digest.verdict) return accept({ taskId });
  const counted = usage === undefined ? record : updateTotals(change, record, { before: NO_USAGE, after: usage });
  putTask(change, { ...counted, digest });
  change.events.push({ type: 'phase', taskId, phase: null });
  return accept({ taskId });
}
