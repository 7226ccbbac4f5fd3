import type { FullId } from '#base/values/ids.ts';
import { type Change, putTask } from '../machine/change.ts';
import type { MachineState } from '../machine/state.ts';
import { gateReason } from './submission-gate.ts';
import type { TaskPhase, TaskRecord } from './task.ts';
import { bareId } from './task-id.ts';

/**
 * Moves a task without a lease to the state that its dependencies and its gate require: `blocked`, `parked` or
 * `queued`. The caller must then update its dependents (`updateDependents`).
 */
export function queueTask(change: Change, record: TaskRecord, queue: { notBefore: number; reason: string }): void {
  const by = record.spec.dependsOn.find((id) => blocksDependents(change.state, id));
  if (by !== undefined) {
    const reason = `its dependency ${record.runId === undefined ? by : bareId(by)} is ${change.state.tasks.get(by)?.phase.state}`;
    putTask(change, { ...record, phase: { state: 'blocked', by }, reason });
    return;
  }
  const { gate, dependsOn } = record.spec;
  if (gate !== undefined && !record.approved && dependsOn.every((id) => isCompleted(change.state, id))) {
    putTask(change, { ...record, phase: { state: 'parked', cause: 'gate' }, reason: gateReason(gate) });
    return;
  }
  const phase: TaskPhase = { state: 'queued', notBefore: queue.notBefore };
  putTask(change, { ...record, phase, reason: queue.reason });
}

/**
 * Updates all direct and indirect dependents after `id` has changed state. Afterwards a waiting task is `blocked`
 * exactly when one of its dependencies has failed, was cancelled or is blocked.
 */
export function updateDependents(change: Change, id: FullId): void {
  const { tasks, index } = change.state;
  const changed = [id];
  // Grows during the loop, as a blocked task blocks its own dependents.
  for (const source of changed) {
    for (const dependentId of index.dependentsOf(source)) {
      const record = tasks.get(dependentId);
      if (record === undefined) continue;
      updateDependent(change, record);
      const isBlocked = tasks.get(dependentId)?.phase.state === 'blocked';
      if (isBlocked !== (record.phase.state === 'blocked')) changed.push(dependentId);
    }
  }
}

/** Only waiting tasks are affected by their dependencies. */
function updateDependent(change: Change, record: TaskRecord): void {
  const { state } = change;
  const { phase } = record;
  if (phase.state === 'blocked') {
    if (!blocksDependents(state, phase.by)) queueTask(change, record, { notBefore: 0, reason: '' });
  } else if (phase.state === 'queued') {
    if (needsMove(state, record)) {
      queueTask(change, record, { notBefore: phase.notBefore, reason: record.reason });
    } else state.index.refresh(record);
  }
}

function needsMove(state: MachineState, { spec, approved }: TaskRecord): boolean {
  if (spec.dependsOn.some((id) => blocksDependents(state, id))) return true;
  return spec.gate !== undefined && !approved && spec.dependsOn.every((id) => isCompleted(state, id));
}

/** False for a missing task: it follows later in the same submission. */
export function blocksDependents(state: MachineState, id: FullId): boolean {
  const phase = state.tasks.get(id)?.phase.state;
  return phase === 'failed' || phase === 'cancelled' || phase === 'blocked';
}

function isCompleted(state: MachineState, id: FullId): boolean {
  return state.tasks.get(id)?.phase.state === 'completed';
}
