/** Limits of the replicated log: commands, messages, segments and snapshots. */
import { KIB, MIB } from './units.ts';

/** One command. Fits a task with its environment and output; a model's transcript does not belong in the log. */
export const MAX_COMMAND_BYTES = 1 * MIB;

/** Entries in one append message: a follower writes them at once, and all are sent again after a loss. */
export const MAX_APPEND_BYTES = 512 * KIB;

/** Unacknowledged appends to one follower. Deeper pipelines only queue in the peer (hashicorp/raft 541). */
export const MAX_INFLIGHT_APPENDS = 64;
export const MAX_INFLIGHT_BYTES = 8 * MIB;

/** Uncommitted entries of a leader. Beyond that it answers BUSY. */
export const MAX_UNCOMMITTED_BYTES = 64 * MIB;

/** Read requests waiting for one heartbeat round. */
export const MAX_PENDING_READS = 10_000;

/** One WebSocket frame of a peer or client. */
export const MAX_FRAME_BYTES = 16 * MIB;

/** Unsent bytes on one link. Beyond that the link is closed, so that a slow peer cannot fill memory. */
export const MAX_LINK_BUFFERED_BYTES = 32 * MIB;

/** One WAL segment; the next one starts after it. */
export const MAX_SEGMENT_BYTES = 64 * MIB;

/**
 * Free disk space that is kept for work in progress; with less, new commands are refused. Equals the uncommitted
 * entries that are allowed. On disks under 1.25 GiB it is a twentieth.
 */
export const DISK_RESERVE_BYTES = 64 * MIB;

/** A longer sync never completes: the node stops, and the others continue. */
export const MAX_SYNC_MS = 60_000;

/** Entries applied in one turn of the event loop: some 20 ms, a fraction of a heartbeat. */
export const MAX_APPLIED_AT_ONCE = 1_000;

/**
 * A node takes a snapshot after applying this much since the last one, or half of that snapshot's size if that is
 * more. The entries after the last snapshot are applied again at startup, which takes a third of a second for this
 * amount.
 */
export const SNAPSHOT_EVERY_BYTES = 4 * MIB;
export const SNAPSHOT_EVERY_ENTRIES = 10_000;

/**
 * A snapshot that is due again within this time waits until the log has grown by this factor more. What was applied in a few
 * seconds is applied again in less.
 */
export const SNAPSHOT_INTERVAL_MS = 5_000;
export const SNAPSHOT_BUSY_FACTOR = 4;

/** Entries kept in the log behind a snapshot, for followers that were away for seconds. All are read at startup. */
export const SNAPSHOT_TAIL_BYTES = 8 * MIB;
export const SNAPSHOT_TAIL_ENTRIES = 20_000;

/** Snapshot data that is serialized in one turn of the event loop. */
export const MAX_SNAPSHOT_PIECE_BYTES = 256 * KIB;

/** Snapshot data in one message. One message is sent at a time, so that heartbeats never queue behind several. */
export const MAX_SNAPSHOT_CHUNK_BYTES = 256 * KIB;

/** Client commands on one node whose outcome is still unknown. */
export const MAX_PENDING_PROPOSALS = 100_000;
export const MAX_PENDING_PROPOSAL_BYTES = 128 * MIB;

/** Reads on one node that wait for their read index. */
export const MAX_WAITING_READS = 100_000;

/** Suggested delay before a request that was refused for lack of capacity is repeated. */
export const BUSY_RETRY_AFTER_MS = 100;
