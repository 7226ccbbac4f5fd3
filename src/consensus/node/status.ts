import { isVoter } from '#base/protocol/state.ts';
import { INDEX_ZERO, type Millis, type NodeId } from '#base/values/ids.ts';
import type { Core } from '../raft/core.ts';
import type { NodeStatus, PeerStatus } from './port.ts';

export function leaderOf(core: Core): NodeId | undefined {
  if (core.role.kind === 'leader') return core.id;
  return core.role.kind === 'follower' ? core.role.leaderId : undefined;
}

export function roleView(core: Core) {
  return { kind: core.role.kind, term: core.term, leaderId: leaderOf(core) };
}

export function roleChanged(before: ReturnType<typeof roleView>, core: Core): boolean {
  return before.kind !== core.role.kind || before.term !== core.term || before.leaderId !== leaderOf(core);
}

/** The part of the status that comes from the core. */
export function statusOf(core: Core, now: Millis) {
  return {
    id: core.id,
    role: publicRole(core),
    term: core.term,
    leaderId: leaderOf(core),
    leaderContactMs: leaderContactMs(core, now),
    commitIndex: core.log.commitIndex,
    lastIndex: core.log.lastIndex,
    snapshotIndex: core.snapshot?.index ?? INDEX_ZERO,
    firstIndex: core.log.firstIndex,
    configuration: core.membership,
    writeMs: core.durability.smoothedWriteMs,
    heartbeatMs: heartbeatMsOf(core),
    peers: peersOf(core, now),
    repairing: core.floor === undefined ? undefined : { from: core.durability.durableIndex, to: core.floor.index },
  };
}

function publicRole(core: Core): NodeStatus['role'] {
  if (core.role.kind === 'leader') return 'leader';
  if (core.role.kind === 'follower') return isVoter(core.membership, core.id) ? 'follower' : 'learner';
  return 'candidate';
}

function leaderContactMs(core: Core, now: Millis): Millis | undefined {
  if (core.role.kind !== 'follower' || core.role.leaderContactAt === undefined) return undefined;
  return Math.max(0, now - core.role.leaderContactAt);
}

/** Answers to so many heartbeats may be under way. */
const LATEST_HEARTBEATS = 4;

function heartbeatMsOf({ config, role }: Core): Millis | undefined {
  if (role.kind !== 'leader') return undefined;
  const sent = role.sentHeartbeats.slice(-LATEST_HEARTBEATS);
  return Math.max(config.heartbeatIntervalMs, ...sent.slice(1).map(({ at }, before) => at - (sent[before]?.at ?? at)));
}

function peersOf(core: Core, now: Millis): readonly PeerStatus[] {
  if (core.role.kind !== 'leader') return [];
  const { progress, contacts } = core.role;
  return [...progress].map(([id, known]) => {
    const contact = contacts.get(id);
    const since = (at: Millis | undefined): Millis => Math.max(0, now - (at ?? now));
    return {
      id,
      matchIndex: known.matchIndex,
      mode: known.mode,
      lag: core.log.lastIndex - known.matchIndex,
      inFlight: known.mode === 'replicate' ? known.inflight.length : 0,
      lastContactMs: contact === undefined ? undefined : since(contact.lastContactAt),
      beat: contact?.timing.round ?? 0,
      silentMs: since(contact?.timing.heardAt),
      aliveMs: since(contact?.timing.sentAt),
      roundTripMs: contact?.timing.roundTripMs,
      standing: contact?.standing,
    };
  });
}
