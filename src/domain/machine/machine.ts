import { invariant } from '#base/errors/errors.ts';
import type { Entry } from '#base/protocol/state.ts';
import type { FullId } from '#base/values/ids.ts';
import { decodeEnvelope } from '../commands/codec.ts';
import type { AccountHold, CommandOf, Envelope, TaskCommand } from '../commands/command.ts';
import { isKnownAt } from '../commands/level.ts';
import type { TaskResult } from '../commands/result.ts';
import { approve, cancel, complete, fail, revise, startRun } from '../goal/commands.ts';
import { recordDigest } from '../goal/record-digest.ts';
import { endFinishedRepairs } from '../goal/repair.ts';
import { advanceRounds } from '../goal/round-progress.ts';
import { settleBacklogs } from '../item/give-up.ts';
import { recordPulls } from '../item/record-pulls.ts';
import { convertHold } from '../old-records/convert.ts';
import { grantCapacity, reportCapacity } from '../queue/capacity.ts';
import { awaitedMachine, mayLeaveBase } from '../queue/machines.ts';
import { decideLanding, decideMerge, recordMerge, rejectMerge } from '../queue/merge-decision.ts';
import { enqueue, reportPhase, withdraw } from '../queue/merge-request.ts';
import { endIdleDelays, expireQueue, releaseQueue, reportQueue, startQueue, takeQueue } from '../queue/queue-lease.ts';
import type { QueueRecord } from '../queue/queue-record.ts';
import { type QueueJson, type QueueView, toQueueJson, viewOfQueue } from '../queue/queue-view.ts';
import { updateRepairTurns } from '../queue/repair-turns.ts';
import { type BudgetLeft, hardBudgetLeft } from '../run/hard-budget.ts';
import { trackOutages } from '../run/incidents.ts';
import { updateReserves } from '../run/reserve.ts';
import { type RunJson, tasksOfRun, toRunJson, usageWithoutRuns } from '../run/run.ts';
import {
  cancelRun,
  closeRun,
  deleteRun,
  expireRun,
  finishRun,
  followRun,
  landRun,
  renewRun,
  reportRun,
  stopRun,
} from '../run/run-lifecycle.ts';
import type { RunRecord } from '../run/run-record.ts';
import { settleChecks } from '../run/settle-checks.ts';
import { takeRun } from '../run/succession.ts';
import { recordTarget } from '../run/target.ts';
import { addTaskUsage } from '../task/add-usage.ts';
import { grant } from '../task/grant.ts';
import { expire, renew } from '../task/lease.ts';
import { note, prioritize, progress, release, reportUsage, retry, saveTurn, start } from '../task/lifecycle.ts';
import { comment, recordDelivery } from '../task/messages.ts';
import { recordReview, startReview } from '../task/review.ts';
import { recordPass } from '../task/second-pass.ts';
import { type IncompleteSubmission, incompleteSubmission, submit } from '../task/submission.ts';
import type { TaskRecord, TaskState } from '../task/task.ts';
import { resolveTasks, tasksNamed } from '../task/task-lookup.ts';
import { NO_USAGE, type Usage, usageSince } from '../task/usage.ts';
import { accept, type Change, forgetOldest, refuse, type TaskEvent } from './change.ts';
import { configure, exhaustionOf, pause, resume } from './controls.ts';
import { RunningHash } from './hash.ts';
import { announce, enrol, register, retire, unregister } from './member.ts';
import { whyStale } from './preconditions.ts';
import { raiseLevel } from './raise-level.ts';
import { writeRecords } from './records.ts';
import { expireReservation, releaseReservation, reserve } from './reservation.ts';
import { assign, claim, hasWork, nextWakeUp, plan, readyTasks } from './scheduler.ts';
import { admit, expireSession, openSession, recordAnswer } from './session.ts';
import { captureImage, ImageReader } from './snapshot.ts';
import { dropEndedExclusions } from './stand-aside.ts';
import {
  emptyState,
  type Instance,
  type Member,
  type Reservation,
  type Session,
  type Settings,
  type StoredRecord,
} from './state.ts';
import { hasUntriedMachine, takersElsewhere } from './takers.ts';

export interface ApplyResult {
  readonly result: TaskResult;
  /** The events that the command caused, in order. Empty for a repeated command. */
  readonly events: readonly TaskEvent<FullId>[];
}

/** A replica's state hash at one index. */
interface Checkpoint {
  readonly index: number;
  readonly stateHash: string;
  /** The complete state at that index. Can be read once. */
  readonly image: Iterator<Uint8Array> | undefined;
}

/** Checkpoints are compared soon after they are made. */
const KEPT = 32;
/** An image keeps the old state in memory. Two: one for a client, and one for the coordinator at the same time. */
const KEPT_IMAGES = 2;

/** The latest checkpoints of this replica. Not part of the replicated state, so one may be missing. */
export class Checkpoints {
  readonly #noted = new Map<number, Checkpoint>();

  record(checkpoint: Checkpoint): void {
    this.#noted.set(checkpoint.index, checkpoint);
    const full = [...this.#noted.values()].filter(({ image }) => image !== undefined);
    for (const { index, stateHash } of full.slice(0, -KEPT_IMAGES))
      this.#noted.set(index, { index, stateHash, image: undefined });
    const oldest = this.#noted.keys().next();
    if (this.#noted.size > KEPT && oldest.done !== true) this.#noted.delete(oldest.value);
  }

  at(index: number): Checkpoint | undefined {
    return this.#noted.get(index);
  }
}

/**
 * The state machine of the replicated task log. A pure function of the entries: the same entries in the same order
 * give the same state, answers and hashes on every replica. Returned collections are live; they must not be changed,
 * nor kept after the next `apply`.
 */
export class TaskMachine {
  #state = emptyState();
  #hash = new RunningHash();
  #appliedIndex = 0;
  readonly #checkpoints = new Checkpoints();

  /** Log index of the last applied command; 0 before the first. */
  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  /** Hash of all commands, answers and changed records so far. Must be equal on all replicas at the same index. */
  get stateHash(): string {
    return this.#hash.hex;
  }

  /** The result of the `checkpoint` entry at `index`; undefined if it is not kept here. */
  checkpointAt(index: number): Checkpoint | undefined {
    return this.#checkpoints.at(index);
  }

  /** All tasks by id, in order of submission. */
  get tasks(): ReadonlyMap<FullId, TaskRecord> {
    return this.#state.tasks;
  }

  /** All runs by id, in order of creation. */
  get runs(): ReadonlyMap<string, RunRecord> {
    return this.#state.runs;
  }

  /** All runs, oldest first, or only the one with this id. */
  describeRuns(runId?: string): readonly RunJson[] {
    const runs = [...this.#state.runs.values()].filter(({ id }) => runId === undefined || id === runId);
    return runs.map((run) => toRunJson(this.#state, run));
  }

  /** The tasks of a run, in order of submission. */
  tasksOfRun(runId: string): readonly TaskRecord[] {
    return tasksOfRun(this.#state, runId);
  }

  /** The ids of a run's tasks in order of submission, without a copy. */
  taskIdsOfRun(runId: string): Iterable<FullId> {
    return this.#state.index.ofRun(runId).ids;
  }

  /** The merge queues, by name. */
  get queues(): ReadonlyMap<string, QueueRecord> {
    return this.#state.queues;
  }

  /** Undefined if the queue does not exist. */
  viewOfQueue(name: string): QueueView | undefined {
    return viewOfQueue(this.#state, name);
  }

  /** The names of the queues that have a request. */
  queuesWithRequests(): readonly string[] {
    return [...this.#state.index.merges.queues()];
  }

  /** The queues that have a holder or a request, or whose base fails while they have work left. */
  describeQueues(): readonly QueueJson[] {
    const { index, queues } = this.#state;
    const isBusy = ({ lease, name }: QueueRecord) => lease !== undefined || index.merges.requestsIn(name).size > 0;
    return [...queues.values()]
      .filter((queue) => isBusy(queue) || (queue.failure !== undefined && index.merges.unfinishedIn(queue.name) > 0))
      .map((queue) => toQueueJson(this.#state, queue));
  }

  /** The ids of the tasks that a full or bare id may mean; several if it is ambiguous. */
  tasksNamed(name: string): readonly string[] {
    return tasksNamed(this.#state, name);
  }

  get instances(): ReadonlyMap<string, Instance> {
    return this.#state.instances;
  }

  get reservations(): ReadonlyMap<string, Reservation> {
    return this.#state.reservations;
  }

  /** Members with the addresses they have announced. */
  get members(): ReadonlyMap<string, Member> {
    return this.#state.members;
  }

  /** Records of plugins by `namespace/key`. */
  get records(): ReadonlyMap<string, StoredRecord> {
    return this.#state.records;
  }

  /** The log level, which every member understands. */
  get level(): number {
    return this.#state.level;
  }

  /** The one idle longest is first. */
  get sessions(): ReadonlyMap<string, Readonly<Pick<Session, 'id' | 'lastIndex'>>> {
    return this.#state.sessions;
  }

  /** The reason for the pause; undefined while the swarm is not paused. */
  get paused(): string | undefined {
    return this.#state.paused;
  }

  get settings(): Settings {
    return this.#state.settings;
  }

  /** Accounts of executors that are on hold, or were lately. */
  get holds(): readonly (AccountHold & { readonly account: string })[] {
    return [...this.#state.holds.values()].map(convertHold);
  }

  /** Total of all tasks, including those removed from the history. */
  get usage(): Usage {
    return this.#state.usage ?? NO_USAGE;
  }

  /** The part of `usage` of tasks without a run, including those that were removed from the history. */
  get defaultRunUsage(): Usage {
    const { allRunUsage } = this.#state;
    return allRunUsage === undefined ? this.usage : usageSince(allRunUsage, this.usage);
  }

  /** The part of `usage` that counts against the swarm's budget. */
  get usageWithoutRuns(): Usage {
    return usageWithoutRuns(this.#state);
  }

  /** Why the swarm's budget allows no new work; undefined while some is left. */
  get exhausted(): string | undefined {
    return exhaustionOf(this.#state, undefined);
  }

  /** Why the budget of a run, or else of the swarm, does not allow `task`, or else new work; undefined while some is left. */
  exhaustionOf(runId: string | undefined, task?: TaskRecord): string | undefined {
    return exhaustionOf(this.#state, runId, task);
  }

  hardBudgetLeft(runId: string | undefined, task?: TaskRecord): BudgetLeft {
    return hardBudgetLeft(this.#state, runId, task);
  }

  /** SHA-256 of the blobs that hold the saved state of tasks. */
  namedBlobs(): ReadonlySet<string> {
    return new Set([...this.#state.tasks.values()].flatMap(({ saved }) => saved?.blob?.sha256 ?? []));
  }

  get counts(): Readonly<Record<TaskState, number>> {
    return this.#state.index.counts;
  }

  /** Whether a task is in progress, or an instance will start one without anyone's help. */
  get hasWork(): boolean {
    return hasWork(this.#state);
  }

  /** Ids of the tasks leased to this instance or claimant. */
  heldBy(holder: string): ReadonlySet<FullId> {
    return this.#state.index.heldBy(holder);
  }

  /** The number of tasks that use the capacity of an instance. See `MergeIndex.loadOf`. */
  loadOf(instanceId: string): number {
    return this.#state.index.merges.loadOf(instanceId);
  }

  /** All leased tasks, whose renewals the coordinator watches. */
  leased(): readonly TaskRecord[] {
    return [...this.#state.index.leased()].flatMap((id) => this.#state.tasks.get(id) ?? []);
  }

  /** Ids of the tasks without a run that are ready at wall clock `at`, best first. */
  readyTasks(at: number, runId?: string): readonly string[] {
    return readyTasks(this.#state, at, runId);
  }

  /** The workers at other sites than that of this instance which could be assigned the task, and have not declined it. */
  takersElsewhere(instanceId: string, record: TaskRecord): readonly Instance[] {
    const instance = this.#state.instances.get(instanceId);
    return instance === undefined ? [] : takersElsewhere(this.#state, instance, record);
  }

  /** Whether the task would go to a machine that has yet to try it, if this instance declined it at wall clock `at`. */
  hasUntriedMachine(instanceId: string, taskId: string, at: number): boolean {
    const [instance, record] = [this.#state.instances.get(instanceId), this.#state.tasks.get(taskId)];
    return instance !== undefined && record !== undefined && hasUntriedMachine(this.#state, instance, record, at);
  }

  /** The machine on which `commit` has passed the commands of the task, if it is the head and that machine is down. */
  awaitedMachine(taskId: string, commit: string): string | undefined {
    return awaitedMachine(this.#state, { taskId, commit });
  }

  /** Whether the instance only helps in the run, and a base that fails there may yet pass on another machine. */
  mayLeaveBase(instanceId: string, runId = ''): boolean {
    return mayLeaveBase(this.#state, runId, this.#state.instances.get(instanceId)?.machine);
  }

  /** The assignments that the coordinator should propose at wall clock `at`. */
  plan(at: number, absent?: ReadonlySet<string>): CommandOf<'assign'>['assignments'] {
    return plan(this.#state, at, absent);
  }

  /** Queued tasks that pause, or whose pause is over, with its length in ms. */
  pausedTasks(): readonly { readonly id: string; readonly notBefore: number; readonly pauseMs: number }[] {
    return [...this.#state.index.paused()].map(({ id, major }) => {
      const { last } = this.#state.tasks.get(id) ?? {};
      return { id, notBefore: major, pauseMs: Math.max(0, major - (last?.endedAt ?? major)) };
    });
  }

  /** What is left of a large submission; undefined when its tasks may begin. */
  incompleteSubmission(key: string): IncompleteSubmission | undefined {
    return incompleteSubmission(this.#state, key);
  }

  /** When a task next becomes ready by time alone, as wall clock in ms. */
  nextWakeUp(at: number): number | undefined {
    return nextWakeUp(this.#state, at);
  }

  /** The state in pieces, which later entries do not affect. `index`: its last log entry, if that is no command. */
  capture(index = this.#appliedIndex): Iterator<Uint8Array> {
    invariant(index >= this.#appliedIndex, `cannot capture the state before applied index ${this.#appliedIndex}`);
    return captureImage({ state: this.#state, hash: this.#hash, appliedIndex: index });
  }

  /**
   * Starts to load the output of another `capture`. The state does not change until `finish`. Both methods throw
   * `DATA_DAMAGED`, which leaves the state as it is.
   */
  restore(): { add(piece: Uint8Array): void; finish(): void } {
    const reader = new ImageReader();
    return {
      add: (piece) => reader.add(piece),
      finish: () => {
        const { state, hash, appliedIndex } = reader.finish();
        this.#state = state;
        this.#hash = hash;
        this.#appliedIndex = appliedIndex;
      },
    };
  }

  /**
   * Applies one entry. Invalid commands do not throw; they are refused on every replica alike.
   *
   * @throws SwarmError WRONG_PROTOCOL when the log contains commands of a later release. The machine cannot be used
   * after that.
   */
  apply(entry: Entry): ApplyResult {
    invariant(entry.index > this.#appliedIndex, `cannot apply entry ${entry.index} after entry ${this.#appliedIndex}`);
    this.#appliedIndex = entry.index;
    const events: TaskEvent<FullId>[] = [];
    this.#hash.integer(entry.index);
    const envelope = decodeEnvelope(entry.data);
    const result =
      envelope === undefined || !isKnownAt(this.#state.level, envelope)
        ? refuse('MALFORMED', `entry ${entry.index} holds no task command`)
        : this.#applyOnce(envelope, { index: entry.index, events });
    this.#hash.value(result);
    if (envelope?.body.kind === 'checkpoint' && result.ok) {
      const image = envelope.body.full ? this.capture() : undefined;
      this.#checkpoints.record({ index: entry.index, stateHash: this.stateHash, image });
    }
    return { result, events };
  }

  #applyOnce({ at, session: stamp, body }: Envelope, into: Pick<Change, 'index' | 'events'>): TaskResult {
    const change: Change = { state: this.#state, hash: this.#hash, at, ...into };
    if (stamp === undefined) return perform(change, body);
    this.#hash.value(stamp);
    const admission = admit(change, stamp);
    if (admission.kind === 'settled') return admission.result;
    const result = perform(change, body);
    recordAnswer(admission.session, stamp.sequence, result);
    return result;
  }
}

function perform(change: Change, command: TaskCommand): TaskResult {
  change.state.index.setClock(change.at);
  const handle = HANDLERS[command.kind] as (change: Change, command: TaskCommand) => TaskResult;
  const resolved = resolveTasks(change.state, command);
  const result = 'ok' in resolved ? resolved : (whyStale(change.state, resolved) ?? handle(change, resolved));
  advanceRounds(change, command);
  updateReserves(change);
  endFinishedRepairs(change);
  settleBacklogs(change);
  grantCapacity(change);
  updateRepairTurns(change);
  endIdleDelays(change);
  dropEndedExclusions(change);
  trackOutages(change, command);
  forgetOldest(change);
  return result;
}

const HANDLERS: { readonly [Kind in TaskCommand['kind']]: (change: Change, command: CommandOf<Kind>) => TaskResult } = {
  submit,
  assign,
  claim,
  start,
  renew,
  note,
  'save-turn': saveTurn,
  progress,
  complete,
  fail,
  release,
  cancel,
  retry,
  revise,
  prioritize,
  comment,
  approve,
  grant,
  expire,
  register,
  unregister,
  pause,
  resume,
  configure,
  reserve,
  'release-reservation': releaseReservation,
  'expire-reservation': expireReservation,
  'session-open': openSession,
  'session-expire': expireSession,
  enrol,
  announce,
  retire,
  'raise-level': raiseLevel,
  record: writeRecords,
  'start-run': startRun,
  'close-run': closeRun,
  'stop-run': stopRun,
  'report-run': reportRun,
  'settle-checks': settleChecks,
  'renew-run': renewRun,
  'expire-run': expireRun,
  'take-run': takeRun,
  'finish-run': finishRun,
  'cancel-run': cancelRun,
  'land-run': landRun,
  'follow-run': followRun,
  'record-target': recordTarget,
  'add-usage': addTaskUsage,
  'record-digest': recordDigest,
  'record-pulls': recordPulls,
  'delete-run': deleteRun,
  'report-phase': reportPhase,
  'report-capacity': reportCapacity,
  'record-pass': recordPass,
  'start-review': startReview,
  'record-review': recordReview,
  'report-usage': reportUsage,
  'record-delivery': recordDelivery,
  enqueue,
  withdraw,
  'start-queue': startQueue,
  'take-queue': takeQueue,
  'report-queue': reportQueue,
  'release-queue': releaseQueue,
  'expire-queue': expireQueue,
  'decide-merge': decideMerge,
  'record-merge': recordMerge,
  'reject-merge': rejectMerge,
  'decide-landing': decideLanding,
  checkpoint: ({ index }) => accept({ index }),
};
