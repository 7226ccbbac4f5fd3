/**
 * Makes the testers of a round act as one check. A tester that ends is completed, whatever it has found. After the last
 * one, a round that has not passed parks a single task, so the planner and the user are asked once.
 */

import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import { clip } from '#base/values/text.ts';
import type { TaskCommand } from '../commands/command.ts';
import { addNote, type Change, keepNetChanges, putTask } from '../machine/change.ts';
import { noteKind } from '../old-records/texts.ts';
import { isActive } from '../run/completion.ts';
import { tasksOfRun } from '../run/run.ts';
import { queueTask } from '../task/dependencies.ts';
import { finishTask } from '../task/lease.ts';
import { cancel, freshBudget } from '../task/lifecycle.ts';
import { isUndelivered } from '../task/note.ts';
import { isSettled, type TaskRecord } from '../task/task.ts';
import { advanceEarlyTesters } from './early-progress.ts';
import { referIfDue } from './referral.ts';
import { startRepairIfDue } from './repair.ts';
import { type CheckRound, hasArea, roundOf } from './round.ts';
import { commitsOf, reportOf } from './verdict.ts';

/** Runs after every command, because a tester can also stop through an expiry or a budget, and resume through a grant. */
export function advanceRounds(change: Change, command: TaskCommand): void {
  const { events, state } = change;
  advanceEarlyTesters(change);
  const moves = events
    .filter((event) => event.type === 'task')
    .filter(({ taskId }) => hasArea(state.tasks.get(taskId)));
  for (const { from, taskId, to } of moves) {
    const tester = state.tasks.get(taskId);
    if (from === undefined || tester?.phase.state !== to) continue;
    if (to === 'cancelled') dropRound(change, tester);
    else if (to === 'assigned') repeatOutdated(change, tester);
    else if (to === 'queued' && isSettled(from) && from !== 'blocked') resumeRound(change, tester, command);
    else if (isActive(from) && isSettled(to) && tester.last?.outcome !== 'cancelled') endTester(change, tester);
  }
  if (moves.length > 0) keepNetChanges(events);
}

function currentRound({ state }: Change, tester: TaskRecord): CheckRound {
  return roundOf(tester, tasksOfRun(state, tester.runId ?? ''));
}

function hasPassed({ last }: TaskRecord): boolean {
  return last?.outcome === 'completed';
}

function endTester(change: Change, tester: TaskRecord): void {
  finishTask(change, tester, { state: 'completed', reason: tester.reason });
  const round = currentRound(change, tester);
  if (round.some(({ phase }) => phase.state !== 'completed')) return;
  if (commitsOf(round).size > 1) return repeatOutdated(change, tester);
  const open = round.filter((one) => !hasPassed(one));
  // The round's verdict does not show denied commands or the output of a failure, so such a task is shown instead.
  const chosen = open.find(({ last }) => last?.denied?.length) ?? open.find((one) => !reportOf(one)) ?? open[0];
  if (chosen === undefined) return startRepairIfDue(change, tester);
  const reason = clip(open.map((one) => `${one.spec.role?.area}: ${one.reason}`).join('; '), MAX_LINE_CHARS);
  const parked = { ...withSettingsOf(chosen, tester), phase: { state: 'parked', cause: 'asked' }, reason } as const;
  putTask(change, parked);
  referIfDue(change, parked);
}

/** Repeats the testers that have reported on an earlier result, because a verdict holds for one commit. */
function repeatOutdated(change: Change, tester: TaskRecord): void {
  const head = change.state.queues.get(tester.runId ?? '')?.head ?? tester.spec.worktree?.base;
  for (const one of currentRound(change, tester)) {
    const isOutdated = one.phase.state === 'completed' && (reportOf(one)?.commit ?? head) !== head;
    if (isOutdated) repeat(change, withSettingsOf(one, tester), 'the result has changed');
  }
}

/**
 * Extends a user's decision on `tester` to the testers that have not passed. A message may change what counts as met, so
 * it goes to all of them.
 */
function resumeRound(change: Change, tester: TaskRecord, { kind }: TaskCommand): void {
  const messages = kind === 'grant' ? [] : tester.notes.filter(isUndelivered);
  for (const other of currentRound(change, tester)) {
    const isDone = other.phase.state === 'completed' && hasPassed(other) && messages.length === 0;
    if (isDone || !isSettled(other.phase.state)) continue;
    const granted = tester.granted && [...new Set([...(other.granted ?? []), ...tester.granted])];
    repeat(change, { ...withSettingsOf(other, tester), ...present({ granted }) }, tester.reason);
    for (const { at: _at, index: _index, ...message } of messages)
      addNote(change, change.state.tasks.get(other.id) ?? other, { ...message, kind: noteKind(message) });
  }
}

function dropRound(change: Change, tester: TaskRecord): void {
  for (const { id } of currentRound(change, tester))
    cancel(change, { kind: 'cancel', taskId: id, reason: tester.reason });
}

function repeat(change: Change, tester: TaskRecord, reason: string): void {
  queueTask(change, { ...tester, failures: 0, losses: 0, ...freshBudget(tester) }, { notBefore: 0, reason });
}

/** A tester with the settings of another. A resumed run updates only the settings of tasks that are not completed. */
function withSettingsOf(tester: TaskRecord, { spec }: TaskRecord): TaskRecord {
  const { id, role: own, title } = tester.spec;
  const role = spec.role && { ...spec.role, ...present({ area: own?.area }) };
  return { ...tester, spec: { ...spec, ...present({ role }), id, title } };
}
