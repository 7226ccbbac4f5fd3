/** The lock that makes a process the only one to host, land or follow a run. */
import { setTimeout as delay } from 'node:timers/promises';
import { isCode, SwarmError } from '#base/errors/errors.ts';
import type { Millis } from '#base/values/ids.ts';
import { lockRun, readRunOrder, runFolderOf } from '#swarm/data-dir/run-folder.ts';
import { prepareStateFolder } from '#swarm/data-dir/state-folder.ts';
import { stillRunning } from '../prepare/stored-run.ts';
import { Catalog } from '../read/catalog.ts';
import type { ReadContext } from '../record/context.ts';
import { stopHost } from '../record/stop-request.ts';

/** How long to wait for the lock. A host that has stopped its run may still be opening a pull request or stopping its workers. */
const TIMEOUT_MS: Millis = 60_000;
const POLL_MS: Millis = 100;

/**
 * Takes the lock of a run that is not running, once its last host has exited. Returns the function that releases it.
 *
 * @throws SwarmError ALREADY_RUNNING if another process hosts or follows the run; DATA_LOCKED after a minute.
 */
export async function takeRunLock(context: ReadContext, key: string): Promise<() => void> {
  prepareStateFolder(context.project.state);
  const folder = runFolderOf(context.project, key);
  for (const deadline = performance.now() + TIMEOUT_MS; ; await delay(POLL_MS)) {
    try {
      return lockRun(folder);
    } catch (error) {
      // The last host may be removing the directory.
      if (!isCode(error, 'DATA_LOCKED', 'ENOENT') || performance.now() > deadline) throw error;
    }
    const { run } = await new Catalog(context).run(key);
    // A stand-in gives way to the user, and leaves the tasks running.
    if (run.state === 'running' && readRunOrder(folder)?.isStandIn) await stopHost(folder);
    else if (run.state === 'running') throw stillRunning(run);
    if (run.follow?.state === 'following') {
      const message = `the pull request of run ${run.id} is being followed; to stop that: raft-manager stop ${run.id}`;
      throw new SwarmError('ALREADY_RUNNING', message);
    }
  }
}
