import { InvalidArgumentError, Option } from 'commander';
import { parseRetention, RETENTION_FORMAT } from '#swarm/data-dir/etcd-retention.ts';

export function compactOption(): Option {
  const description =
    'compact etcd history older than this, including that of other applications; "off" leaves compaction to etcd (default: the stored setting; initially RAFT_MANAGER_COMPACT_ETCD, or off)';
  return new Option('--compact-etcd <time>', description).argParser((text) => {
    const retentionMs = parseRetention(text);
    if (retentionMs === undefined) throw new InvalidArgumentError(`expected ${RETENTION_FORMAT}`);
    return retentionMs;
  });
}
