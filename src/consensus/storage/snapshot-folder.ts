import { type FileHandle, readdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { hasCode, SwarmError } from '#base/errors/errors.ts';
import { MAX_SNAPSHOT_PIECE_BYTES } from '#base/limits/log.ts';
import type { LogPosition, SnapshotMeta } from '#base/protocol/state.ts';
import { rm, withFile } from '#base/shell/files.ts';
import type { ClusterId, LogIndex, Term } from '#base/values/ids.ts';
import type { SnapshotSource } from './port.ts';
import { type ReplayedLog, termAt } from './reconcile.ts';
import { GrowingFile, SnapshotDecoder, type SnapshotReading } from './snapshot-file.ts';
import { damageError } from './wal-damage.ts';
import type { OpenWalFile } from './wal-file.ts';

/** A complete snapshot file. */
export interface StoredSnapshot {
  readonly meta: SnapshotMeta;
  readonly path: string;
  readonly bytes: number;
}

interface SnapshotSearch {
  readonly folder: string;
  readonly clusterId: ClusterId;
}

const FILE_NAME = /^(\d{16})-(\d{1,16})\.snapshot$/;
const TEMPORARY_NAME = /^snapshot-\d+\.tmp$/;

/** The path of a snapshot. Names sort by position. */
export function snapshotPath(folder: string, { index, term }: LogPosition): string {
  return join(folder, `${String(index).padStart(16, '0')}-${term}.snapshot`);
}

/** The path of an unfinished snapshot, which the next start deletes. */
export function temporaryPath(folder: string, number: number): string {
  return join(folder, `snapshot-${number}.tmp`);
}

/**
 * Finds the newest complete snapshot. A newer damaged one is ignored if the log still contains its entries.
 *
 * @throws SwarmError DATA_DAMAGED when there is a gap between snapshot and log; DATA_FOREIGN.
 */
export async function findSnapshot(search: SnapshotSearch, log: ReplayedLog): Promise<StoredSnapshot | undefined> {
  const { folder } = search;
  const { whole, damaged } = await searchSnapshots(search);
  const lost = damaged[0];
  const covered = whole?.meta.index ?? 0;
  if (lost !== undefined && (log.base.index > covered || termAt(log, lost.at.index) !== lost.at.term)) {
    throw lost.error;
  }
  if (log.base.index > covered) {
    const finding = `the log in ${folder} starts after entry ${log.base.index}, but no snapshot covers the earlier entries`;
    throw damageError(finding, { path: folder });
  }
  return whole;
}

interface DamagedSnapshot {
  readonly at: LogPosition;
  readonly name: string;
  readonly error: SwarmError;
}

/** The newest complete snapshot, and the newer damaged ones, newest first. */
export async function searchSnapshots({ folder, clusterId }: SnapshotSearch): Promise<{
  readonly whole: StoredSnapshot | undefined;
  readonly damaged: readonly DamagedSnapshot[];
}> {
  const damaged: DamagedSnapshot[] = [];
  for (const at of await listSnapshots(folder)) {
    const path = snapshotPath(folder, at);
    try {
      return { whole: await checkSnapshot(path, clusterId, at), damaged };
    } catch (error) {
      if (!hasCode(error, 'DATA_DAMAGED')) throw error;
      damaged.push({ at, name: basename(path), error });
    }
  }
  return { whole: undefined, damaged };
}

/** Deletes unfinished files, and snapshots older than `latest`. */
export async function cleanSnapshots(folder: string, latest: LogPosition | undefined): Promise<void> {
  for (const name of await readdir(folder)) {
    if (TEMPORARY_NAME.test(name)) await rm(join(folder, name), { force: true });
  }
  if (latest !== undefined) await removeOlder(folder, latest);
}

export async function removeOlder(folder: string, latest: LogPosition): Promise<void> {
  for (const at of await listSnapshots(folder)) {
    if (at.index < latest.index) await rm(snapshotPath(folder, at), { force: true });
  }
}

/**
 * Reads and verifies a whole file.
 *
 * @throws SwarmError DATA_DAMAGED when it is incomplete or has another position than its name; DATA_FOREIGN.
 */
async function checkSnapshot(path: string, clusterId: ClusterId, at: LogPosition): Promise<StoredSnapshot> {
  const found = await withFile(path, 'r', (file) =>
    streamSnapshot(file, { path, clusterId, onPiece: () => undefined }),
  );
  if (found.meta.index === at.index && found.meta.term === at.term) return { ...found, path };
  throw new SwarmError('DATA_DAMAGED', `the snapshot in ${path} does not match its file name`, { path });
}

/**
 * Reads a snapshot from start to end in slices.
 *
 * @throws SwarmError DATA_DAMAGED, DATA_FOREIGN
 */
export async function streamSnapshot(
  handle: FileHandle,
  reading: SnapshotReading,
): Promise<{ readonly meta: SnapshotMeta; readonly bytes: number }> {
  const decoder = new SnapshotDecoder(reading);
  const slice = Buffer.allocUnsafeSlow(MAX_SNAPSHOT_PIECE_BYTES);
  for (let bytes = 0; ;) {
    const { bytesRead } = await handle.read(slice, 0, slice.length, bytes);
    if (bytesRead === 0) return { meta: decoder.finish(), bytes };
    bytes += bytesRead;
    decoder.add(slice.subarray(0, bytesRead));
  }
}

/** Positions of the snapshots in a folder, newest first. */
async function listSnapshots(folder: string): Promise<readonly LogPosition[]> {
  const found = (await readdir(folder)).flatMap((name) => {
    const [, index, term] = FILE_NAME.exec(name) ?? [];
    return index === undefined ? [] : [{ index: Number(index) as LogIndex, term: Number(term) as Term }];
  });
  return found.sort((left, right) => right.index - left.index);
}

/** A snapshot that is being received, in a temporary file. One call at a time. */
export class PartialSnapshot {
  readonly source: SnapshotSource;
  readonly #path: string;
  #file: GrowingFile | undefined;
  #heldBytes = 0;

  private constructor(source: SnapshotSource, path: string, file: GrowingFile) {
    this.source = source;
    this.#path = path;
    this.#file = file;
  }

  static async begin(source: SnapshotSource, path: string, openFile: OpenWalFile): Promise<PartialSnapshot> {
    return new PartialSnapshot(source, path, new GrowingFile(await openFile(path)));
  }

  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** False after it was discarded or verified. */
  get isOpen(): boolean {
    return this.#file !== undefined;
  }

  /** Discards the whole file after an error, as its content is then unknown. */
  async append(bytes: Uint8Array): Promise<void> {
    const file = this.#file;
    if (file === undefined) throw discardedError(this.source);
    try {
      if (file.bytes + bytes.length > this.source.totalBytes) throw tooLongError(this.source);
      await file.append(bytes);
      this.#heldBytes = file.bytes;
    } catch (error) {
      await this.discard();
      throw error;
    }
  }

  /**
   * Syncs the file and verifies all of it. It keeps its temporary name.
   *
   * @throws SwarmError DATA_DAMAGED, DATA_FOREIGN; the file is then deleted.
   */
  async check(clusterId: ClusterId): Promise<StoredSnapshot> {
    const file = this.#file;
    if (file === undefined) throw discardedError(this.source);
    const path = this.#path;
    try {
      await file.sync();
      this.#file = undefined;
      await file.close();
      const reading = { path, clusterId, onPiece: () => undefined };
      const found = await withFile(path, 'r', (handle) => streamSnapshot(handle, reading));
      const error = mismatchError(this.source, found.meta, found.bytes);
      if (error !== undefined) throw error;
      return { ...found, path };
    } catch (error) {
      await this.discard();
      throw error;
    }
  }

  async discard(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    try {
      await file?.close();
    } finally {
      await rm(this.#path, { force: true });
    }
  }
}

/** The error when a complete file is not the announced snapshot; undefined if it is. */
export function mismatchError(source: SnapshotSource, found: SnapshotMeta, foundBytes: number): SwarmError | undefined {
  const { index, term, totalBytes } = source;
  if (found.index === index && found.term === term && foundBytes === totalBytes) return undefined;
  return new SwarmError(
    'DATA_DAMAGED',
    `expected snapshot ${index}/${term} of ${totalBytes} bytes, received ${found.index}/${found.term} of ${foundBytes} bytes`,
  );
}

/** More data arrived than was announced, which could fill the disk. */
export function tooLongError({ index, totalBytes }: SnapshotSource): SwarmError {
  return new SwarmError('DATA_DAMAGED', `received more than the expected ${totalBytes} bytes of snapshot ${index}`);
}

/** The transfer was replaced by another one, or has ended. */
export function discardedError({ index }: SnapshotSource): SwarmError {
  return new SwarmError('DATA_DAMAGED', `the partially received snapshot ${index} was discarded`);
}

export function noSnapshotError(): SwarmError {
  return new SwarmError('DATA_DAMAGED', 'no snapshot exists yet');
}
