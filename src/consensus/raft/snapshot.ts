import { entrySize, type SnapshotMeta } from '#base/protocol/state.ts';
import type { LogIndex } from '#base/values/ids.ts';
import { type Core, checkRepaired, restartLog } from './core.ts';
import { becomeFollower } from './election.ts';

/** This node's snapshot is durable: compacts the log, except for a tail that spares slow followers a snapshot. §7 */
export function onSnapshotSaved(core: Core, snapshot: SnapshotMeta): void {
  if (core.snapshot !== undefined && snapshot.index <= core.snapshot.index) return;
  core.snapshot = snapshot;
  const index = Math.min(beforeTail(core, snapshot.index), neededByPeers(core)) as LogIndex;
  if (index <= core.log.base.index) return;
  core.log.compact(index);
  core.configurations.compact(index);
  core.out.compactTo = index;
}

/** The last index before the tail that stays in the log. */
function beforeTail({ log, config }: Core, index: LogIndex): LogIndex {
  let bytes = 0;
  let at = index;
  while (index - at < config.snapshotTailEntries) {
    const entry = log.entryAt(at);
    bytes += entry === undefined ? Number.POSITIVE_INFINITY : entrySize(entry);
    if (bytes > config.snapshotTailBytes) break;
    at = (at - 1) as LogIndex;
  }
  return at;
}

/** Peers receiving a snapshot need the entries after it: kept while the peer is connected and memory allows. */
function neededByPeers({ role, log, config, openLinks }: Core): number {
  let needed = Number.POSITIVE_INFINITY;
  if (role.kind !== 'leader' || log.bytes > config.maxUncommittedBytes) return needed;
  for (const [peer, progress] of role.progress) {
    if (progress.mode === 'snapshot' && openLinks.has(peer)) needed = Math.min(needed, progress.pendingIndex);
  }
  return needed;
}

/**
 * The leader's snapshot is durable. If the log contains its last entry, the log stays as it is; otherwise it is
 * replaced, including conflicting entries after the snapshot. §7
 */
export function onSnapshotReceived(core: Core, snapshot: SnapshotMeta): void {
  const { log, role } = core;
  if (snapshot.index <= log.commitIndex) return;
  if (log.termAt(snapshot.index) === snapshot.term) {
    log.commit(snapshot.index);
    return;
  }
  // A candidate has announced a log position that is no longer true.
  if (role.kind !== 'follower') becomeFollower(core, core.term, undefined);
  restartLog(core, snapshot);
  checkRepaired(core);
}
