/** The commands that create a merge queue and give it a holder. */

import { isOutageReason, sandboxObstacleIn } from '#base/errors/reasons.ts';
import { MAX_PROGRESS_CHARS, MAX_QUEUE_LEASE_MS } from '#base/limits/tasks.ts';
import type { FullId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { clip } from '#base/values/text.ts';
import type { CommandOf } from '../commands/command.ts';
import { applies } from '../commands/level-rules.ts';
import type { BaseOutcome, QueueFence } from '../commands/queue-command.ts';
import type { Refusal, TaskResult } from '../commands/result.ts';
import { accept, type Change, findHeld, putQueue, putTask, refuse } from '../machine/change.ts';
import type { MachineState } from '../machine/state.ts';
import { isExcluded } from '../run/sharing.ts';
import { leaseOf, type TaskRecord } from '../task/task.ts';
import { afterBaseFailure, afterBasePass, machineOfHolder, mustHandOver, preferredTo } from './machines.ts';
import { baseFailureNotice, isInQueue, type MergeRequest, type QueueRecord } from './queue-record.ts';

export type LeasedQueue = QueueRecord & Required<Pick<QueueRecord, 'lease'>>;
export type Requester = TaskRecord & { readonly merge: MergeRequest };

export function startQueue(change: Change, { head, queue, task }: CommandOf<'start-queue'>): TaskResult<'start-queue'> {
  const { state } = change;
  const known = state.queues.get(queue);
  if (known !== undefined) return accept({ head: known.head });
  // A stale attempt may have read the result branch long ago.
  const held = task === undefined ? undefined : findHeld(state, task);
  if (held?.ok === false) return held;
  if (!state.runs.has(queue) && held?.record.spec.worktree?.run !== queue) return unknownQueue(queue);
  putQueue(change, { name: queue, head, verified: false, notices: [] }, {});
  return accept({ head });
}

export function takeQueue(change: Change, command: CommandOf<'take-queue'>): TaskResult<'take-queue'> {
  const { holder, isLastResort, queue: name } = command;
  const { index: fence, state } = change;
  const queue = state.queues.get(name);
  if (queue === undefined) return unknownQueue(name);
  if (queue.lease !== undefined && queue.lease.holder !== holder) {
    return refuse('RESERVED', `the merge queue of ${name} is held by ${queue.lease.holder}`);
  }
  const [instance, run] = [state.instances.get(holder), state.runs.get(name)];
  if (applies('queueRefusesExcluded', state) && instance && run && isExcluded(instance, run)) {
    return refuse('RESERVED', `${holder} is excluded from run ${name}`);
  }
  const { lease: _earlier, ...vacant } = queue;
  const preferred = preferredTo(state, vacant, machineOfHolder(state, queue, holder));
  if (preferred.length > 0 && !isLastResort) {
    return refuse('RESERVED', `the merge queue of ${name} is left to ${preferred.join(', ')}`);
  }
  // After an outage they may still verify what fails here.
  const skipped = preferred.length > 0 && !isOutageReason(queue.waitsFor) && { skipped: preferred };
  const leaseMs = Math.min(MAX_QUEUE_LEASE_MS, run?.plan.leaseMs ?? state.settings.leaseMs);
  markVerifying(change, name, []);
  putQueue(change, { ...queue, lease: { holder, fence, renewedAt: fence, durationMs: leaseMs, ...skipped } }, {});
  return accept({ queue: name, fence, leaseMs });
}

export function reportQueue(change: Change, command: CommandOf<'report-queue'>): TaskResult<'report-queue'> {
  const held = findQueue(change.state, command);
  if ('ok' in held) return held;
  const { advice, base, output, splitReason, verifying, verifyTime, waitsFor = held.waitsFor ?? '' } = command;
  if (verifying !== undefined) markVerifying(change, held.name, verifying);
  if (output !== undefined) emitOutput(change, held, output);
  if (splitReason !== undefined) change.events.push({ type: 'queue', queue: held.name, notice: splitReason });
  const obstacle = sandboxObstacleIn(command.waitsFor);
  if (obstacle !== undefined) change.events.push({ type: 'queue', queue: held.name, obstacle });
  const isDelayNew = waitsFor !== (held.waitsFor ?? '');
  if (isDelayNew) explainDelay(change, held.name, waitsFor);
  const { waitsFor: _replaced, ...rest } = held;
  const queue = { ...rest, ...present({ verifyTime, waitsFor: waitsFor || undefined }) };
  const renewed = { ...queue, lease: { ...held.lease, renewedAt: change.index } };
  if (base?.commit === held.head) reportBase(change, renewed, base);
  else putQueue(change, renewed, isDelayNew ? {} : undefined);
  if (advice !== undefined) adviseOnce(change, held.name, advice);
  return accept(fenceOf(command));
}

function adviseOnce(change: Change, name: string, notice: string): void {
  const queue = change.state.queues.get(name);
  if (queue !== undefined && !queue.notices.includes(notice)) putQueue(change, queue, { notice });
}

function reportBase(change: Change, held: QueueRecord, { failure: reason, taskId }: BaseOutcome): void {
  const { state } = change;
  if (reason === undefined) {
    const { notice, queue } = afterBasePass(state, held, taskId);
    putBase(change, queue, { notice });
    // Work that was parked for the fault of a machine needs no new head.
    if (notice !== undefined) wakeStandby(change, held.name);
    return;
  }
  const { failure, notice, queue } = afterBaseFailure(state, held, { reason, taskId });
  if (failure === undefined) putQueue(change, queue, present({ notice }));
  else putBase(change, queue, { failure });
  if (mustHandOver(state, queue)) vacate(change, state.queues.get(held.name) ?? queue);
}

function putBase(
  change: Change,
  { failure: known, ...queue }: QueueRecord,
  { failure, notice: other }: { readonly failure?: string; readonly notice?: string | undefined },
): void {
  const isNew = failure !== undefined && failure !== known;
  const notice = isNew ? baseFailureNotice(failure) : other;
  // Tasks can have different commands, so a head that has passed one may fail another.
  const verified = queue.verified || failure === undefined;
  putQueue(change, { ...queue, verified, ...present({ failure }) }, present({ notice }));
}

/** The head may pass now, so work that was parked because it failed gets another try, without its agent. */
export function wakeStandby(change: Change, name: string): void {
  for (const record of requestersOf(change.state, name)) {
    if (record.merge.status !== 'standby') continue;
    const merge = { ...record.merge, status: 'waiting' } as const;
    putTask(change, { ...record, merge, phase: { state: 'queued', notBefore: 0 }, reason: '' });
  }
}

function markVerifying(change: Change, name: string, taskIds: readonly FullId[]): void {
  const verifying = new Set(taskIds);
  for (const record of requestersOf(change.state, name)) {
    const { id, merge } = record;
    const status = verifying.has(id) ? 'verifying' : 'waiting';
    if (merge.status === status || (merge.status !== 'waiting' && merge.status !== 'verifying')) continue;
    putTask(change, { ...record, merge: { ...merge, status } });
  }
}

function explainDelay(change: Change, name: string, reason: string): void {
  for (const record of requestersOf(change.state, name)) {
    if (isInQueue(record.merge)) putTask(change, { ...record, reason });
  }
}

function emitOutput({ events, state }: Change, { lease, name }: LeasedQueue, output: string): void {
  const text = clip(output, MAX_PROGRESS_CHARS);
  for (const record of requestersOf(state, name)) {
    if (record.merge.status !== 'verifying') continue;
    const { fence, holder: agent } = leaseOf(record) ?? lease;
    events.push({ type: 'output', taskId: record.id, agent, fence, text, isCheck: true });
  }
}

export function releaseQueue(change: Change, command: CommandOf<'release-queue'>): TaskResult<'release-queue'> {
  const held = findQueue(change.state, command);
  if ('ok' in held) return held;
  vacate(change, held);
  return accept(fenceOf(command));
}

/** Rejected after a later renewal, like the expiry of a task's lease. */
export function expireQueue(change: Change, command: CommandOf<'expire-queue'>): TaskResult<'expire-queue'> {
  const held = findQueue(change.state, command);
  if ('ok' in held) return held;
  const { renewedAt } = held.lease;
  if (renewedAt !== command.renewedAt) {
    return refuse('STALE_EXPIRY', `the queue was renewed at index ${renewedAt}, after ${command.renewedAt}`);
  }
  vacate(change, held, `${held.lease.holder} stopped responding; another worker takes over the merge queue`);
  return accept(fenceOf(command));
}

/** Releases the queues of an instance that has stopped or is lost. */
export function releaseQueuesOf(change: Change, holder: string): void {
  for (const queue of [...change.state.queues.values()]) if (queue.lease?.holder === holder) vacate(change, queue);
}

/** A holder from before the latest start of a run is a process of its earlier host. */
export function releaseQueueOfRun(change: Change, runId: string): void {
  const queue = change.state.queues.get(runId);
  if (queue?.lease !== undefined) vacate(change, queue);
}

/** A user who resumes a run may have repaired a machine, or may do without the one on which the head has passed. */
export function forgetMachines(change: Change, runId: string): void {
  const known = change.state.queues.get(runId);
  if (known?.machines === undefined) return;
  const { machines: _outdated, ...queue } = known;
  putQueue(change, queue, {});
}

/** Gives a machine that was found at fault another try. */
export function forgetFaults(change: Change, machine: string | undefined): void {
  for (const queue of [...change.state.queues.values()]) {
    const faulty = queue.machines?.faulty?.filter((one) => one.machine !== machine);
    if (faulty === undefined || faulty.length === queue.machines?.faulty?.length) continue;
    putQueue(change, { ...queue, machines: { ...queue.machines, faulty } }, {});
  }
}

export function vacate(change: Change, { lease: _ended, ...queue }: QueueRecord, notice?: string): void {
  markVerifying(change, queue.name, []);
  putQueue(change, queue, present({ notice }));
}

/** The reason for a delay outlives its holder only while work waits. Runs after every command. */
export function endIdleDelays(change: Change): void {
  if (change.events.length === 0) return;
  for (const queue of change.state.queues.values()) {
    if (queue.waitsFor === undefined || queue.lease !== undefined || queue.decision !== undefined) continue;
    const { waitsFor: _ended, ...idle } = queue;
    if (!requestersOf(change.state, queue.name).some(({ merge }) => isInQueue(merge))) putQueue(change, idle, {});
  }
}

/** The tasks of a queue that have a request, in the order of their requests. */
export function requestersOf({ index, tasks }: MachineState, name: string): readonly Requester[] {
  const records = [...index.merges.requestsIn(name)].map((id) => tasks.get(id));
  return records
    .filter((record): record is Requester => record?.merge !== undefined)
    .sort((a, b) => a.merge.index - b.merge.index);
}

/** The queue that is held under this fence. Otherwise STALE_FENCE, so that the old holder stops. */
export function findQueue({ queues }: MachineState, { fence, queue: name }: QueueFence): LeasedQueue | Refusal {
  const queue = queues.get(name);
  if (queue?.lease?.fence === fence) return { ...queue, lease: queue.lease };
  const holder = queue?.lease === undefined ? 'has no holder' : `is held by ${queue.lease.holder}`;
  return refuse('STALE_FENCE', `fence ${fence} is not valid: the merge queue of ${name} ${holder}`);
}

export function unknownQueue(name: string): Refusal {
  return refuse('WRONG_STATE', `${name} has no merge queue, because none of its tasks is in progress`);
}

export function fenceOf({ fence, queue }: QueueFence): QueueFence {
  return { queue, fence };
}
