import { invariant } from '#base/errors/errors.ts';
import type { LogIndex, NodeId } from '#base/values/ids.ts';

/** An unacknowledged append. */
export interface Inflight {
  readonly lastIndex: LogIndex;
  readonly bytes: number;
}

/**
 * What the leader knows about one peer's log. All transitions are functions in this file.
 *
 * - `probe`: the position where the logs agree is unknown. One append is sent, then `paused` until it or the next
 *   heartbeat is answered.
 * - `replicate`: the logs agree; appends are pipelined.
 * - `snapshot`: the log was compacted beyond what the peer needs; the snapshot at `pendingIndex` is being sent. §7
 */
export type Progress =
  | {
      readonly mode: 'probe';
      readonly matchIndex: LogIndex;
      readonly nextIndex: LogIndex;
      readonly paused: boolean;
    }
  | {
      readonly mode: 'replicate';
      readonly matchIndex: LogIndex;
      readonly nextIndex: LogIndex;
      readonly inflight: readonly Inflight[];
    }
  | {
      readonly mode: 'snapshot';
      readonly matchIndex: LogIndex;
      readonly pendingIndex: LogIndex;
    };

interface InflightBounds {
  readonly maxInflightAppends: number;
  readonly maxInflightBytes: number;
}

/** A new leader starts at the end of its own log and works back. §5.3 */
export function initialProgress(lastIndex: LogIndex): Progress {
  return { mode: 'probe', matchIndex: 0 as LogIndex, nextIndex: (lastIndex + 1) as LogIndex, paused: false };
}

/** True while no append may be sent: a probe or snapshot is unanswered, or the pipeline is full. */
export function isPaused(progress: Progress, bounds: InflightBounds): boolean {
  if (progress.mode === 'snapshot') return true;
  if (progress.mode === 'probe') return progress.paused;
  if (progress.inflight.length >= bounds.maxInflightAppends) return true;
  return inflightBytes(progress.inflight) >= bounds.maxInflightBytes;
}

function inflightBytes(inflight: readonly Inflight[]): number {
  return inflight.reduce((sum, append) => sum + append.bytes, 0);
}

/** An append ending at `lastIndex` was sent. An empty one has `bytes` 0 and changes nothing in a pipeline. */
export function onSent(progress: Progress, append: Inflight): Progress {
  invariant(progress.mode !== 'snapshot', 'cannot send entries while a snapshot is in flight');
  if (progress.mode === 'probe') return { ...progress, paused: true };
  if (append.bytes === 0) return progress;
  invariant(append.lastIndex >= progress.nextIndex, 'pipelined appends must advance nextIndex');
  return {
    ...progress,
    nextIndex: (append.lastIndex + 1) as LogIndex,
    inflight: [...progress.inflight, append],
  };
}

/** The log starts after what the peer needs, so the snapshot at `pendingIndex` is sent. */
export function toSnapshot(progress: Progress, pendingIndex: LogIndex): Progress {
  return { mode: 'snapshot', matchIndex: progress.matchIndex, pendingIndex };
}

/**
 * The peer has durably stored everything up to `matchIndex`. Outdated answers are ignored, and one below `baseIndex`,
 * where the log starts, does not end a snapshot transfer.
 */
export function onAccepted(progress: Progress, matchIndex: LogIndex, baseIndex: LogIndex): Progress {
  if (matchIndex < progress.matchIndex) return progress;
  if (progress.mode === 'snapshot') {
    if (matchIndex < baseIndex) return { ...progress, matchIndex };
    return { mode: 'replicate', matchIndex, nextIndex: (matchIndex + 1) as LogIndex, inflight: [] };
  }
  const nextIndex = Math.max(progress.nextIndex, matchIndex + 1) as LogIndex;
  const inflight =
    progress.mode === 'replicate' ? progress.inflight.filter((append) => append.lastIndex > matchIndex) : [];
  // After a probe the pipeline starts at the confirmed match, not at the probed position.
  const next = progress.mode === 'probe' ? ((matchIndex + 1) as LogIndex) : nextIndex;
  return { mode: 'replicate', matchIndex, nextIndex: next, inflight };
}

/** The peer lacks the entry at `rejectedIndex`; the logs may agree at `agreement`. Outdated rejections are ignored. */
export function onRejected(progress: Progress, rejectedIndex: LogIndex, agreement: LogIndex): Progress {
  if (rejectedIndex <= progress.matchIndex || progress.mode === 'snapshot') return progress;
  if (progress.mode === 'replicate') return toProbe(progress);
  if (rejectedIndex !== progress.nextIndex - 1) return progress;
  const next = Math.max(Math.min(rejectedIndex, agreement + 1), progress.matchIndex + 1);
  return { ...progress, nextIndex: next as LogIndex, paused: false };
}

/** Unacknowledged appends are lost (the link closed): restarts after the last confirmed index. */
export function toProbe(progress: Progress): Progress {
  if (progress.mode === 'probe') return { ...progress, paused: false };
  const nextIndex = (progress.matchIndex + 1) as LogIndex;
  return { mode: 'probe', matchIndex: progress.matchIndex, nextIndex, paused: false };
}

/**
 * The peer may have lost data: starts at the last known position, but counts nothing as stored until it is confirmed.
 */
export function toUnverified(progress: Progress): Progress {
  return { ...toProbe(progress), matchIndex: 0 as LogIndex };
}

/** The peer is responsive, so the next probe may be sent. */
export function onHeartbeatAnswered(progress: Progress): Progress {
  return progress.mode === 'probe' ? { ...progress, paused: false } : progress;
}

export type ProgressMap = Map<NodeId, Progress>;
