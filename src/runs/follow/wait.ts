/** Waits for the follower of a pull request, wherever that runs. */
import { invariant } from '#base/errors/errors.ts';
import { sleep } from '#base/time/abortable-wait.ts';
import type { Millis } from '#base/values/ids.ts';
import type { FollowStatus } from '#domain/run/follow.ts';
import { hostOf, runFolderOf } from '#swarm/data-dir/run-folder.ts';
import { Project } from '../project/project.ts';
import type { RunContext } from '../record/context.ts';

const POLL_MS: Millis = 500;

/**
 * Waits until the run `key` is no longer followed, and returns its last status.
 *
 * @throws the abort reason of `signal`; SwarmError UNKNOWN_RUN.
 */
export async function awaitFollower(context: RunContext, key: string, signal?: AbortSignal): Promise<FollowStatus> {
  const folder = runFolderOf(context.project, key);
  for (; ; await sleep(POLL_MS, signal)) {
    signal?.throwIfAborted();
    // Reading a stopped log takes much longer than checking the lock.
    if (hostOf(folder) !== undefined) continue;
    const { follow } = (await new Project(context).run(key)).record;
    invariant(follow !== undefined, 'a follower records its start');
    if (follow.state !== 'following') return follow;
  }
}
