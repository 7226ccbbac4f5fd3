import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { hasCode, isSystemError, SwarmError } from '../../protocol/errors.ts';
import { present } from '../../protocol/present.ts';
import { isTemporary, markTemporary, unmarkTemporary } from '../../swarm/cluster/background-swarm.ts';
import { named } from '../../swarm/cluster/child.ts';
import type { Word } from '../../swarm/cluster/detach.ts';
import { statusWithLeader } from '../../swarm/cluster/first-leader.ts';
import type { ClusterStatus } from '../../swarm/cluster/status.ts';
import { type LaunchedSwarm, launchSwarm, supervisionOf, supervisorOf } from '../../swarm/cluster/supervisor.ts';
import type { SwarmFolder } from '../../swarm/data-dir/layout.ts';
import { IdleTimer } from '../../swarm/server/demand.ts';
import { EXIT, Interrupts } from '../exit.ts';
import { type PlaceOptions, parseTime } from '../options.ts';
import { NODE_COMMAND } from '../own-package.ts';
import { clusterStatusOf, printLine, printResult } from '../reach.ts';

export interface SupervisorOptions extends PlaceOptions {
  readonly standby?: true;
  /** Idle timeout in ms. */
  readonly temporary?: number;
}

export const UNUSED_TIME = '5m';

const LOOK_MS = 250;
const STATUS_TIMEOUT_MS = 1_000;

/** @throws SwarmError NOT_RUNNING when no supervisor is up that could be replaced. */
export function checkStandsBy(folder: SwarmFolder): void {
  if (isToBeWatched(folder)) return;
  throw new SwarmError(
    'NOT_RUNNING',
    `--standby requires a running swarm, but none is running in ${folder.root}; start it with "raft-manager up"`,
  );
}

/** Takes over the instances once the supervisor has died. Returns when that has stopped the swarm in order. */
export async function standBy(folder: SwarmFolder, options: SupervisorOptions): Promise<void> {
  const interrupts = new Interrupts();
  let isTold = false;
  void interrupts.first.then(() => {
    isTold = true;
  });
  try {
    printLine(`standing by for process ${supervisorOf(folder) ?? 'none'} in ${folder.root}`);
    tellStarter({ type: 'up' });
    while (!isTold && supervisionOf(folder) === 'held') await delay(LOOK_MS);
  } finally {
    interrupts.close();
  }
  if (isTold) return;
  if (!isToBeWatched(folder)) return printLine('the swarm was shut down cleanly');
  printLine('the supervisor exited unexpectedly; taking over');
  try {
    await superviseHere(folder, options);
  } catch (error) {
    // Another standby was faster.
    if (!hasCode(error, 'ALREADY_RUNNING')) throw error;
    await standBy(folder, options);
  }
}

function isToBeWatched(folder: SwarmFolder): boolean {
  return ['held', 'abandoned'].includes(supervisionOf(folder));
}

function tellFailure(cause: unknown): void {
  const error = named(cause);
  if (error instanceof SwarmError) tellStarter({ type: 'failed', code: error.code, message: error.message });
}

function tellStarter(word: Word): void {
  process.send?.(word);
}

/** Ignores errors of the log file: when the disk is full or fails, the instances still need their supervisor. */
function outliveTheLog(): void {
  for (const stream of [process.stdout, process.stderr]) {
    stream.removeAllListeners('error').on('error', () => undefined);
  }
}

export async function superviseHere(folder: SwarmFolder, options: SupervisorOptions): Promise<void> {
  if (process.send !== undefined) outliveTheLog();
  const interrupts = new Interrupts();
  const stopping = new AbortController();
  const stopped = once(stopping.signal, 'abort');
  void interrupts.first.then(() => stopping.abort());
  const idle = new IdleTimer();
  const { temporary: limitMs = parseTime(UNUSED_TIME) } = options;
  const swarm = await launch(folder, (isNeeded) => {
    const isIdle = idle.look(isNeeded, performance.now()) >= limitMs;
    if (!isIdle || !isTemporary(folder) || stopping.signal.aborted) return;
    printLine('stopping the swarm: idle timeout reached');
    stopping.abort();
  });
  interrupts.onSecond(() => void swarm.supervisor.halt().then(() => process.exit(EXIT.failed)));
  try {
    // A standby leaves it as it was.
    if (options.temporary !== undefined) markTemporary(folder);
    else if (!options.standby) unmarkTemporary(folder);
    const clusterStatus = await statusWithLeader(swarm, {
      folder,
      stop: stopping.signal,
      fetchStatus: () => clusterStatusOf(folder, STATUS_TIMEOUT_MS),
      onSlow: (message) => tellStarter({ type: 'waiting', message }),
    });
    if (clusterStatus !== undefined) announce(clusterStatus, folder, options);
    tellStarter({ type: 'up', ...present({ clusterStatus }) });
    await stopped;
  } catch (error) {
    tellFailure(error);
    // No instance has been given work, so there is none to hand back.
    await swarm.supervisor.halt();
    throw error;
  } finally {
    await swarm.stop();
  }
}

async function launch(folder: SwarmFolder, onNeeded: (isNeeded: boolean) => void): Promise<LaunchedSwarm> {
  const warn = (text: string): void => {
    try {
      process.stderr.write(`raft-manager: ${text}\n`);
    } catch (error) {
      // The log may lie on the disk of the instances; when that fails, they still need their supervisor.
      if (!isSystemError(error)) throw error;
    }
  };
  try {
    return await launchSwarm({
      folder,
      nodeCommand: NODE_COMMAND,
      onNeeded,
      onEvent(event) {
        if (event.type === 'exited') warn(`instance ${event.id} exited (${event.how}); restarting it`);
        if (event.type === 'gave-up') warn(`instance ${event.id} will not be restarted: ${event.reason}`);
        if (event.type === 'no-log') warn(`instance ${event.id} is running without a log file: ${event.reason}`);
        if (event.type === 'quarantined')
          warn(`instance ${event.id} is quarantined and will not be restarted; run "raft-manager doctor"`);
        if (event.type === 'removed') warn(`instance ${event.id} was removed from the swarm`);
      },
    });
  } catch (error) {
    tellFailure(error);
    throw error;
  }
}

export function announce(clusterStatus: ClusterStatus, folder: SwarmFolder, options: SupervisorOptions): void {
  const { coordinator, nodes, term } = clusterStatus;
  const up = nodes.filter(({ role }) => role !== 'down').length;
  printResult(options, clusterStatus, () => [
    `up: ${up} of ${nodes.length} instances, coordinator ${coordinator} in term ${term}`,
    `state: ${folder.root}`,
  ]);
}
