/** Turns the changes of a run into events that report each state once. */

import { SwarmError } from '#base/errors/errors.ts';
import type { RunJson } from '#domain/run/run.ts';
import type { TaskJson } from '#domain/task/task.ts';
import { withVersion } from '#domain/task/version.ts';
import type { Notice } from '#swarm/port.ts';
import type { NamedRun, Run } from '../project/run.ts';
import type { RunChange } from '../read/watch.ts';

/** An event in the progress of a run. Task ids are bare. */
type RunProgress =
  | { readonly type: 'run'; readonly run: RunJson }
  | { readonly type: 'task'; readonly task: TaskJson }
  | { readonly type: 'phase'; readonly task: TaskJson }
  | { readonly type: 'notice'; readonly text: string }
  | { readonly type: 'output'; readonly taskId: string; readonly text: string };

/**
 * Yields the state of the tasks and of the run, and then their changes. Ends when `signal` is aborted, or when the run is not
 * running and the caller has consumed everything; a caller that resumes the run before that keeps following it.
 *
 * @throws SwarmError UNKNOWN_RUN
 */
export async function* progressOf(findRun: () => Promise<NamedRun>, signal?: AbortSignal): AsyncGenerator<RunProgress> {
  const reported = new ReportedProgress();
  while (signal?.aborted !== true) {
    const run = await findRun();
    const events = reported.inState(run.record, await run.tasks());
    yield* events;
    if (run.record.state === 'running') {
      for await (const change of run.watch(signal))
        yield* change.type === 'resync' ? reported.inTasks(await run.tasks()) : reported.inNotice(change);
    } else if (events.length === 0) return;
  }
}

/** The task `id` after a change of its run. Undefined if the change does not concern it. @throws SwarmError UNKNOWN_TASK */
export async function taskAfter(run: Run, id: string, change: RunChange): Promise<TaskJson | undefined> {
  if (change.type === 'applied') return change.tasks.find((other) => other.id === id);
  const task = change.type === 'resync' ? await run.task(id) : undefined;
  if (task === null) throw new SwarmError('UNKNOWN_TASK', `task ${id} does not exist; see "raft-manager task list"`);
  return task;
}

/** Filters out what was already reported. A swarm that restarts sends its entries again. */
class ReportedProgress {
  /** Each task in its last reported state. */
  readonly #tasks = new Map<string, TaskJson>();
  #run: string | undefined;
  #index = 0;

  inState(run: RunJson, tasks: readonly TaskJson[]): readonly RunProgress[] {
    const state = `${run.fence} ${run.state}`;
    const ofRun: readonly RunProgress[] = state === this.#run ? [] : [{ type: 'run', run }];
    this.#run = state;
    return run.state === 'running' ? [...ofRun, ...this.inTasks(tasks)] : [...this.inTasks(tasks), ...ofRun];
  }

  inTasks(tasks: readonly TaskJson[]): readonly RunProgress[] {
    const changed = tasks.filter(
      ({ changedIndex = 0, id }) => !this.#tasks.has(id) || changedIndex > this.#reportedIndex(id),
    );
    for (const task of changed) this.#tasks.set(task.id, task);
    return changed
      .toSorted((a, b) => (a.changedIndex ?? 0) - (b.changedIndex ?? 0))
      .map((task) => ({ type: 'task', task: withVersion(task, this.#tasks.values()) }));
  }

  #reportedIndex(taskId: string): number {
    return this.#tasks.get(taskId)?.changedIndex ?? 0;
  }

  inNotice(notice: Notice): readonly RunProgress[] {
    if (notice.type !== 'applied' || notice.index <= this.#index) return [];
    this.#index = notice.index;
    const isNew = (taskId: string): boolean => notice.index > this.#reportedIndex(taskId);
    const texts = notice.events.flatMap((event): RunProgress[] => {
      if (event.type === 'queue' && event.notice !== undefined) return [{ type: 'notice', text: event.notice }];
      return event.type === 'output' && isNew(event.taskId)
        ? [{ type: 'output', taskId: event.taskId, text: event.text }]
        : [];
    });
    const changed = this.inTasks(notice.tasks);
    const moved = new Set(notice.events.flatMap((event) => (event.type === 'phase' ? event.taskId : [])));
    const phases = notice.tasks.filter(({ id }) => isNew(id) && moved.delete(id));
    return [...texts, ...changed, ...phases.map((task): RunProgress => ({ type: 'phase', task }))];
  }
}
