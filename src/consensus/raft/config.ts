import * as z from 'zod';
import { SwarmError } from '#base/errors/errors.ts';
import {
  MAX_APPEND_BYTES,
  MAX_INFLIGHT_APPENDS,
  MAX_INFLIGHT_BYTES,
  MAX_PENDING_READS,
  MAX_UNCOMMITTED_BYTES,
  SNAPSHOT_TAIL_BYTES,
  SNAPSHOT_TAIL_ENTRIES,
} from '#base/limits/log.ts';

const millis = z.number().int().positive();
const count = z.number().int().positive();

const schema = z
  .strictObject({
    /** Time between heartbeats while the leader has work. An idle leader lengthens it. */
    heartbeatIntervalMs: millis.default(100),
    /** A follower without contact to its leader campaigns after a random time in this range. §5.2 */
    electionTimeoutMinMs: millis.default(1000),
    electionTimeoutMaxMs: millis.default(2000),
    /** The same range where it is certain that there is no leader: its link closed, or the swarm is starting. */
    fastElectionTimeoutMinMs: millis.default(10),
    fastElectionTimeoutMaxMs: millis.default(60),
    /** How long a fast voting round may take, disk writes included, before the next one starts. */
    fastRoundMs: millis.default(150),
    /** Failed fast rounds before the node returns to the normal range. */
    maxFastRounds: z.number().int().min(0).max(100).default(6),
    /** Each failed round doubles the random range, up to this many times. */
    maxBackoffDoublings: z.number().int().min(0).max(10).default(3),
    /** Election priority: 0 campaigns first. Each step adds an eighth of the range's width to the timeout. */
    rank: z.number().int().min(0).max(16).default(0),
    standing: z.enum(['eligible', 'last-resort', 'never']).default('eligible'),
    /** Additional election timeouts (the maximum of the range) that a last-resort node waits. */
    lastResortTimeouts: z.number().int().min(1).max(20).default(3),
    /**
     * Allows reads on the leader's lease. Must be equal on all nodes of a swarm: it disables everything that elects a
     * new leader before an election timeout has passed.
     */
    leaseReads: z.boolean().default(false),
    /** How far the clocks of two nodes may diverge during an election timeout. */
    clockDriftPercent: z.number().min(0).max(90).default(10),
    /** Entries kept in the log although a snapshot covers them, so that a slightly late follower needs none. */
    snapshotTailBytes: z.number().int().min(0).default(SNAPSHOT_TAIL_BYTES),
    snapshotTailEntries: z.number().int().min(0).default(SNAPSHOT_TAIL_ENTRIES),
    maxAppendBytes: count.default(MAX_APPEND_BYTES),
    maxInflightAppends: count.default(MAX_INFLIGHT_APPENDS),
    maxInflightBytes: count.default(MAX_INFLIGHT_BYTES),
    maxUncommittedBytes: count.default(MAX_UNCOMMITTED_BYTES),
    maxPendingReads: count.default(MAX_PENDING_READS),
  })
  .refine((c) => c.electionTimeoutMinMs > 2 * c.heartbeatIntervalMs, {
    message:
      'electionTimeoutMinMs must be greater than twice heartbeatIntervalMs, to avoid elections while the leader is healthy',
    path: ['electionTimeoutMinMs'],
  })
  .refine((c) => c.electionTimeoutMaxMs > c.electionTimeoutMinMs, {
    message: 'electionTimeoutMaxMs must be greater than electionTimeoutMinMs, to avoid repeated split votes',
    path: ['electionTimeoutMaxMs'],
  })
  .refine((c) => c.fastElectionTimeoutMaxMs > c.fastElectionTimeoutMinMs, {
    message: 'fastElectionTimeoutMaxMs must be greater than fastElectionTimeoutMinMs, to avoid repeated split votes',
    path: ['fastElectionTimeoutMaxMs'],
  });

export type RaftConfig = Readonly<z.output<typeof schema>>;
export type RaftConfigOverrides = z.input<typeof schema>;

/**
 * The configuration of one node: defaults with `overrides`.
 *
 * @throws SwarmError BAD_INPUT naming each field that is unknown, out of range or in conflict with another.
 */
export function raftConfig(overrides: RaftConfigOverrides = {}): RaftConfig {
  const parsed = schema.safeParse(overrides);
  if (parsed.success) return parsed.data;
  const problems = parsed.error.issues.map((issue) => `${issue.path.join('.') || 'config'}: ${issue.message}`);
  throw new SwarmError('BAD_INPUT', `invalid Raft configuration: ${problems.join('; ')}`, { problems });
}
