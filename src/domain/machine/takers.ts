/** Which instances may take a task, whether or not they are free. */

import type { CommandOf } from '../commands/command.ts';
import { applies } from '../commands/level-rules.ts';
import { worksFor } from '../run/sharing.ts';
import { needsOf, type TaskRecord, WORKTREE_WORK, withLast } from '../task/task.ts';
import { holdOn, siteOf, standsAside } from './sites.ts';
import type { Instance, MachineState } from './state.ts';

/** The codes with which a worker offers such a task to other clients. */
const FAILED_CALLS = ['API_KEY', 'BAD_REQUEST', 'BILLING', 'BROKEN_ANSWER', 'CONTEXT_FULL', 'UNKNOWN_MODEL'];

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
export function takersOf(state: MachineState, record: TaskRecord): readonly Instance[] {
  const demand = demandOf(record);
  return [...state.instances.values()].filter(
    (one) => one.capacity > 0 && mayTake(state, one, demand) && isCapable(one.capabilities, demand.requires),
  );
}

/** What speaks against a worker for a task. The task goes to the lowest rank, so it always has a taker. */
const RANK = { none: 0, unproven: 1, failed: 2, standsAside: 3, failedAtOnce: 4, declined: 5 } as const;

function rankOf(state: MachineState, instance: Instance, record: TaskRecord, at: number): number {
  const { declinedBy, failedOn, failures } = record;
  const ofMachine = rankOfMachine(state, instance, record);
  if ((declinedBy ?? failedOn) === undefined && failures === 0 && state.holds.size === 0) return ofMachine;
  const site = siteOf(instance, record);
  if (declinedBy?.includes(site)) return RANK.declined;
  if (failedOn?.includes(site)) return RANK.failedAtOnce;
  if (standsAside(state, site, at)) return RANK.standsAside;
  return Math.max(ofMachine, failedSites(state, record).includes(site) ? RANK.failed : RANK.none);
}

/** Ranks an instance for a task by what the merge queue has found out about its machine. Lower is better. */
function rankOfMachine(
  { queues }: MachineState,
  { machine }: Instance,
  { last, runId = '', spec }: TaskRecord,
): number {
  const { faulty, passed } = queues.get(runId)?.machines ?? {};
  // Its worktree may have work that was never pushed.
  const isAtHome = spec.role === undefined && last?.machine === machine;
  if (!isAtHome && faulty?.some((one) => one.machine === machine)) return RANK.standsAside;
  // A tester would blame the work for a program that its machine lacks.
  return spec.role?.name === 'tester' && passed !== undefined && passed.machine !== machine ? RANK.unproven : RANK.none;
}

/** The sites of the failures that count against the task's attempts, if their workers are still registered. */
function failedSites({ instances }: MachineState, record: TaskRecord): readonly string[] {
  const failed = (withLast(record) ?? []).filter(({ outcome }) => outcome === 'failed');
  const counted = record.failures === 0 ? [] : failed.slice(-record.failures);
  return counted.flatMap(({ agent }) => instances.get(agent) ?? []).map((one) => siteOf(one, record));
}

/** Whether the task waits for another worker, even a busy one. Once the others have left, this one gets it again. */
export function leavesToOthers(state: MachineState, instance: Instance, record: TaskRecord, at: number): boolean {
  const rank = applies('handover', state) ? rankOf(state, instance, record, at) : RANK.none;
  if (rank === RANK.none) return false;
  const hasTried = applies('failedCallIsTried', state) && record.failedOn?.includes(siteOf(instance, record)) === true;
  const isUnable = rank === RANK.declined && !hasTried;
  const isWorthWaiting = (other: Instance): boolean => {
    const hold = holdOn(state, other, record, at);
    // A usage limit ends by itself. A login may never be renewed, and a broken task must still fail.
    return hold === undefined || isUnable || (hold === 'USAGE_LIMIT' && rank > RANK.failed);
  };
  const isBetter = (other: Instance): boolean => rankOf(state, other, record, at) < rank && isWorthWaiting(other);
  return takersOf(state, record).some(isBetter) || isHostStarting(state, record);
}

/** Whether the task would go to a machine that has yet to try it, if `instance` declined it. */
export function hasUntriedMachine(state: MachineState, instance: Instance, record: TaskRecord, at: number): boolean {
  const declined = { ...record, failedOn: [...(record.failedOn ?? []), siteOf(instance, record)] };
  const isUntried = (other: Instance): boolean =>
    other.machine !== instance.machine && rankOf(state, other, declined, at) < RANK.standsAside;
  const hasOther = takersOf(state, record).some(isUntried) || isHostStarting(state, record);
  return hasOther && leavesToOthers(state, instance, declined, at);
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

/** Records that `site` leaves the task to others. A site whose model call has failed for good is in both lists. */
export function withDecline(
  state: MachineState,
  record: TaskRecord,
  { code = '', next, site }: Pick<CommandOf<'fail'>, 'code' | 'next'> & { readonly site: string },
): TaskRecord {
  const withSite = (sites: readonly string[] = []): readonly string[] => [...new Set([...sites, site])];
  const hasTried = next === 'retry' || (applies('failedCallIsTried', state) && FAILED_CALLS.includes(code));
  return {
    ...record,
    ...(next !== 'retry' && { declinedBy: withSite(record.declinedBy) }),
    ...(hasTried && { failedOn: withSite(record.failedOn) }),
  };
}

/** Lets all workers try the task again. */
export function withoutDeclines({ declinedBy: _declined, failedOn: _failed, ...record }: TaskRecord): TaskRecord {
  return record;
}
