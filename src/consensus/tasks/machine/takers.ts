/** Which instances may take a task, whether or not they are free. */
import { worksFor } from '../run/sharing.ts';
import { needsOf, type TaskRecord, WORKTREE_WORK } from '../task/task.ts';
import type { Instance, MachineState } from './state.ts';

interface Demand {
  readonly runId: string | undefined;
  readonly requires: readonly string[];
}

export function demandOf({ runId, spec }: TaskRecord): Demand {
  return { runId, requires: needsOf(spec) };
}

export function isCapable(capabilities: readonly string[], requires: readonly string[]): boolean {
  return requires.every((capability) => capabilities.includes(capability));
}

/** A task without a worktree works in the host's checkout, which no helper has. */
export function mayTake({ runs }: MachineState, instance: Instance, { requires, runId }: Demand): boolean {
  const run = runId === undefined ? undefined : runs.get(runId);
  return instance.runKey === run?.key || (worksFor(instance, run) && requires.includes(WORKTREE_WORK));
}

/** Equal for instances that see the same agent files. Joined ones answer singly, because a machine may have several clones. */
export function siteOf({ id, isJoined, machine = id }: Instance): string {
  return isJoined ? id : machine;
}

/** Whether a worker is left that has not declined the task. The host of a shared run counts before its workers register. */
export function hasOtherTaker(state: MachineState, record: TaskRecord): boolean {
  const { declinedBy = [], runId = '' } = record;
  const sharing = state.runs.get(runId)?.plan.sharing;
  if (sharing?.helpers === 'joined' && !declinedBy.includes(sharing.host)) return true;
  const demand = demandOf(record);
  return [...state.instances.values()].some(
    (one) =>
      one.capacity > 0 &&
      !declinedBy.includes(siteOf(one)) &&
      mayTake(state, one, demand) &&
      isCapable(one.capabilities, demand.requires),
  );
}

/** If the others have left since the instance declined the task, it gets the task again, and then runs or parks it. */
export function leavesToOthers(state: MachineState, instance: Instance, record: TaskRecord | undefined): boolean {
  return record?.declinedBy?.includes(siteOf(instance)) === true && hasOtherTaker(state, record);
}
