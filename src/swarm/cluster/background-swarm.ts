import { existsSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { SwarmError } from '../../protocol/errors.ts';
import { rmSync } from '../../shell/files.ts';
import { writeWhole } from '../data-dir/files.ts';
import type { SwarmFolder } from '../data-dir/layout.ts';
import { holdersOf } from './launch.ts';

const STOP_TIMEOUT_MS = 30_000;
const POLL_MS = 25;

/** Whether the swarm stops by itself when it is idle, as one that a session started does. */
export function isTemporary(folder: SwarmFolder): boolean {
  return existsSync(folder.temporary);
}

export function markTemporary(folder: SwarmFolder): void {
  writeWhole(folder.temporary, `${new Date().toISOString()}\n`, 0o600);
}

export function unmarkTemporary(folder: SwarmFolder): void {
  rmSync(folder.temporary, { force: true });
}

/**
 * Asks the supervisor to shut the swarm down, and waits until it has.
 *
 * @throws SwarmError NOT_RUNNING; TIMEOUT after 30 s.
 */
export async function stopBackgroundSwarm(folder: SwarmFolder): Promise<void> {
  const pids = holdersOf(folder);
  if (pids.length === 0) throw new SwarmError('NOT_RUNNING', `no swarm is running in ${folder.root}`);
  // Prevents connected sessions from restarting the swarm.
  unmarkTemporary(folder);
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
}
