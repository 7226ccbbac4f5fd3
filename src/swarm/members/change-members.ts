import { setTimeout as delay } from 'node:timers/promises';
import { hasCode, SwarmError } from '#base/errors/errors.ts';
import type { Configuration } from '#base/protocol/state.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { isRefusedForNow, retry } from '#base/time/request-retry.ts';
import type { Millis } from '#base/values/ids.ts';
import { type ClientOptions, type ClusterClient, withClient } from '../client/client.ts';
import { fetchClusterStatus } from '../client/fetch-status.ts';
import type { ClusterStatus } from '../client/status.ts';
import { letBackIn } from '../data-dir/roster.ts';
import { changesFor, checkDanger, type MembershipChange, type MembershipRequest } from './membership.ts';

/** How to connect to the swarm. */
export interface MembershipAccess {
  /** Finds the swarm. @throws SwarmError NOT_RUNNING */
  locate(): Promise<SwarmFolder>;
  /** How this process identifies itself to the swarm. */
  readonly identity: Pick<ClientOptions, 'name' | 'version'>;
  readonly timeoutMs: Millis;
}

export interface MembershipOptions extends MembershipAccess {
  /** Skips `checkDanger`. */
  readonly force: boolean;
}

const STATUS_TIMEOUT_MS = 2_000;

/** A newly added node has to receive the log first, which takes longer than this. */
const PROMOTE_RETRY_MS = 200;

export interface Changed {
  readonly changes: readonly MembershipChange[];
  readonly configuration: Configuration;
}

export async function applyChange(request: MembershipRequest, options: MembershipOptions): Promise<Changed> {
  let attempted: readonly MembershipChange[] | undefined;
  const changed = await withCoordinator(options, async (client, clusterStatus): Promise<Changed> => {
    // On a retry after a lost response, the change may be in effect and a removed node may already be unknown.
    const changes = attempted ?? changesFor(request, clusterStatus);
    if (changes.length === 0) return { changes, configuration: clusterStatus.configuration };
    if (attempted === undefined && !options.force) checkDanger(changes, clusterStatus);
    attempted = changes;
    return { changes, configuration: await client.changeMembership(changes, options.timeoutMs) };
  });
  await finishChange(request, options);
  return changed;
}

/**
 * The part of a membership change outside Raft: requeues the tasks of removed nodes, and allows added nodes to start
 * again. Runs even if the configuration did not change, because an earlier command may have been interrupted.
 */
async function finishChange(request: MembershipRequest, options: MembershipOptions): Promise<void> {
  const { joining, leaving } = affectedNodes(request);
  const folder = await options.locate();
  for (const id of joining) letBackIn(folder, id);
  if (leaving.length === 0) return;
  await withClient(
    { ...options.identity, folder: await options.locate(), timeoutMs: options.timeoutMs },
    async (client) => {
      for (const memberId of leaving) await client.execute({ kind: 'retire', memberId });
    },
  );
}

function affectedNodes(request: MembershipRequest): {
  readonly joining: readonly string[];
  readonly leaving: readonly string[];
} {
  if (request.kind === 'replace') return { joining: [request.next], leaving: [request.former] };
  return { joining: request.kind === 'add' ? request.ids : [], leaving: request.kind === 'remove' ? request.ids : [] };
}

/** @throws SwarmError TIMEOUT if the nodes have not caught up within `timeoutMs`; they remain learners. */
export async function promoteOnceReady(ids: readonly string[], options: MembershipOptions): Promise<Changed> {
  for (const deadline = performance.now() + options.timeoutMs; ; await delay(PROMOTE_RETRY_MS)) {
    try {
      return await applyChange({ kind: 'promote', ids }, options);
    } catch (error) {
      if (!hasCode(error, 'UNSAFE_CHANGE')) throw error;
      if (performance.now() < deadline) continue;
      const message = `${ids.join(', ')} joined as learners but could not be promoted yet: ${error.message}`;
      throw new SwarmError('TIMEOUT', message);
    }
  }
}

/**
 * Connects to the coordinator and runs `work`. Retries with its successor if the coordinator rejects the request.
 *
 * @throws SwarmError NO_QUORUM when none is found within `timeoutMs`.
 */
export async function withCoordinator<T>(
  options: MembershipAccess,
  work: (client: ClusterClient, clusterStatus: ClusterStatus) => Promise<T>,
): Promise<T> {
  const folder = await options.locate();
  const attempt = async (): Promise<T> => {
    const clusterStatus = await fetchClusterStatus(folder, options.identity.version, STATUS_TIMEOUT_MS);
    const url = clusterStatus.nodes.find(({ id }) => id === clusterStatus.coordinator)?.url;
    if (url == null) throw new SwarmError('NO_QUORUM', 'no coordinator is elected; see "raft-manager status"');
    return withClient({ ...options.identity, folder, url }, (client) => work(client, clusterStatus));
  };
  return retry(attempt, { when: isRefusedForNow, timeoutMs: options.timeoutMs });
}
