/** The adapter through which a `Successor` reads the directories of runs and starts processes. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { stateAround } from '#base/state/user-folder.ts';
import type { Millis } from '#base/values/ids.ts';
import { followJson } from '#domain/run/run.ts';
import type { RunRecord } from '#domain/run/run-record.ts';
import { hostOf, isUnfinished, readRunOrder, removeRun, runFolderOf } from '#swarm/data-dir/run-folder.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import type { PluginHost } from '#swarm/server/instance-plugin.ts';
import { isAskedToFollow } from '../read/following.ts';
import { journalOf } from '../record/follow-journal.ts';
import { hasDiedUnasked } from '../record/stop-request.ts';
import type { SuccessorClone } from './successor.ts';
import type { TakeoverJob } from './takeover.ts';

/** The time after the end of a run within which its host is expected to start following. Later, only a user does that. */
const FOLLOWER_START_MS: Millis = 600_000;

/** The directory of a run in the clone of an instance. It may not exist. */
export function runFolderIn({ folder }: Pick<PluginHost, 'folder'>, { key }: RunRecord): SwarmFolder {
  return runFolderOf({ runs: join(stateAround(folder.root), 'runs') }, key);
}

/** The clone of an instance that works in the directory `cwd`. */
export function cloneOf(host: Pick<PluginHost, 'folder'>, cwd: string): SuccessorClone {
  const start = async (job: TakeoverJob): Promise<void> => {
    const { detach } = await import('../host/detached-process.ts');
    const project = openProject({ cwd, dir: stateAround(host.folder.root) });
    // The warnings of the host are in its own log.
    await detach(job.key, job, { cwd, environment: process.env, project, warn: () => undefined });
  };
  return {
    factsOf(run) {
      const folder = runFolderIn(host, run);
      const order = readRunOrder(folder);
      const hasStarted = order !== undefined && order.isStandIn !== true;
      return { follower: followerOf(run), hasLostProcess: hasDiedUnasked(folder), hasStarted };
    },
    isHosted: (run) => hostOf(runFolderIn(host, run)) !== undefined,
    async launch(run, takeover) {
      const folder = runFolderIn(host, run);
      const isNew = !existsSync(folder.root);
      await start({ key: run.key, takeover }).catch((error: unknown) => {
        if (isNew && hostOf(folder) === undefined && !isUnfinished(folder)) removeRun(folder);
        throw error;
      });
    },
  };
}

/** The member machine that follows the pull request of the run, or has just opened it and is about to. */
function followerOf({ changedAt, follow, id, plan, result }: RunRecord): string | undefined {
  if (follow !== undefined) return journalOf({ id, ...followJson(follow) })?.machine;
  const isStarting = result?.pullRequest !== undefined && Date.now() - changedAt < FOLLOWER_START_MS;
  return isStarting && isAskedToFollow({ id, settings: plan.settings }) ? plan.sharing?.host : undefined;
}
