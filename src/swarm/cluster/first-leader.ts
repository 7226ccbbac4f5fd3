import { setTimeout as delay } from 'node:timers/promises';
import { SwarmError } from '../../protocol/errors.ts';
import type { SwarmFolder } from '../data-dir/layout.ts';
import type { ClusterStatus } from './status.ts';
import type { LaunchedSwarm } from './supervisor.ts';

const READY_TIMEOUT_MS = 60_000;
/** Elections usually end within this; after it, a full disk is taken for the cause. */
const USUAL_MS = 5_000;
const POLL_MS = 20;
/** Until then all instances are expected to answer, and only one that does not takes the client of a swarm. */
const HEALTHY_MS = 500;

export interface WaitOptions {
  readonly folder: SwarmFolder;
  readonly stop: AbortSignal;
  readonly fetchStatus: () => Promise<ClusterStatus>;
  /** Called once if the election is slow, with the likely cause. */
  readonly onSlow: (message: string) => void;
}

/** Waits for the first coordinator; undefined when told to stop before. */
export async function statusWithLeader(
  { supervisor }: LaunchedSwarm,
  { fetchStatus, folder, onSlow, stop }: WaitOptions,
): Promise<ClusterStatus | undefined> {
  const usual = performance.now() + HEALTHY_MS;
  const suspicious = performance.now() + USUAL_MS;
  let isTold = false;
  for (const deadline = performance.now() + READY_TIMEOUT_MS; performance.now() < deadline; ) {
    if (stop.aborted) return undefined;
    const clusterStatus = await fetchStatus();
    const isComplete = clusterStatus.nodes.every(({ role }) => role !== 'down');
    if (clusterStatus.quorum && (isComplete || performance.now() >= usual)) return clusterStatus;
    const { shortage } = supervisor;
    if (performance.now() > suspicious) {
      if (shortage !== undefined) throw new SwarmError('DISK_FULL', shortage);
      if (!isTold) {
        onSlow(whatIsMissing(clusterStatus, folder));
        isTold = true;
      }
    }
    await delay(POLL_MS);
  }
  throw new SwarmError(
    'NO_QUORUM',
    `no coordinator was elected within ${READY_TIMEOUT_MS / 1_000} s; see the node.log files in ${folder.root}/nodes`,
  );
}

function whatIsMissing({ nodes }: ClusterStatus, folder: SwarmFolder): string {
  const down = nodes.filter(({ role, voter }) => voter && role === 'down').map(({ id }) => id);
  const who = down.length === 0 ? 'the election is taking longer than usual' : `no response from ${down.join(', ')}`;
  return `waiting for a coordinator: ${who}; see the node.log files in ${folder.root}/nodes`;
}
