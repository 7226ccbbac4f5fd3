/** What readers of the log see of a merge queue. */

import { isOutageReason } from '#base/errors/reasons.ts';
import type { FullId } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { TaskSpec } from '../commands/command.ts';
import type { RequestId } from '../commands/queue-command.ts';
import { MERGE } from '../machine/glob.ts';
import type { MachineState } from '../machine/state.ts';
import { convertRequest } from '../old-records/convert.ts';
import { type SandboxSpec, sandboxSpecOf } from '../task/sandbox.ts';
import { leaseOf, type TaskRecord } from '../task/task.ts';
import type { WorktreeResult, WorktreeSpec } from '../task/worktree.ts';
import { type MachinesView, viewOfMachines } from './machines.ts';
import { requestersOf } from './queue-lease.ts';
import {
  isDecided,
  isInQueue,
  type MergeRequest,
  type QueueRecord,
  type RequestStatus,
  validNotices,
} from './queue-record.ts';

/** What is needed to run the `setup` and `verify` of a task. */
export interface CheckedTask extends Pick<TaskSpec, 'env' | 'envFrom'>, SandboxSpec {
  readonly taskId: FullId;
  readonly runId?: string;
  readonly attempts: number;
  readonly worktree: WorktreeSpec;
  /** The lease of its attempt; absent if that has ended. */
  readonly lease?: { readonly holder: string; readonly fence: number };
}

export interface RequestView extends CheckedTask, RequestId<FullId>, Omit<MergeRequest, 'result' | 'slot'> {
  /** What the task is completed with. */
  readonly outcome: WorktreeResult;
  /** While `deferred`: the repair that it waits for. */
  readonly waitsFor?: string;
}

/** A queue as its holder and its attempts read it. */
export interface QueueView extends QueueRecord, MachinesView {
  /** The merge requests, in the order in which they were made. */
  readonly requests: readonly RequestView[];
  /** The first task with an attempt in progress. Absent: no request is to be expected. */
  readonly active?: CheckedTask;
  /** Who has reserved `merge`, which pauses the queue. Absent if that is a claimant whose work waits in it. */
  readonly reservedBy?: string;
  /** Tasks whose agents have finished, and whose checks are under way. */
  readonly checking: readonly CheckedTask[];
  /**
   * Present if each task of the run has started or is ready to, so that none needs the next head.
   * `secondPasses`: the tasks whose second pass is under way. `unsubmitted` has all tasks that coders work on or that are
   * in their checks. It is present only while a further task lacks an agent, so that the end of the run is a whole task away.
   */
  readonly lastStage?: {
    readonly secondPasses: readonly CheckedTask[];
    readonly unsubmitted?: readonly CheckedTask[];
  };
  /** Ids of the tasks whose attempts wait for capacity. */
  readonly awaitingAgent: readonly string[];
  /** Set while the host tries the base, and may still change the commands of the tasks. Nothing is verified meanwhile. */
  readonly isOnTrial?: true;
  /** The task of `verifyTime`. */
  readonly timed?: CheckedTask;
  /**
   * The head has failed the commands of `task` on some machine, and the holder must run them before anything else.
   * `outage`: why the queue waits, if they have failed on the holder's machine too.
   */
  readonly recheck?: { readonly task: CheckedTask; readonly outage?: string };
}

/** A queue as printed by `--json`. */
export interface QueueJson {
  /** The run, or else the name of the branches: `raft/NAME/result`. */
  readonly name: string;
  readonly head: string;
  /** `head` has passed `verify` in a clean checkout. */
  readonly verified: boolean;
  /** How `head` fails `verify`; null if it is not known to. */
  readonly baseFailure: string | null;
  /** The instance or process that merges. */
  readonly holder: string | null;
  /** Task ids, oldest request first, as are the next three. */
  readonly waiting: readonly string[];
  readonly verifying: readonly string[];
  /** Rejected, and waiting for a free agent. */
  readonly returned: readonly string[];
  /** Parked until the head passes. */
  readonly standby: readonly string[];
  /** Why the queue cannot progress. */
  readonly waitsFor: string | null;
  /** Flaky tests, foreign commits and the like, oldest first. */
  readonly notices: readonly string[];
}

/** Undefined if the queue does not exist. */
export function viewOfQueue(state: MachineState, name: string): QueueView | undefined {
  const queue = state.queues.get(name);
  if (queue === undefined) return undefined;
  const requests = requestersOf(state, name).flatMap((record) => {
    const { result, slot: _slot, ...request } = convertRequest(record.merge);
    const delay = request.status === 'deferred' && { waitsFor: record.reason };
    return checkedTask(record).map((task): RequestView => ({ ...task, ...request, ...delay, outcome: result.work }));
  });
  const leased = [...state.index.leased()]
    .flatMap((id) => state.tasks.get(id) ?? [])
    .filter(({ spec }) => spec.worktree?.run === name)
    .sort((a, b) => a.order - b.order);
  const awaitsAgent = ({ id }: TaskRecord): boolean => state.index.merges.awaitingAgent.has(id);
  const awaitingAgent = leased.filter(awaitsAgent).map(({ id }) => id);
  const progressing = leased.filter((record) => !awaitsAgent(record) && !isOutageReason(record.reason));
  const checking = progressing.filter(isChecking).flatMap(checkedTask);
  const secondPasses = progressing.filter(({ secondPass }) => secondPass?.state === 'due').flatMap(checkedTask);
  const runId = leased[0]?.runId;
  const unsubmitted = progressing
    .filter(({ merge, spec }) => spec.role === undefined && !isInQueue(merge) && !isDecided(merge))
    .flatMap(checkedTask);
  const lastStage =
    runId !== undefined && isInLastStage(state, runId)
      ? { secondPasses, ...(state.index.ofRun(runId).counts.queued > 0 && { unsubmitted }) }
      : undefined;
  const [timed] = checkedTask(state.tasks.get(queue.verifyTime?.taskId ?? ''));
  const lock = [...state.reservations.values()].find(({ paths }) => paths.includes(MERGE))?.holder;
  const isOwn = !state.instances.get(lock ?? '')?.capacity && requests.some(({ lease }) => lease?.holder === lock);
  const [active] = checkedTask(leased[0]);
  const { outage, recheckFor = '', ...machines } = viewOfMachines(state, queue);
  const [recheck] = checkedTask(state.tasks.get(recheckFor)).map((task) => ({ task, ...present({ outage }) }));
  const { isOnTrial } = state.runs.get(name)?.plan ?? {};
  const optional = present({ active, isOnTrial, lastStage, recheck, timed, reservedBy: isOwn ? undefined : lock });
  return { ...queue, awaitingAgent, checking, requests, ...machines, ...optional };
}

/** Whether the queued tasks of a run, if it has any, lack nothing but an agent. */
function isInLastStage({ index }: MachineState, runId: string): boolean {
  const ready = [...index.ready.values()].filter((group) => group.runId === runId);
  return ready.reduce((sum, { slots }) => sum + slots.size, 0) === index.ofRun(runId).counts.queued;
}

/** Whether the work of a task is being committed, inspected or reviewed. A claimant reports only its review. */
function isChecking({ capacity, stage }: TaskRecord): boolean {
  return capacity === undefined ? stage === 'review' : capacity.use !== 'round';
}

/** The checks of a task. Empty if it has no worktree. */
export function checkedTask(record: TaskRecord | undefined): readonly CheckedTask[] {
  if (record === undefined) return [];
  const { attempts, id: taskId, runId } = record;
  const { env, envFrom, worktree } = record.spec;
  const held = leaseOf(record);
  const lease = held && { holder: held.holder, fence: held.fence };
  if (worktree === undefined) return [];
  return [{ taskId, attempts, env, worktree, ...present({ envFrom, lease, runId }), ...sandboxSpecOf(record.spec) }];
}

/** `shown`: how task ids appear. */
export function toQueueJson(state: MachineState, queue: QueueRecord, shown = (id: string): string => id): QueueJson {
  const requesters = requestersOf(state, queue.name);
  const having = (...statuses: readonly RequestStatus[]): readonly string[] =>
    requesters.filter(({ merge }) => statuses.includes(merge.status)).map(({ id }) => shown(id));
  return {
    name: queue.name,
    head: queue.head,
    verified: queue.verified,
    baseFailure: queue.failure ?? null,
    holder: queue.lease?.holder ?? null,
    waiting: having('waiting', 'deferred'),
    verifying: having('verifying', 'decided'),
    returned: having('returned'),
    standby: having('standby'),
    waitsFor: queue.waitsFor ?? null,
    notices: validNotices(queue),
  };
}
