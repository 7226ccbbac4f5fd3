/** The keeper: the process of `up` or of a session that keeps the project's swarm running, as its supervisor or not. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { hasCode, SwarmError } from '#base/errors/errors.ts';
import { mkdirSync, rmSync } from '#base/shell/files.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { type Hold, holderOf, holdOf, lockFolder } from '#consensus/storage/folder-lock.ts';
import { runFolders } from '../data-dir/discovery.ts';
import { writeWhole } from '../data-dir/files.ts';
import { hostOf } from '../data-dir/run-folder.ts';
import { recordedSupervisor, replacedText, wasReplaced } from '../data-dir/running-record.ts';
import { holdersOf, supervisionOf, supervisorOf } from './launch.ts';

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

/** The pid of the keeper. `createSwarm` and earlier releases take only the supervisor lock. */
export function keeperOf(folder: SwarmFolder): number | undefined {
  const keeper = holderOf(folder.keeper);
  if (keeper !== undefined || isHosted(folder)) return keeper;
  const pid = supervisorOf(folder);
  // A host that is just taking over has the lock, but has not said that it is one.
  const runs = pid === undefined ? [] : runFolders({ runs: join(dirname(folder.root), 'runs') });
  return runs.some((run) => hostOf(run) === pid) ? undefined : pid;
}

/** Whether the swarm has a keeper, and otherwise how the last one exited. */
export function keepingOf(folder: SwarmFolder): Hold {
  if (keeperOf(folder) !== undefined) return 'held';
  const hold = holdOf(folder.keeper);
  return hold !== 'given-back' || isHosted(folder) ? hold : supervisionOf(folder);
}

/** Whether the current or the last, killed, supervisor is a host. */
function isHosted({ hostRun }: SwarmFolder): boolean {
  return existsSync(hostRun);
}

/** Makes this process the keeper. Returns the function that ends this. @throws SwarmError ALREADY_RUNNING */
export function takeKeeping(folder: SwarmFolder): () => void {
  if (keeperOf(folder) !== undefined) throw alreadyRunning(folder);
  mkdirSync(folder.keeper, { recursive: true, mode: 0o700 });
  try {
    return lockFolder(folder.keeper);
  } catch (error) {
    throw hasCode(error, 'DATA_LOCKED') ? alreadyRunning(folder) : error;
  }
}

export function alreadyRunning(folder: SwarmFolder): SwarmError {
  const pid = keeperOf(folder);
  const message = `the swarm in ${folder.root} is already running (pid ${pid}); stop it with "raft-manager down"`;
  return new SwarmError('ALREADY_RUNNING', message, { pid });
}

/**
 * Stops the keeper, or the instances that a killed one has left, and waits until they have exited. The host of a run is
 * never stopped; it takes the swarm over.
 *
 * @returns false if there was nothing to stop.
 * @throws SwarmError TIMEOUT after 30 s.
 */
export async function stopBackgroundSwarm(folder: SwarmFolder): Promise<boolean> {
  const stoppable = (): readonly number[] => {
    const keeper = keeperOf(folder);
    if (keeper !== undefined) return [keeper];
    return supervisorOf(folder) === undefined ? holdersOf(folder) : [];
  };
  const pids = stoppable();
  if (pids.length === 0) return false;
  // Prevents connected sessions from restarting the swarm.
  unmarkTemporary(folder);
  for (const pid of pids) process.kill(pid, 'SIGTERM');
  const deadline = performance.now() + STOP_TIMEOUT_MS;
  for (let left = pids; left.length > 0; left = stoppable().filter((pid) => pids.includes(pid))) {
    if (performance.now() > deadline) {
      throw new SwarmError(
        'TIMEOUT',
        `process ${left.join(', ')} did not stop within ${STOP_TIMEOUT_MS / 1_000} s; see ${folder.supervisor}/supervisor.log`,
      );
    }
    await delay(POLL_MS);
  }
  return true;
}

/** Waits until the instances of a swarm that `wasReplaced` have ended by themselves. @throws SwarmError TIMEOUT */
export async function waitForReplacedSwarm(folder: SwarmFolder): Promise<void> {
  const deadline = performance.now() + STOP_TIMEOUT_MS;
  while (wasReplaced(folder) && recordedSupervisor(folder) !== undefined) {
    if (performance.now() > deadline) {
      const remedy = `Its process ${recordedSupervisor(folder)} has not ended; kill it, and try again`;
      throw new SwarmError('TIMEOUT', `${replacedText(folder)}. ${remedy}`);
    }
    await delay(POLL_MS);
  }
}
