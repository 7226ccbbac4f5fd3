import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { hasCode, isSystemError, SwarmError } from '../../protocol/errors.ts';
import { present } from '../../protocol/present.ts';
import { sendToParent } from '../../shell/parent-channel.ts';
import { isTemporary, markTemporary, unmarkTemporary } from '../../swarm/cluster/background-swarm.ts';
import { named } from '../../swarm/cluster/child.ts';
import type { StartupMessage } from '../../swarm/cluster/detach.ts';
import { waitForLeader } from '../../swarm/cluster/first-leader.ts';
import { type LaunchedSwarm, launchSwarm, supervisionOf, supervisorOf } from '../../swarm/cluster/launch.ts';
import { NODE_COMMAND } from '../../swarm/cluster/own-program.ts';
import type { ClusterStatus } from '../../swarm/cluster/status.ts';
import type { SwarmFolder } from '../../swarm/data-dir/layout.ts';
import { IdleTimer } from '../../swarm/server/demand.ts';
import { EXIT, Interrupts, warn } from '../exit.ts';
import { type PlaceOptions, parseTime } from '../options.ts';
import { clusterStatusOf, printLine, printResult } from '../reach.ts';
import { supervisorWarning } from '../view/supervisor.ts';

export interface SupervisorOptions extends PlaceOptions {
  readonly standby?: true;
  /** Idle timeout in ms. */
  readonly temporary?: number;
}

export const DEFAULT_IDLE_TIMEOUT = '5m';

const POLL_MS = 250;
const STATUS_TIMEOUT_MS = 1_000;

/** @throws SwarmError NOT_RUNNING if there is no supervisor to replace. */
export function checkCanStandBy(folder: SwarmFolder): void {
  if (hasSupervisor(folder)) return;
  throw new SwarmError(
    'NOT_RUNNING',
    `--standby requires a running swarm, but none is running in ${folder.root}; start it with "raft-manager up"`,
  );
}

/** Takes over the instances if the supervisor dies. Returns if the supervisor shuts the swarm down cleanly. */
export async function standBy(folder: SwarmFolder, options: SupervisorOptions): Promise<void> {
  const interrupts = new Interrupts();
  try {
    printLine(`standing by for process ${supervisorOf(folder) ?? 'none'} in ${folder.root}`);
    notifyParent({ type: 'up' });
    while (!interrupts.signal.aborted && supervisionOf(folder) === 'held') await delay(POLL_MS);
  } finally {
    interrupts.close();
  }
  if (interrupts.signal.aborted) return;
  if (!hasSupervisor(folder)) return printLine('the swarm was shut down cleanly');
  printLine('the supervisor exited unexpectedly; taking over');
  try {
    await supervise(folder, options);
  } catch (error) {
    // Another standby was faster.
    if (!hasCode(error, 'ALREADY_RUNNING')) throw error;
    await standBy(folder, options);
  }
}

function hasSupervisor(folder: SwarmFolder): boolean {
  return ['held', 'abandoned'].includes(supervisionOf(folder));
}

function reportFailure(cause: unknown): void {
  const error = named(cause);
  if (error instanceof SwarmError) notifyParent({ type: 'failed', code: error.code, message: error.message });
}

function notifyParent(report: StartupMessage): void {
  sendToParent(report);
}

/** Ignores errors of the log file: when the disk is full or fails, the instances still need their supervisor. */
function ignoreOutputErrors(): void {
  for (const stream of [process.stdout, process.stderr]) {
    stream.removeAllListeners('error').on('error', () => undefined);
  }
}

export async function supervise(folder: SwarmFolder, options: SupervisorOptions): Promise<void> {
  if (process.send !== undefined) ignoreOutputErrors();
  const interrupts = new Interrupts();
  const stopping = new AbortController();
  const stopped = once(stopping.signal, 'abort');
  void interrupts.first.then(() => stopping.abort());
  const idle = new IdleTimer();
  const { temporary: limitMs = parseTime(DEFAULT_IDLE_TIMEOUT) } = options;
  const swarm = await launch(folder, (isNeeded) => {
    const isIdle = idle.look(isNeeded, performance.now()) >= limitMs;
    if (!isIdle || !isTemporary(folder) || stopping.signal.aborted) return;
    printLine('stopping the swarm: idle timeout reached');
    stopping.abort();
  });
  interrupts.onSecond(() => void swarm.supervisor.halt().then(() => process.exit(EXIT.failed)));
  try {
    // A standby leaves the marker unchanged.
    if (options.temporary !== undefined) markTemporary(folder);
    else if (!options.standby) unmarkTemporary(folder);
    const clusterStatus = await waitForLeader(swarm, {
      folder,
      stop: stopping.signal,
      fetchStatus: () => clusterStatusOf(folder, STATUS_TIMEOUT_MS),
      onSlow: (message) => notifyParent({ type: 'waiting', message }),
    });
    if (clusterStatus !== undefined) announce(clusterStatus, folder, options);
    notifyParent({ type: 'up', ...present({ clusterStatus }) });
    await stopped;
  } catch (error) {
    reportFailure(error);
    // No tasks have been assigned yet, so none need to be released.
    await swarm.supervisor.halt();
    throw error;
  } finally {
    await swarm.stop();
  }
}

async function launch(folder: SwarmFolder, onNeeded: (isNeeded: boolean) => void): Promise<LaunchedSwarm> {
  const log = (text: string): void => {
    try {
      warn(text);
    } catch (error) {
      // The log may be on the same disk as the instances; if that disk fails, they still need their supervisor.
      if (!isSystemError(error)) throw error;
    }
  };
  try {
    return await launchSwarm({
      folder,
      nodeCommand: NODE_COMMAND,
      onNeeded,
      onEvent(event) {
        const text = supervisorWarning(event);
        if (text !== undefined) log(text);
        if (event.type === 'quarantined')
          log(`instance ${event.id} is quarantined and will not be restarted; run "raft-manager doctor"`);
      },
    });
  } catch (error) {
    reportFailure(error);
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
