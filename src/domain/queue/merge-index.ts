import { isFinished, leaseOf, type TaskRecord } from '../task/task.ts';

const NO_IDS: ReadonlySet<string> = new Set();

/** The part of `TaskIndex` that concerns merge queues and the capacity of instances. Its sets have no defined order. */
export class MergeIndex {
  /** Tasks whose attempts wait for capacity for a review or another round. */
  readonly awaitingAgent = new Set<string>();
  readonly #requests = new Map<string, Set<string>>();
  readonly #repairs = new Map<string, number>();
  readonly #unfinished = new Map<string, number>();
  readonly #tasks = { strict: new Map<string, number>(), other: new Map<string, number>() };
  readonly #load = new Map<string, number>();
  readonly #released = new Map<string, number>();

  /** The tasks of a queue that have a request. */
  requestsIn(queue: string): ReadonlySet<string> {
    return this.#requests.get(queue) ?? NO_IDS;
  }

  /** The names of the queues that have a request. */
  queues(): Iterable<string> {
    return this.#requests.keys();
  }

  /** The names of the queues that have a repair turn or deferred work, sorted. */
  queuesWithRepairs(): readonly string[] {
    return [...this.#repairs.keys()].sort();
  }

  unfinishedIn(queue: string): number {
    return this.#unfinished.get(queue) ?? 0;
  }

  /** The number of a queue's tasks, finished or not, that have `sandbox: strict`, or that do not. */
  tasksIn(queue: string, sandbox: 'strict' | 'other'): number {
    return this.#tasks[sandbox].get(queue) ?? 0;
  }

  /**
   * The number of tasks that use the capacity of an instance. Work in a merge queue uses none, and neither does one task
   * that has released its agent for checks. Further ones do, or slow checks would pile up, each with a checkout.
   */
  loadOf(instanceId: string): number {
    return (this.#load.get(instanceId) ?? 0) - (this.#released.has(instanceId) ? 1 : 0);
  }

  /** Adds a record (1) or removes it (-1). */
  count(record: TaskRecord, sign: 1 | -1): void {
    const { phase, spec } = record;
    this.#countLoad(record, sign);
    if (spec.worktree === undefined) return;
    const queue = spec.worktree.run;
    add(this.#tasks[spec.sandbox === 'strict' ? 'strict' : 'other'], queue, sign);
    if (!isFinished(phase.state)) add(this.#unfinished, queue, sign);
    this.#countRequest(record, queue, sign);
  }

  #countLoad(record: TaskRecord, sign: 1 | -1): void {
    const { capacity, id, merge } = record;
    const holder = leaseOf(record)?.holder;
    if (holder === undefined) return;
    if (capacity?.isAwaited || merge?.status === 'returned') this.awaitingAgent[sign === 1 ? 'add' : 'delete'](id);
    else if (merge === undefined || merge.status === 'revising') {
      const slot = capacity?.slot ?? merge?.slot ?? holder;
      add(this.#load, slot, sign);
      if (capacity?.use === 'none') add(this.#released, slot, sign);
    }
  }

  #countRequest(record: TaskRecord, queue: string, sign: 1 | -1): void {
    const { id, merge } = record;
    if (merge === undefined) return;
    if (merge.repair !== undefined || merge.status === 'deferred') add(this.#repairs, queue, sign);
    const requests = this.#requests.get(queue) ?? new Set();
    const change = sign === 1 ? 'add' : 'delete';
    requests[change](id);
    if (requests.size === 0) this.#requests.delete(queue);
    else this.#requests.set(queue, requests);
  }
}

function add(counts: Map<string, number>, key: string, amount: number): void {
  const count = (counts.get(key) ?? 0) + amount;
  if (count === 0) counts.delete(key);
  else counts.set(key, count);
}
