import { setTimeout as delay } from 'node:timers/promises';
import { hasCode, SwarmError } from '../../protocol/errors.ts';
import type { Millis } from '../../protocol/ids.ts';
import type { Configuration } from '../../protocol/state.ts';
import { type ClientOptions, type SwarmClient, withClient } from '../client/client.ts';
import { isRefusedForNow, retry } from '../client/retry.ts';
import type { SwarmFolder } from '../data-dir/layout.ts';
import { letBackIn } from '../data-dir/roster.ts';
import { fetchClusterStatus } from './fetch-status.ts';
import { changesFor, checkDanger, type MembershipChange, type MembershipRequest } from './membership.ts';
import type { ClusterStatus } from './status.ts';

/** How to connect to the swarm. */
export interface MembershipAccess {
  /** Finds the swarm. @throws SwarmError NOT_RUNNING */
  locate(): Promise<SwarmFolder>;
  /** How this process identifies itself to the swarm. */
  readonly identity: Pick<ClientOptions, 'name' | 'version'>;
  readonly timeoutMs: Millis;
}

export interface MembershipOptions extends MembershipAccess {
  /** Apply the change even if it reduces fault tolerance. */
  readonly force: boolean;
}

const STATUS_TIMEOUT_MS = 2_000;

/** A node that was just added has to receive the log first, which takes longer than this. */
const LOOK_AGAIN_MS = 200;

export interface Changed {
  readonly changes: readonly MembershipChange[];
  readonly configuration: Configuration;
}

export async function carryOut(wish: MembershipRequest, options: MembershipOptions): Promise<Changed> {
  let attempted: readonly MembershipChange[] | undefined;
  const changed = await atCoordinator(options, async (client, clusterStatus): Promise<Changed> => {
    // A repeated request after a lost answer: the change may be in effect, and a removed node unknown by now.
    const changes = attempted ?? changesFor(wish, clusterStatus);
    if (changes.length === 0) return { changes, configuration: clusterStatus.configuration };
    if (attempted === undefined && !options.force) checkDanger(changes, clusterStatus);
    attempted = changes;
    return { changes, configuration: await client.changeMembership(changes, options.timeoutMs) };
  });
  await settle(wish, options);
  return changed;
}

/**
 * The part of a membership change outside Raft: takes work back from removed nodes, and lets processes of added nodes
 * start again. Also when the configuration did not change: an earlier command may have been interrupted in between.
 */
async function settle(wish: MembershipRequest, options: MembershipOptions): Promise<void> {
  const { coming, leaving } = whoMoves(wish);
  const folder = await options.locate();
  for (const id of coming) letBackIn(folder, id);
  if (leaving.length === 0) return;
  await withClient(
    { ...options.identity, folder: await options.locate(), timeoutMs: options.timeoutMs },
    async (client) => {
      for (const memberId of leaving) await client.execute({ kind: 'retire', memberId });
    },
  );
}

function whoMoves(wish: MembershipRequest): {
  readonly coming: readonly string[];
  readonly leaving: readonly string[];
} {
  if (wish.kind === 'replace') return { coming: [wish.next], leaving: [wish.former] };
  return { coming: wish.kind === 'add' ? wish.ids : [], leaving: wish.kind === 'remove' ? wish.ids : [] };
}

/** @throws SwarmError TIMEOUT when they have not caught up within `timeoutMs`; they are members then all the same. */
export async function promoteOnceReady(ids: readonly string[], options: MembershipOptions): Promise<Changed> {
  for (const deadline = performance.now() + options.timeoutMs; ; await delay(LOOK_AGAIN_MS)) {
    try {
      return await carryOut({ kind: 'promote', ids }, options);
    } catch (error) {
      if (!hasCode(error, 'UNSAFE_CHANGE')) throw error;
      if (performance.now() < deadline) continue;
      const message = `${ids.join(', ')} joined as learners but could not be promoted yet: ${error.message}`;
      throw new SwarmError('TIMEOUT', message);
    }
  }
}

/**
 * Connects to the coordinator and does `work`; again with its successor when the coordinator refused it.
 *
 * @throws SwarmError NO_QUORUM when none is found within `timeoutMs`.
 */
export async function atCoordinator<T>(
  options: MembershipAccess,
  work: (client: SwarmClient, clusterStatus: ClusterStatus) => Promise<T>,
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
