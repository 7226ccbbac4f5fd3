/** Tells for whom a tool call claims and reserves. All subagents of a Claude Code session share one connection. */
import { SwarmError } from '#base/errors/errors.ts';
import { retry } from '#base/time/request-retry.ts';
import { findSubagent, listSubagents, noteClaimant, takeToolCaller } from '#swarm/data-dir/claude-session.ts';
import type { Call } from './tool.ts';

const UNIDENTIFIED =
  'This server cannot tell which subagent is calling, because its PreToolUse hook did not run. The whole session is the holder: its other subagents are not kept out, and nothing is released when a subagent ends. Tell the user to run "raft-manager init" and restart Claude Code.';

/** A subagent that has started before the swarm gets its member id within this time. */
const ENROLMENT_TIMEOUT_MS = 10_000;

/**
 * The member id of the calling subagent, or else of the session. `warning`: the caller may be any subagent.
 *
 * @throws SwarmError NOT_RUNNING, NO_QUORUM; BUSY if the subagent has no node yet
 */
export async function holderOfCall({
  session,
  signal,
  toolUseId,
}: Call): Promise<{ readonly holder: string; readonly warning?: string }> {
  const own = await session.holder();
  if (toolUseId === undefined) return { holder: own };
  const { folder } = session;
  const caller = folder && takeToolCaller(folder, toolUseId);
  if (folder === undefined || caller === undefined) return { holder: own, warning: UNIDENTIFIED };
  const { agentId } = caller;
  if (agentId === undefined) return { holder: own };
  const findMember = async (): Promise<string> => {
    const memberId = findSubagent(folder, agentId)?.memberId;
    if (memberId === undefined) throw new SwarmError('BUSY', 'this subagent has not joined the swarm yet');
    return memberId;
  };
  const holder = await retry(findMember, { signal, timeoutMs: ENROLMENT_TIMEOUT_MS });
  noteClaimant(folder, holder);
  return { holder };
}

/**
 * Checks that a subagent does not use the fence of a sibling, which anyone can look up. The main conversation may.
 *
 * @throws SwarmError WRONG_STATE
 */
export async function checkNotSiblings({ session, toolUseId }: Call, fence: number | undefined): Promise<void> {
  const { folder } = session;
  if (folder === undefined || toolUseId === undefined) return;
  const caller = takeToolCaller(folder, toolUseId)?.agentId;
  if (caller === undefined) return;
  const holders = listSubagents(folder).flatMap(({ agentId, memberId = [] }) => (agentId === caller ? [] : memberId));
  const { held, reservations } = await session.query({ kind: 'brief', holders, capabilities: [], since: null });
  const lease = [...held, ...reservations].find((one) => one.fence === fence && holders.includes(one.holder));
  if (lease === undefined) return;
  throw new SwarmError('WRONG_STATE', `${lease.id} is held by another subagent, ${lease.holder}; leave it to that one`);
}
