/** Follows a pull request in a process that outlives its caller. */
import type { FollowStatus } from '#domain/run/follow.ts';
import type { RunJson } from '#domain/run/run.ts';
import { detach, reportFailure, reportStart } from '../host/detached-process.ts';
import type { NamedRun } from '../project/run.ts';
import { Catalog } from '../read/catalog.ts';
import type { FollowHost, FollowOptions } from './start.ts';

export interface FollowJob {
  /** The key of the run. */
  readonly key: string;
  readonly follow: FollowOptions;
}

/**
 * Starts a detached process that follows the pull request. Returns the run once the log says that it is followed.
 *
 * @throws SwarmError as `followPullRequest` until then.
 */
export async function detachFollower(run: NamedRun, follow: FollowOptions): Promise<RunJson> {
  const { runToFollow } = await import('./start.ts');
  const { key } = (await runToFollow(run)).record;
  await detach(key, { key, follow } satisfies FollowJob, run.context);
  return (await new Catalog(run.context).run(key)).run;
}

/** Follows the pull request in the process that `detachFollower` has started, and reports the start to the parent. */
export async function followDetached(run: NamedRun, options: FollowOptions, host: FollowHost): Promise<FollowStatus> {
  const { followPullRequest } = await import('./start.ts');
  const onStatus = (status: FollowStatus): void => {
    reportStart();
    host.onStatus(status);
  };
  return followPullRequest(run, options, { ...host, onStatus }).catch(reportFailure);
}
