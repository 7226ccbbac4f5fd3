import { invariant } from '#base/errors/errors.ts';
import { MAX_CHAIN_LENGTH } from '#base/limits/tasks.ts';
import type { BareId, FullId } from '#base/values/ids.ts';
import type { Priority } from '../commands/command.ts';
import { MergeIndex } from '../queue/merge-index.ts';
import { isInQueue } from '../queue/queue-record.ts';
import { isForWorkers } from '../task/named-agent.ts';
import { isFinished, leaseOf, needsOf, noTasks, type TaskRecord, type TaskState } from '../task/task.ts';
import { bareId } from '../task/task-id.ts';
import { OrderedSet, type Slot } from './ordered-set.ts';

/** The tasks of one run. */
interface RunTasks {
  /** The ids of the tasks, in order of submission. */
  readonly ids: Set<string>;
  readonly counts: Record<TaskState, number>;
  /** The total length of the texts of the run's finished tasks; see `charsOf`. */
  chars: number;
}

/** Ready tasks of the same run with the same required capabilities, best first. */
interface ReadyGroup {
  readonly runId: string | undefined;
  readonly requires: readonly string[];
  /** A claimant never gets these tasks as its next one. */
  readonly isForWorkers: boolean;
  readonly slots: OrderedSet;
}

/**
 * Indexes derived from the task records, so that no command has to scan all of them. Not part of snapshots: adding
 * the records again in order of submission rebuilds them.
 */
export class TaskIndex {
  readonly counts = noTasks();
  /** The ready tasks, grouped by required capabilities, so that tasks without a capable worker cost nothing. */
  readonly ready = new Map<string, ReadyGroup>();
  /** Tasks that are ready except for `notBefore`, by that time. Exact after `setClock`, like `ready`. */
  readonly delayed = new OrderedSet();
  /** Finished tasks that may be removed, oldest first: no open task depends on them. */
  readonly forgettable = new OrderedSet();
  readonly merges = new MergeIndex();
  /** The number of finished tasks that belong to no run, and the length of their output and notes. */
  finishedWithoutRun = 0;
  historyChars = 0;

  /** Saved executor state of open tasks, in the log and in blobs. */
  keptStateBytes = 0;
  namedBlobBytes = 0;

  /** Ready tasks that were delayed before, by `notBefore`. */
  readonly #due = new OrderedSet();
  readonly #tasks: ReadonlyMap<FullId, TaskRecord>;
  readonly #runs = new Map<string, RunTasks>();
  /** Tasks of runs by bare id. */
  readonly #named = new Map<string, Set<string>>();
  readonly #held = new Map<string, Set<string>>();
  readonly #dependents = new Map<string, Set<string>>();
  /** Number of unfinished dependents, by dependency. */
  readonly #open = new Map<string, number>();

  constructor(tasks: ReadonlyMap<FullId, TaskRecord>) {
    this.#tasks = tasks;
  }

  get active(): number {
    return this.counts.assigned + this.counts.running;
  }

  get finished(): number {
    return this.counts.completed + this.counts.failed + this.counts.cancelled;
  }

  ofRun(runId: string): Readonly<RunTasks> {
    return this.#runs.get(runId) ?? noRunTasks();
  }

  /** The tasks of runs that have this bare id, in order of submission. */
  named(id: BareId): ReadonlySet<FullId> {
    return this.#named.get(id) ?? NO_IDS;
  }

  /** Tasks leased to `holder`. */
  heldBy(holder: string): ReadonlySet<FullId> {
    return this.#held.get(holder) ?? NO_IDS;
  }

  *leased(): Generator<string> {
    for (const ids of this.#held.values()) yield* ids;
  }

  /** Direct dependents, in order of submission. */
  dependentsOf(id: FullId): ReadonlySet<FullId> {
    return this.#dependents.get(id) ?? NO_IDS;
  }

  /** Updates the indexes for a changed record; `undefined` if it did not exist, or no longer does. */
  update(before: TaskRecord | undefined, after: TaskRecord | undefined): void {
    if (before !== undefined) this.#leave(before);
    if (before === undefined && after !== undefined) this.#link(after);
    if (before !== undefined && after !== undefined) this.#relink(before, after);
    if (after !== undefined) this.#enter(after);
    if (before !== undefined && after === undefined) this.#unlink(before);
    const wasOpen = before !== undefined && before.phase.state !== 'completed';
    if (wasOpen && (after === undefined || after.phase.state === 'completed')) this.#close(after ?? before);
  }

  /** Checks again whether a queued task is ready, after its dependencies changed. */
  refresh(record: TaskRecord): void {
    this.#leaveQueue(record);
    this.#enterQueue(record);
  }

  /**
   * Separates delayed from ready tasks as of `at`. The time may also go back, as proposers' clocks differ. Only
   * affects where a task is indexed, not its state.
   */
  setClock(at: number): void {
    for (let slot = this.delayed.first(); slot !== undefined && slot.major <= at; slot = this.delayed.first()) {
      this.delayed.delete(slot);
      this.#due.add(slot);
      this.#addReady(this.#recordOf(slot));
    }
    for (let slot = this.#due.last(); slot !== undefined && slot.major > at; slot = this.#due.last()) {
      this.#due.delete(slot);
      this.delayed.add(slot);
      this.#removeReady(this.#recordOf(slot));
    }
  }

  /** Slots of queued tasks that pause after a failure, or did so until now; `major` is `notBefore`. */
  *paused(): Generator<Slot> {
    yield* this.delayed;
    yield* this.#due;
  }

  #recordOf(slot: Slot): TaskRecord {
    const record = this.#tasks.get(slot.id);
    invariant(record !== undefined, `indexed task ${slot.id} has no record`);
    return record;
  }

  #enter(record: TaskRecord): void {
    const { phase } = record;
    this.counts[phase.state]++;
    this.keptStateBytes += record.saved?.state?.length ?? 0;
    this.namedBlobBytes += record.saved?.blob?.bytes ?? 0;
    const lease = leaseOf(record);
    if (lease !== undefined) insert(this.#held, lease.holder, record.id);
    this.#count(record, 1);
    if (isForgettable(record) && !this.#open.has(record.id)) this.forgettable.add(finishedSlot(record));
    this.#enterQueue(record);
  }

  #leave(record: TaskRecord): void {
    const { phase } = record;
    this.counts[phase.state]--;
    this.keptStateBytes -= record.saved?.state?.length ?? 0;
    this.namedBlobBytes -= record.saved?.blob?.bytes ?? 0;
    const lease = leaseOf(record);
    if (lease !== undefined) remove(this.#held, lease.holder, record.id);
    this.#count(record, -1);
    if (isForgettable(record)) this.forgettable.delete(finishedSlot(record));
    this.#leaveQueue(record);
  }

  #count(record: TaskRecord, sign: 1 | -1): void {
    this.merges.count(record, sign);
    const { state } = record.phase;
    const run = record.runId === undefined ? undefined : this.#runs.get(record.runId);
    if (run !== undefined) {
      run.counts[state] += sign;
      if (isFinished(state)) run.chars += sign * charsOf(record);
    } else if (isFinished(state)) {
      this.finishedWithoutRun += sign;
      this.historyChars += sign * charsOf(record);
    }
  }

  #enterQueue(record: TaskRecord): void {
    const { phase, spec } = record;
    if (phase.state !== 'queued' || isInQueue(record.merge)) return;
    if (!spec.dependsOn.every((id) => this.#tasks.get(id)?.phase.state === 'completed')) return;
    if (phase.notBefore === 0) this.#addReady(record);
    else this.delayed.add({ major: phase.notBefore, minor: record.order, id: record.id });
  }

  #leaveQueue(record: TaskRecord): void {
    const { phase } = record;
    if (phase.state !== 'queued') return;
    const slot = { major: phase.notBefore, minor: record.order, id: record.id };
    if (this.delayed.delete(slot)) return;
    this.#due.delete(slot);
    this.#removeReady(record);
  }

  #removeReady(record: TaskRecord): void {
    const key = groupKey(record);
    const group = this.ready.get(key);
    group?.slots.delete(readySlot(record));
    if (group?.slots.size === 0) this.ready.delete(key);
  }

  #addReady(record: TaskRecord): void {
    const key = groupKey(record);
    let group = this.ready.get(key);
    if (group === undefined) {
      group = {
        runId: record.runId,
        requires: needsOf(record.spec),
        isForWorkers: isForWorkers(record),
        slots: new OrderedSet(),
      };
      this.ready.set(key, group);
    }
    group.slots.add(readySlot(record));
  }

  #link(record: TaskRecord): void {
    if (record.runId !== undefined) {
      const run = this.#runs.get(record.runId) ?? noRunTasks();
      this.#runs.set(record.runId, run);
      run.ids.add(record.id);
      insert(this.#named, bareId(record.id), record.id);
    }
    this.#linkDependencies(record);
  }

  /** Updates the indexes if a task's dependencies have changed. Only the planner does that, before completion. */
  #relink(before: TaskRecord, after: TaskRecord): void {
    if (before.spec === after.spec || before.spec.dependsOn.join() === after.spec.dependsOn.join()) return;
    for (const id of before.spec.dependsOn) remove(this.#dependents, id, before.id);
    this.#close(before);
    this.#linkDependencies({ ...before, spec: after.spec });
    // Sort the dependents by submission, so that their order equals that on a replica that has loaded a snapshot.
    const orderOf = (id: string): number => this.#tasks.get(id)?.order ?? 0;
    for (const id of after.spec.dependsOn) {
      this.#dependents.set(id, new Set([...this.dependentsOf(id)].sort((a, b) => orderOf(a) - orderOf(b))));
    }
  }

  #linkDependencies(record: TaskRecord): void {
    for (const id of new Set(record.spec.dependsOn)) {
      insert(this.#dependents, id, record.id);
      if (record.phase.state === 'completed') continue;
      this.#open.set(id, (this.#open.get(id) ?? 0) + 1);
      const dependency = this.#tasks.get(id);
      if (dependency !== undefined && isForgettable(dependency)) {
        this.forgettable.delete(finishedSlot(dependency));
      }
    }
  }

  #unlink(record: TaskRecord): void {
    for (const id of new Set(record.spec.dependsOn)) remove(this.#dependents, id, record.id);
    if (record.runId === undefined) return;
    remove(this.#named, bareId(record.id), record.id);
    const { ids } = this.ofRun(record.runId);
    ids.delete(record.id);
    if (ids.size === 0) this.#runs.delete(record.runId);
  }

  /** Stops counting `record` as an unfinished dependent of its dependencies. */
  #close(record: TaskRecord): void {
    for (const id of new Set(record.spec.dependsOn)) {
      const left = (this.#open.get(id) ?? 0) - 1;
      if (left > 0) {
        this.#open.set(id, left);
        continue;
      }
      this.#open.delete(id);
      const dependency = this.#tasks.get(id);
      if (dependency !== undefined && isForgettable(dependency)) {
        this.forgettable.add(finishedSlot(dependency));
      }
    }
  }
}

const NO_IDS: ReadonlySet<string> = new Set();

const RANK: Readonly<Record<Priority, number>> = { critical: 0, high: 1, medium: 2, normal: 2, low: 3 };

/** Work that the merge queue has rejected goes ahead of all new tasks. */
const RETURNED_RANK = -1;

/**
 * The position of a task among the ready ones. Work that the merge queue has returned comes first. Other tasks are
 * ordered by priority, then by the longest chain of dependents, then by submission.
 */
function readySlot({ chain = 0, id, merge, order, spec }: TaskRecord): Slot {
  const rank = RANK[spec.priority] * (MAX_CHAIN_LENGTH + 1) + (MAX_CHAIN_LENGTH - chain);
  return { major: merge === undefined ? rank : RETURNED_RANK, minor: order, id };
}

/** The part of a ready task's position that its priority determines. Lower is better. */
export function rankOf({ major }: Slot): number {
  return Math.floor(major / (MAX_CHAIN_LENGTH + 1));
}

function finishedSlot(record: TaskRecord): Slot {
  const major = 'finishedIndex' in record.phase ? record.phase.finishedIndex : 0;
  return { major, minor: record.order, id: record.id };
}

function noRunTasks(): RunTasks {
  return { ids: new Set(), counts: noTasks(), chars: 0 };
}

/** Whether the task is finished and belongs to no run. Tasks of a run are removed only together with the run. */
function isForgettable({ phase, runId }: TaskRecord): boolean {
  return runId === undefined && isFinished(phase.state);
}

function groupKey(record: TaskRecord): string {
  const { runId = '', spec } = record;
  const requires = needsOf(spec);
  const owner = isForWorkers(record) ? `${runId}/workers` : runId;
  return requires.length === 0 ? owner : owner + JSON.stringify([...new Set(requires)].sort());
}

function charsOf(record: TaskRecord): number {
  const hooks = record.last?.hooks.reduce((sum, hook) => sum + hook.stdout.length + hook.stderr.length, 0) ?? 0;
  const notes = record.notes.reduce((sum, note) => sum + note.text.length, 0);
  const { goal = '', prompt = '', run = '' } = record.spec;
  const reviews = record.reviews === undefined ? 0 : JSON.stringify(record.reviews).length;
  const findings = record.findingReports === undefined ? 0 : JSON.stringify(record.findingReports).length;
  const commands = [...(record.last?.denied ?? []), ...(record.granted ?? [])].join('').length;
  const work = goal.length + prompt.length + run.length;
  const { cause, output, result } = record.last ?? {};
  const report = [output, result?.answer, cause?.problem, cause?.remedy].reduce(
    (sum, text = '') => sum + text.length,
    0,
  );
  return report + hooks + notes + reviews + findings + commands + work;
}

function insert(sets: Map<string, Set<string>>, key: string, member: string): void {
  const set = sets.get(key);
  if (set === undefined) sets.set(key, new Set([member]));
  else set.add(member);
}

function remove(sets: Map<string, Set<string>>, key: string, member: string): void {
  const set = sets.get(key);
  set?.delete(member);
  if (set?.size === 0) sets.delete(key);
}
