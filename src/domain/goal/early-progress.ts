/**
 * Ends the attempts of early testers, which judge work before it is merged. Such a tester belongs to no round, has one
 * attempt, and never keeps its run waiting. Its task joins the first round when the host submits that, and is then done again
 * on the head. Only that attempt gives the round a report. See docs/internals/goal-check.md.
 */

import { type Change, keepNetChanges } from '../machine/change.ts';
import { isActive } from '../run/completion.ts';
import { tasksOfRun } from '../run/run.ts';
import { finishTask } from '../task/lease.ts';
import { isSettled, type TaskRecord, type TaskState } from '../task/task.ts';
import { queueInRound } from './join-round.ts';
import { dismiss } from './referral.ts';
import { isCheck, isEarly, isEarlyAttempt } from './round.ts';

/** Runs after every command, because an attempt can also end through an expiry, a budget or a user. */
export function advanceEarlyTesters(change: Change): void {
  const { events, state } = change;
  const count = events.length;
  for (const event of [...events]) {
    if (event.type === 'run' && (event.change === 'stopped' || event.change === 'landing'))
      dismissEarly(change, event.runId);
    const record = event.type === 'task' && state.tasks.get(event.taskId);
    if (record && record.phase.state === event.to) followMove(change, record, event.from);
  }
  if (events.length > count) keepNetChanges(events);
}

function followMove(change: Change, record: TaskRecord, from: TaskState | undefined): void {
  const { runId = '', spec } = record;
  if (spec.role?.name !== 'tester' || change.state.runs.get(runId)?.phase === 'cancelled') return;
  if (hasStoppedEarly(record, from)) endEarly(change, record);
  // The round has no use for an early tester that has not joined it.
  if (isCheck(record)) dismissEarly(change, runId);
}

/** Whether the move of a task from the state `from` has ended an early attempt, or has kept one from starting. */
function hasStoppedEarly(record: TaskRecord, from: TaskState | undefined): boolean {
  const { state } = record.phase;
  const hasEnded = from !== undefined && isActive(from) && !isActive(state);
  if (isEarly(record)) return hasEnded || isSettled(state);
  // To cancel a tester of a round is to drop the check.
  return hasEnded && state !== 'cancelled' && isEarlyAttempt(record);
}

/** Sets the report aside, where nothing takes it for a verdict. A failure has no effect, because the round repeats the task. */
function endEarly(change: Change, record: TaskRecord): void {
  const ended = withReportAside(record);
  if (!isEarly(record)) return queueInRound(change, ended);
  const reason =
    ended.earlyCheck === undefined ? record.reason : 'checked early; the verdict follows after the last merge';
  finishTask(change, ended, { state: 'completed', reason });
}

function withReportAside(record: TaskRecord): TaskRecord {
  if (record.last === undefined) return record;
  const { result, ...last } = record.last;
  return { ...record, last, ...(result?.check && { earlyCheck: { ...result.check, fence: last.fence } }) };
}

function dismissEarly(change: Change, runId: string): void {
  for (const tester of tasksOfRun(change.state, runId))
    if (isEarly(tester) && tester.phase.state !== 'completed') dismiss(change, tester, 'its early check was stopped');
}
