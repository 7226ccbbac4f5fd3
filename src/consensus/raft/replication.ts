import { invariant } from '#base/errors/errors.ts';
import { type Entry, entrySize } from '#base/protocol/state.ts';
import type { LogIndex, Millis, NodeId } from '#base/values/ids.ts';
import { appendToLog, type Core, envelope, type Leader } from './core.ts';
import { isQuiet } from './election.ts';
import { isPaused, onSent, toSnapshot } from './progress.ts';

/**
 * An idle leader sends only as many heartbeats as keep its followers from campaigning, and costs a laptop little: two in
 * the time that the least patient one waits, of which one may be late. A closed link tells them at once that it has gone.
 * Never with lease reads, which need recent answers.
 */
export function heartbeatIntervalMs(core: Core, leader: Leader): Millis {
  const { electionTimeoutMaxMs, electionTimeoutMinMs, heartbeatIntervalMs: usual } = core.config;
  if (!isResting(core, leader)) return usual;
  const connected = [...leader.contacts].filter(([peer]) => core.openLinks.has(peer));
  // What a peer has said counts until it misses a heartbeat.
  const arePatient = connected.every(
    ([, { answeredRound, waitMs }]) => answeredRound === leader.round && waitMs >= electionTimeoutMaxMs,
  );
  const shortestMs = arePatient && connected.length > 0 ? electionTimeoutMaxMs : electionTimeoutMinMs;
  return Math.max(usual, shortestMs / 2 - usual);
}

function isResting(core: Core, leader: Leader): boolean {
  const { config, log, openLinks } = core;
  if (config.leaseReads || !isQuiet(core, leader.activeAt)) return false;
  if (log.commitIndex < log.lastIndex || leader.transfer !== undefined || leader.reads.length > 0) return false;
  return [...leader.progress].every(([peer, { matchIndex }]) => !openLinks.has(peer) || matchIndex === log.lastIndex);
}

/** Heartbeats also find appends and answers that were lost, so they are frequent while there is work. */
export function endRest(core: Core, leader: Leader): void {
  leader.activeAt = core.now;
  leader.heartbeatDeadline = Math.min(leader.heartbeatDeadline, core.now + core.config.heartbeatIntervalMs);
}

/** Appends `entries` to the leader's log and sends them to all peers, in parallel with the disk write. */
export function appendAsLeader(core: Core, leader: Leader, entries: readonly Entry[]): void {
  endRest(core, leader);
  appendToLog(core, entries);
  for (const entry of entries) leader.uncommittedBytes += entrySize(entry);
  replicateToAll(core, leader);
}

/** Sends each peer the entries it lacks, as far as its pipeline allows. */
export function replicateToAll(core: Core, leader: Leader): void {
  for (const peer of leader.progress.keys()) replicateTo(core, leader, peer);
}

/** Sends `peer` a single probe, or appends until its pipeline is full; if there are none, the new commit index. §5.3 */
export function replicateTo(core: Core, leader: Leader, peer: NodeId): void {
  let sent = false;
  for (;;) {
    const progress = leader.progress.get(peer);
    if (progress === undefined || progress.mode === 'snapshot' || isPaused(progress, core.config)) break;
    if (progress.nextIndex <= core.log.base.index) {
      sendSnapshot(core, leader, peer);
      return;
    }
    // A probe looks for the position where the logs agree, so it is sent even without entries.
    if (progress.mode === 'replicate' && progress.nextIndex > core.log.lastIndex) break;
    sendAppend(core, leader, peer, core.log.slice(progress.nextIndex, core.log.lastIndex, core.config.maxAppendBytes));
    sent = true;
  }
  if (!sent) sendCommitNotice(core, leader, peer);
}

/** Sends an empty append after all others. It is rejected if an earlier one was lost, which restarts replication. */
export function verifyPipeline(core: Core, leader: Leader, peer: NodeId): void {
  const progress = leader.progress.get(peer);
  // The next entry was compacted: only a snapshot helps.
  if (progress?.mode === 'replicate' && progress.nextIndex <= core.log.base.index) {
    sendSnapshot(core, leader, peer);
  } else sendAppend(core, leader, peer, []);
}

/** `peer` needs entries that are no longer in the log. The runtime transfers the snapshot. §7 */
function sendSnapshot(core: Core, leader: Leader, peer: NodeId): void {
  const progress = leader.progress.get(peer);
  invariant(progress !== undefined && core.snapshot !== undefined, 'compacted entries must be covered by a snapshot');
  leader.progress.set(peer, toSnapshot(progress, core.snapshot.index));
  core.out.snapshotsTo.push(peer);
}

function sendAppend(core: Core, leader: Leader, peer: NodeId, entries: readonly Entry[]): void {
  const progress = leader.progress.get(peer);
  const contact = leader.contacts.get(peer);
  invariant(progress !== undefined && contact !== undefined, `no replication progress is tracked for ${peer}`);
  invariant(progress.mode !== 'snapshot', `${peer} is waiting for a snapshot`);
  const prevLogIndex = (progress.nextIndex - 1) as LogIndex;
  const prevLogTerm = core.log.termAt(prevLogIndex);
  invariant(
    prevLogTerm !== undefined,
    `cannot send entries to ${peer}: previous entry ${prevLogIndex} is not in the log`,
  );
  const { commitIndex } = core.log;
  const position = { prevLogIndex, prevLogTerm };
  core.out.messages.push({ type: 'append-request', ...envelope(core, peer), ...position, entries, commitIndex });
  const lastIndex = (prevLogIndex + entries.length) as LogIndex;
  const bytes = entries.reduce((sum, entry) => sum + entrySize(entry), 0);
  leader.progress.set(peer, onSent(progress, { lastIndex, bytes }));
  contact.sentCommit = Math.min(commitIndex, lastIndex) as LogIndex;
}

/** Tells the peer about newly committed entries when there is nothing to append. */
function sendCommitNotice(core: Core, leader: Leader, peer: NodeId): void {
  const progress = leader.progress.get(peer);
  const contact = leader.contacts.get(peer);
  if (progress === undefined || contact === undefined) return;
  const commitIndex = Math.min(core.log.commitIndex, progress.matchIndex) as LogIndex;
  if (commitIndex <= contact.sentCommit) return;
  contact.sentCommit = commitIndex;
  core.out.messages.push({ type: 'commit-notice', ...envelope(core, peer), commitIndex });
}

/**
 * Sends a heartbeat to all peers in a new round. Its commit index is limited to what the peer has acknowledged,
 * because heartbeats do not check the log. The answers confirm all earlier reads.
 */
export function broadcastHeartbeat(core: Core, leader: Leader): void {
  leader.round += 1;
  if (core.config.leaseReads) recordRound(core, leader);
  for (const [peer, { matchIndex }] of leader.progress) {
    const commitIndex = Math.min(core.log.commitIndex, matchIndex) as LogIndex;
    core.out.messages.push({ type: 'heartbeat', ...envelope(core, peer), commitIndex, round: leader.round });
  }
}

/** Remembers when a round was sent, as long as that can matter for the lease. */
function recordRound(core: Core, leader: Leader): void {
  const oldest = core.now - core.config.electionTimeoutMinMs;
  leader.sentRounds = leader.sentRounds.filter(({ at }) => at > oldest);
  leader.sentRounds.push({ round: leader.round, at: core.now });
}
