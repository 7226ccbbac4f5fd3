import { InvalidArgumentError, Option } from 'commander';
import { SwarmError } from '../protocol/errors.ts';
import { type Millis, parseDuration } from '../protocol/ids.ts';

export interface CompactOptions {
  /** In ms; 0: off. */
  readonly compactEtcd?: Millis;
}

const EXPECTED = '"off", or a duration of at least 1s with a unit, such as 30m or 1h';

export function compactOption(): Option {
  const description =
    'compact etcd history older than this, including that of other applications; "off" leaves compaction to etcd (default: the stored setting; initially RAFT_MANAGER_COMPACT_ETCD, or off)';
  return new Option('--compact-etcd <time>', description).argParser((text) => {
    const retentionMs = parseRetention(text);
    if (retentionMs === undefined) throw new InvalidArgumentError(`expected ${EXPECTED}`);
    return retentionMs;
  });
}

/** A plain number is rejected: it means seconds in our other options, and hours in etcd's. */
function parseRetention(text: string): Millis | undefined {
  if (text === 'off') return 0;
  const retentionMs = parseDuration(text);
  return retentionMs !== undefined && retentionMs >= 1_000 ? retentionMs : undefined;
}

/**
 * The setting to store for a swarm with this engine; undefined if there is none. Only a new folder takes it from the
 * environment.
 *
 * @throws SwarmError BAD_INPUT
 */
export function chooseRetention(
  { compactEtcd }: CompactOptions,
  { engine, isNew }: { readonly engine?: string | undefined; readonly isNew: boolean },
  { RAFT_MANAGER_COMPACT_ETCD: text = '' }: NodeJS.ProcessEnv = process.env,
): Millis | undefined {
  if (engine === undefined) {
    if (compactEtcd === undefined || compactEtcd === 0) return undefined;
    throw new SwarmError('BAD_INPUT', '--compact-etcd requires a swarm that stores its log in etcd (--engine)');
  }
  if (compactEtcd !== undefined || !isNew || text === '') return compactEtcd;
  const retentionMs = parseRetention(text);
  if (retentionMs !== undefined) return retentionMs;
  throw new SwarmError('BAD_INPUT', `invalid RAFT_MANAGER_COMPACT_ETCD "${text}": expected ${EXPECTED}`);
}
