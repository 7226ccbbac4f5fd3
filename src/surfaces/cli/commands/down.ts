import type { Command } from 'commander';
import { ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { swarmFolder } from '#base/state/state-layout.ts';
import { runFolders, standingSwarm } from '#swarm/data-dir/discovery.ts';
import { hostOf, keyOfRun } from '#swarm/data-dir/run-folder.ts';
import { openProject, type ProjectFolder, placeOf } from '#swarm/data-dir/state-folder.ts';
import { stopBackgroundSwarm, waitForReplacedSwarm } from '#swarm/hosting/background-swarm.ts';
import { type PlaceOptions, withPlace } from '../options.ts';
import { printResult } from '../reach.ts';

/** Stops the background swarm and keeps its data. Runs continue. */
export function defineDown(command: Command): void {
  withPlace(command, 'raft-manager down').action(executeDown);
}

/** The runs are looked up only to name them, so a swarm without a quorum must not delay the command for long. */
const LIST_TIMEOUT_MS = 3_000;

async function executeDown(options: PlaceOptions): Promise<void> {
  await waitForReplacedSwarm(swarmFolder(placeOf({ dir: options.dir }).standing));
  const project = openProject({ dir: options.dir });
  const folder = standingSwarm(project);
  const runs = await runsInProgress(project);
  const notes = runs.map((run) => `run ${run} continues; to stop it, run "raft-manager stop ${run}"`);
  if (!(await stopBackgroundSwarm(folder))) {
    const what = runs.length === 0 ? 'swarm' : 'background swarm';
    throw new SwarmError('NOT_RUNNING', [`no ${what} is running in ${folder.root}`, ...notes].join('; '), { runs });
  }
  const lines = [`down: the task log is kept in ${folder.root}`, ...notes];
  printResult(options, { down: true, folder: folder.root, runs }, () => lines);
}

/** Their ids, or their keys if the log cannot be read. */
async function runsInProgress(project: ProjectFolder): Promise<readonly string[]> {
  const keys = runFolders(project).flatMap((run) => (hostOf(run) === undefined ? [] : keyOfRun(run)));
  if (keys.length === 0) return [];
  const { Project } = await import('#runs/project/project.ts');
  const { contextOf } = await import('../run-context.ts');
  const runs = await new Project(contextOf(project, { timeout: LIST_TIMEOUT_MS })).runs().catch(ifSwarmError);
  return keys.map((key) => runs?.find(({ record }) => record.key === key)?.id ?? key);
}
