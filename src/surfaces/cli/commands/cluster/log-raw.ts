import { existsSync } from 'node:fs';
import { basename } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import { plain } from '#base/shell/plain-text.ts';
import { isId, type NodeId } from '#base/values/ids.ts';
import {
  checkData,
  findOfflineLog,
  type LogExtent,
  type OfflineLog,
  ownerOf,
  type RawRecord,
  readOfflineSegment,
  readStretches,
  type Stretch,
} from '#consensus/storage/offline-log.ts';
import { decodeEnvelope } from '#domain/commands/codec.ts';
import { findInstance } from '#swarm/data-dir/discovery.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import { EXIT } from '../../exit.ts';
import type { PlaceOptions } from '../../options.ts';
import { printResult } from '../../reach.ts';

/** Prints a log as it is stored on disk. Sets exit code 1 if it is corrupt. */
export async function printRawLog(raw: string, options: PlaceOptions): Promise<void> {
  const log = await findOfflineLog(resolveLogPath(raw, options.dir));
  const print = (line: RawLine): void => printResult(options, line, () => [readableLine(line)]);
  const { folder, segments, heldBy = null, durable = null } = log;
  print({ type: 'log', folder, segments: segments.length, heldBy, durable });
  let isDamaged = false;
  for (const path of segments) {
    for (const line of segmentLines(path, log)) {
      isDamaged ||= line.type === 'damaged';
      print(line);
    }
  }
  const verdict = await checkLog(log);
  print(verdict);
  process.exitCode = isDamaged || verdict.state === 'damaged' ? EXIT.failed : EXIT.ok;
}

/** Resolves `raw` as a path or, if no such path exists, as an instance of this project. */
function resolveLogPath(raw: string, dir: string | undefined): string {
  if (existsSync(raw) || !isId(raw)) return raw;
  const project = openProject({ dir });
  const folder = findInstance(project, raw as NodeId);
  if (folder !== undefined) return folder.wal(raw as NodeId);
  throw new SwarmError('BAD_INPUT', `${raw} is neither an existing path nor an instance in ${project.state}`);
}

function* segmentLines(path: string, { durable }: OfflineLog): Generator<RawLine> {
  const file = basename(path);
  const { bytes, hasSuccessor } = readOfflineSegment(path);
  const durableBytes = durable?.segment === Number.parseInt(file, 10) ? durable.bytes : 0;
  yield { type: 'segment', file, bytes: bytes.length };
  for (const stretch of readStretches({ bytes, durableBytes, hasSuccessor })) yield rawLine(file, stretch);
}

/** Whether the node could start from this log. */
async function checkLog({ folder, heldBy, segments }: OfflineLog): Promise<Of<'verdict'>> {
  const owner = ownerOf(segments);
  if (owner === undefined) return { type: 'verdict', state: 'damaged', why: 'no segment has a readable header' };
  try {
    const { lastIndex, snapshotIndex, term, validBytes } = await checkData(folder, owner);
    const why = `last entry ${lastIndex}, term ${term}, snapshot up to ${snapshotIndex}; next write at byte ${validBytes} of the last segment`;
    return { type: 'verdict', state: 'sound', why };
  } catch (error) {
    if (!(error instanceof SwarmError)) throw error;
    // A running node writes and removes files during the check, which looks like corruption.
    return { type: 'verdict', state: heldBy === undefined ? 'damaged' : 'in-use', why: error.message };
  }
}

/** One line of `log --raw --json`. Offsets and lengths are in bytes. */
type RawLine =
  | {
      readonly type: 'log';
      readonly folder: string;
      readonly segments: number;
      /** Pid of the process that has the log open. */
      readonly heldBy: number | null;
      readonly durable: LogExtent | null;
    }
  | { readonly type: 'segment'; readonly file: string; readonly bytes: number }
  | {
      readonly type: 'record';
      readonly file: string;
      readonly offset: number;
      readonly bytes: number;
      readonly kind: string;
      readonly group: number;
      readonly endsWrite: boolean;
      readonly endsGroup: boolean;
      readonly crc: 'ok';
      readonly term: number | null;
      readonly index: number | null;
      readonly bodyBytes: number;
      /** The kind of a command, or the content of a record that is not an entry. */
      readonly says: string;
    }
  | {
      readonly type: 'zeros' | 'former' | 'torn' | 'damaged';
      readonly file: string;
      readonly offset: number;
      readonly bytes: number;
      readonly why: string;
    }
  | { readonly type: 'verdict'; readonly state: 'sound' | 'damaged' | 'in-use'; readonly why: string };

function rawLine(file: string, stretch: Stretch): RawLine {
  const { offset, end, type } = stretch;
  const bytes = end - offset;
  if (type === 'zeros') return { type, file, offset, bytes, why: 'not written yet' };
  if (type === 'former')
    return { type, file, offset, bytes, why: 'left over from an earlier segment in the same file' };
  if (type !== 'record') return { type, file, offset, bytes, why: stretch.why };
  const { record, group, endsWrite, endsGroup, bodyBytes } = stretch;
  const common = { type, file, offset, bytes, group, endsWrite, endsGroup, crc: 'ok', bodyBytes } as const;
  return { ...common, ...describeRecord(record) };
}

type Of<Type extends RawLine['type']> = Extract<RawLine, { readonly type: Type }>;

function describeRecord(record: RawRecord): Pick<Of<'record'>, 'kind' | 'term' | 'index' | 'says'> {
  const { kind } = record;
  switch (record.kind) {
    case 'segment': {
      const { clusterId, nodeId } = record.owner;
      const says = `format ${record.version}, node ${nodeId}, cluster ${clusterId}`;
      return { kind, term: null, index: null, says };
    }
    case 'start':
      return { kind, ...record.at, says: 'end of the log before this segment' };
    case 'restart':
      return { kind, ...record.at, says: 'the log restarts after this entry; earlier entries are in a snapshot' };
    case 'truncate':
      return { kind, term: null, index: record.from, says: 'entries from this index on are truncated' };
    case 'hard-state': {
      const { term, votedFor } = record.hardState;
      return { kind, term, index: null, says: votedFor === undefined ? 'no vote' : `voted for ${votedFor}` };
    }
    case 'mark':
      return { kind, term: null, index: null, says: 'all preceding records are durable' };
    case 'entry': {
      const { index, term, data } = record.entry;
      const command = record.entry.kind === 'command' ? decodeEnvelope(data)?.body.kind : undefined;
      return { kind: record.entry.kind, term, index, says: command ?? '' };
    }
  }
}

/** One line of `log --raw` without `--json`. */
function readableLine(line: RawLine): string {
  switch (line.type) {
    case 'log':
      return readableHead(line);
    case 'segment':
      return `${line.file}: ${line.bytes} bytes`;
    case 'record':
      return readableRecord(line);
    case 'verdict':
      return `${VERDICTS[line.state]}: ${plain(line.why)}`;
    default:
      return `  ${line.offset}\t${STRETCHES[line.type]}, ${line.bytes} bytes: ${line.why}`;
  }
}

function readableHead({ durable, folder, heldBy, segments }: Of<'log'>): string {
  const mark = durable === null ? 'unknown' : `segment ${durable.segment}, byte ${durable.bytes}`;
  const user = heldBy === null ? '' : `; in use by process ${heldBy}, so the tail may change`;
  return `${plain(folder)}: segments ${segments}; durable up to: ${mark}${user}`;
}

function readableRecord({ bytes, endsGroup, endsWrite, group, index, kind, offset, says, term }: Of<'record'>): string {
  const position = `${index === null ? '' : ` index ${index}`}${term === null ? '' : ` term ${term}`}`;
  const lastOfWrite = endsWrite ? ' end of write' : '';
  const ends = endsGroup ? ' end of group' : lastOfWrite;
  const suffix = says === '' ? '' : `: ${plain(says)}`;
  return `  ${offset}\t${kind}${position}, ${bytes} bytes, group ${group}${ends}, crc ok${suffix}`;
}

const VERDICTS = {
  sound: 'sound',
  damaged: 'DAMAGED',
  'in-use': 'cannot be verified while in use',
} as const;

const STRETCHES = { zeros: 'zeros', former: 'unused', torn: 'TORN TAIL', damaged: 'DAMAGED' } as const;
