import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { hasCode, ifSystemError, messageOf, orElse, SwarmError } from '#base/errors/errors.ts';
import { sendToParent } from '#base/shell/parent-channel.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { present } from '#base/values/present.ts';
import type { ClusterStatus } from '#swarm/client/status.ts';
import { standingSwarm } from '#swarm/data-dir/discovery.ts';
import { replacedError, wasReplaced } from '#swarm/data-dir/running-record.ts';
import type { ProjectFolder } from '#swarm/data-dir/state-folder.ts';
import { isTemporary, keeperOf, keepingOf, markTemporary, unmarkTemporary } from '#swarm/hosting/background-swarm.ts';
import type { StartupMessage } from '#swarm/hosting/detach.ts';
import { START_REPORT_MS, waitForLeader } from '#swarm/hosting/first-leader.ts';
import { Keeper, type KeeperOptions } from '#swarm/hosting/keeper.ts';
import { withStartLock } from '#swarm/hosting/start-lock.ts';
import { withoutRepeatedWarnings } from '#swarm/hosting/supervisor.ts';
import { IdleTimer } from '#swarm/server/demand.ts';
import { asDiskFull } from '#swarm/server/exit-codes.ts';
import { EXIT, Interrupts, warn } from '../exit.ts';
import { type PlaceOptions, parseTime } from '../options.ts';
import { packageVersion } from '../own-package.ts';
import { clusterStatusOf, printLine, printResult } from '../reach.ts';
import { supervisorWarning } from '../view/supervisor.ts';

export interface SupervisorOptions extends PlaceOptions {
  readonly standby?: true;
  /** Idle timeout in ms. */
  readonly temporary?: number;
}

export const DEFAULT_IDLE_TIMEOUT = '5m';

const POLL_MS = 250;

/** @throws SwarmError NOT_RUNNING if there is no supervisor to replace. */
export function checkCanStandBy(folder: SwarmFolder): void {
  if (hasSupervisor(folder)) return;
  throw new SwarmError(
    'NOT_RUNNING',
    `--standby requires a running swarm, but none is running in ${folder.root}; start it with "raft-manager up"`,
  );
}

/** Takes over the instances if the supervisor dies. Returns if the supervisor shuts the swarm down cleanly. */
export async function standBy(project: ProjectFolder, options: SupervisorOptions): Promise<void> {
  const folder = standingSwarm(project);
  const interrupts = new Interrupts();
  try {
    printLine(`standing by for process ${keeperOf(folder) ?? 'none'} in ${folder.root}`);
    notifyParent({ type: 'up' });
    while (!interrupts.signal.aborted && keepingOf(folder) === 'held') await delay(POLL_MS);
  } finally {
    interrupts.close();
  }
  if (interrupts.signal.aborted) return;
  if (wasReplaced(folder)) throw replacedError(folder);
  if (!hasSupervisor(folder)) return printLine('the swarm was shut down cleanly');
  printLine('the supervisor exited unexpectedly; taking over');
  try {
    const { ended } = await withStartLock(project, () => supervise(folder, options));
    await ended;
  } catch (error) {
    // Another standby was faster.
    if (!hasCode(error, 'ALREADY_RUNNING')) throw error;
    await standBy(project, options);
  }
}

function hasSupervisor(folder: SwarmFolder): boolean {
  return ['held', 'abandoned'].includes(keepingOf(folder));
}

function reportFailure(cause: unknown): void {
  const error = asDiskFull(cause);
  if (error instanceof SwarmError) notifyParent({ type: 'failed', code: error.code, message: error.message });
}

function reportDelay(message: string): void {
  notifyParent({ type: 'waiting', message });
  log(message);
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

/** Keeps the swarm running in this process. Resolves once it has a coordinator, or was interrupted before. */
export async function supervise(
  folder: SwarmFolder,
  options: SupervisorOptions,
): Promise<{ readonly ended: Promise<void> }> {
  if (process.send !== undefined) ignoreOutputErrors();
  const interrupts = new Interrupts();
  const stopping = new AbortController();
  const stopped = once(stopping.signal, 'abort');
  void interrupts.first.then(() => stopping.abort());
  let keeper: Keeper | undefined;
  try {
    const started = new Keeper(keeperOptions(folder, options, stopping));
    keeper = started;
    interrupts.onSecond(() => void started.halt().then(() => process.exit(EXIT.failed)));
    // A standby leaves the marker unchanged.
    if (options.temporary !== undefined) markTemporary(folder);
    else if (!options.standby) unmarkTemporary(folder);
    const reports = setInterval(() => reportDelay('waiting for the instances to start'), START_REPORT_MS);
    await started.start().finally(() => clearInterval(reports));
    const clusterStatus = await waitForLeader(started, {
      folder,
      stop: stopping.signal,
      fetchStatus: (timeoutMs) => clusterStatusOf(folder, timeoutMs),
      onSlow: reportDelay,
    });
    if (clusterStatus !== undefined) await announce(clusterStatus, folder, options);
    notifyParent({ type: 'up', ...present({ clusterStatus }) });
    return { ended: stopped.then(() => started.stop()) };
  } catch (error) {
    if (hasCode(error, 'NO_QUORUM') && error.details.needsOtherMachines === true) {
      log(error.message);
      notifyParent({ type: 'failed', code: error.code, message: error.message, isRunning: true });
      return { ended: stopped.then(() => keeper?.stop()) };
    }
    // No tasks have been assigned yet, so none need to be released.
    await keeper?.halt();
    await keeper?.stop();
    interrupts.close();
    // Last, because the parent may then remove the swarm.
    reportFailure(error);
    throw error;
  }
}

function keeperOptions(folder: SwarmFolder, options: SupervisorOptions, stopping: AbortController): KeeperOptions {
  const idle = new IdleTimer();
  const { temporary: limitMs = parseTime(DEFAULT_IDLE_TIMEOUT) } = options;
  return {
    folder,
    version: packageVersion(),
    onNeeded(isNeeded) {
      const isIdle = idle.look(isNeeded, performance.now()) >= limitMs;
      if (!isIdle || !isTemporary(folder) || stopping.signal.aborted) return;
      printLine('stopping the swarm: idle timeout reached');
      stopping.abort();
    },
    onEvent: withoutRepeatedWarnings((event) => {
      if (event.type === 'warning') notifyParent({ type: 'warning', message: event.text });
      const text = supervisorWarning(event);
      if (text !== undefined) log(text);
      if (event.type === 'quarantined')
        log(`instance ${event.id} is quarantined and will not be restarted; run "raft-manager doctor"`);
    }),
    onFailed(error) {
      log(`cannot supervise the swarm: ${messageOf(error)}`);
      process.exitCode = EXIT.failed;
      stopping.abort();
    },
  };
}

function log(text: string): void {
  // The log may be on the same disk as the instances; if that disk fails, they still need their supervisor.
  orElse(() => warn(text), ifSystemError);
}

/** Prints the result of `up`. */
export async function announce(
  clusterStatus: ClusterStatus,
  folder: SwarmFolder,
  options: SupervisorOptions,
): Promise<void> {
  const { voteNotices } = await import('#swarm/hosting/agent-notices.ts');
  for (const notice of await voteNotices(folder, clusterStatus)) log(notice);
  const { coordinator, nodes, term } = clusterStatus;
  const up = nodes.filter(({ role }) => role !== 'down').length;
  printResult(options, clusterStatus, () => [
    `up: ${up} of ${nodes.length} instances, coordinator ${coordinator} in term ${term}`,
    `state: ${folder.root}`,
  ]);
}
