import { withBareIds } from '../swarm/client/run-view.ts';
import type { RunJson } from '../tasks/run.ts';
import type { TaskDetail, TaskJson } from '../tasks/task.ts';
import { withCatalog } from './catalog.ts';
import type { RunContext } from './context.ts';
import { effectiveRevertOf } from './revert-task.ts';
import type { RunUpdate, WaitOptions } from './wait.ts';
import type { RunChange } from './watch.ts';

export type { RunContext };

/**
 * The runs of a project. Reading needs no running swarm. A run is named by its id, its key or the start of its id, and a
 * task by `RUN/TASK` or an unambiguous bare id. Other names are rejected with UNKNOWN_RUN or UNKNOWN_TASK and the candidates.
 */
export class RunService {
  // Methods load their modules on demand: starting a run would otherwise wait for all of them.
  readonly #context: RunContext;

  constructor(context: RunContext) {
    this.#context = context;
  }

  /** Newest first. */
  list(): Promise<readonly RunJson[]> {
    return withCatalog(this.#context, async (catalog) => (await catalog.runs()).map(({ run }) => run));
  }

  /** A run and its tasks, with bare ids. */
  get(name: string): Promise<{ readonly run: RunJson; readonly tasks: readonly TaskJson[] }> {
    return withCatalog(this.#context, async (catalog) => {
      const { log, run } = await catalog.run(name);
      return { run, tasks: withBareIds(run.id, await log.tasks(run.id)) };
    });
  }

  /** The tasks of all runs and those without a run, with full ids. */
  tasks(): Promise<readonly TaskJson[]> {
    return withCatalog(this.#context, (catalog) => catalog.tasks());
  }

  /** With its full id. */
  task(name: string): Promise<TaskDetail> {
    return withCatalog(this.#context, async (catalog) => (await catalog.task(name)).task);
  }

  /** The full id of the merged task, in any run, that has reverted the task with the full id `id`; null if there is none. */
  async revertedBy(id: string): Promise<string | null> {
    const tasks = await this.tasks();
    const task = tasks.find((one) => one.id === id);
    return (task && effectiveRevertOf(tasks)(task)?.id) ?? null;
  }

  /** See `waitForRun`. */
  async wait(name: string, options: WaitOptions): Promise<RunUpdate> {
    const { waitForRun } = await import('./wait.ts');
    return waitForRun(this.#context, name, options);
  }

  /** See `untilStopped`. */
  async untilStopped(name: string, signal?: AbortSignal): Promise<void> {
    const { untilStopped } = await import('./watch.ts');
    return untilStopped(this.#context, name, signal);
  }

  /** See `watchRun`. */
  async *watch(name: string, signal?: AbortSignal): AsyncGenerator<RunChange> {
    const { watchRun } = await import('./watch.ts');
    yield* watchRun(this.#context, name, signal);
  }
}
