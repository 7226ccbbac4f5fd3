import type { ErrorCode } from '#base/errors/errors.ts';
import { MAX_FINISHED_TASKS, MAX_HISTORY_CHARS, MAX_NOTE_CHARS, MAX_QUEUE_NOTICES } from '#base/limits/tasks.ts';
import type { FullId, TaskId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { clip } from '#base/values/text.ts';
import type { AccountHold, TaskFence } from '../commands/command.ts';
import { applies } from '../commands/level-rules.ts';
import type { Refusal } from '../commands/result.ts';
import { isInQueue, type QueueRecord } from '../queue/queue-record.ts';
import type { RunPhase, RunRecord } from '../run/run-record.ts';
import { type Note, withNote } from '../task/note.ts';
import { type Lease, leaseOf, type TaskRecord, type TaskState, type WorkPhase, workPhaseOf } from '../task/task.ts';
import type { RunningHash } from './hash.ts';
import type { Instance, MachineState, Reservation } from './state.ts';

/** One command being applied. Tasks, instances and reservations are changed by the functions of this file. */
export interface Change {
  readonly state: MachineState;
  /** Log index of the command. */
  readonly index: number;
  /** The proposer's wall clock in ms. */
  readonly at: number;
  readonly hash: RunningHash;
  readonly events: TaskEvent<FullId>[];
}

/** What a command changed, for watchers. */
export type TaskEvent<Id extends TaskId = TaskId> =
  | {
      readonly type: 'task';
      readonly taskId: Id;
      /** `undefined`: newly submitted. */
      readonly from: TaskState | undefined;
      readonly to: TaskState;
      /** The lease that began or ended with this change; absent if none did. */
      readonly agent: string | undefined;
      readonly fence: number | undefined;
      readonly reason: string;
    }
  | { readonly type: 'note'; readonly taskId: Id; readonly agent: string; readonly text: string }
  /** Its phase, the reason why it waits, its second pass or its request to be merged has changed, and its state has not. */
  | { readonly type: 'phase'; readonly taskId: Id; readonly phase: WorkPhase | null }
  /**
   * A merge queue has changed. `notice`: a message to show the user now. `baseFailure`: a new failure of its head.
   * `obstacle`: why its holder cannot continue without the user.
   */
  | {
      readonly type: 'queue';
      readonly queue: string;
      readonly notice?: string;
      readonly baseFailure?: string;
      readonly obstacle?: string;
    }
  /** Its agent has received messages of users. */
  | { readonly type: 'delivered'; readonly taskId: Id }
  /** Its priority was changed. */
  | { readonly type: 'prioritized'; readonly taskId: Id }
  /** An attempt completed a turn. */
  | { readonly type: 'turn'; readonly taskId: Id; readonly agent: string; readonly turn: number }
  /** Output of an executor; may end within a line. */
  | {
      readonly type: 'output';
      readonly taskId: Id;
      readonly agent: string;
      readonly fence: number;
      readonly text: string;
      /** Set if `text` is output of `setup` or `verify`, not of the executor. */
      readonly isCheck?: true;
    }
  /** The end of what the `pre` hook has printed. It precedes the first `output` of the executor. */
  | { readonly type: 'pre-output'; readonly taskId: Id; readonly output: string }
  /** A `setup` or `verify` has failed for this task. `output` repeats the end of its output. */
  | { readonly type: 'check-failed'; readonly taskId: Id; readonly output: string }
  /** The budget of the swarm or of a run is used up, with the reason; undefined: it is available again. */
  | {
      readonly type: 'budget';
      readonly exhausted: string | undefined;
      /** Set if only coders have stopped, and the rest is kept for the goal check. */
      readonly hasReserve?: true;
      readonly runId?: string;
    }
  /** Removed from the history. */
  | { readonly type: 'task-forgotten'; readonly taskId: Id }
  | {
      readonly type: 'instance';
      readonly instanceId: string;
      readonly change: 'registered' | 'gone';
      /** The key of the run whose tasks the instance takes. */
      readonly runKey?: string;
    }
  /** `change`: the new phase, or what else has changed. */
  | { readonly type: 'run'; readonly runId: string; readonly change: RunPhase | 'landed' | 'reported' | 'deleted' }
  /** An account cannot work for now; undefined: it may again, earlier than expected. */
  | {
      readonly type: 'account';
      readonly account: string;
      readonly hold: AccountHold | undefined;
      readonly runId?: string;
    }
  | { readonly type: 'paused'; readonly reason: string; readonly runId?: string }
  | { readonly type: 'resumed'; readonly runId?: string }
  | { readonly type: 'configured' }
  | {
      readonly type: 'member';
      readonly memberId: string;
      readonly change: 'enrolled' | 'announced' | 'retired';
    }
  /** `version` undefined: the record was deleted. */
  | {
      readonly type: 'record';
      readonly namespace: string;
      readonly key: string;
      readonly version: number | undefined;
    }
  | { readonly type: 'level'; readonly level: number }
  | {
      readonly type: 'reservation';
      readonly reservationId: string;
      readonly change: 'granted' | 'released' | 'expired';
      readonly holder: string;
      readonly paths: readonly string[];
      /** The task for which the paths were reserved. */
      readonly taskId?: Id;
    };

export function accept<Value>(value: Value): { readonly ok: true; readonly value: Value } {
  return { ok: true, value };
}

export function refuse(code: ErrorCode, message: string): Refusal {
  return { ok: false, code, message };
}

/** Stores a record, and notifies watchers if its state or its lease changed. */
export function putTask(change: Change, record: TaskRecord): void {
  const { state, hash, events } = change;
  const before = state.tasks.get(record.id);
  const hasMoved = record.runId !== undefined && before?.phase.state !== record.phase.state;
  const after = hasMoved ? { ...record, changedIndex: change.index } : record;
  state.tasks.set(after.id, after);
  state.index.update(before, after);
  foldTask(hash, before, after);
  const ended = before === undefined ? undefined : leaseOf(before);
  const lease = leaseOf(after) ?? ended;
  if (before?.phase.state === after.phase.state && ended?.fence === leaseOf(after)?.fence) {
    if (hasNewPhase(before, after)) events.push({ type: 'phase', taskId: after.id, phase: workPhaseOf(after) });
    return;
  }
  events.push({
    type: 'task',
    taskId: after.id,
    from: before?.phase.state,
    to: after.phase.state,
    agent: lease?.holder,
    fence: lease?.fence,
    reason: after.reason,
  });
}

function hasNewPhase(before: TaskRecord, after: TaskRecord): boolean {
  if (before.stage !== after.stage || before.merge?.status !== after.merge?.status) return true;
  if (before.merge?.index !== after.merge?.index) return true;
  if (before.secondPass?.state === 'due' && after.secondPass?.state === 'done') return true;
  return (after.stage !== undefined || after.merge !== undefined) && before.reason !== after.reason;
}

/** Hides the states that a task had only within this entry, so that no watcher reports a failure that was undone. */
export function keepNetChanges(events: TaskEvent[]): void {
  const moves = new Map<string, Extract<TaskEvent, { type: 'task' }>>();
  const all = events.splice(0);
  for (const event of all) {
    if (event.type !== 'task') continue;
    moves.set(event.taskId, { ...(moves.get(event.taskId) ?? event), to: event.to, reason: event.reason });
  }
  for (const move of moves.values()) if (move.from !== move.to) events.push(move);
  for (const event of all) if (event.type !== 'task') events.push(event);
}

/** Stores a record with another note. */
export function addNote(
  change: Change,
  record: TaskRecord,
  { agent, kind = 'remark', text: whole, ...rest }: Omit<Note, 'at' | 'index'>,
): void {
  const text = clip(whole, MAX_NOTE_CHARS);
  const typed = applies('noteKinds', change.state) && { kind };
  const added = { at: change.at, index: change.index, agent, text, ...rest, ...typed };
  putTask(change, { ...record, notes: withNote(record.notes, added) });
  change.events.push({ type: 'note', taskId: record.id, agent, text });
}

const HASHED_MARKS = [
  'abandoned',
  'acceptedBy',
  'declinedBy',
  'earlyCheck',
  'failedOn',
  'referral',
  'replannedFor',
  'givenUp',
  'isLanded',
  'mergedIn',
  'goneItems',
  'whyUndivided',
] as const;

/** Hashes small fields always, large ones only when replaced: unchanged parts are shared between records. */
function foldTask(hash: RunningHash, before: TaskRecord | undefined, after: TaskRecord): void {
  hash.value(after.id);
  hash.value(after.phase);
  hash.integer(after.order);
  hash.integer(after.submittedIndex);
  hash.integer(after.submittedAt);
  hash.integer(after.attempts);
  hash.integer(after.failures);
  hash.integer(after.losses);
  hash.value(after.approved);
  hash.value(after.reason);
  hash.integer(after.notes.length);
  if (before?.spec !== after.spec) hash.value(after.spec);
  if (before?.last !== after.last) hash.value(after.last);
  if (before?.notes !== after.notes) hash.value(after.notes.at(-1));
  if (before?.granted !== after.granted) hash.value({ granted: after.granted });
  if (before?.reviewDropped !== after.reviewDropped) hash.value({ reviewDropped: after.reviewDropped });
  if (before?.unresolvedReview !== after.unresolvedReview) hash.value({ unresolvedReview: after.unresolvedReview });
  if (before?.findingReports !== after.findingReports) hash.value({ findingReports: after.findingReports });
  if (before?.digest !== after.digest) hash.value({ digest: after.digest });
  if (before?.capacity !== after.capacity) hash.value({ capacity: after.capacity });
  for (const mark of HASHED_MARKS) {
    if (before?.[mark] !== after[mark]) hash.value({ [mark]: after[mark] });
  }
  foldWork(hash, before, after);
}

/** Hashes the changes to a task's usage, progress, approvals and reviews. Each may be absent, so names are included. */
function foldWork(hash: RunningHash, before: TaskRecord | undefined, after: TaskRecord): void {
  const { approvals, approvedCommit, earlier, reviews, usage, usageBefore, progress, saved } = after;
  if (before?.usage !== usage) hash.value({ usage });
  if (before?.usageBefore !== usageBefore) hash.value({ usageBefore });
  if (before?.progress !== progress) hash.value({ progress });
  if (before?.saved !== saved) hash.value({ saved });
  if (before?.workedMs !== after.workedMs) hash.value({ workedMs: after.workedMs });
  if (before?.earlier !== earlier) hash.value({ earlier: earlier?.at(-1) });
  if (before?.approvedCommit !== approvedCommit) hash.value({ approvedCommit });
  if (before?.approvals !== approvals) hash.value({ approval: approvals?.at(-1) });
  if (before?.reviews !== reviews) hash.value({ review: reviews?.at(-1) });
  for (const field of ['pendingReview', 'reviewSpending', 'chain', 'stage', 'secondPass', 'authorWork'] as const) {
    if (before?.[field] !== after[field]) hash.value({ [field]: after[field] });
  }
  if (before?.merge === after.merge) return;
  const { result, ...merge } = after.merge ?? {};
  hash.value({ merge });
  if (before?.merge?.result !== result) hash.value({ result });
}

/** Enforces the limits of the history. Tasks that an open one depends on are kept, and so are those of runs. */
export function forgetOldest(change: Change): void {
  const { index } = change.state;
  while (index.finishedWithoutRun > MAX_FINISHED_TASKS || index.historyChars > MAX_HISTORY_CHARS) {
    const oldest = index.forgettable.first();
    if (oldest === undefined || !forgetTask(change, oldest.id)) return;
  }
}

/** Lists a task after all others. The caller must then store it with the latest `order`. */
export function moveTaskToEnd({ state: { index, tasks } }: Change, record: TaskRecord): void {
  tasks.delete(record.id);
  index.update(record, undefined);
  tasks.set(record.id, record);
  index.update(undefined, record);
}

/** False if there is no such task. */
export function forgetTask({ state, hash, events }: Change, id: FullId): boolean {
  const record = state.tasks.get(id);
  if (record === undefined) return false;
  state.tasks.delete(id);
  state.index.update(record, undefined);
  hash.value(id);
  events.push({ type: 'task-forgotten', taskId: id });
  return true;
}

/** Stores a run, and notifies watchers if `changed` is given. */
export function putRun(
  { state, hash, events }: Change,
  run: RunRecord,
  changed?: RunPhase | 'landed' | 'reported',
): void {
  const { granted, plan, ...rest } = run;
  if (state.runs.get(run.id)?.granted !== granted) hash.value({ granted });
  if (state.runs.get(run.id)?.plan !== plan) hash.value(plan);
  hash.value(rest);
  state.runs.set(run.id, run);
  if (changed !== undefined) events.push({ type: 'run', runId: run.id, change: changed });
}

/** Stores a merge queue, and notifies watchers if `changed` is given. The queue keeps its `notice`. */
export function putQueue(
  { state, hash, events }: Change,
  queue: QueueRecord,
  changed?: { readonly notice?: string },
): void {
  const notice = changed?.notice === undefined ? undefined : clip(changed.notice, MAX_NOTE_CHARS);
  const { decision, notices, ...rest } = queue;
  const before = state.queues.get(queue.name);
  const baseFailure = before?.failure === queue.failure ? undefined : queue.failure;
  if (before?.decision !== decision) hash.value({ decision });
  hash.value({ ...rest, notice });
  const kept = notice === undefined ? notices : [...notices, notice].slice(-MAX_QUEUE_NOTICES);
  state.queues.set(queue.name, { ...queue, notices: kept });
  if (changed !== undefined) events.push({ type: 'queue', queue: queue.name, ...present({ notice, baseFailure }) });
}

export function dropQueue({ state, hash, events }: Change, name: string): void {
  if (!state.queues.delete(name)) return;
  hash.value(name);
  events.push({ type: 'queue', queue: name });
}

export function putInstance({ state, hash, events }: Change, instance: Instance): void {
  state.instances.set(instance.id, instance);
  hash.value(instance);
  events.push({
    type: 'instance',
    instanceId: instance.id,
    change: 'registered',
    ...present({ runKey: instance.runKey }),
  });
}

export function dropInstance({ state, hash, events }: Change, id: string): void {
  const runKey = state.instances.get(id)?.runKey;
  state.instances.delete(id);
  hash.value(id);
  events.push({ type: 'instance', instanceId: id, change: 'gone', ...present({ runKey }) });
}

/** Stores a reservation. A renewal is no event for watchers. */
export function putReservation({ state, hash, events }: Change, reservation: Reservation): void {
  const { id } = reservation;
  const known = state.reservations.has(id);
  state.reservations.set(id, reservation);
  hash.value(reservation);
  if (!known) events.push(eventOf(reservation, 'granted'));
}

export function dropReservation(
  { state, hash, events }: Change,
  reservation: Reservation,
  why: 'released' | 'expired',
): void {
  const { id } = reservation;
  state.reservations.delete(id);
  hash.value(id);
  events.push(eventOf(reservation, why));
}

function eventOf(
  { holder, id, paths, task }: Reservation,
  change: 'granted' | 'released' | 'expired',
): Extract<TaskEvent<FullId>, { readonly type: 'reservation' }> {
  const made = task === undefined ? {} : { taskId: task.taskId };
  return { type: 'reservation', reservationId: id, change, holder, paths, ...made };
}

/** A task with its valid lease. */
export interface Held {
  readonly ok: true;
  readonly record: TaskRecord;
  readonly lease: Lease;
}

/**
 * Finds the task whose valid lease has this fence. `STALE_FENCE` describes the task's present state, so that the old
 * worker stops; `UNKNOWN_TASK` if there is none.
 */
export function findHeld(state: MachineState, { taskId, fence }: TaskFence<FullId>): Held | Refusal {
  const record = state.tasks.get(taskId);
  if (record === undefined) return unknownTask(taskId);
  const lease = leaseOf(record);
  if (lease !== undefined && lease.fence === fence) return { ok: true, record, lease };
  const isReturned = record.phase.state === 'queued' && record.last?.fence === fence && !isInQueue(record.merge);
  if (isReturned && applies('suggestNewClaim', state)) {
    const why = record.reason === '' ? '' : ` (${record.reason})`;
    return refuse('STALE_FENCE', `fence ${fence} is not valid: ${taskId} is queued${why}; claim it again to continue`);
  }
  const now =
    lease === undefined
      ? `${taskId} is ${record.phase.state}`
      : `${taskId} is ${record.phase.state} under fence ${lease.fence} by ${lease.holder}`;
  return refuse('STALE_FENCE', `fence ${fence} is not valid: ${now}; stop working on it`);
}

export function unknownTask(taskId: TaskId): Refusal {
  return refuse('UNKNOWN_TASK', `there is no task ${taskId}: never submitted, or gone from history`);
}

export function unknownRun(runId: string): Refusal {
  return refuse('UNKNOWN_RUN', `run ${runId} does not exist; see "raft-manager runs list"`);
}
