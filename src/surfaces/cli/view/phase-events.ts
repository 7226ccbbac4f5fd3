/** Turns changes within the state of a task into few events: one for a batch, and one for each reason of a delay. */
import { isMerging, isSettled, type TaskJson, type WorkPhase } from '#domain/task/task.ts';

export interface Batched {
  readonly taskId: string;
  /** All tasks that the event is about, starting with `taskId`. Absent if that is the only one. */
  readonly batch?: readonly string[];
}

type PhaseChange =
  | { readonly type: 'phase'; readonly phase: WorkPhase }
  /** `rejected`: the merge queue has returned the work. `delayed`: the task cannot progress for now. */
  | { readonly type: 'rejected' | 'delayed'; readonly reason: string };

export type PhaseEvent = Batched & PhaseChange;

/** `merge`: only reviews and the phases of the merge queue are reported. */
export type PhaseDetail = 'merge' | 'all';

export class PhaseEvents {
  readonly #detail: PhaseDetail;
  /** The latest reason that was reported, by task. A queue that retries clears its reason and sets it again. */
  readonly #reasons = new Map<string, string>();

  constructor(detail: PhaseDetail) {
    this.#detail = detail;
  }

  /** `tasks`: the records after one log entry. `known`: the records before it. */
  take(tasks: readonly TaskJson[], known: ReadonlyMap<string, TaskJson>): readonly PhaseEvent[] {
    const groups = new Map<string, { readonly change: PhaseChange; readonly ids: string[] }>();
    for (const task of new Map(tasks.map((one) => [one.id, one])).values()) {
      for (const change of this.#changesOf(task, known.get(task.id))) {
        const key = JSON.stringify(change);
        const group = groups.getOrInsert(key, { change, ids: [] });
        group.ids.push(task.id);
      }
    }
    return [...groups.values()].map(({ change, ids }) => ({ ...change, ...batched(ids) }));
  }

  #changesOf(task: TaskJson, before: TaskJson | undefined): readonly PhaseChange[] {
    const { id, phase, reason, state } = task;
    const wasMerging = before !== undefined && isMerging(before);
    if (wasMerging && !isMerging(task) && !isSettled(state) && state === before.state && reason !== '') {
      this.#reasons.set(id, reason);
      return [{ type: 'rejected', reason }];
    }
    if (phase == null) {
      this.#reasons.delete(id);
      return [];
    }
    const isDelayNew = state === (before?.state ?? state) && reason !== '' && reason !== this.#reasons.get(id);
    if (isDelayNew) this.#reasons.set(id, reason);
    return [
      ...(this.#isNews(phase, before) ? [{ type: 'phase', phase } as const] : []),
      ...(isDelayNew ? [{ type: 'delayed', reason } as const] : []),
    ];
  }

  #isNews(phase: WorkPhase, before: TaskJson | undefined): boolean {
    if (phase === before?.phase) return false;
    // Work waits again whenever its batch is split.
    if (phase === 'queued-for-merge') return before?.phase !== 'verifying';
    if (phase === 'verifying' || phase === 'review') return true;
    return this.#detail === 'all' && (phase === 'setup' || before?.phase === 'setup');
  }
}

/** `ids` must not be empty. */
export function batched(ids: readonly string[]): Batched {
  const [taskId = ''] = ids;
  return ids.length > 1 ? { taskId, batch: ids } : { taskId };
}
