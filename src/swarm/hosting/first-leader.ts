import { setTimeout as delay } from 'node:timers/promises';
import { SwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { type ClusterStatus, votersDownElsewhere } from '../client/status.ts';
import { isSecured } from '../data-dir/security-folder.ts';
import type { Keeper } from './keeper.ts';

const READY_TIMEOUT_MS = 60_000;
/** Elections normally finish within this time; after it, a full disk is reported as the cause. */
const SLOW_ELECTION_MS = 5_000;
const POLL_MS = 20;
/** For this long a quorum is not enough: all instances are expected to respond. */
const ALL_RESPOND_MS = 500;

export interface WaitOptions {
  readonly folder: SwarmFolder;
  readonly stop: AbortSignal;
  readonly fetchStatus: () => Promise<ClusterStatus>;
  /** Called once if the election is slow, with the likely cause. */
  readonly onSlow: (message: string) => void;
}

/**
 * Waits for the first coordinator. Returns undefined if `stop` is aborted first.
 *
 * @throws SwarmError DISK_FULL; NO_QUORUM after 60 s, with `details.needsOtherMachines` if their voters are down.
 */
export async function waitForLeader(
  keeper: Pick<Keeper, 'learners' | 'shortage'>,
  { fetchStatus, folder, onSlow, stop }: WaitOptions,
): Promise<ClusterStatus | undefined> {
  const quorumSufficesAt = performance.now() + ALL_RESPOND_MS;
  const slowAt = performance.now() + SLOW_ELECTION_MS;
  let isReported = false;
  for (const deadline = performance.now() + READY_TIMEOUT_MS; performance.now() < deadline; ) {
    if (stop.aborted) return undefined;
    const clusterStatus = await fetchStatus();
    const isComplete =
      clusterStatus.nodes.every(({ role }) => role !== 'down') || performance.now() >= quorumSufficesAt;
    if (clusterStatus.quorum && isComplete && areAdmitted(keeper.learners, clusterStatus, slowAt)) return clusterStatus;
    const { shortage } = keeper;
    if (performance.now() > slowAt) {
      if (shortage !== undefined) throw new SwarmError('DISK_FULL', shortage);
      if (!isReported) {
        onSlow(describeDelay(clusterStatus, folder));
        isReported = true;
      }
    }
    await delay(POLL_MS);
  }
  throw noCoordinator(folder, await fetchStatus());
}

/** After a power failure the machines start one by one, and each must stay up for the next. */
function noCoordinator(folder: SwarmFolder, { nodes }: ClusterStatus): SwarmError {
  const problem = `no coordinator was elected within ${READY_TIMEOUT_MS / 1_000} s`;
  const needsOtherMachines = isSecured(folder) && votersDownElsewhere(nodes).length > 0;
  if (!needsOtherMachines) {
    return new SwarmError('NO_QUORUM', `${problem}; see the node.log files in ${folder.root}/nodes`);
  }
  const message = `${problem}; the instances keep running, and connect when the other machines are up`;
  return new SwarmError('NO_QUORUM', message, { needsOtherMachines });
}

/** After `deadline`, the swarm is reported without the learners that are still missing. */
function areAdmitted(learners: readonly string[], { nodes }: ClusterStatus, deadline: number): boolean {
  const isUp = (id: string): boolean => nodes.some((node) => node.id === id && node.role !== 'down');
  return learners.every(isUp) || performance.now() > deadline;
}

function describeDelay({ nodes }: ClusterStatus, folder: SwarmFolder): string {
  const down = nodes.filter(({ role, voter }) => voter && role === 'down').map(({ id }) => id);
  const cause = down.length === 0 ? 'the election is taking longer than usual' : `no response from ${down.join(', ')}`;
  const remedy =
    isSecured(folder) && votersDownElsewhere(nodes).length > 0
      ? 'run "raft-manager up" on the other machines too'
      : `see the node.log files in ${folder.root}/nodes`;
  return `waiting for a coordinator: ${cause}; ${remedy}`;
}
