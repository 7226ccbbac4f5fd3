/** Waits for the next event of a run. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Millis } from '../protocol/ids.ts';
import { withBareIds } from '../swarm/client/run-view.ts';
import type { RunJson } from '../tasks/run.ts';
import { isSettled, type TaskJson } from '../tasks/task.ts';
import { withCatalog } from './catalog.ts';
import type { ReadContext } from './context.ts';

export interface WaitOptions {
  /** The `cursor` of the previous result. Default: the start of the run. */
  readonly after?: number | undefined;
  readonly timeoutMs: Millis;
  /** Ends the wait like the timeout does. */
  readonly signal?: AbortSignal | undefined;
}

export interface RunUpdate {
  readonly run: RunJson;
  /** The tasks that have completed, failed, or were cancelled, blocked or parked since `after`, with bare ids. */
  readonly tasks: readonly TaskJson[];
  /** A log index. */
  readonly cursor: number;
}

/** The swarm may stop, move or be replaced during a wait, which polling survives without a special case. */
const POLL_MS: Millis = 200;

/**
 * Resolves when a task has settled after `after`, when the run is not running, or at the timeout.
 *
 * @throws SwarmError UNKNOWN_RUN
 */
export async function waitForRun(context: ReadContext, name: string, options: WaitOptions): Promise<RunUpdate> {
  const { after = 0, signal, timeoutMs } = options;
  const deadline = performance.now() + timeoutMs;
  const { key } = await withCatalog(context, async (catalog) => {
    const entry = await catalog.run(name);
    const isQuiet = (run: RunJson): boolean => run.state === 'running' && run.settledIndex <= after;
    const mayWait = (): boolean => signal?.aborted !== true && performance.now() < deadline;
    try {
      for (let { run } = entry; isQuiet(run) && mayWait(); run = await catalog.refresh(entry)) await delay(POLL_MS);
    } catch (error) {
      // A private log is replaced by its archive when the run ends.
      if (entry.kind !== 'private') throw error;
    }
    return entry.run;
  });
  return withCatalog(context, async (catalog) => {
    const { log, run } = await catalog.run(key);
    const settled = (await log.tasks(run.id)).filter(({ state }) => isSettled(state));
    const tasks = settled.filter(({ changedIndex = 0 }) => changedIndex > after);
    const cursor = tasks.reduce(
      (last, { changedIndex = 0 }) => Math.max(last, changedIndex),
      Math.max(after, run.settledIndex),
    );
    return { run, tasks: withBareIds(run.id, tasks), cursor };
  });
}
