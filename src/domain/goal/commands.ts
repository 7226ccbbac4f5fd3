/** What commands do in addition in a run with a goal. Each step is one log entry, so a crash cannot split it. */

import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { clip } from '#base/values/text.ts';
import type { CommandOf } from '../commands/command.ts';
import type { TaskResult } from '../commands/result.ts';
import { accept, type Change, findHeld, keepNetChanges, refuse } from '../machine/change.ts';
import { tasksOfRun } from '../run/run.ts';
import * as runs from '../run/run-lifecycle.ts';
import { finishTask } from '../task/lease.ts';
import * as tasks from '../task/lifecycle.ts';
import type { TaskRecord } from '../task/task.ts';
import { toJson } from '../task/task-json.ts';
import { shareOf } from './areas.ts';
import { recordEarlierTests } from './due-tests.ts';
import type { RunGoal } from './goal.ts';
import { proposalErrors, subjectOf } from './proposal.ts';
import { dismiss, endReferral, referIfDue } from './referral.ts';
import { startRepairIfDue } from './repair.ts';
import { hasArea, isCheck, isEarlyAttempt, roundOf } from './round.ts';
import { narrowGoal } from './scope.ts';
import { countNotMet } from './status.ts';

export function complete(change: Change, command: CommandOf<'complete'>): TaskResult<'complete'> {
  const { state } = change;
  const held = findHeld(state, command);
  const goal = held.ok && held.record.spec.role !== undefined ? goalOf(change, held.record) : undefined;
  if (!held.ok || goal === undefined || isEarlyAttempt(held.record)) return tasks.complete(change, command);
  // The next task could be the subject, which is not ready yet.
  const { claimNext: _next, ...report } = command;
  const { fence, result, taskId } = command;
  const { proposed = [] } = result ?? {};
  const all = tasksOfRun(state, held.record.runId ?? '');
  const share = shareOf(held.record, roundOf(held.record, all), narrowGoal(goal, all.map(toJson)));
  const [error] = isCheck(held.record)
    ? [countNotMet(share, result?.check) === 0 ? undefined : 'not every criterion was reported as met']
    : proposalErrors(proposed, { planner: held.record, tasks: all });
  if (error !== undefined) {
    // The run may have changed since the worker validated the answer.
    fail(change, { ...report, kind: 'fail', next: 'retry', reason: clip(error, MAX_LINE_CHARS) });
    return accept({ taskId, fence });
  }
  recordEarlierTests(change, held.record, result?.check);
  const completed = tasks.complete(change, report);
  const record = state.tasks.get(taskId);
  // `advanceRounds` continues for one of several testers, here and after a failure.
  if (record?.phase.state !== 'completed' || hasArea(record)) return completed;
  if (isCheck(record)) startRepairIfDue(change, record);
  else endReferral(change, record, proposed);
  return completed;
}

export function fail(change: Change, command: CommandOf<'fail'>): TaskResult<'fail'> {
  const held = findHeld(change.state, command);
  if (held.ok) recordEarlierTests(change, held.record, command.result?.check);
  const failed = tasks.fail(change, command);
  const record = change.state.tasks.get(command.taskId);
  if (!held.ok || record === undefined || goalOf(change, record) === undefined) return failed;
  if (hasArea(record) || isEarlyAttempt(record)) return failed;
  if (record.spec.role?.name !== 'planner') referIfDue(change, record, command);
  // The user decides on the subject, and should not have to decide on its planner too.
  else if (record.phase.state !== 'queued') dismiss(change, record, `the planner failed: ${command.reason}`);
  keepNetChanges(change.events);
  // As a repetition, which changes nothing and reports the present state.
  return tasks.fail(change, command);
}

export function cancel(change: Change, command: CommandOf<'cancel'>): TaskResult<'cancel'> {
  const cancelled = tasks.cancel(change, command);
  const record = change.state.tasks.get(command.taskId);
  if (!cancelled.ok || record === undefined) return cancelled;
  if (record.spec.role !== undefined) endReferral(change, record, []);
  if (record.referral !== undefined) dismissUnneeded(change, record.runId ?? '');
  return cancelled;
}

/** Approving a check accepts the result as it is. */
export function approve(change: Change, command: CommandOf<'approve'>): TaskResult<'approve'> {
  const { by, taskId } = command;
  const record = change.state.tasks.get(taskId);
  if (record === undefined || !isCheck(record)) return tasks.approve(change, command);
  const { state } = record.phase;
  if (record.acceptedBy !== undefined) return accept({ taskId });
  if (state !== 'parked' && state !== 'failed')
    return refuse('WRONG_STATE', `${taskId} is ${state} and does not need review`);
  finishTask(change, { ...record, acceptedBy: by }, { state: 'completed', reason: `accepted by ${by}` });
  return accept({ taskId });
}

/** A task file does not know the dependencies that the planner has added. */
export function revise(change: Change, command: CommandOf<'revise'>): TaskResult<'revise'> {
  const { task } = command;
  const { referral, replannedFor, spec = task } = change.state.tasks.get(task.id) ?? {};
  const isKept = (referral ?? replannedFor) !== undefined && task.dependsOn.every((id) => spec.dependsOn.includes(id));
  return tasks.revise(change, isKept ? { ...command, task: { ...task, dependsOn: spec.dependsOn } } : command);
}

/** A run may be resumed without its tester or planner. */
export function startRun(change: Change, command: CommandOf<'start-run'>): TaskResult<'start-run'> {
  const started = runs.startRun(change, command);
  if (started.ok) dismissUnneeded(change, started.value.runId);
  return started;
}

/** A check precedes its planner, which therefore goes with it. */
function dismissUnneeded(change: Change, runId: string): void {
  for (const record of tasksOfRun(change.state, runId)) {
    const { phase, spec } = record;
    if (spec.role === undefined || phase.state === 'completed' || phase.state === 'cancelled') continue;
    const goal = goalOf(change, record);
    if (goal?.[spec.role.name] === undefined) dismiss(change, record, `the ${spec.role.name} was turned off`);
    else if (!isCheck(record) && subjectOf({ planner: record, tasks: tasksOfRun(change.state, runId) }) === undefined)
      dismiss(change, record, 'no longer needed');
  }
}

/** Undefined unless the run has criteria. */
function goalOf({ state }: Change, { runId = '' }: TaskRecord): RunGoal | undefined {
  const goal = state.runs.get(runId)?.plan.goal;
  return goal?.criteria.length ? goal : undefined;
}
