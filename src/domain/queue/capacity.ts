/** Decides which attempts in worktrees use the capacity of an instance. */

import { WAITING_FOR_AGENT } from '#base/errors/reasons.ts';
import { present } from '#base/values/present.ts';
import type { CommandOf } from '../commands/command.ts';
import type { TaskResult } from '../commands/result.ts';
import { accept, type Change, findHeld, putTask, refuse } from '../machine/change.ts';
import { countUsage } from '../machine/controls.ts';
import type { Instance, MachineState } from '../machine/state.ts';
import { leaseOf, type TaskRecord } from '../task/task.ts';
import { isDecided, isInQueue } from './queue-record.ts';

/** Repeating it has no effect. Neither has a report that arrives after the work has entered the merge queue. */
export function reportCapacity(change: Change, command: CommandOf<'report-capacity'>): TaskResult<'report-capacity'> {
  const held = findHeld(change.state, command);
  if (!held.ok) return held;
  const { fence, taskId, usage, use } = command;
  const { capacity: before, merge, spec } = held.record;
  if (spec.worktree === undefined) return refuse('WRONG_STATE', `${taskId} does not run in a worktree`);
  if (isInQueue(merge) || isDecided(merge)) return accept({ taskId, fence });
  // The budget must include this round before the next task starts.
  const record = usage === undefined ? held.record : countUsage(change, held.record, { fence, usage });
  const isAwaited = before?.use === 'none' && use !== 'none';
  putCapacity(change, { ...record, capacity: { ...before, use, ...(isAwaited && { isAwaited }) } });
  return accept({ taskId, fence });
}

/**
 * Lets attempts continue that wait for an agent, as far as capacity is free. Runs after every command, so no new task is
 * assigned first. The conversation stays on its instance, even if the capacity is that of an idle one on its machine.
 */
export function grantCapacity(change: Change): void {
  const { index, tasks } = change.state;
  if (index.merges.awaitingAgent.size === 0) return;
  const records = [...index.merges.awaitingAgent].flatMap((id) => tasks.get(id) ?? []);
  for (const record of records.sort((a, b) => a.order - b.order)) {
    const holder = leaseOf(record)?.holder;
    const slot = holder === undefined ? undefined : freeSlotFor(change.state, holder);
    if (slot !== undefined) resume(change, record, slot);
    else if (record.capacity?.isAwaited && record.reason !== WAITING_FOR_AGENT)
      putTask(change, { ...record, reason: WAITING_FOR_AGENT });
  }
}

function resume(change: Change, record: TaskRecord, slot: string): void {
  const { capacity, merge, reason } = record;
  const borrowed = slot === leaseOf(record)?.holder ? {} : { slot };
  const revising = merge?.status === 'returned' ? ({ ...merge, status: 'revising', ...borrowed } as const) : undefined;
  const resumed = { ...record, ...present({ merge: revising }) };
  if (capacity === undefined) putTask(change, resumed);
  else {
    const granted = { use: capacity.use, slot };
    putCapacity(change, { ...resumed, capacity: granted, reason: reason === WAITING_FOR_AGENT ? '' : reason });
  }
}

/** The task's phase stays the same, but the view of its queue changes. */
function putCapacity(change: Change, record: TaskRecord): void {
  putTask(change, record);
  change.events.push({ type: 'queue', queue: record.spec.worktree?.run ?? '' });
}

function freeSlotFor({ index, instances }: MachineState, holder: string): string | undefined {
  const own = instances.get(holder);
  const hasRoom = ({ capacity, id }: Instance): boolean => index.merges.loadOf(id) < capacity;
  // A claimant decides by itself how much it does concurrently.
  if (own === undefined || own.capacity === 0 || hasRoom(own)) return holder;
  const isPeer = ({ machine, runKey }: Instance): boolean => runKey === own.runKey && machine === own.machine;
  return [...instances.values()].find((other) => isPeer(other) && hasRoom(other))?.id;
}
