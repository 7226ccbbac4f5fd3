/** Limits of what one machine runs and stores outside the log. */
import { KIB, MIB } from './units.ts';

/** Transcripts: of one entry, one attempt, all attempts of a task, and a state directory. Files bound the time to prune. */
export const MAX_TRANSCRIPT_ENTRY_CHARS = 64 * KIB;
export const MAX_ATTEMPT_TRANSCRIPT_BYTES = 8 * MIB;
export const MAX_TASK_TRANSCRIPT_BYTES = 32 * MIB;
export const MAX_ALL_TRANSCRIPT_BYTES = 512 * MIB;
export const MAX_TRANSCRIPT_FILES = 10_000;
export const TRANSCRIPT_PRUNE_INTERVAL_MS = 60_000;

/** Instances of a swarm on one machine: each is a process with a port, a log and some 60 MiB of memory. */
export const MAX_LOCAL_INSTANCES = 64;

/** Instances of a new swarm: the smallest number that tolerates a failure. */
export const DEFAULT_INSTANCES = 3;

/** Days for which the archive of an agent's ignored files is kept. */
export const ARCHIVE_DAYS = 90;
/** A larger archive is nearly always build output, and is kept for `LARGE_ARCHIVE_DAYS`. */
export const LARGE_ARCHIVE_BYTES = 100_000_000;
export const LARGE_ARCHIVE_DAYS = 7;
/** Paths of one archive that the log records. */
export const MAX_ARCHIVED_PATHS = 20;
