import { MAX_BATCH } from '#base/limits/tasks.ts';
import type { FullId, TaskId } from '#base/values/ids.ts';
import type { CommandOf, NextTask, TaskFence } from '../commands/command.ts';
import { applies } from '../commands/level-rules.ts';
import type { Refusal, ResultValues, TaskResult } from '../commands/result.ts';
import { grantCapacity } from '../queue/capacity.ts';
import { isDecided, isInQueue } from '../queue/queue-record.ts';
import { budgetStageOf } from '../run/run.ts';
import { grantLease } from '../task/lease.ts';
import { AGENT_UNAVAILABLE } from '../task/named-agent.ts';
import { leaseOf, needsOf, PROMPT_WORK, type TaskRecord, usesWorkerModel } from '../task/task.ts';
import { accept, type Change, type Held, refuse, unknownTask } from './change.ts';
import { exhaustionOf, whyHeldBack } from './controls.ts';
import { BusyFiles, type Candidate, Candidates, isPreferred } from './file-preference.ts';
import { nextRoomAt, roomOf } from './holds.ts';
import { compareSlots, type Slot } from './ordered-set.ts';
import { holdOn } from './sites.ts';
import type { Instance, MachineState } from './state.ts';
import { demandOf, isCapable, leavesToOthers, mayTake } from './takers.ts';

// Planning only reads the state. The coordinator proposes the plan, and `assign` applies it.

/** Ids of the ready tasks of a run, or of those without one, best first. */
export function readyTasks(state: MachineState, at: number, runId?: string): readonly string[] {
  state.index.setClock(at);
  const slots = [...state.index.ready.values()].flatMap((group) => (group.runId === runId ? [...group.slots] : []));
  return slots.sort(compareSlots).map((slot) => slot.id);
}

/** The next wall clock time (ms) after `at` at which a delayed task becomes ready. */
export function nextWakeUp(state: MachineState, at: number): number | undefined {
  state.index.setClock(at);
  const delayed = state.index.delayed.first()?.major;
  const account = state.index.ready.size === 0 ? undefined : nextRoomAt(state, at);
  return delayed === undefined || account === undefined ? (delayed ?? account) : Math.min(delayed, account);
}

/** Whether a task is in progress, or an instance will start one without anyone's help, now or after a delay. */
export function hasWork(state: MachineState): boolean {
  const { index, instances, tasks } = state;
  const willStart = (requires: readonly string[], runId: string | undefined, task?: TaskRecord): boolean =>
    whyHeldBack(state, runId, task) === undefined &&
    [...instances.values()].some(
      (one) => one.capacity > 0 && mayTake(state, one, { requires, runId }) && isCapable(one.capabilities, requires),
    );
  const delayed = [...index.delayed].flatMap(({ id }) => tasks.get(id) ?? []);
  const requests = [...index.merges.queues()].flatMap((name) => [...index.merges.requestsIn(name)]);
  const merging = requests.flatMap((id) => tasks.get(id) ?? []);
  return (
    index.active > 0 ||
    merging.some((task) => isInQueue(task.merge) && willStart([], task.runId, task)) ||
    [...index.ready.values()].some(({ requires, runId, slots }) => {
      const [first] = allowedAmong(state, slots, runId) ?? [];
      return first !== undefined && willStart(requires, runId, tasks.get(first.id));
    }) ||
    delayed.some((task) => willStart(needsOf(task.spec), task.runId, task))
  );
}

/** The ready tasks of a run that no pause or budget holds back. Undefined if all of its tasks are held back. */
function allowedAmong(
  state: MachineState,
  slots: Iterable<Slot>,
  runId: string | undefined,
): Iterable<Slot> | undefined {
  if (whyHeldBack(state, runId) === undefined) return slots;
  const run = state.runs.get(runId ?? '');
  if (run === undefined || budgetStageOf(state, run) !== 'reserve') return undefined;
  return [...slots].filter(({ id }) => whyHeldBack(state, runId, state.tasks.get(id)) === undefined);
}

/** Why a task is not ready at `at`; `undefined` if it is. */
function whyNotReady(state: MachineState, record: TaskRecord, at: number): string | undefined {
  const { phase, spec, id } = record;
  if (phase.state !== 'queued') return `${id} is ${phase.state}`;
  if (isInQueue(record.merge)) return `${id} is in the merge queue`;
  const waitsFor = spec.dependsOn.find((on) => state.tasks.get(on)?.phase.state !== 'completed');
  if (waitsFor !== undefined) return `${id} waits for ${waitsFor}`;
  return phase.notBefore > at ? `${id} pauses after a failure for ${phase.notBefore - at} ms more` : undefined;
}

/** The best ready task of a run for these capabilities. Exact only after `setClock`. */
function bestReady(
  state: MachineState,
  capabilities: readonly string[],
  runId: string | undefined,
  taker: 'claimant' | 'instance' = 'claimant',
): string | undefined {
  const busy = new BusyFiles(state, runId);
  let best: Candidate | undefined;
  for (const { isForWorkers, requires, slots, runId: theirs } of state.index.ready.values()) {
    if (theirs !== runId || !isCapable(capabilities, requires)) continue;
    if (isForWorkers && taker === 'claimant') continue;
    const candidate = new Candidates(slots, busy).peek();
    if (candidate !== undefined && isPreferred(candidate, best)) best = candidate;
  }
  return best?.slot.id;
}

/**
 * The machine that has the task's worktree and conversation, as long as it can continue them. Undefined if any may take
 * the task, which includes the automatic retry of a failure: its cause may be the machine.
 */
function homeMachineOf(state: MachineState, record: TaskRecord | undefined, at: number): string | undefined {
  const { machine, outcome } = record?.last ?? {};
  if (record?.spec.worktree?.remote === undefined || machine === undefined) return undefined;
  if ((outcome === 'failed' && record.failures > 0) || record.last?.code === AGENT_UNAVAILABLE) return undefined;
  const demand = demandOf(record);
  const workers = [...state.instances.values()].filter((one) => one.machine === machine && mayTake(state, one, demand));
  const { plan: { sharing } = {}, renewedAt } = state.runs.get(record.runId ?? '') ?? {};
  // The workers of a host register after it has resumed the run.
  const isStarting = sharing?.helpers === 'joined' && sharing.host === machine && renewedAt !== undefined;
  if (workers.length === 0) return isStarting && outcome !== 'lost' ? machine : undefined;
  const canWork = (one: Instance): boolean =>
    one.capacity > 0 &&
    isCapable(one.capabilities, demand.requires) &&
    (!usesWorkerModel(record.spec) || roomOf(state, one.account, at) !== 0) &&
    !isPassedOver(state, one, record, at);
  return workers.some(canWork) ? machine : undefined;
}

function isPassedOver(state: MachineState, instance: Instance, record: TaskRecord, at: number): boolean {
  return holdOn(state, instance, record, at) !== undefined || leavesToOthers(state, instance, record, at);
}

function leaseMsOf({ runs, settings }: MachineState, { runId }: TaskRecord): number {
  return (runId === undefined ? undefined : runs.get(runId)?.plan.leaseMs) ?? settings.leaseMs;
}

/** Whether the instance has free capacity. Its own claims count too. */
function hasRoom(state: MachineState, { id, capacity }: Instance): boolean {
  return state.index.merges.loadOf(id) < capacity;
}

const NO_INSTANCES: ReadonlySet<string> = new Set();

/** The best tasks first, each for the least loaded capable instance that is not `absent`; as many as a command fits. */
export function plan(state: MachineState, at: number, absent = NO_INSTANCES): CommandOf<'assign'>['assignments'] {
  state.index.setClock(at);
  const room = Math.min(MAX_BATCH, state.settings.maxActive - state.index.active);
  const queues = openQueues(state, at, absent);
  const assignments: { taskId: FullId; instanceId: string }[] = [];
  while (assignments.length < room) {
    const best = bestQueue(queues);
    if (best === undefined) break;
    const { queue, slot } = best;
    const record = state.tasks.get(slot.id);
    const home = homeMachineOf(state, record, at);
    const isEligible = (one: Instance): boolean =>
      (home ?? one.machine) === one.machine && record !== undefined && !isPassedOver(state, one, record, at);
    const worker = leastLoaded(queue, isEligible);
    if (worker === undefined && leastLoaded(queue, () => true) === undefined) {
      queues.delete(queue);
      continue;
    }
    queue.candidates.take(slot);
    if (worker === undefined) continue;
    assignments.push({ taskId: slot.id, instanceId: worker.id });
    worker.load++;
    if (queue.usesAccount && worker.account !== undefined) worker.account.room--;
  }
  return assignments;
}

interface Worker {
  readonly id: string;
  readonly instance: Instance;
  readonly capacity: number;
  /** Shared with the other workers of the account, if it cannot take any number of prompts. */
  readonly account: { room: number } | undefined;
  load: number;
}

/** Ready tasks with the same requirements, and the workers that meet them. */
interface Queue {
  /** Needs a model, and so an account. */
  readonly usesAccount: boolean;
  readonly candidates: Candidates;
  readonly workers: readonly Worker[];
}

function openQueues(state: MachineState, at: number, absent: ReadonlySet<string>): Set<Queue> {
  const accounts = new Map(
    [...state.holds.keys()].flatMap((name) => {
      const room = roomOf(state, name, at);
      return room === undefined ? [] : [[name, { room }]];
    }),
  );
  const open = [...state.instances.values()]
    .filter((instance) => hasRoom(state, instance) && !absent.has(instance.id))
    .map((instance): Worker => {
      const { account = '', id, capacity } = instance;
      return { id, capacity, instance, account: accounts.get(account), load: state.index.merges.loadOf(id) };
    });
  const queues = new Set<Queue>();
  if (open.length === 0) return queues;
  const busyByRun = new Map<string | undefined, BusyFiles>();
  for (const { requires, runId, slots } of state.index.ready.values()) {
    const allowed = allowedAmong(state, slots, runId);
    if (allowed === undefined) continue;
    const able = open.filter(
      ({ instance }) => mayTake(state, instance, { requires, runId }) && isCapable(instance.capabilities, requires),
    );
    if (able.length === 0) continue;
    const busy = busyByRun.get(runId) ?? new BusyFiles(state, runId);
    busyByRun.set(runId, busy);
    const usesAccount = requires.includes(PROMPT_WORK);
    queues.add({ usesAccount, candidates: new Candidates(allowed, busy), workers: able });
  }
  return queues;
}

function bestQueue(queues: ReadonlySet<Queue>): (Candidate & { readonly queue: Queue }) | undefined {
  let best: (Candidate & { readonly queue: Queue }) | undefined;
  for (const queue of queues) {
    const candidate = queue.candidates.peek();
    if (candidate !== undefined && isPreferred(candidate, best)) best = { ...candidate, queue };
  }
  return best;
}

/** The eligible worker with room that uses the smallest share of its capacity. Among equals, the one that registered first. */
function leastLoaded({ usesAccount, workers }: Queue, isEligible: (instance: Instance) => boolean): Worker | undefined {
  let best: Worker | undefined;
  for (const worker of workers) {
    if (worker.load >= worker.capacity || (usesAccount && worker.account?.room === 0)) continue;
    if (!isEligible(worker.instance)) continue;
    if (best === undefined || worker.load * best.capacity < best.load * worker.capacity) best = worker;
  }
  return best;
}

/** Applies the coordinator's plan, which may be outdated: grants each assignment that is still possible. */
export function assign(change: Change, { assignments }: CommandOf<'assign'>): TaskResult<'assign'> {
  const assigned: TaskFence<FullId>[] = [];
  const skipped: { taskId: FullId; why: string }[] = [];
  for (const { taskId, instanceId } of assignments) {
    const why = assignOne(change, taskId, instanceId);
    if (why === undefined) assigned.push({ taskId, fence: change.index });
    else skipped.push({ taskId, why });
  }
  return accept({ assigned, skipped });
}

/**
 * Why the assignment is not possible; undefined if it was granted. Preferences among workers are not checked again:
 * they change with time alone, and nothing would make the coordinator plan again.
 */
function assignOne(change: Change, taskId: FullId, instanceId: string): string | undefined {
  const { state, at } = change;
  const record = state.tasks.get(taskId);
  const heldBack = whyHeldBack(state, record?.runId, record);
  if (heldBack !== undefined && record?.runId !== undefined) return heldBack.message;
  // These two texts are part of the state hash of earlier levels.
  if (heldBack?.code === 'PAUSED') return 'the swarm is paused';
  if (heldBack !== undefined) return `the swarm's budget is used up: ${exhaustionOf(state, undefined)}`;
  if (isFull(change)) return `${state.settings.maxActive} tasks are active, which is the cap`;
  if (record === undefined) return 'there is no such task';
  const instance = state.instances.get(instanceId);
  if (instance === undefined) return `there is no instance ${instanceId}`;
  const notReady = whyNotReady(state, record, at);
  if (notReady !== undefined) return notReady;
  if (!mayTake(state, instance, demandOf(record))) return `${instanceId} works for another run`;
  if (!isCapable(instance.capabilities, needsOf(record.spec))) return lacking(instanceId, record);
  if (!hasRoom(state, instance)) return `${instanceId} works on ${instance.capacity} already`;
  if (usesWorkerModel(record.spec) && roomOf(state, instance.account, at) === 0) {
    return `${instance.account} is on hold: ${state.holds.get(instance.account ?? '')?.reason}`;
  }
  grantLease(change, record, { holder: instanceId, durationMs: leaseMsOf(state, record), as: 'assigned' });
  return undefined;
}

/** The same for a claim and its repetitions. */
function claimKey({ claimant, requestId }: CommandOf<'claim', TaskId>): string {
  return `${claimant.id}\n${requestId}`;
}

/** Selects and leases a task in a single log entry, so that each task has one winner. */
export function claim(change: Change, command: CommandOf<'claim'>): TaskResult<'claim'> {
  const { state, index } = change;
  const key = claimKey(command);
  const first = state.claims.get(key);
  if (first !== undefined) return accept(first);
  const named = command.taskId === undefined ? undefined : state.tasks.get(command.taskId);
  const heldBack = whyHeldBack(state, command.taskId === undefined ? command.runId : named?.runId, named);
  if (heldBack !== undefined) return heldBack;
  if (isFull(change)) {
    return refuse('LIMIT_EXCEEDED', `${state.settings.maxActive} tasks are active, which is the cap`);
  }
  const chosen = choose(change, command);
  if ('ok' in chosen) return chosen;
  const leaseMs = command.leaseMs ?? leaseMsOf(state, chosen);
  grantLease(change, chosen, { holder: command.claimant.id, durationMs: leaseMs, as: 'running' });
  const value = { taskId: chosen.id, fence: index, leaseMs };
  state.claims.set(key, value);
  return accept(value);
}

/**
 * Gives the holder of a task that has just ended the best ready one of the same run, in the same log entry. An instance gets only what the
 * coordinator would assign to it now.
 */
export function grantNext(
  change: Change,
  { lease: { holder, durationMs }, record: { runId } }: Held,
  { capabilities }: NextTask,
): ResultValues<FullId>['claim'] | undefined {
  const { state, index: fence } = change;
  if (whyHeldBack(state, runId) !== undefined || isFull(change)) return undefined;
  grantCapacity(change);
  const instance = state.instances.get(holder);
  const able = capabilities === undefined ? instance?.capabilities : [...capabilities, PROMPT_WORK];
  const record = state.tasks.get((able && bestReady(state, able, runId, capabilities ? 'claimant' : 'instance')) ?? '');
  if (record === undefined) return undefined;
  if (capabilities === undefined && (instance === undefined || !wouldAssign(change, record, instance)))
    return undefined;
  const leaseMs = capabilities === undefined ? leaseMsOf(state, record) : durationMs;
  grantLease(change, record, { holder, durationMs: leaseMs, as: 'running' });
  return { taskId: record.id, fence, leaseMs };
}

function wouldAssign({ at, state }: Change, record: TaskRecord, instance: Instance): boolean {
  if (!mayTake(state, instance, demandOf(record)) || !hasRoom(state, instance)) return false;
  if (hasFreerInstance(state, record, instance) || isPassedOver(state, instance, record, at)) return false;
  if ((homeMachineOf(state, record, at) ?? instance.machine) !== instance.machine) return false;
  return !usesWorkerModel(record.spec) || roomOf(state, instance.account, at) !== 0;
}

/** True if another capable instance uses a smaller share of its capacity. */
function hasFreerInstance(state: MachineState, record: TaskRecord, { capacity, id }: Instance): boolean {
  const { index, instances } = state;
  const load = index.merges.loadOf(id);
  if (load === 0) return false;
  const demand = demandOf(record);
  for (const other of instances.values()) {
    const isFreer = index.merges.loadOf(other.id) * capacity < load * other.capacity;
    if (isFreer && mayTake(state, other, demand) && isCapable(other.capabilities, demand.requires)) return true;
  }
  return false;
}

/** The task that the entry gave which has completed this one, if its holder still works on it. */
export function grantedBefore(
  state: MachineState,
  { claimNext, taskId }: CommandOf<'complete'>,
): Pick<ResultValues<FullId>['complete'], 'next'> {
  const record = state.tasks.get(taskId);
  if (claimNext === undefined || record?.phase.state !== 'completed') return {};
  const { finishedIndex } = record.phase;
  for (const id of state.index.heldBy(record.last?.agent ?? '')) {
    const granted = state.tasks.get(id);
    const lease = granted === undefined ? undefined : leaseOf(granted);
    if (lease?.fence === finishedIndex) return { next: { taskId: id, fence: lease.fence, leaseMs: lease.durationMs } };
  }
  return {};
}

function choose({ state, at }: Change, { taskId, claimant, runId }: CommandOf<'claim'>): TaskRecord | Refusal {
  const id = taskId ?? bestReady(state, [...claimant.capabilities, PROMPT_WORK], runId);
  if (id === undefined) return refuse('NOTHING_READY', `no ready task that ${claimant.id} is able to do`);
  const record = state.tasks.get(id);
  if (record === undefined) return unknownTask(id);
  const notReady = whyNotReady(state, record, at);
  if (notReady !== undefined) return refuse('NOT_CLAIMABLE', notReady);
  if (isDecided(record.merge)) return refuse('NOT_CLAIMABLE', `${id} is already merged`);
  if (record.spec.role !== undefined)
    return refuse('NOT_CLAIMABLE', `${id} is reserved for the run's ${record.spec.role.name}`);
  if (isCapable(claimant.capabilities, record.spec.requires)) return record;
  if (!applies('nameMissingCapabilities', state)) return refuse('NOT_CLAIMABLE', lacking(claimant.id, record));
  const missing = record.spec.requires.filter((name) => !claimant.capabilities.includes(name));
  return refuse(
    'NOT_CLAIMABLE',
    `${id} requires capabilities that ${claimant.id} does not offer: ${missing.join(', ')}`,
  );
}

function isFull({ state }: Change): boolean {
  return state.index.active >= state.settings.maxActive;
}

function lacking(worker: string, { id, spec }: TaskRecord): string {
  return `${worker} has not all that ${id} requires: ${needsOf(spec).join(', ')}`;
}
