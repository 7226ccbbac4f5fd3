/** Names the other machines whose voters a swarm lacks, so that a failed request does not blame this one. */
import { hasCode, ifSwarmError, type SwarmError } from '#base/errors/errors.ts';
import { majority } from '#base/protocol/state.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import type { NodeStatus } from '#consensus/node/port.ts';
import { knownAddressOf, localEndpoints } from '../data-dir/endpoints.ts';

/** Longer than the interval between the heartbeats of an idle leader. */
const SILENT_LEADER_MS: Millis = 3_000;

/** Whether a request may have failed for lack of a quorum. Its code depends on which node was asked last. */
export function isUnanswered(error: unknown): error is SwarmError {
  return hasCode(error, 'NO_QUORUM', 'OUTCOME_UNKNOWN', 'NOT_RUNNING');
}

/** A `catch` handler that returns undefined for an error that satisfies `isUnanswered`, and throws every other. */
export function ifUnanswered(error: unknown): undefined {
  if (!isUnanswered(error)) throw error;
}

/** Why the nodes in `folder` do not answer, if voters on other machines are the cause. Those may run another release. */
export async function explainUnanswered(
  folder: SwarmFolder,
  statusAt: (url: string) => Promise<NodeStatus>,
): Promise<string | undefined> {
  const own = localEndpoints(folder)[0]?.url;
  const status = own === undefined ? undefined : await statusAt(own).catch(ifSwarmError);
  const cause = status && explainMissingLeader(folder, status);
  if (status === undefined || cause === undefined) return undefined;
  const urls = status.configuration.voters.flatMap((id) => knownAddressOf(folder, id) ?? []);
  const answers = await Promise.all(urls.map((url) => statusAt(url).catch((error: unknown) => error)));
  const refusal = answers.find((answer) => hasCode(answer, 'WRONG_PROTOCOL'));
  return refusal === undefined ? cause : `no quorum; ${refusal.message}`;
}

/**
 * Explains which voters on other machines are missing, given the status of a node in `folder`. Undefined if the node
 * has a leader, or the voters of this machine are a majority.
 */
function explainMissingLeader(folder: SwarmFolder, status: NodeStatus): string | undefined {
  const {
    configuration: { voters },
    leaderContactMs = SILENT_LEADER_MS,
    role,
  } = status;
  const own = localEndpoints(folder).map(({ memberId }) => memberId);
  const elsewhere = voters.filter((id) => !own.includes(id));
  if (role === 'leader' || leaderContactMs < SILENT_LEADER_MS) return undefined;
  return voters.length - elsewhere.length >= majority(voters.length) ? undefined : missingVotersText(folder, elsewhere);
}

/** `ids`: voters on other machines. Undefined if the address of none is known. */
export function missingVotersText(folder: SwarmFolder, ids: readonly string[]): string | undefined {
  const byHost = new Map<string, readonly string[]>();
  for (const id of ids) {
    const url = knownAddressOf(folder, id as NodeId) ?? '';
    if (!url.startsWith('wss:') || !URL.canParse(url)) continue;
    const { hostname } = new URL(url);
    byHost.set(hostname, [...(byHost.get(hostname) ?? []), id]);
  }
  if (byHost.size === 0) return undefined;
  const places = [...byHost].map(([host, voters]) => `${host} (${voters.join(', ')})`).join(' or ');
  return `no quorum without the voters on ${places}, which may be asleep, offline or stopped; wake that machine, or run "raft-manager up" there`;
}
