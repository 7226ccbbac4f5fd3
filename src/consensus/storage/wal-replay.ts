import { SwarmError, unreachable } from '#base/errors/errors.ts';
import type { Entry, HardState, LogPosition } from '#base/protocol/state.ts';
import { checkFormat } from '#base/protocol/stored-format.ts';
import { type LogIndex, TERM_ZERO } from '#base/values/ids.ts';
import { LOG_START, lastPosition, type ReplayedLog } from './reconcile.ts';
import { damaged, isCleanEnd, isReused, isTornTail } from './wal-damage.ts';
import {
  decodeRecord,
  isKnown,
  type Owner,
  type PlacedRecord,
  REUSED_VERSION,
  WAL_VERSION,
  type WalRecord,
} from './wal-record.ts';
import { SegmentRetention } from './wal-retention.ts';

export interface Segment {
  readonly number: number;
  /** Used in messages. */
  readonly path: string;
  readonly bytes: Buffer;
}

/** Where a node continues writing. */
export interface LogEnd {
  /** Number of the last group with a complete write; 0 if there is none. */
  readonly group: number;
  /** Length of the valid part of the last segment. Later bytes were never acknowledged. */
  readonly validBytes: number;
  readonly lastGroupAt: number;
  /** Format version of the last segment. */
  readonly version: number;
}

const NOTHING: LogEnd = { group: 0, validBytes: 0, lastGroupAt: 0, version: WAL_VERSION };

/**
 * Replays the segments of a directory, oldest first.
 *
 * An unreadable record is either part of an interrupted write, which was never acknowledged and is removed, or
 * corrupt synced data, which is an error: ignoring it could lose acknowledged entries (FAST'18). The group numbers
 * distinguish the two, since a group is written only after the previous one is durable. See `isTornTail`.
 *
 * `leftovers`: segments whose deletion a crash interrupted, and that later ones replace.
 *
 * @throws SwarmError DATA_DAMAGED with file and offset; DATA_FOREIGN when the directory belongs to another node or has
 * another format version.
 */
export function replaySegments(segments: readonly Segment[], owner: Owner) {
  let firstError: unknown;
  for (let skipped = 0; ; skipped += 1) {
    const replay = new Replay(owner);
    try {
      replay.readAll(segments.slice(skipped));
      const { log, end, retention } = replay;
      return { log, end, retention, leftovers: segments.slice(0, skipped).map(({ number }) => number) };
    } catch (error) {
      firstError ??= error;
      if (!replay.needsDeletedSegment || skipped === segments.length - 1) throw firstError;
    }
  }
}

/**
 * The log up to the first unreadable or contradictory record. Contains complete writes only, so the node once had
 * this state.
 *
 * @throws SwarmError DATA_FOREIGN
 */
export function replayPrefix(segments: readonly Segment[], owner: Owner): ReplayedLog {
  const replay = new Replay(owner);
  try {
    replay.readAll(segments);
  } catch (error) {
    if (!(error instanceof SwarmError) || error.code !== 'DATA_DAMAGED') throw error;
  }
  return replay.log;
}

class Replay {
  readonly retention = new SegmentRetention();
  readonly #owner: Owner;
  #isFirst = true;
  #number = 0;
  #base = LOG_START;
  #hardState: HardState = { term: TERM_ZERO, votedFor: undefined };
  readonly #entries: Entry[] = [];
  /** Records of an incomplete write. */
  #unfinished: WalRecord[] = [];
  #group = 0;
  #groupEnded = true;
  #end = NOTHING;
  /** The log starts at the position in the first segment's header, not at its real start or a restart. */
  #usesHeaderBase = false;
  #needsDeletedSegment = false;
  /** The log was truncated before its first entry. An error unless it restarts later. */
  #missingPrefixError: SwarmError | undefined;

  constructor(owner: Owner) {
    this.#owner = owner;
  }

  get log(): ReplayedLog {
    return { hardState: this.#hardState, base: this.#base, entries: this.#entries };
  }

  get end(): LogEnd {
    return this.#end;
  }

  /** The first segment depends on a deleted one, so it was about to be deleted too. */
  get needsDeletedSegment(): boolean {
    return this.#needsDeletedSegment;
  }

  readAll(segments: readonly Segment[]): void {
    for (const segment of segments.slice(0, -1)) this.#readSealed(segment);
    const last = segments.at(-1);
    if (last !== undefined) this.#readLast(last);
    if (this.#missingPrefixError === undefined) return;
    this.#needsDeletedSegment = true;
    throw this.#missingPrefixError;
  }

  /** A segment that is followed by another one. It was completely durable before the next one was created. */
  #readSealed(segment: Segment): void {
    const offset = this.#readRecords(segment);
    this.#isFirst = false;
    // For a reused file, the first group number of the next segment reveals whether a group is missing here.
    if (this.#groupEnded && (isReused(segment.bytes) || isCleanEnd(segment.bytes, offset))) return;
    throw damaged(segment.path, offset, 'a synced record is corrupt');
  }

  #readLast(segment: Segment): void {
    const { number, path, bytes } = segment;
    const offset = this.#readRecords(segment);
    const openGroup = this.#groupEnded ? this.#group + 1 : this.#group;
    const { validBytes } = this.#end;
    // Earlier segments are deleted only after a later one contains their complete state.
    const isMissing = this.#isFirst && number > 1 && validBytes === 0;
    if (!isMissing && isTornTail(bytes, { offset, openGroup, validBytes })) return;
    throw damaged(path, offset, 'a synced record is corrupt');
  }

  /** Applies all records up to the first unreadable one, and returns its offset. */
  #readRecords(segment: Segment): number {
    const { number, path, bytes } = segment;
    this.#number = number;
    this.#end = { ...NOTHING, group: this.#group };
    let version = WAL_VERSION;
    let groupStart = 0;
    for (let offset = 0; ;) {
      const placed = decodeRecord(bytes, offset);
      if (placed === undefined) return offset;
      if (offset === 0) version = this.#begin(placed, segment);
      else if (isLeftover(placed, this.#group, version)) return offset;
      if (placed.group !== this.#group) groupStart = offset;
      this.#checkGroup(placed, path, offset);
      this.#checkPosition(placed, path, offset);
      this.#unfinished.push(placed.record);
      if (placed.endsWrite) {
        for (const record of this.#unfinished) this.#apply(record, path, offset);
        this.#unfinished = [];
        this.#end = { group: placed.group, validBytes: placed.end, lastGroupAt: groupStart, version };
      }
      offset = placed.end;
    }
  }

  /** Returns the format version. */
  #begin(placed: PlacedRecord, { number, path, bytes }: Segment): number {
    const version = this.#checkHeader(placed.record, path);
    const next = decodeRecord(bytes, placed.end);
    // A segment with a start position may follow a deleted one.
    if (this.#isFirst && next?.record.kind === 'start') this.#group = placed.group - 1;
    else if (this.#isFirst && next !== undefined) this.#needsDeletedSegment = number > 1;
    return version;
  }

  #checkHeader(record: WalRecord, path: string): number {
    if (record.kind !== 'segment') throw damaged(path, 0, 'missing segment header');
    checkFormat(path, record.version, REUSED_VERSION);
    const { clusterId, nodeId } = record.owner;
    if (clusterId === this.#owner.clusterId && nodeId === this.#owner.nodeId) return record.version;
    throw new SwarmError(
      'DATA_FOREIGN',
      `${path} belongs to node ${nodeId} of cluster ${clusterId}, not to node ${this.#owner.nodeId} of cluster ${this.#owner.clusterId}. Specify the correct data directory, or move this one elsewhere`,
      { path, clusterId, nodeId },
    );
  }

  /** Group numbers have no gaps. Otherwise a segment, or the end of one, is missing. */
  #checkGroup({ group, endsGroup, record }: PlacedRecord, path: string, offset: number): void {
    const expected = this.#groupEnded ? this.#group + 1 : this.#group;
    // The mark written by a recovery follows a group that a crash interrupted.
    const afterCrash = record.kind === 'mark' && group === this.#group + 1;
    if (group !== expected && !afterCrash) {
      throw damaged(path, offset, `expected a record of group ${expected}, found group ${group}`);
    }
    this.#group = group;
    this.#groupEnded = endsGroup;
  }

  #checkPosition({ record }: PlacedRecord, path: string, offset: number): void {
    const before = this.#unfinished.at(-1);
    if (record.kind === 'segment' ? offset === 0 : record.kind !== 'start' || before?.kind === 'segment') return;
    throw damaged(path, offset, `unexpected record of kind ${record.kind}`);
  }

  #apply(record: WalRecord, path: string, offset: number): void {
    switch (record.kind) {
      case 'mark':
        return;
      case 'segment':
        this.retention.begin(this.#number);
        return;
      case 'start':
        this.#start(record.at, path, offset);
        return;
      case 'restart':
        this.#base = record.at;
        this.#entries.length = 0;
        this.#usesHeaderBase = false;
        this.#missingPrefixError = undefined;
        this.retention.apply({ restartAt: record.at, truncateFrom: undefined });
        return;
      case 'hard-state':
        this.#hardState = record.hardState;
        return;
      case 'truncate':
        this.#truncate(record.from, path, offset);
        return;
      case 'entry': {
        const expected = this.#base.index + this.#entries.length + 1;
        if (record.entry.index !== expected) {
          throw damaged(path, offset, `expected entry ${expected}, found entry ${record.entry.index}`);
        }
        this.#entries.push(record.entry);
        return;
      }
      default:
        unreachable(record);
    }
  }

  #truncate(from: LogIndex, path: string, offset: number): void {
    if (from <= this.#base.index) {
      const error = damaged(path, offset, `the log is truncated at index ${from}, before its first entry`);
      if (!this.#usesHeaderBase || from < 1) throw error;
      this.#missingPrefixError ??= error;
      this.#base = { index: (from - 1) as LogIndex, term: TERM_ZERO };
      this.#entries.length = 0;
    }
    this.#entries.length = Math.min(this.#entries.length, from - this.#base.index - 1);
    this.retention.apply({ restartAt: undefined, truncateFrom: from });
  }

  /** If earlier segments exist, they must end at this position. */
  #start(at: LogPosition, path: string, offset: number): void {
    if (this.#isFirst) this.#useHeaderBase(at, path);
    else if (this.#missingPrefixError === undefined && !isSamePosition(at, lastPosition(this.log))) {
      throw damaged(
        path,
        offset,
        `the segment starts after entry ${at.index} of term ${at.term}, but the preceding log does not end there`,
      );
    }
    if (isKnown(at)) this.retention.setStart(at.index);
  }

  #useHeaderBase(at: LogPosition, path: string): void {
    this.#base = at;
    this.#usesHeaderBase = this.#number > 1;
    if (!isKnown(at))
      this.#missingPrefixError = damaged(path, 0, `the term of the preceding entry ${at.index} is unknown`);
  }
}

function isSamePosition(at: LogPosition, last: LogPosition): boolean {
  return at.index === last.index && (at.term === last.term || !isKnown(at));
}

/** True for a record left in a reused file by its previous segment, after the last record of group `latest`. */
function isLeftover({ group }: Pick<PlacedRecord, 'group'>, latest: number, version: number): boolean {
  return version === REUSED_VERSION && group < latest;
}
