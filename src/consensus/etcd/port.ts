import type { Millis } from '#base/values/ids.ts';
import type { NodeStatus } from '../node/port.ts';

// "raft-manager status" loads this file: no schema library here.

/** How full etcd is. The sizes are those of the member that is closest to its quota. */
export interface EtcdSpace {
  /** Size of the database file, which is what the quota limits. */
  readonly sizeBytes: number;
  /** The part of it that defragmenting would not free. */
  readonly inUseBytes: number;
  /** Null: etcd has no quota. */
  readonly quotaBytes: number | null;
  /** The member does not report its quota, and `quotaBytes` is etcd's default. */
  readonly isQuotaAssumed: boolean;
  /** The NOSPACE alarm is raised: etcd rejects all writes until it is disarmed. */
  readonly noSpace: boolean;
}

/** What the coordinator knows about the etcd that holds the log. */
export interface EtcdReport {
  /** Null: it could not be read. */
  readonly space: EtcdSpace | null;
  /** Null: the coordinator does not compact, or there is none. `error`: of the last try; null if that succeeded. */
  readonly compaction: { readonly retentionMs: Millis; readonly error: string | null } | null;
}

/** `etcd` is absent for other members than the coordinator. */
export interface EtcdNodeStatus extends NodeStatus {
  readonly etcd?: EtcdReport;
}

interface EtcdWarning {
  /** Part of the contract of `status --json`: add, never rename. */
  readonly code: 'NOSPACE' | 'NEAR_QUOTA' | 'COMPACTION_FAILED';
  readonly message: string;
  /** What to do about it. */
  readonly advice: string;
}

/** `etcd` in `status --json`. */
export interface EtcdHealth extends EtcdReport {
  readonly warnings: readonly EtcdWarning[];
}

/** Share of the quota from which on there is a warning. Leaves time for a rolling restart of etcd. */
const WARNING_SHARE = 0.6;

const FREE_SPACE = '"etcdctl compact REVISION" and "etcdctl defrag --cluster"';
const PREVENT =
  'start etcd with --auto-compaction-retention=1h or a larger --quota-backend-bytes (docs/operations/etcd.md)';

/** Adds the warnings to a report, the most urgent one first. */
export function healthOf({ compaction, space }: EtcdReport): EtcdHealth {
  const warnings = space === null ? [] : spaceWarnings(space);
  if (compaction?.error != null) {
    const message = `failed to compact etcd's history: ${compaction.error}`;
    const advice =
      'start etcd with --auto-compaction-retention=1h and the swarm with --compact-etcd off, or connect as a user with the root role';
    warnings.push({ code: 'COMPACTION_FAILED', message, advice });
  }
  return { space, compaction, warnings };
}

/** The database size as a fraction of the quota, which may exceed 1. Returns 0 if there is no quota. */
export function shareOfQuota({ quotaBytes, sizeBytes }: Pick<EtcdSpace, 'quotaBytes' | 'sizeBytes'>): number {
  return quotaBytes === null ? 0 : sizeBytes / quotaBytes;
}

function spaceWarnings(space: EtcdSpace): EtcdWarning[] {
  const { inUseBytes, isQuotaAssumed, noSpace, quotaBytes, sizeBytes } = space;
  const percent = Math.floor(shareOfQuota(space) * 100);
  const quota =
    quotaBytes === null ? '' : `, ${percent}% of its ${isQuotaAssumed ? 'assumed ' : ''}quota of ${mib(quotaBytes)}`;
  const size = `its database size is ${mib(sizeBytes)}${quota} (${mib(inUseBytes)} in use)`;
  if (noSpace) {
    const message = `etcd has raised its NOSPACE alarm and rejects all writes: ${size}`;
    return [
      { code: 'NOSPACE', message, advice: `run ${FREE_SPACE}, then "etcdctl alarm disarm"; to prevent it, ${PREVENT}` },
    ];
  }
  if (shareOfQuota(space) < WARNING_SHARE) return [];
  const message = `etcd will reject writes when it reaches its quota: ${size}`;
  return [{ code: 'NEAR_QUOTA', message, advice: `run ${FREE_SPACE}; to prevent it, ${PREVENT}` }];
}

function mib(bytes: number): string {
  return `${Number((bytes / 2 ** 20).toFixed(1))} MiB`;
}
