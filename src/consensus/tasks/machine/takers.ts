/** Which instances may take a task, whether or not they are free. */
import { worksFor } from '../run/sharing.ts';
import { needsOf, type TaskRecord, WORKTREE_WORK, withLast } from '../task/task.ts';
import { HANDOVER_LEVEL, holdOn, siteOf, standsAside } from './sites.ts';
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

/** The instances that could be assigned the task, if they were free and not on hold. */
function takersOf(state: MachineState, record: TaskRecord): readonly Instance[] {
  const demand = demandOf(record);
  return [...state.instances.values()].filter(
    (one) => one.capacity > 0 && mayTake(state, one, demand) && isCapable(one.capabilities, demand.requires),
  );
}

/** What speaks against a worker for a task. The task goes to the lowest rank, so it always has a taker. */
const RANK = { none: 0, failed: 1, standsAside: 2, failedAtOnce: 3, declined: 4 } as const;

function rankOf(state: MachineState, instance: Instance, record: TaskRecord, at: number): number {
  const { declinedBy, failedOn, failures } = record;
  if ((declinedBy ?? failedOn) === undefined && failures === 0 && state.holds.size === 0) return RANK.none;
  const site = siteOf(instance, record);
  if (declinedBy?.includes(site)) return RANK.declined;
  if (failedOn?.includes(site)) return RANK.failedAtOnce;
  if (standsAside(state, site, at)) return RANK.standsAside;
  return failedSites(state, record).includes(site) ? RANK.failed : RANK.none;
}

/** The sites of the failures that count against the task's attempts, if their workers are still registered. */
function failedSites({ instances }: MachineState, record: TaskRecord): readonly string[] {
  const failed = (withLast(record) ?? []).filter(({ outcome }) => outcome === 'failed');
  const counted = record.failures === 0 ? [] : failed.slice(-record.failures);
  return counted.flatMap(({ agent }) => instances.get(agent) ?? []).map((one) => siteOf(one, record));
}

/** Whether the task waits for another worker, even a busy one. Once the others have left, this one gets it again. */
export function leavesToOthers(state: MachineState, instance: Instance, record: TaskRecord, at: number): boolean {
  const rank = state.level < HANDOVER_LEVEL ? RANK.none : rankOf(state, instance, record, at);
  if (rank === RANK.none) return false;
  const isWorthWaiting = (other: Instance): boolean => {
    const hold = holdOn(state, other, record, at);
    // A usage limit ends by itself. A login may never be renewed, and a broken task must still fail.
    return hold === undefined || rank === RANK.declined || (hold === 'USAGE_LIMIT' && rank > RANK.failed);
  };
  const isBetter = (other: Instance): boolean => rankOf(state, other, record, at) < rank && isWorthWaiting(other);
  return takersOf(state, record).some(isBetter) || isHostStarting(state, record);
}

/** The workers of a host register after it has started or resumed a shared run. */
function isHostStarting({ instances, runs }: MachineState, { runId = '' }: TaskRecord): boolean {
  const run = runs.get(runId);
  if (run?.plan.sharing?.helpers !== 'joined' || run.renewedAt === undefined) return false;
  return ![...instances.values()].some(({ runKey }) => runKey === run.key);
}

/** The takers at other sites than that of `instance`, except those that have declined the task. */
export function takersElsewhere(state: MachineState, instance: Instance, record: TaskRecord): readonly Instance[] {
  const excluded = [siteOf(instance, record), ...(record.declinedBy ?? [])];
  return takersOf(state, record).filter((other) => !excluded.includes(siteOf(other, record)));
}

/** Lets all workers try the task again. */
export function withoutDeclines({ declinedBy: _declined, failedOn: _failed, ...record }: TaskRecord): TaskRecord {
  return record;
}
