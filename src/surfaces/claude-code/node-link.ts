import { readFileSync } from 'node:fs';
import { hasCode, SwarmError } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { isRetriable, retry } from '#base/time/request-retry.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import { STATUS_ERROR, STATUS_OK } from '#consensus/transport/client-codec.ts';
import { type ClientLink, openClientLink } from '#consensus/transport/client-link.ts';
import { encodeEnvelope } from '#domain/commands/codec.ts';
import type { TaskCommand } from '#domain/commands/command.ts';
import type { ResultValues, TaskResult } from '#domain/commands/result.ts';
import { clientIdentity } from '#swarm/client/release.ts';
import { pack, REQUEST, unpack, unpackError } from '#swarm/client/wire.ts';
import { hasLiveProcess, outlineOf, outlineOfEndpoint } from '#swarm/data-dir/discovery.ts';
import { credentialsFor } from '#swarm/data-dir/link-credentials.ts';
import type { Answers, Query } from '#swarm/port.ts';

/** A link to one node, for the few requests of a hook. Loading `Project` would delay every edit of a session. */
export interface NodeLink {
  readonly swarm: string;
  readonly folder: SwarmFolder;
  /** Not for `tasks`, whose answer has several pages. @throws SwarmError NO_QUORUM if no leader can confirm the answer */
  query<Q extends Query>(query: Q): Promise<Answers[Q['kind']]>;
  /**
   * Proposes a command without a client session, which would cost another round trip. So the command must be
   * idempotent.
   *
   * @throws SwarmError with the state machine's code if it is refused
   */
  execute<C extends TaskCommand>(command: C): Promise<ResultValues[C['kind']]>;
}

export interface LinkTimeout {
  readonly forMs: Millis;
  /** Whether to try again until the time is up if no node answers: the swarm may be restarting. */
  readonly retry: boolean;
}

/**
 * Calls `work` with a link to any node that answers. If that node goes away, `work` starts again with another one.
 * The link stays open, as a hook ends its process.
 *
 * @throws SwarmError NOT_RUNNING if no node answers in time, and the errors of `work`
 */
export async function withNode<T>(
  folders: readonly SwarmFolder[],
  { forMs, retry: retries }: LinkTimeout,
  work: (node: NodeLink) => Promise<T>,
): Promise<T> {
  const attempt = (): Promise<T> => tryNodes(folders.flatMap(placesIn), work);
  const when = (error: unknown): boolean =>
    retries && isRetriable(error) && (!hasCode(error, 'NOT_RUNNING') || folders.some(hasLiveProcess));
  try {
    return await Promise.race([retry(attempt, { timeoutMs: forMs, when }), expiry(forMs)]);
  } catch (error) {
    if (!hasCode(error, 'NOT_RUNNING') || folders.some(hasLiveProcess)) throw error;
    const place = folders[0]?.root ?? 'this project';
    throw new SwarmError('NOT_RUNNING', `no swarm is running in ${place}; start one with "raft-manager up"`);
  }
}

/** @throws SwarmError the last node's error, or NOT_RUNNING if none answers */
async function tryNodes<T>(places: readonly Place[], work: (node: NodeLink) => Promise<T>): Promise<T> {
  let last = new SwarmError('NOT_RUNNING', 'no node has published an address');
  for (const place of places) {
    try {
      return await withNodeAt(place, work);
    } catch (error) {
      if (!(error instanceof SwarmError) || !isRetriable(error)) throw error;
      last = error;
    }
  }
  if (last.code !== 'NOT_RUNNING') throw last;
  throw new SwarmError('NOT_RUNNING', `no node of the swarm is reachable (${last.message})`);
}

function expiry(timeoutMs: Millis): Promise<never> {
  const late = new Promise<never>((_, reject) => {
    setTimeout(() => {
      reject(new SwarmError('NO_QUORUM', `timed out after ${timeoutMs} ms waiting for the swarm`));
    }, timeoutMs).unref();
  });
  // The race may be decided already.
  late.catch(() => undefined);
  return late;
}

interface Place {
  readonly folder: SwarmFolder;
  readonly name: string;
  readonly url: string;
  readonly clusterId: string;
}

/** URLs of a swarm's nodes on this machine. */
function placesIn(folder: SwarmFolder): readonly Place[] {
  const { clusterId = '', name = '', nodes = [] } = outlineOf(folder) ?? {};
  return nodes.flatMap(({ id }) => {
    const endpoint = outlineOfEndpoint(folder, id as NodeId);
    return endpoint === undefined ? [] : [{ folder, name, url: endpoint.url, clusterId }];
  });
}

async function withNodeAt<T>(place: Place, work: (node: NodeLink) => Promise<T>): Promise<T> {
  const { folder, name, url, clusterId } = place;
  const token = readFileSync(folder.token, 'utf8').trim();
  const link = await openClientLink({
    url,
    credentials: credentialsFor(folder, url),
    identity: clientIdentity({ clusterId, token, version: 'hook', name: `hook-${process.pid}` }),
  });
  return work({
    swarm: name,
    folder,
    query: async (query) => (await request(link, REQUEST.query, pack(query))) as never,
    execute: async (command) => {
      const bytes = encodeEnvelope({ at: Date.now(), body: command });
      const result = (await request(link, REQUEST.propose, bytes)) as TaskResult;
      if (!result.ok) throw new SwarmError(result.code, result.message);
      return result.value as never;
    },
  });
}

function request(link: ClientLink, kind: number, body: Uint8Array): Promise<unknown> {
  return new Promise((resolve, reject) => {
    link.request(kind, body, (status, answer) => {
      if (status === STATUS_OK) resolve(unpack(answer));
      else if (status === STATUS_ERROR) reject(unpackError(answer));
      else reject(new SwarmError('OUTCOME_UNKNOWN', `${link.nodeId} closed the connection before responding`));
    });
  });
}
