/** What tasks wait for in and around their merge queue. */
import { WAITING_FOR_TURN } from '#base/errors/reasons.ts';
import { listText } from '#base/values/text.ts';
import { isInQueue } from '#domain/queue/queue-record.ts';
import type { QueueView } from '#domain/queue/queue-view.ts';
import { leaseOf, type TaskRecord } from '#domain/task/task.ts';
import { bareId } from '#domain/task/task-id.ts';

export interface MergeWait {
  readonly cause: 'merge' | 'instance' | 'delay';
  readonly what: string;
  readonly advice: string;
}

const FASTER_VERIFY = 'speed up "verify", or raise --verify-jobs';
const MAX_IDS = 5;

/** Finds the waits of tasks in worktrees. Each queue is read once. */
export class MergeWaits {
  readonly #read: (name: string) => QueueView | undefined;
  readonly #queues = new Map<string, { readonly view: QueueView; readonly wait: MergeWait } | undefined>();

  constructor(read: (name: string) => QueueView | undefined) {
    this.#read = read;
  }

  /** Undefined if neither the queue nor a delay of its attempt holds up the task. */
  of(task: TaskRecord): MergeWait | undefined {
    const { capacity, id, merge, reason, stage } = task;
    const queue = this.#queueOf(task);
    if (merge?.status === 'deferred')
      return {
        cause: 'merge',
        what: reason,
        advice: 'order tasks that change the same code',
      };
    if (queue !== undefined && isInQueue(merge)) {
      const { lease, name, waitsFor } = queue.view;
      if (merge?.status === 'waiting' || lease === undefined || waitsFor !== undefined) return queue.wait;
      const advice = 'speed up "setup" and "verify"';
      return { cause: 'merge', what: `verification of their batch in ${name}, on ${lease.holder}`, advice };
    }
    if (merge?.status === 'standby') {
      const what = `the base to pass: ${queue?.view.failure ?? reason}`;
      return { cause: 'merge', what, advice: 'add a task that fixes the base: raft-manager task add' };
    }
    if ((merge?.status === 'returned' && leaseOf(task) !== undefined) || capacity?.isAwaited) {
      const advice = 'it gets the next free agent, before any new task';
      return {
        cause: 'instance',
        what: `a free agent to ${stage === 'review' ? 'review its' : 'revise rejected'} work`,
        advice,
      };
    }
    // While its agent revises, the reason of a task is that of the rejection.
    if (stage === undefined || reason === '' || reason === merge?.rejection?.reason) return undefined;
    return { cause: 'delay', what: reason, advice: `raft-manager task show ${id}` };
  }

  /** `position 2 of 5` among the work that is not being verified; undefined if the task is not part of that. */
  positionOf(task: TaskRecord): string | undefined {
    const waiting = this.#queueOf(task)?.view.requests.filter(({ status }) => status === 'waiting') ?? [];
    const at = waiting.findIndex(({ taskId }) => taskId === task.id);
    return at < 0 ? undefined : `position ${at + 1} of ${waiting.length}`;
  }

  #queueOf({ merge, spec }: TaskRecord) {
    const name = spec.worktree?.run;
    if (merge === undefined || name === undefined) return undefined;
    if (!this.#queues.has(name)) {
      const view = this.#read(name);
      this.#queues.set(name, view && { view, wait: { cause: 'merge', ...queueText(view) } });
    }
    return this.#queues.get(name);
  }
}

/** Why the waiting work of a queue is not being verified. */
function queueText({ failure, lease, name, requests, reservedBy, waitsFor }: QueueView): Omit<MergeWait, 'cause'> {
  const queue = `the merge queue of ${name}`;
  if (waitsFor === WAITING_FOR_TURN) return { what: `${queue}: ${waitsFor}`, advice: FASTER_VERIFY };
  if (waitsFor !== undefined) {
    return { what: `${queue}: ${waitsFor}`, advice: 'it continues by itself once the cause is fixed' };
  }
  if (reservedBy !== undefined) {
    return { what: `the merge lock, taken by ${reservedBy}`, advice: 'the queue continues when it is released' };
  }
  if (lease === undefined) return { what: `a worker to take ${queue}`, advice: 'raft-manager status' };
  const ids = requests.filter(({ status }) => status === 'verifying').map(({ taskId }) => bareId(taskId));
  const batch = ids.length === 0 ? `run by ${lease.holder}` : `verifying ${listText(ids, MAX_IDS)}`;
  if (failure !== undefined) {
    return {
      what: `${queue}, ${batch}; its base fails: ${failure}`,
      advice: 'only work that fixes the base is merged',
    };
  }
  return { what: `${queue}, ${batch}`, advice: FASTER_VERIFY };
}
