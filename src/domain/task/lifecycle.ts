import {
  MAX_EVIDENCE_ITEMS,
  MAX_KEPT_STATE_BYTES,
  MAX_NAMED_BLOB_BYTES,
  MAX_PROGRESS_CHARS,
} from '#base/limits/tasks.ts';
import type { FullId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { clip } from '#base/values/text.ts';
import type { CommandOf, TaskFence, TaskSpec } from '../commands/command.ts';
import { applies } from '../commands/level-rules.ts';
import type { Refusal, TaskResult } from '../commands/result.ts';
import { accept, addNote, type Change, findHeld, putTask, refuse, unknownTask } from '../machine/change.ts';
import { countUsage, taskExhaustion } from '../machine/controls.ts';
import { holdAccount } from '../machine/holds.ts';
import { grantedBefore, grantNext } from '../machine/scheduler.ts';
import { countFailure, countSuccess, excludeFromRun, UNFIT_FOR_RUN } from '../machine/stand-aside.ts';
import type { MachineState } from '../machine/state.ts';
import { withoutDeclines } from '../machine/takers.ts';
import { noteKind } from '../old-records/texts.ts';
import { whyDecided } from '../queue/merge-request.ts';
import { isDecided, isInQueue } from '../queue/queue-record.ts';
import { noteHold } from '../run/incidents.ts';
import { hasEnded } from '../run/run.ts';
import { refuseMixed } from '../run/strict-results.ts';
import type { Attempt } from './attempt-record.ts';
import { resumesAfterRevision, withoutConversation } from './conversation.ts';
import { blocksDependents, queueTask, updateDependents } from './dependencies.ts';
import { declineLease, endLease, failLease, finishTask, renewed, returnLease } from './lease.ts';
import { addMessage } from './messages.ts';
import { AGENT_UNAVAILABLE } from './named-agent.ts';
import { hasMessageAfter } from './note.ts';
import { withReviewsFor } from './review.ts';
import { type Canceller, leaseOf, type SavedState, type TaskRecord, withoutRequest } from './task.ts';
import { isNothing } from './usage.ts';
import type { WorktreeResult } from './worktree.ts';

// Commands that change the state of a task, from its worker or from users.

export function start(change: Change, command: CommandOf<'start'>): TaskResult<'start'> {
  const held = findHeld(change.state, command);
  if (!held.ok) return held;
  const { record, lease } = held;
  if (record.phase.state === 'assigned') {
    const renewedLease = { ...lease, renewedAt: change.index };
    putTask(change, { ...record, phase: { state: 'running', lease: renewedLease, startedAt: change.at } });
  }
  return accept(fenceOf(command));
}

/** Adds a note of the lease's holder to its task, and renews the lease. */
export function note(change: Change, command: CommandOf<'note'>): TaskResult<'note'> {
  const held = findHeld(change.state, command);
  if (!held.ok) return held;
  const [{ record, lease }, { instructions, text, whyUndivided }] = [held, command];
  const renewedRecord = { ...record, phase: renewed(record.phase, change.index), ...present({ whyUndivided }) };
  // Logs of every level may have the question of a claimant without `isStop`.
  const unmarked = change.state.instances.has(lease.holder) ? 'remark' : noteKind({ text });
  const kind = command.isStop ? 'stop' : unmarked;
  addNote(change, renewedRecord, { agent: lease.holder, text, kind, ...present({ instructions }) });
  return accept(fenceOf(command));
}

export function complete(change: Change, command: CommandOf<'complete'>): TaskResult<'complete'> {
  const done = fenceOf(command);
  if (endedAs(change.state, command, 'completed')) return accept({ ...done, ...grantedBefore(change.state, command) });
  const held = findHeld(change.state, command);
  if (!held.ok) return held;
  if (applies('completeOnlyDelivered', change.state) && !isDelivered(change.state, held.record, command.work)) {
    const remedy = 'complete it with "raft-manager task complete", task_update or SwarmClient of the current release';
    return refuse(
      'WRONG_STATE',
      `${command.taskId} runs in a worktree, and its work was not verified and merged; ${remedy}`,
    );
  }
  const { merge, notes } = held.record;
  const isMerged = merge?.status === 'merged' || command.work?.merged === true;
  if (!isMerged && hasMessageAfter(notes, command.commentsUpTo ?? change.index)) {
    returnLease(change, held, 'a message arrived after its agent had finished', command);
    return accept(done);
  }
  const archived = present({ archived: command.work?.archived });
  const result = merge?.status === 'merged' ? { ...command, work: { ...merge.result.work, ...archived } } : command;
  countSuccess(change, held);
  const ended = endLease(change, held, { outcome: 'completed', result });
  finishTask(change, ended, { state: 'completed', reason: '' });
  const next = command.claimNext === undefined ? undefined : grantNext(change, held, command.claimNext);
  return accept(next === undefined ? done : { ...done, next });
}

/** Whether the work in a task's worktree is verified and merged, or there is none. */
function isDelivered(
  { queues }: MachineState,
  { merge, spec, stage }: TaskRecord,
  work: WorktreeResult | undefined,
): boolean {
  const { worktree } = spec;
  if (worktree === undefined || merge?.status === 'merged') return true;
  if (spec.role !== undefined) return work?.commit === undefined;
  if (work === undefined || isInQueue(merge)) return false;
  if (work.commit === undefined) return true;
  // An attempt that began at an earlier level has no stage, and may have merged before the queue was started.
  const isDirect = worktree.review === undefined && (stage === undefined || !queues.has(worktree.run));
  return isDirect && work.merged && (work.verified || worktree.verify === undefined);
}

export function fail(change: Change, command: CommandOf<'fail'>): TaskResult<'fail'> {
  const isNamed = change.state.tasks.get(command.taskId)?.spec.agentName !== undefined;
  const isDeclined = command.isDeclined === true || (isNamed && command.code === AGENT_UNAVAILABLE);
  if (endedAs(change.state, command, 'failed') || (isDeclined && endedAs(change.state, command, 'released'))) {
    const state = change.state.tasks.get(command.taskId)?.phase.state;
    return accept({
      ...fenceOf(command),
      state: state === 'failed' || state === 'parked' ? state : 'queued',
    });
  }
  const held = findHeld(change.state, command);
  if (!held.ok) return held;
  if (isDeclined && command.code === UNFIT_FOR_RUN) excludeFromRun(change, held, command.reason);
  // Any other failure that is not retried has its cause in the task.
  if (command.next === 'retry' || command.code === 'BILLING') countFailure(change, held, command);
  const state = (isDeclined ? declineLease : failLease)(change, held, { ...command, result: command });
  return accept({ ...fenceOf(command), state });
}

export function release(change: Change, command: CommandOf<'release'>): TaskResult<'release'> {
  if (endedAs(change.state, command, 'released')) return accept(fenceOf(command));
  const held = findHeld(change.state, command);
  if (!held.ok) return held;
  const { hold, reason } = command;
  const { holder } = held.lease;
  const account = hold && holdAccount(change, held, hold);
  if (hold !== undefined && account !== undefined) noteHold(change, held.record.runId, { ...hold, account });
  const prefix = account !== undefined && applies('namePausedAccount', change.state) ? `${account} is paused: ` : '';
  const why = hold ? `${prefix}${hold.reason}` : `handed back by ${holder}${reason === '' ? '' : `: ${reason}`}`;
  returnLease(change, held, why, command);
  return accept(fenceOf(command));
}

/** Cancels a task at once. Its worker is told by a watch event, or when its fence is refused. */
export function cancel(
  change: Change,
  { taskId, reason }: CommandOf<'cancel'>,
  cancelledBy: Canceller = 'request',
): TaskResult<'cancel'> {
  const record = change.state.tasks.get(taskId);
  if (record === undefined) return unknownTask(taskId);
  const { state } = record.phase;
  if (state === 'cancelled') return accept({ taskId });
  if (state === 'completed' || (state === 'failed' && !isInUnfinishedRun(change.state, record))) {
    return refuse('WRONG_STATE', `${taskId} is ${state}: there is nothing left to cancel`);
  }
  const refusal = whyDecided(record);
  if (refusal !== undefined) return refusal;
  const lease = leaseOf(record);
  const ended = lease === undefined ? record : endLease(change, { ok: true, record, lease }, { outcome: 'cancelled' });
  const isKept = record.spec.worktree?.takesOut !== undefined || cancelledBy === 'time-limit';
  const mark = isKept && applies('itemFacts', change.state) && { cancelledBy };
  finishTask(change, ended, { state: 'cancelled', reason, ...mark });
  return accept({ taskId });
}

/**
 * Whether the task is in a run that has not ended, and so waits for its failed tasks to be retried or cancelled.
 * No task has a run without the rule `tasksInRuns`.
 */
function isInUnfinishedRun({ runs }: MachineState, { runId }: TaskRecord): boolean {
  const run = runId === undefined ? undefined : runs.get(runId);
  return run !== undefined && !hasEnded(run.phase);
}

/** Queues a task again; for a blocked one also the failed dependencies. */
export function retry(change: Change, command: CommandOf<'retry'>): TaskResult<'retry'> {
  const result = queueAgain(change, command);
  const record = change.state.tasks.get(command.taskId);
  if (result.ok && command.answer !== undefined && record !== undefined) addMessage(change, record, command.answer);
  return result;
}

function queueAgain(change: Change, { taskId, pausedUntil }: CommandOf<'retry'>): TaskResult<'retry'> {
  const record = change.state.tasks.get(taskId);
  if (record === undefined) return unknownTask(taskId);
  const { phase } = record;
  const until = phase.state === 'queued' ? phase.notBefore : 0;
  if (pausedUntil !== undefined) {
    if (until !== pausedUntil) return refuse('WRONG_STATE', `${taskId} does not pause until ${pausedUntil}`);
    queueTask(change, record, { notBefore: 0, reason: record.reason });
    return accept({ taskIds: [taskId] });
  }
  if (until > 0 && applies('retryEndsPause', change.state)) {
    queueTask(change, { ...record, failures: 0, losses: 0 }, { notBefore: 0, reason: 'queued again by hand' });
    return accept({ taskIds: [taskId] });
  }
  const open = phase.state === 'queued' || phase.state === 'assigned' || phase.state === 'running';
  if (open || phase.state === 'completed') {
    return refuse('WRONG_STATE', `${taskId} is ${phase.state}: there is nothing to retry`);
  }
  if (phase.state === 'parked' && phase.cause === 'gate') {
    return refuse('WRONG_STATE', `${taskId} ${record.reason}; approve it instead`);
  }
  const roots = blockersOf(change.state, record);
  for (const root of roots) {
    const fresh = {
      ...withoutDeclines(withoutRequest(root)),
      failures: 0,
      losses: 0,
      ...freshBudget(root),
    };
    queueTask(change, fresh, { notBefore: 0, reason: 'queued again by hand' });
    updateDependents(change, root.id);
  }
  return accept({ taskIds: roots.map((root) => root.id) });
}

/** The fields with which usage and time so far no longer count against the task's limits. */
export function freshBudget({ reviewSpending: spending, usage, workedMs }: TaskRecord): Partial<TaskRecord> {
  const reviewSpending = spending && { ...spending, before: spending.total };
  return present({ usageBefore: usage, reviewSpending, workedMs: workedMs === undefined ? undefined : 0 });
}

/** The failed or cancelled tasks that keep `record` from running, including itself unless it is only blocked. */
function blockersOf(state: MachineState, record: TaskRecord): readonly TaskRecord[] {
  const seen = new Set([record.id]);
  const pending = [record];
  // Grows during the loop.
  for (const task of pending) {
    for (const id of task.spec.dependsOn) {
      const dependency = state.tasks.get(id);
      if (dependency === undefined || seen.has(id) || !blocksDependents(state, id)) continue;
      seen.add(id);
      pending.push(dependency);
    }
  }
  return pending.filter((task) => task.phase.state !== 'blocked');
}

/** Replaces the work of a task. An attempt at the former work ends, and the task is queued again. */
export function revise(change: Change, { task }: CommandOf<'revise'>): TaskResult<'revise'> {
  const record = change.state.tasks.get(task.id);
  if (record === undefined) return unknownTask(task.id);
  if (record.phase.state === 'completed') return refuse('WRONG_STATE', `${task.id} is completed`);
  const refusal = whyDecided(record) ?? refuseMixed(change.state, [task]);
  if (refusal !== undefined) return refusal;
  if (record.spec.dependsOn.join() !== task.dependsOn.join()) {
    return refuse('WRONG_STATE', `${task.id} depends on other tasks than before; submit it under another id`);
  }
  const lease = leaseOf(record);
  if (lease !== undefined) returnLease(change, { ok: true, record, lease }, 'its work was changed');
  const former = withoutRequest(change.state.tasks.get(task.id) ?? record);
  const rest = resumesAfterRevision(change.state, former, task) ? former : withoutConversation(former);
  const kept = applies('revisionWithdrawsApproval', change.state) ? withApprovalFor(task, rest) : rest;
  const revised = withSpec(change, withReviewsFor(task, withoutDeclines(kept)), task);
  const { phase } = revised;
  const isWaiting = phase.state === 'queued' || (phase.state === 'parked' && phase.cause === 'gate');
  if (isWaiting) queueTask(change, revised, { notBefore: 'notBefore' in phase ? phase.notBefore : 0, reason: '' });
  else putTask(change, revised);
  return accept({ taskId: task.id });
}

/** Replaces a task's spec. Changed work at a gate gets a new version, because opening the gate approves that work. */
function withSpec({ index, state }: Change, record: TaskRecord, spec: TaskSpec<FullId>): TaskRecord {
  const isGated = record.phase.state === 'parked' && record.phase.cause === 'gate';
  const isNew = isGated && applies('revisionChangesVersion', state) && !isSameWork(spec, record.spec);
  return { ...record, spec, ...(isNew && { changedIndex: index }) };
}

function withApprovalFor(task: TaskSpec, record: TaskRecord): TaskRecord {
  const { approvedCommit: _outdated, ...unapproved } = record;
  return isSameWork(task, record.spec) ? record : unapproved;
}

function isSameWork(one: TaskSpec, other: TaskSpec): boolean {
  return one.prompt === other.prompt && one.run === other.run;
}

export function prioritize(change: Change, { priority, taskId }: CommandOf<'prioritize'>): TaskResult<'prioritize'> {
  const record = change.state.tasks.get(taskId);
  if (record === undefined) return unknownTask(taskId);
  if (record.phase.state === 'completed') return refuse('WRONG_STATE', `${taskId} is completed`);
  if (record.spec.priority === priority) return accept({ taskId });
  putTask(change, { ...record, spec: { ...record.spec, priority } });
  change.events.push({ type: 'prioritized', taskId });
  return accept({ taskId });
}

export function approve(change: Change, { taskId, by }: CommandOf<'approve'>): TaskResult<'approve'> {
  const record = change.state.tasks.get(taskId);
  if (record === undefined) return unknownTask(taskId);
  const { phase } = record;
  const { checks, commit } = record.last?.work ?? {};
  if (phase.state === 'parked' && phase.cause === 'asked' && commit !== undefined) {
    // Only work of level 6 has `checks`.
    const approval = checks && { by, at: change.at, commit, holds: checks.holds ?? [] };
    const approvals = approval && [...(record.approvals ?? []), approval].slice(-MAX_EVIDENCE_ITEMS);
    const fresh = {
      ...withoutRequest(record),
      failures: 0,
      losses: 0,
      approvedCommit: commit,
      ...present({ approvals }),
    };
    queueTask(change, fresh, { notBefore: 0, reason: `approved by ${by}` });
    return accept({ taskId });
  }
  if (record.spec.gate === undefined) return refuse('WRONG_STATE', `${taskId} has no gate to approve`);
  if (record.approved) return accept({ taskId });
  const approved = { ...record, approved: true };
  if (phase.state === 'parked' && phase.cause === 'gate') {
    queueTask(change, approved, { notBefore: 0, reason: `approved by ${by}` });
  } else putTask(change, approved);
  return accept({ taskId });
}

/** True when this attempt has already ended with `outcome`: the command is a retry and gets the same answer. */
function endedAs(state: MachineState, { taskId, fence }: TaskFence<FullId>, outcome: Attempt['outcome']): boolean {
  const last = state.tasks.get(taskId)?.last;
  return last !== undefined && last.fence === fence && last.outcome === outcome;
}

function fenceOf({ taskId, fence }: TaskFence<FullId>): TaskFence<FullId> {
  return { taskId, fence };
}

// Commands with which a worker reports the turns and the output of a running attempt.

export function saveTurn(change: Change, command: CommandOf<'save-turn'>): TaskResult<'save-turn'> {
  const held = findHeld(change.state, command);
  if (!held.ok) return held;
  const { record, lease } = held;
  const { taskId, fence, turn, usage } = command;
  if (record.progress?.fence === fence && turn <= record.progress.turn) {
    return accept({ taskId, fence, state: 'running' });
  }
  const saved = savedBy(command);
  const refused = saved === undefined ? undefined : whyNoRoom(change, record, saved);
  if (refused !== undefined) return refused;
  const counted = countUsage(change, record, { fence, usage });
  const after: TaskRecord = {
    ...counted,
    progress: { fence, turn, usage: counted.progress?.usage ?? usage },
    ...(saved === undefined ? {} : { saved }),
    phase: renewed(record.phase, change.index),
  };
  change.events.push({ type: 'turn', taskId, agent: lease.holder, turn });
  const exhausted = taskExhaustion(after);
  // Work that is submitted needs no further budget.
  if (exhausted === undefined || isInQueue(record.merge) || isDecided(record.merge)) {
    putTask(change, after);
    return accept({ taskId, fence, state: 'running' });
  }
  const ended = endLease(change, { ok: true, record: after, lease }, { outcome: 'over-budget' });
  putTask(change, { ...ended, phase: { state: 'parked', cause: 'budget' }, reason: exhausted });
  return accept({ taskId, fence, state: 'parked' });
}

/** Counts the usage of an attempt, and stores how long the task's coder has worked. */
export function reportUsage(change: Change, command: CommandOf<'report-usage'>): TaskResult<'report-usage'> {
  const held = findHeld(change.state, command);
  if (!held.ok) return held;
  const { usage, workedMs } = command;
  const isTimeOnly = isNothing(usage) && workedMs !== undefined;
  const counted = isTimeOnly ? held.record : countUsage(change, held.record, command);
  putTask(change, { ...counted, ...((workedMs ?? 0) > (counted.workedMs ?? 0) && present({ workedMs })) });
  return accept(fenceOf(command));
}

/** Emits the output of an attempt as an event, and renews the lease. */
export function progress(change: Change, command: CommandOf<'progress'>): TaskResult<'progress'> {
  const held = findHeld(change.state, command);
  if (!held.ok) return held;
  const { record, lease } = held;
  const { taskId, fence } = command;
  putTask(change, { ...record, phase: renewed(record.phase, change.index) });
  const text = clip(command.text, MAX_PROGRESS_CHARS);
  const output = { type: 'output', taskId, agent: lease.holder, fence, text } as const;
  if (command.source === 'failure') change.events.push({ type: 'check-failed', taskId, output: text });
  else if (command.source === 'pre') change.events.push({ type: 'pre-output', taskId, output: text });
  else change.events.push(command.source === 'check' ? { ...output, isCheck: true } : output);
  return accept({ taskId, fence });
}

/** Copied, because data from the log is a view that would keep the whole entry in memory. */
function savedBy({ turn, state, blob }: CommandOf<'save-turn'>): SavedState | undefined {
  if (state !== undefined) return { turn, state: new Uint8Array(state) };
  return blob === undefined ? undefined : { turn, blob: { sha256: blob.sha256, bytes: blob.bytes } };
}

function whyNoRoom({ state }: Change, { saved: before }: TaskRecord, after: SavedState): Refusal | undefined {
  const { keptStateBytes, namedBlobBytes } = state.index;
  const kept = keptStateBytes - (before?.state?.length ?? 0) + (after.state?.length ?? 0);
  if (after.state !== undefined && kept > MAX_KEPT_STATE_BYTES) {
    return refuse('LIMIT_EXCEEDED', `open tasks keep ${keptStateBytes} bytes of state in the log already`);
  }
  const named = namedBlobBytes - (before?.blob?.bytes ?? 0) + (after.blob?.bytes ?? 0);
  if (after.blob === undefined || named <= MAX_NAMED_BLOB_BYTES) return undefined;
  return refuse('LIMIT_EXCEEDED', `open tasks keep ${namedBlobBytes} bytes of state beside the log already`);
}
