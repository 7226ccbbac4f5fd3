/** Records the beginning and the end of a second pass. */
import type { CommandOf } from '../commands/command.ts';
import type { TaskResult } from '../commands/result.ts';
import { withFindings, withResultFindings } from '../findings/log.ts';
import { accept, type Change, findHeld, putTask, refuse } from '../machine/change.ts';
import { countUsage } from '../machine/controls.ts';
import { renewed } from './lease.ts';
import type { PassUpdate } from './second-pass-record.ts';
import { type TaskRecord, withoutPendingReview } from './task.ts';

/** Changes the state of a task's second pass, and renews the lease. Repeatable. A pass that has ended never begins again. */
export function recordPass(change: Change, command: CommandOf<'record-pass'>): TaskResult<'record-pass'> {
  const held = findHeld(change.state, command);
  if (!held.ok) return held;
  const { author, fence, pass, taskId, usage } = command;
  const before = held.record.secondPass?.state;
  if (!held.record.spec.worktree?.secondPass) return refuse('WRONG_STATE', `${taskId} has no second pass`);
  if (before === undefined && (pass.state === 'done' || (pass.state === 'due' && author === undefined)))
    return refuse('WRONG_STATE', `the second pass of ${taskId} has not begun`);
  if (before === 'not-done' || (before === 'done' && pass.state !== 'not-done')) return accept({ taskId, fence });
  const counted = usage === undefined ? held.record : countUsage(change, held.record, { fence, usage });
  const record = before === undefined ? withAuthor(change, counted, command) : withOutcome(change, counted, command);
  putTask(change, { ...record, secondPass: pass, phase: renewed(record.phase, change.index) });
  return accept({ taskId, fence });
}

/** Stores the author's work and findings, and drops its conversation. Without a pass, that conversation continues. */
function withAuthor(change: Change, record: TaskRecord, { author, pass }: PassUpdate): TaskRecord {
  if (pass.state !== 'due' || author === undefined) return record;
  const { saved: _conversation, ...rest } = withoutPendingReview(record);
  return withResultFindings(change, { ...rest, authorWork: author }, { ...author, commit: pass.authorCommit });
}

/** Stores what a pass has found. The conversation of a failed one is dropped, because its edits are gone. */
function withOutcome(change: Change, record: TaskRecord, { findings = [], finished, pass }: PassUpdate): TaskRecord {
  const { authorWork: _author, saved: _conversation, ...failed } = record;
  const kept = {
    ...(pass.state === 'not-done' ? failed : record),
    ...(finished && { pendingReview: { ...finished, index: change.index } }),
  };
  return withFindings(change, kept, { role: 'second-pass', commit: finished?.commit, reports: findings });
}
