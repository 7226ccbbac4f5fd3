import { once } from 'node:events';
import { availableParallelism, loadavg } from 'node:os';
import { SwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { type Clock, pause, systemClock } from '#base/time/clock.ts';
import type { Millis } from '#base/values/ids.ts';
import { type ClusterStatus, votersDownElsewhere } from '../client/status.ts';
import { isSecured } from '../data-dir/security-folder.ts';
import type { Keeper } from './keeper.ts';
import { STALL_LIMIT_MS, StartProgress } from './start-progress.ts';

/** Elections normally finish within this time; after it, a full disk is reported as the cause. */
const SLOW_ELECTION_MS = 5_000;
/** Time between two reports of a slow start. */
export const START_REPORT_MS: Millis = 30_000;
/** Time for which a start waits for all instances to respond. After it, a quorum is enough. */
const ALL_RESPOND_MS = 500;
/** The pause between two polls grows with the wait, because each poll takes CPU time from the instances. */
const POLL_MS = { least: 20, most: 1_000, shareOfWait: 1 / 50 };
/** The time for a node's response grows too, or a swarm that is up but slow would seem to be down. */
const RESPONSE_MS = { least: 1_000, most: 15_000, shareOfWait: 1 / 4 };

export interface WaitOptions {
  readonly folder: SwarmFolder;
  readonly stop: AbortSignal;
  /** Nodes that do not respond within `timeoutMs` are down. */
  readonly fetchStatus: (timeoutMs: Millis) => Promise<ClusterStatus>;
  /** Called now and then while the election is slow, with the likely cause. */
  readonly onSlow: (message: string) => void;
  /** Default: that of the system. */
  readonly clock?: Clock;
  /** Runnable processes for each CPU. Default: the average of the last minute. */
  readonly loadPerCpu?: () => number;
}

/**
 * Waits for the first coordinator for as long as the start makes progress. Returns undefined if `stop` is aborted first.
 *
 * @throws SwarmError DISK_FULL; NO_QUORUM if it has stalled, with `details.needsOtherMachines` if their voters are down.
 */
export async function waitForLeader(
  keeper: Pick<Keeper, 'learners' | 'shortage'>,
  { clock = systemClock, fetchStatus, folder, loadPerCpu = systemLoadPerCpu, onSlow, stop }: WaitOptions,
): Promise<ClusterStatus | undefined> {
  const startedAt = clock.now();
  const progress = new StartProgress(startedAt);
  const stopped = once(stop, 'abort').then(() => undefined);
  for (let reportAtMs = SLOW_ELECTION_MS, waitedMs = 0; !stop.aborted;) {
    const status = await Promise.race([fetchStatus(grown(RESPONSE_MS, waitedMs)), stopped]);
    if (status === undefined) break;
    waitedMs = clock.now() - startedAt;
    if (isReady(status, keeper.learners, waitedMs)) return status;
    if (waitedMs > SLOW_ELECTION_MS && keeper.shortage !== undefined)
      throw new SwarmError('DISK_FULL', keeper.shortage);
    const load = mayBeStarved(folder, status) ? loadPerCpu() : 0;
    progress.record({ at: clock.now(), loadPerCpu: load, nodes: status.nodes });
    if (progress.isStalled) throw noCoordinator(folder, status);
    if (waitedMs > reportAtMs) {
      onSlow(describeDelay(status, folder, load));
      reportAtMs = waitedMs + START_REPORT_MS;
    }
    await pause(clock, grown(POLL_MS, waitedMs), stop);
  }
  return undefined;
}

function systemLoadPerCpu(): number {
  return (loadavg()[0] ?? 0) / availableParallelism();
}

function grown({ least, most, shareOfWait }: typeof POLL_MS, waitedMs: Millis): Millis {
  return Math.round(Math.min(most, Math.max(least, waitedMs * shareOfWait)));
}

function awaitsOtherMachines(folder: SwarmFolder, { nodes }: ClusterStatus): boolean {
  return isSecured(folder) && votersDownElsewhere(nodes).length > 0;
}

/**
 * The error for a start that has elected no coordinator. If other machines are needed, the instances keep running:
 * after a power failure the machines start one by one, and each must stay up for the next.
 */
function noCoordinator(folder: SwarmFolder, status: ClusterStatus): SwarmError {
  const problem = `no coordinator was elected, and the start has made no progress for ${STALL_LIMIT_MS / 1_000} s`;
  const needsOtherMachines = awaitsOtherMachines(folder, status);
  if (!needsOtherMachines) {
    return new SwarmError('NO_QUORUM', `${problem}; see the node.log files in ${folder.root}/nodes`);
  }
  const message = `${problem}; the instances keep running, and connect when the other machines are up${refusalNote(status)}`;
  return new SwarmError('NO_QUORUM', message, { needsOtherMachines });
}

/** Says which machine to upgrade, if a node runs another release. */
function refusalNote({ nodes }: ClusterStatus): string {
  const refusal = nodes.find((node) => node.refusal !== undefined)?.refusal;
  return refusal === undefined ? '' : `; ${refusal}`;
}

/** A slow start is reported without the learners that are still missing. */
function isReady({ nodes, quorum }: ClusterStatus, learners: readonly string[], waitedMs: Millis): boolean {
  const up = nodes.filter(({ role }) => role !== 'down').map(({ id }) => id);
  const isComplete = up.length === nodes.length || waitedMs >= ALL_RESPOND_MS;
  return quorum && isComplete && (waitedMs > SLOW_ELECTION_MS || learners.every((id) => up.includes(id)));
}

/** Whether the load of this machine may explain the delay. It does not if only the voters of others are silent. */
function mayBeStarved(folder: SwarmFolder, status: ClusterStatus): boolean {
  return !awaitsOtherMachines(folder, status) || status.nodes.every(({ role }) => role === 'down');
}

/** The load average per CPU from which a slow start is attributed to a busy machine. */
const BUSY_LOAD_PER_CPU = 2;

function describeDelay(status: ClusterStatus, folder: SwarmFolder, loadPerCpu: number): string {
  const down = status.nodes.filter(({ role, voter }) => voter && role === 'down').map(({ id }) => id);
  const cause = down.length === 0 ? 'the election is taking longer than usual' : `no response from ${down.join(', ')}`;
  if (loadPerCpu >= BUSY_LOAD_PER_CPU) {
    const load = `${Math.round(loadPerCpu)} processes for each CPU`;
    return `waiting for a coordinator: ${cause}; this machine is busy (${load}), so the start is given more time`;
  }
  const remedy = awaitsOtherMachines(folder, status)
    ? `run "raft-manager up" on the other machines too${refusalNote(status)}`
    : `see the node.log files in ${folder.root}/nodes`;
  return `waiting for a coordinator: ${cause}; ${remedy}`;
}
