import { MAX_LINE_CHARS, MAX_LOSSES, MAX_OUTPUT_CHARS, RETRY_BASE_MS, RETRY_CAP_MS } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import { clip } from '#base/values/text.ts';
import type { AccountHold, AttemptResult, CommandOf } from '../commands/command.ts';
import { applies } from '../commands/level-rules.ts';
import type { TaskResult } from '../commands/result.ts';
import { withResultFindings } from '../findings/log.ts';
import { accept, addNote, type Change, dropQueue, findHeld, type Held, putTask, refuse } from '../machine/change.ts';
import { countUsage, taskExhaustion } from '../machine/controls.ts';
import { releaseUnder, renewReservation } from '../machine/reservation.ts';
import { holdOn, siteOf } from '../machine/sites.ts';
import { demandOf, leavesToOthers, mayTake, withDecline, withoutDeclines } from '../machine/takers.ts';
import { requestersOf } from '../queue/queue-lease.ts';
import { isDecided, isInQueue, isMergeable } from '../queue/queue-record.ts';
import type { Attempt } from './attempt-record.ts';
import { evictConversations, resumesAfterEnd, withoutConversation } from './conversation.ts';
import { queueTask, updateDependents } from './dependencies.ts';
import { AGENT_UNAVAILABLE } from './named-agent.ts';
import { POST_HOOK_MISSED, postHookFate } from './post-hook.ts';
import {
  type EndedPhase,
  type Lease,
  type TaskPhase,
  type TaskRecord,
  withLast,
  withoutPendingReview,
  withoutRequest,
} from './task.ts';
import type { Usage } from './usage.ts';

/** Grants the lease on a ready task. An assigned worker starts later; a claimant has started already. */
export function grantLease(
  change: Change,
  record: TaskRecord,
  grant: { readonly holder: string; readonly durationMs: number; readonly as: 'assigned' | 'running' },
): void {
  const { index, at } = change;
  const { durationMs, holder } = grant;
  const machine = change.state.instances.get(holder)?.machine;
  const lease: Lease = { fence: index, renewedAt: index, holder, durationMs, ...present({ machine }) };
  const phase: TaskPhase =
    grant.as === 'running' ? { state: 'running', lease, startedAt: at } : { state: 'assigned', lease };
  const earlier = applies('attemptHistory', change.state) ? withLast(record) : undefined;
  const history = earlier === undefined ? {} : { earlier };
  const { merge } = record;
  const revising = merge === undefined || isDecided(merge) ? {} : { merge: { ...merge, status: 'revising' as const } };
  const hasStages = applies('attemptStages', change.state) && record.spec.worktree !== undefined;
  const stage = hasStages ? { stage: 'setup' as const } : {};
  putTask(change, { ...record, ...history, ...revising, ...stage, phase, attempts: record.attempts + 1, reason: '' });
}

export function renewed(phase: TaskPhase, index: number): TaskPhase {
  if (phase.state !== 'assigned' && phase.state !== 'running') return phase;
  return { ...phase, lease: { ...phase.lease, renewedAt: index } };
}

export function renew(change: Change, command: CommandOf<'renew'>): TaskResult<'renew'> {
  const done: string[] = [];
  const stale: { id: string; why: string }[] = [];
  for (const item of command.tasks) {
    const held = findHeld(change.state, item);
    if (!held.ok) {
      stale.push({ id: item.taskId, why: held.message });
      continue;
    }
    putTask(change, { ...held.record, phase: renewed(held.record.phase, change.index) });
    done.push(item.taskId);
  }
  for (const item of command.reservations) {
    const refused = renewReservation(change, item);
    if (refused === undefined) done.push(item.reservationId);
    else stale.push({ id: item.reservationId, why: refused.message });
  }
  return accept({ renewed: done, stale });
}

/** Ends a lease that was not renewed. Refused if the proposer missed the latest renewal, for example after a pause. */
export function expire(change: Change, command: CommandOf<'expire'>): TaskResult<'expire'> {
  const held = findHeld(change.state, command);
  if (!held.ok) return held;
  const { taskId, fence, renewedAt } = command;
  if (held.lease.renewedAt !== renewedAt) {
    const message = `the lease on ${taskId} was renewed at index ${held.lease.renewedAt}, after ${renewedAt}`;
    return refuse('STALE_EXPIRY', message);
  }
  loseLease(change, held, `the lease of ${held.lease.holder} ran out`);
  return accept({ taskId, fence });
}

/**
 * Returns the task of a lost worker to the queue, without counting a failure. After `MAX_LOSSES` losses the task is
 * parked, as it may be crashing its workers.
 */
export function loseLease(change: Change, held: Held, reason: string): void {
  const ended = endLease(change, held, { outcome: 'lost' });
  if (outlivesAttempt(change, ended)) return;
  const losses = ended.losses + (held.record.merge?.status === 'returned' ? 0 : 1);
  if (losses < MAX_LOSSES) {
    requeue(change, { ...ended, losses }, { notBefore: 0, reason });
    return;
  }
  const phase: TaskPhase = { state: 'parked', cause: 'losses' };
  putTask(change, { ...ended, losses, phase, reason: `lost ${losses} workers; latest: ${reason}` });
}

/** The worker returns the task in good order. After a `hold`, a worker with another account may continue it. */
export function returnLease(
  change: Change,
  held: Held,
  reason: string,
  { hold, usage }: { readonly hold?: AccountHold; readonly usage?: Usage } = {},
): void {
  const code = hold === undefined ? {} : { code: hold.code };
  const ended = endLease(change, held, { outcome: 'released', ...code, ...(usage === undefined ? {} : { usage }) });
  const { at, state } = change;
  const instance = applies('handover', state) ? state.instances.get(held.lease.holder) : undefined;
  // The task need not wait if the hold keeps it from returning to this worker. A claimant has no account to hold.
  const mayMove = instance !== undefined && holdOn(state, instance, ended, at) !== undefined;
  if (!outlivesAttempt(change, ended)) requeue(change, ended, { notBefore: mayMove ? 0 : (hold?.until ?? 0), reason });
}

/**
 * Ends an attempt whose worker could not start the work. The task goes to the other workers at no cost. If none is left,
 * the attempt has failed, unless the worker is excluded from the run: the task then waits for one that is fit.
 */
export function declineLease(change: Change, held: Held, failure: Failure): 'queued' | 'failed' | 'parked' {
  const { at, state } = change;
  const { code, reason, result } = failure;
  const instance = state.instances.get(held.lease.holder);
  if (instance !== undefined) {
    const site = siteOf(instance, held.record);
    const record = withDecline(state, held.record, { site, ...failure });
    if (!mayTake(state, instance, demandOf(record)) || leavesToOthers(state, instance, record, at)) {
      const ended = endLease(change, { ...held, record }, { outcome: 'released', result, ...present({ code }) });
      if (outlivesAttempt(change, ended)) return 'queued';
      const why = clip(`${site} leaves it to other workers: ${reason}`, MAX_LINE_CHARS);
      return requeue(change, withFinishedWork(change, ended), { notBefore: 0, reason: why });
    }
  }
  if (code !== AGENT_UNAVAILABLE) return failLease(change, held, failure);
  const ended = withoutDeclines(endLease(change, held, { outcome: 'released', code }));
  if (outlivesAttempt(change, ended)) return 'queued';
  return park(change, { ...withoutRequest(ended), phase: { state: 'parked', cause: 'asked' }, reason }, ended.merge);
}

/** Keeps the commit that a declined attempt could not check, so that the next one delivers it without an agent. */
function withFinishedWork({ index }: Change, ended: TaskRecord): TaskRecord {
  const { fence: commentsUpTo = 0, output = '', result, work } = ended.last ?? {};
  if (work?.commit === undefined) return ended;
  return { ...ended, pendingReview: { index, commit: work.commit, output, commentsUpTo, ...present({ result }) } };
}

/** Submitted work stays in the merge queue when its attempt ends, at no cost to the task. False if there is none. */
function outlivesAttempt(change: Change, ended: TaskRecord): boolean {
  if (ended.merge?.status === 'merged') completeMerged(change, ended);
  else if (isInQueue(ended.merge)) putTask(change, { ...ended, phase: { state: 'queued', notBefore: 0 } });
  else return false;
  return true;
}

/**
 * Completes a task whose work is merged and whose attempt has ended, with what that attempt submitted. If another machine
 * must run its `post` hook, the task is queued for that instead.
 */
export function completeMerged(change: Change, record: TaskRecord): void {
  if (record.merge === undefined) return;
  const postHook = postHookFate(change.state, record, change.at);
  if (postHook === 'handed-over') {
    const merged = { ...record, merge: { ...record.merge, status: 'merged' }, losses: record.losses + 1 } as const;
    queueTask(change, merged, { notBefore: 0, reason: 'merged; its worker was lost, so another runs its post hook' });
    return;
  }
  completeAsSubmitted(change, record, postHook);
}

/** Completes a merged task that has no attempt. A note says if its `post` hook was missed. */
export function completeAsSubmitted(change: Change, record: TaskRecord, postHook: 'settled' | 'missed'): void {
  if (record.last === undefined || record.merge === undefined) return;
  const { agent, fence, hooks: ran, machine, startedAt } = record.last;
  const { denied, exitCode, hooks, output, result: reported, work } = record.merge.result;
  const result = {
    exitCode,
    output,
    hooks: ran.length > 0 ? ran : hooks,
    work,
    ...present({ result: reported, denied, machine }),
  };
  const last: Attempt = { fence, agent, outcome: 'completed', startedAt, endedAt: change.at, ...result };
  finishTask(change, { ...record, last }, { state: 'completed', reason: '' });
  const completed = postHook === 'missed' ? change.state.tasks.get(record.id) : undefined;
  if (completed !== undefined) addNote(change, completed, { agent: 'merge queue', text: POST_HOOK_MISSED });
}

/** Queues the task again unless its budget is used up. */
function requeue(
  change: Change,
  record: TaskRecord,
  queue: { readonly notBefore: number; readonly reason: string },
): 'queued' | 'parked' {
  const exhausted = taskExhaustion(record);
  if (exhausted === undefined) {
    queueTask(change, record, queue);
    return 'queued';
  }
  const reason = queue.reason === '' ? exhausted : `${exhausted}; ${queue.reason}`;
  putTask(change, { ...record, phase: { state: 'parked', cause: 'budget' }, reason });
  return 'parked';
}

interface Failure extends Pick<CommandOf<'fail'>, 'cause' | 'code' | 'next' | 'reason'> {
  readonly result: AttemptResult;
}

/** The number of failed attempts that ends a task. */
export function allowedAttempts({ spec }: TaskRecord, settings: { readonly attempts: number }): number {
  return spec.retries === undefined ? settings.attempts : spec.retries + 1;
}

/** Counts a failed attempt, and queues the task again after a delay or ends it. */
export function failLease(change: Change, held: Held, failure: Failure): 'queued' | 'failed' | 'parked' {
  // A claimant may be of a release without `cause`, whatever the level of the log.
  const statesCauses = applies('statedCauses', change.state) && change.state.instances.has(held.lease.holder);
  const { cause = statesCauses ? null : undefined, code, result } = failure;
  const ended = endLease(change, held, { outcome: 'failed', result, ...present({ code, cause }) });
  if (isDecided(ended.merge) && outlivesAttempt(change, ended)) return 'queued';
  // Without a reviewer, `pendingReview` comes from `withFinishedWork`, and this attempt has now checked that commit.
  const isJudged = applies('failureEndsPendingReview', change.state) && result.work && !ended.spec.worktree?.review;
  const judged = isJudged ? withoutPendingReview(ended) : ended;
  const record = { ...withoutDeclines(withoutRequest(judged)), failures: ended.failures + 1 };
  const allowed = allowedAttempts(record, change.state.settings);
  if (failure.next === 'park') {
    const phase: TaskPhase = { state: 'parked', cause: taskExhaustion(record) === undefined ? 'asked' : 'budget' };
    return park(change, { ...record, phase, reason: failure.reason }, ended.merge);
  }
  if (failure.next === 'retry' && record.failures < allowed) {
    const reason = `attempt ${record.failures} of ${allowed} failed: ${failure.reason}`;
    const again = { ...record, ...present({ declinedBy: ended.declinedBy }) };
    return requeue(change, again, { notBefore: change.at + retryDelayMs(record.failures), reason });
  }
  finishTask(change, record, { state: 'failed', reason: failure.reason });
  return 'failed';
}

/**
 * Parks a task. Work that was rejected on a failing head stays on standby in the merge queue. The task is queued
 * instead if the head has moved since, or if the merge queue has other work to try together with it.
 */
function park(change: Change, parked: TaskRecord, request: TaskRecord['merge']): 'queued' | 'parked' {
  const { last, spec } = parked;
  const isUnchanged = last?.work?.commit === request?.result.work.commit && last?.code === request?.rejection?.code;
  if (request?.rejection?.isBaseRed !== true || !isUnchanged) {
    putTask(change, parked);
    return 'parked';
  }
  const name = spec.worktree?.run ?? '';
  const rejection = { ...request.rejection, reason: parked.reason };
  const hasOthers = requestersOf(change.state, name).some((one) => one.id !== parked.id && isMergeable(one.merge));
  if (!hasOthers && change.state.queues.get(name)?.head === rejection.head) {
    putTask(change, { ...parked, merge: { ...request, rejection, status: 'standby' } });
    return 'parked';
  }
  const merge = { ...request, rejection, status: 'waiting' } as const;
  putTask(change, { ...parked, merge, phase: { state: 'queued', notBefore: 0 }, reason: '' });
  return 'queued';
}

/** Moves a task to its final state and updates its dependents. */
export function finishTask(
  change: Change,
  record: TaskRecord,
  { cancelledBy, reason, state }: { readonly reason: string } & Pick<EndedPhase, 'cancelledBy' | 'state'>,
): void {
  const phase: TaskPhase = { state, endedAt: change.at, finishedIndex: change.index, ...present({ cancelledBy }) };
  const { pendingReview: _pending, ...rest } = withoutDeclines(withoutRequest(record));
  const finished = { ...rest, phase, reason };
  putTask(change, resumesAfterEnd(change.state, finished) ? finished : withoutConversation(finished));
  if (finished.saved !== undefined) evictConversations(change);
  updateDependents(change, record.id);
  if (record.spec.worktree !== undefined) dropQueueIfDone(change, record.spec.worktree.run);
}

/**
 * Removes a merge queue that has no run, no unfinished tasks and no pending merge. The result branch is then
 * the user's: the next queue starts wherever the branch is at that time.
 */
function dropQueueIfDone(change: Change, name: string): void {
  const { index, queues, runs } = change.state;
  if (runs.has(name) || index.merges.unfinishedIn(name) > 0) return;
  const { decision, isAhead } = queues.get(name) ?? {};
  if (decision === undefined && isAhead !== true) dropQueue(change, name);
}

/** Adds the ended attempt and releases the lease's reservations. The caller sets the phase and stores the record. */
export function endLease(
  change: Change,
  { record, lease }: Held,
  end: Pick<Attempt, 'cause' | 'code' | 'outcome'> & { readonly result?: AttemptResult; readonly usage?: Usage },
): TaskRecord {
  const { fence } = lease;
  releaseUnder(change, { taskId: record.id, fence });
  const { result, outcome, code, usage = result?.usage } = end;
  const last: Attempt = {
    fence,
    agent: lease.holder,
    outcome,
    startedAt: record.phase.state === 'running' ? record.phase.startedAt : undefined,
    endedAt: change.at,
    exitCode: result?.exitCode,
    output: clip(result?.output ?? '', MAX_OUTPUT_CHARS),
    hooks: result?.hooks ?? [],
    ...present({ code, work: result?.work, result: result?.result, denied: result?.denied }),
    ...present({ ungrantable: result?.ungrantable, machine: lease.machine, cause: end.cause }),
  };
  const reported = withResultFindings(change, record, { commit: result?.work?.commit, result: result?.result });
  const {
    stage: _ended,
    capacity: _unused,
    ...counted
  } = usage === undefined ? reported : countUsage(change, reported, { fence, usage });
  if (counted.merge?.status !== 'revising') return { ...counted, last };
  const { slot: _freed, ...merge } = counted.merge;
  return { ...counted, last, merge: { ...merge, status: 'returned' } };
}

/** Pause after the given number of failures. Without jitter, since every replica must compute the same. */
function retryDelayMs(failures: number): number {
  return Math.min(RETRY_CAP_MS, RETRY_BASE_MS * 2 ** (failures - 1));
}
