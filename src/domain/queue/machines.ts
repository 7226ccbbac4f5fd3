/**
 * Distinguishes a check that fails on one machine from a base or work that fails everywhere, and so decides which machines
 * may hold the merge queue of a shared run. Without a failure, all may.
 */

import { awaitedMachineReason } from '#base/errors/reasons.ts';
import { present } from '#base/values/present.ts';
import { applies } from '../commands/level-rules.ts';
import type { Rejection } from '../commands/queue-command.ts';
import type { MachineState } from '../machine/state.ts';
import { worksFor } from '../run/sharing.ts';
import { bareId } from '../task/task-id.ts';
import { checkKey } from './check-key.ts';
import { baseFailureNotice, type MachineChecks, type MachineFailure, type QueueRecord } from './queue-record.ts';

/** The queue after the outcome of a check, and what the user should know about it. */
interface Judged {
  readonly queue: QueueRecord;
  readonly notice?: string;
}

/** The machines with a worker for the queue. The host counts before its workers register. */
function machinesOf(state: MachineState, { lease, name }: QueueRecord): readonly string[] {
  const run = state.runs.get(name);
  const sharing = run?.plan.sharing;
  if (run === undefined || sharing === undefined) return [];
  const workers = [...state.instances.values()].filter((one) => one.capacity > 0 && worksFor(one, run));
  const host = sharing.helpers === 'joined' && run.renewedAt !== undefined ? [sharing.host] : [];
  const machines = new Set([...host, ...workers.flatMap(({ machine }) => machine ?? [])]);
  return [...machines].filter((machine) => !lease?.skipped?.includes(machine));
}

/** Undefined unless the holder is a worker of a shared run. The verdicts of other holders are final. */
export function machineOfHolder(state: MachineState, queue: QueueRecord, holder = queue.lease?.holder) {
  if (!applies('checksPerMachine', state) || state.runs.get(queue.name)?.plan.sharing === undefined) return undefined;
  return state.instances.get(holder ?? '')?.machine;
}

/** Undefined if the task is gone or has no `verify`. */
function checkKeyOf(state: MachineState, taskId: string | undefined): string | undefined {
  const spec = state.tasks.get(taskId ?? '')?.spec;
  if (spec?.worktree?.verify === undefined) return undefined;
  // Without this rule, `off` and `auto` verify alike.
  const mode = !applies('separateUnconfinedChecks', state) && spec.sandbox === 'off' && ({ sandbox: 'auto' } as const);
  return checkKey({ ...spec, ...mode, taskId: spec.id, worktree: spec.worktree });
}

/** The machines on which the head fails the commands of this task. */
function failuresOf(state: MachineState, { failing }: MachineChecks, taskId: string | undefined) {
  const key = checkKeyOf(state, taskId);
  return key !== undefined && key === checkKeyOf(state, failing?.taskId) ? (failing?.machines ?? []) : [];
}

function isAmong(failures: readonly MachineFailure[] | undefined, machine: string): boolean {
  return failures?.some((one) => one.machine === machine) === true;
}

/** The machine on which the head has passed the commands that now fail elsewhere. */
function passedOn(state: MachineState, checks: MachineChecks): string | undefined {
  return failuresOf(state, checks, checks.passed?.taskId).length === 0 ? undefined : checks.passed?.machine;
}

/**
 * Whether the head has failed on some machines, and may yet pass on another. The one on which it has passed counts even
 * while it is down, because the others are then more likely at fault than the base.
 */
function isUndecided(state: MachineState, queue: QueueRecord): boolean {
  const { machines: checks = {} } = queue;
  const failures = failuresOf(state, checks, checks.failing?.taskId);
  const candidates = [...machinesOf(state, queue), passedOn(state, checks)];
  return failures.length > 0 && candidates.some((machine) => machine !== undefined && !isAmong(failures, machine));
}

/**
 * Lower for a machine whose verdicts are more credible. The host's are those that the run would have had without other
 * machines, so it confirms the failures of work, and judges work on a base that fails everywhere.
 */
function rankOf(state: MachineState, queue: QueueRecord, machine: string): number {
  const { machines: checks = {}, name } = queue;
  const isHost = state.runs.get(name)?.plan.sharing?.host === machine;
  const isFaulty = isAmong(checks.faulty, machine);
  if (!isAmong(failuresOf(state, checks, checks.failing?.taskId), machine)) {
    if (isFaulty) return 2;
    return !isHost && checks.rejecting?.includes(machine) ? 1 : 0;
  }
  if (isUndecided(state, queue)) return 3;
  if (isFaulty) return 5;
  return isHost ? 3 : 4;
}

/** The machines to which this one leaves the queue. */
export function preferredTo(state: MachineState, queue: QueueRecord, machine: string | undefined): readonly string[] {
  if (machine === undefined || queue.machines === undefined) return [];
  const rank = rankOf(state, queue, machine);
  return machinesOf(state, queue).filter((other) => rankOf(state, queue, other) < rank);
}

/** Whether the holder must leave the queue to another machine. */
export function mustHandOver(state: MachineState, queue: QueueRecord): boolean {
  return preferredTo(state, queue, machineOfHolder(state, queue)).length > 0;
}

/** The head has passed the commands of the task on the holder's machine, so the machines on which it failed are at fault. */
export function afterBasePass(state: MachineState, queue: QueueRecord, taskId: string | undefined): Judged {
  const machine = machineOfHolder(state, queue);
  if (machine === undefined || taskId === undefined) return { queue };
  const { failing, ...checks } = queue.machines ?? {};
  const failures = failuresOf(state, queue.machines ?? {}, taskId);
  const found = failures.filter((one) => one.machine !== machine);
  const known = checks.faulty?.filter((one) => !isAmong(found, one.machine)) ?? [];
  const kept = present({ failing: failures.length === 0 ? failing : undefined });
  const machines = withPass({ ...checks, ...kept, faulty: [...known, ...found] }, { machine, taskId });
  const avoided = found.map((one) => one.machine).join(', ');
  const notice = `on ${machine}, the base passes, so the run leaves out ${avoided} while other machines can work`;
  return { queue: { ...queue, machines }, ...(found.length > 0 && { notice }) };
}

function withPass({ faulty = [], ...checks }: MachineChecks, passed: NonNullable<MachineChecks['passed']>) {
  return { ...checks, faulty: faulty.filter(({ machine }) => machine !== passed.machine), passed };
}

/** The head has failed twice on the holder's machine. `failure`: how it fails, once no machine is left to try. */
export function afterBaseFailure(
  state: MachineState,
  before: QueueRecord,
  { reason, taskId }: { readonly reason: string; readonly taskId: string | undefined },
): Judged & { readonly failure?: string } {
  const machine = machineOfHolder(state, before);
  const isTracked = machine !== undefined && taskId !== undefined && checkKeyOf(state, taskId) !== undefined;
  if (!isTracked) return { queue: before, failure: reason };
  const earlier = failuresOf(state, before.machines ?? {}, taskId);
  const failures = [...earlier.filter((one) => one.machine !== machine), { machine, reason }];
  const queue = { ...before, machines: { ...before.machines, failing: { taskId, machines: failures } } };
  if (!isUndecided(state, queue)) {
    const rank = (one: MachineFailure): number => rankOf(state, queue, one.machine);
    return { queue, failure: failures.reduce((best, one) => (rank(one) <= rank(best) ? one : best)).reason };
  }
  return { queue, ...(!isAmong(earlier, machine) && { notice: baseFailureNotice(reason, machine) }) };
}

const CHECK_FAILURES: ReadonlySet<Rejection['code']> = new Set(['VERIFY_FAILED', 'SETUP_FAILED', 'BASE_FAILING']);

/** The holder rejects work. Undefined if that is final; otherwise the work stays in the queue for another machine. */
export function afterRejection(
  state: MachineState,
  before: QueueRecord,
  { rejection, taskId }: { readonly rejection: Rejection; readonly taskId: string },
): Judged | undefined {
  const machine = machineOfHolder(state, before);
  if (machine === undefined || rejection.isUnchecked || !CHECK_FAILURES.has(rejection.code)) return undefined;
  const rejecting = [...new Set([...(before.machines?.rejecting ?? []), machine])];
  const queue = { ...before, machines: { ...before.machines, rejecting } };
  if (!mustHandOver(state, queue)) return undefined;
  return {
    queue,
    notice: `on ${machine}, ${bareId(taskId)} fails: ${rejection.reason}. It is tried on another machine`,
  };
}

/** The head moves. `verifiedFor`: a task whose commands the new head has passed. */
export function afterMerge(
  state: MachineState,
  queue: QueueRecord,
  { verified, verifiedFor: taskId }: { readonly verified: boolean; readonly verifiedFor: string | undefined },
): Pick<QueueRecord, 'machines'> {
  const machine = machineOfHolder(state, queue);
  const { failing: _ofFormerHead, passed, ...checks } = queue.machines ?? {};
  if (verified && machine !== undefined && taskId !== undefined) {
    return { machines: withPass(checks, { machine, taskId }) };
  }
  return queue.machines === undefined ? {} : { machines: { ...checks, ...(verified && present({ passed })) } };
}

/** The machine on which `commit` has passed the commands of the task, if it is the head and that machine is down. */
export function awaitedMachine(
  state: MachineState,
  { commit, taskId }: { readonly commit: string; readonly taskId: string },
): string | undefined {
  const queue = state.queues.get(state.tasks.get(taskId)?.runId ?? '');
  const passed = queue?.machines?.passed;
  if (queue?.head !== commit || passed === undefined) return undefined;
  const isDown = ![...state.instances.values()].some(({ machine }) => machine === passed.machine);
  return isDown && checkKeyOf(state, taskId) === checkKeyOf(state, passed.taskId) ? passed.machine : undefined;
}

/** Whether `machine` helps in a shared run, and the head may yet pass on another machine if it fails on this one. */
export function mayLeaveBase(state: MachineState, runId: string, machine: string | undefined): boolean {
  const queue = state.queues.get(runId);
  const { host = machine } = state.runs.get(runId)?.plan.sharing ?? {};
  if (queue === undefined || queue.failure !== undefined || host === machine) return false;
  const { failing, passed } = queue.machines ?? {};
  const candidates = [...machinesOf(state, queue), ...(passed === undefined ? [] : [passed.machine])];
  return candidates.some((one) => one !== machine && !isAmong(failing?.machines, one));
}

/** The part of a `QueueView` about machines, which has it from level 8. */
export interface MachinesView {
  /** The machines that leave the queue to others. */
  readonly avoided?: readonly string[];
  /** What fails on the holder's machine could be tried on another. */
  readonly hasOtherMachine?: true;
}

/** `recheckFor` and `outage` become the `recheck` of the queue's view. */
export function viewOfMachines(
  state: MachineState,
  queue: QueueRecord,
): MachinesView & { readonly recheckFor?: string; readonly outage?: string } {
  const { machines: checks = {} } = queue;
  const machines = machinesOf(state, queue);
  const avoided = machines.filter((one) => preferredTo(state, queue, one).length > 0);
  const own = machineOfHolder(state, queue);
  const isAlone = own === undefined || [...machines, checks.passed?.machine ?? own].every((one) => one === own);
  const view = { ...(avoided.length > 0 && { avoided }), ...(!isAlone && { hasOtherMachine: true as const }) };
  if (own === undefined || checks.failing === undefined || !isUndecided(state, queue)) return view;
  const failure = checks.failing.machines.find(({ machine }) => machine === own);
  const awaited = passedOn(state, checks) ?? 'another machine';
  const outage = failure && awaitedMachineReason({ machine: own, awaited, failure: failure.reason });
  return { ...view, recheckFor: checks.failing.taskId, ...present({ outage }) };
}
