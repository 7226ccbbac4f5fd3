import { setTimeout as delay } from 'node:timers/promises';
import type { Command } from 'commander';
import { SwarmError } from '../../protocol/errors.ts';
import { rmSync } from '../../shell/files.ts';
import { holdersOf } from '../../swarm/cluster/launch.ts';
import { standingSwarm } from '../../swarm/data-dir/discovery.ts';
import { openProject } from '../../swarm/data-dir/state-folder.ts';
import { type PlaceOptions, withPlace } from '../options.ts';
import { printResult } from '../reach.ts';

/** Stops the standing swarm; what it holds stays on disk. */
export function defineDown(command: Command): void {
  withPlace(command, 'raft-manager down').action(executeDown);
}

const STOP_TIMEOUT_MS = 30_000;
const POLL_MS = 25;

/** Asks the supervisor to stop everything in order, and waits until it has. */
async function executeDown(options: PlaceOptions): Promise<void> {
  const folder = standingSwarm(openProject({ dir: options.dir }));
  const pids = holdersOf(folder);
  if (pids.length === 0) throw new SwarmError('NOT_RUNNING', `no swarm is running in ${folder.root}`);
  // No session starts it again that was connected to it.
  rmSync(folder.temporary, { force: true });
  for (const pid of pids) process.kill(pid, 'SIGTERM');
  const deadline = performance.now() + STOP_TIMEOUT_MS;
  for (let left = pids; left.length > 0; left = holdersOf(folder).filter((pid) => pids.includes(pid))) {
    if (performance.now() > deadline) {
      throw new SwarmError(
        'TIMEOUT',
        `process ${left.join(', ')} did not stop within ${STOP_TIMEOUT_MS / 1_000} s; see ${folder.supervisor}/supervisor.log`,
      );
    }
    await delay(POLL_MS);
  }
  printResult(options, { down: true, folder: folder.root }, `down: the task log is kept in ${folder.root}`);
}
