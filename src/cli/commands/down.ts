import type { Command } from 'commander';
import { stopBackgroundSwarm } from '../../swarm/cluster/background-swarm.ts';
import { standingSwarm } from '../../swarm/data-dir/discovery.ts';
import { openProject } from '../../swarm/data-dir/state-folder.ts';
import { type PlaceOptions, withPlace } from '../options.ts';
import { printResult } from '../reach.ts';

/** Stops the background swarm and keeps its data. */
export function defineDown(command: Command): void {
  withPlace(command, 'raft-manager down').action(executeDown);
}

async function executeDown(options: PlaceOptions): Promise<void> {
  const folder = standingSwarm(openProject({ dir: options.dir }));
  await stopBackgroundSwarm(folder);
  printResult(options, { down: true, folder: folder.root }, `down: the task log is kept in ${folder.root}`);
}
