/** Interrupts runs from outside their hosts, as Ctrl-C does, so that they can be resumed. */
import { ifCode, ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import type { RunJson } from '#domain/run/run.ts';
import { runFolders, standingSwarm } from '#swarm/data-dir/discovery.ts';
import { hostOf, keyOfRun, runFolderOf } from '#swarm/data-dir/run-folder.ts';
import { stopBackgroundSwarm } from '#swarm/hosting/background-swarm.ts';
import type { Project } from '../project/project.ts';
import type { NamedRun } from '../project/run.ts';
import { stopHost } from '../record/stop-request.ts';

export interface StoppedRuns {
  /** The stopped runs, in their new state. A run may finish during the grace period of its tasks. */
  readonly runs: readonly RunJson[];
  /** Whether a background swarm was stopped. */
  readonly down: boolean;
}

/**
 * Interrupts a run, and stops following its pull request. Otherwise it has no effect on a run that is not running.
 *
 * @throws SwarmError TIMEOUT; WRONG_STATE if it is hosted elsewhere and not shared.
 */
export async function stopRun(run: NamedRun): Promise<StoppedRuns> {
  await stopHost(runFolderOf(run.context.project, run.record.key));
  let record = await run.refresh();
  if (record.endedAt === null && record.sharing !== undefined) {
    // The host of a shared run and the members obey the log. A run that only looks interrupted, because its host is
    // lost, would otherwise be taken over.
    await run.execute({ kind: 'stop-run', runId: record.id, fence: record.fence }).catch(ifCode('STALE_FENCE'));
    record = await run.refresh();
  }
  if (record.state !== 'running' && record.follow?.state !== 'following') return { runs: [record], down: false };
  throw new SwarmError('WRONG_STATE', `run ${record.id} is still running: it was resumed, or another machine hosts it`);
}

/**
 * Stops the project's runs on this machine, and then its background swarm. This needs no quorum; runs whose log cannot be
 * read are only missing from the result.
 *
 * @throws SwarmError TIMEOUT, after everything else has stopped.
 */
export async function stopProject(project: Project): Promise<StoppedRuns> {
  const place = project.context.project;
  const hosted = runFolders(place).filter((folder) => hostOf(folder) !== undefined);
  const outcomes = await Promise.allSettled(hosted.map(stopHost));
  const down = await stopBackgroundSwarm(standingSwarm(place));
  for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
  const keys = hosted.map(keyOfRun);
  const runs = keys.length === 0 ? [] : ((await project.runs().catch(ifSwarmError)) ?? []);
  return { runs: runs.map(({ record }) => record).filter(({ key }) => keys.includes(key)), down };
}
