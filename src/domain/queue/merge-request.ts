/** The commands with which an attempt enters and leaves the merge queue, and the return of rejected work. */

import { MAX_OUTPUT_CHARS } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import { clip } from '#base/values/text.ts';
import type { CommandOf } from '../commands/command.ts';
import type { Rejection } from '../commands/queue-command.ts';
import type { Refusal, TaskResult } from '../commands/result.ts';
import { withResultFindings } from '../findings/log.ts';
import { accept, type Change, findHeld, putTask, refuse } from '../machine/change.ts';
import { countUsage, taskExhaustion } from '../machine/controls.ts';
import { renewed } from '../task/lease.ts';
import { hasMessageAfter } from '../task/note.ts';
import { whyUnreviewed } from '../task/review.ts';
import { leaseOf, type TaskRecord, withoutPendingReview, withoutRequest } from '../task/task.ts';
import { type Requester, unknownQueue } from './queue-lease.ts';
import { isDecided, isInQueue, type MergeRequest } from './queue-record.ts';
import { withRepairTurn } from './repair-turns.ts';

/** The attempt keeps its lease, but no longer counts against the capacity of its instance. */
export function enqueue(change: Change, command: CommandOf<'enqueue'>): TaskResult<'enqueue'> {
  const { index, state } = change;
  const held = findHeld(state, command);
  if (!held.ok) return held;
  const { commentsUpTo, denied, exitCode, fence, hooks, output, requested, taskId, usage, work } = command;
  const { merge: earlier, notes, phase, spec } = held.record;
  if (spec.worktree === undefined) return refuse('WRONG_STATE', `${taskId} does not run in a worktree`);
  const queue = state.queues.get(spec.worktree.run);
  if (queue === undefined) return unknownQueue(spec.worktree.run);
  const isRepeated = isDecided(earlier) || (isInQueue(earlier) && earlier?.work.commit === requested.commit);
  if (earlier !== undefined && isRepeated) return accept({ taskId, index: earlier.index });
  const unreviewed = whyUnreviewed(held.record, requested);
  if (unreviewed !== undefined) return unreviewed;
  const result = {
    output: clip(output, MAX_OUTPUT_CHARS),
    hooks,
    work,
    ...present({ exitCode, result: command.result, denied }),
  };
  const merge: MergeRequest = {
    index,
    status: 'waiting',
    work: requested,
    result,
    ...present({ repair: earlier?.repair, hasPostHook: command.hasPostHook }),
  };
  const { capacity: _freed, ...counted } =
    usage === undefined ? held.record : countUsage(change, held.record, { fence, usage });
  const record = {
    ...withResultFindings(change, withoutPendingReview(counted), { commit: requested.commit, result: command.result }),
    phase: renewed(phase, index),
    stage: 'working' as const,
    merge,
    reason: queue.waitsFor ?? '',
  };
  if (hasMessageAfter(notes, commentsUpTo)) returnForComments(change, record);
  else putTask(change, record);
  return accept({ taskId, index });
}

/** Takes the work of an attempt out of the queue again. */
export function withdraw(change: Change, { fence, taskId }: CommandOf<'withdraw'>): TaskResult<'withdraw'> {
  const held = findHeld(change.state, { taskId, fence });
  if (!held.ok) return held;
  const refusal = whyDecided(held.record);
  if (refusal !== undefined) return refusal;
  putTask(change, withoutRequest(held.record));
  return accept({ taskId, fence });
}

/** Records the stage of an attempt and what it waits for, and renews the lease. */
export function reportPhase(change: Change, command: CommandOf<'report-phase'>): TaskResult<'report-phase'> {
  const held = findHeld(change.state, command);
  if (!held.ok) return held;
  const { fence, phase: stage, taskId, waitsFor: reason = '' } = command;
  putTask(change, { ...held.record, phase: renewed(held.record.phase, change.index), stage, reason });
  return accept({ taskId, fence });
}

/** The rejection of a command that would keep a task's work out of the result, once the result contains it. */
export function whyDecided({ id, merge }: TaskRecord): Refusal | undefined {
  if (!isDecided(merge)) return undefined;
  return refuse('WRONG_STATE', `${id} is already merged; undo it with "raft-manager task revert ${id}"`);
}

/** Work is not merged until its agent has received all comments. */
export function returnForComments(change: Change, record: TaskRecord): void {
  const { merge, spec } = record;
  if (merge?.status === 'standby') putTask(change, withoutRequest(record));
  if (merge === undefined || !isInQueue(merge)) return;
  const head = change.state.queues.get(spec.worktree?.run ?? '')?.head ?? merge.work.start;
  returnWork(change, { ...record, merge }, { code: 'NEW_COMMENTS', reason: 'new comments', output: '', head });
}

/** Returns rejected work to its attempt or, if that has ended, to the front of the ready tasks. */
export function returnWork(change: Change, record: Requester, rejection: Rejection): void {
  const { merge } = record;
  const earlier = leaseOf(record) === undefined ? merge.rejection : undefined;
  const isSame = rejection.isBaseRed === true && rejection.code === earlier?.code;
  // Its agent was told before it parked, and has nothing new to fix.
  if (earlier !== undefined && (isSame || rejection.code === 'BASE_FAILING')) {
    const { reason } = isSame ? earlier : rejection;
    const standby = { ...merge, status: 'standby', rejection: { ...rejection, reason } } as const;
    const cause = taskExhaustion(record) === undefined ? 'asked' : 'budget';
    putTask(change, { ...record, merge: standby, phase: { state: 'parked', cause }, reason });
    return;
  }
  const returned = { ...withRepairTurn(merge, rejection), status: 'returned', rejection } as const;
  putTask(change, { ...record, merge: returned, reason: rejection.reason });
  const { code, output } = rejection;
  if (code === 'VERIFY_FAILED' || code === 'SETUP_FAILED' || code === 'BASE_FAILING')
    change.events.push({ type: 'check-failed', taskId: record.id, output });
}
