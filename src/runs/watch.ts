/** Follows one run from any process. */
import { EventEmitter, on } from 'node:events';
import { ifSwarmError } from '../protocol/errors.ts';
import { ClusterClient } from '../swarm/client/client.ts';
import { withBareIds } from '../swarm/client/run-view.ts';
import type { SwarmFolder } from '../swarm/data-dir/layout.ts';
import type { Notice } from '../swarm/port.ts';
import type { RunJson } from '../tasks/run.ts';
import type { TaskJson } from '../tasks/task.ts';
import { withCatalog } from './catalog.ts';
import type { ReadContext } from './context.ts';
import { PATIENT } from './start.ts';
import { waitForRun } from './wait.ts';

/** Task ids are bare. */
export type RunChange =
  | { readonly type: 'run'; readonly run: RunJson }
  | { readonly type: 'task'; readonly task: TaskJson }
  | { readonly type: 'phase'; readonly task: TaskJson }
  | { readonly type: 'notice'; readonly text: string }
  | { readonly type: 'output'; readonly taskId: string; readonly text: string };

/** Resolves when the run is not running, or `signal` is aborted. @throws SwarmError UNKNOWN_RUN */
export async function untilStopped(context: ReadContext, name: string, signal?: AbortSignal): Promise<void> {
  await waitForRun(context, name, { after: Number.MAX_SAFE_INTEGER, timeoutMs: Number.POSITIVE_INFINITY, signal });
}

/**
 * Yields the state of the tasks and of the run, and then their changes. Ends when `signal` is aborted, or when the run is not
 * running and the caller has consumed everything; a caller that resumes the run before that keeps following it.
 *
 * @throws SwarmError UNKNOWN_RUN
 */
export async function* watchRun(context: ReadContext, name: string, signal?: AbortSignal): AsyncGenerator<RunChange> {
  const seen = new Seen();
  const read = () =>
    withCatalog(context, async (catalog) => {
      const { folder, log, run } = await catalog.run(name);
      return { folder, run, tasks: withBareIds(run.id, await log.tasks(run.id)) };
    });
  while (signal?.aborted !== true) {
    const { folder, run, tasks } = await read();
    const changes = seen.inState(run, tasks);
    yield* changes;
    if (run.state !== 'running' && changes.length === 0) return;
    if (run.state !== 'running') continue;
    for await (const notice of noticesOf(context, { folder, run, signal })) {
      yield* notice === 'resync' ? seen.inTasks((await read()).tasks) : seen.inNotice(notice);
    }
  }
}

interface Watched {
  readonly folder: SwarmFolder;
  readonly run: RunJson;
  readonly signal: AbortSignal | undefined;
}

/** Until the run stops. `resync`: earlier notices may be missing. */
async function* noticesOf(context: ReadContext, { folder, run, signal }: Watched): AsyncGenerator<Notice | 'resync'> {
  const emitter = new EventEmitter();
  const queue = on(emitter, 'notice', { close: ['close'] });
  const client = new ClusterClient({
    ...context.identity,
    folder,
    onNotice: (notice) => emitter.emit('notice', notice),
    onRelinked: () => emitter.emit('notice', 'resync'),
  });
  client.scopeTo(run.id);
  // The swarm may be stopping. A host that dies sends no notice either, so the end of the run is polled.
  const connecting = client.watch(PATIENT.timeoutMs).catch(ifSwarmError);
  const left = new AbortController();
  const stopped = untilStopped(context, run.key, signal ? AbortSignal.any([signal, left.signal]) : left.signal);
  // Not only below: a caller that stops iterating without a `break` must not keep its process alive.
  const closed = stopped.finally(() => {
    emitter.emit('close');
    return client.close();
  });
  closed.catch(() => undefined);
  try {
    for await (const [notice] of queue) yield notice;
  } finally {
    left.abort();
    await Promise.all([connecting, closed]);
  }
}

/** Filters out what was already reported. A swarm that restarts sends its entries again. */
class Seen {
  /** The log index at which each task entered its last reported state. */
  readonly #tasks = new Map<string, number>();
  #run: string | undefined;
  #index = 0;

  inState(run: RunJson, tasks: readonly TaskJson[]): readonly RunChange[] {
    const state = `${run.fence} ${run.state}`;
    const own: readonly RunChange[] = state === this.#run ? [] : [{ type: 'run', run }];
    this.#run = state;
    return run.state === 'running' ? [...own, ...this.inTasks(tasks)] : [...this.inTasks(tasks), ...own];
  }

  inTasks(tasks: readonly TaskJson[]): readonly RunChange[] {
    const changed = tasks.filter(({ changedIndex = 0, id }) => changedIndex > (this.#tasks.get(id) ?? -1));
    for (const { changedIndex = 0, id } of changed) this.#tasks.set(id, changedIndex);
    return changed
      .toSorted((a, b) => (a.changedIndex ?? 0) - (b.changedIndex ?? 0))
      .map((task) => ({ type: 'task', task }));
  }

  inNotice(notice: Notice): readonly RunChange[] {
    if (notice.type !== 'applied' || notice.index <= this.#index) return [];
    this.#index = notice.index;
    const isNew = (taskId: string): boolean => notice.index > (this.#tasks.get(taskId) ?? 0);
    const texts = notice.events.flatMap((event): RunChange[] => {
      if (event.type === 'queue' && event.notice !== undefined) return [{ type: 'notice', text: event.notice }];
      return event.type === 'output' && isNew(event.taskId)
        ? [{ type: 'output', taskId: event.taskId, text: event.text }]
        : [];
    });
    const changed = this.inTasks(notice.tasks);
    const moved = new Set(notice.events.flatMap((event) => (event.type === 'phase' ? event.taskId : [])));
    const phases = notice.tasks.filter(({ id }) => isNew(id) && moved.delete(id));
    return [...texts, ...changed, ...phases.map((task): RunChange => ({ type: 'phase', task }))];
  }
}
