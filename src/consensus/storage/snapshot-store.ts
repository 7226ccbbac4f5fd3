import type { FileHandle } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { invariant, isSystemError, type Outcome, SwarmError } from '#base/errors/errors.ts';
import type { LogPosition, SnapshotMeta } from '#base/protocol/state.ts';
import { open, rename, rm, syncFolder } from '#base/shell/files.ts';
import type { ClusterId } from '#base/values/ids.ts';
import { diskFailed } from './disk-space.ts';
import type { SnapshotReader, SnapshotReceipt, SnapshotSource, SnapshotStore } from './port.ts';
import { GrowingFile, snapshotSlices } from './snapshot-file.ts';
import {
  noSnapshotError,
  PartialSnapshot,
  removeOlder,
  type StoredSnapshot,
  snapshotPath,
  streamSnapshot,
  temporaryPath,
} from './snapshot-folder.ts';
import { type OpenWalFile, openWalFile } from './wal-file.ts';

interface SnapshotFilesOptions {
  readonly folder: string;
  readonly clusterId: ClusterId;
  readonly openFile?: OpenWalFile;
}

/**
 * Pause after each slice of a snapshot, in times of its duration. A command passes several event loops, all of which may
 * be taking a snapshot, and would wait for a slice in each.
 */
const PAUSE_FACTOR = 2;

type Done<T> = (outcome: Outcome<T>) => void;

/**
 * The snapshots in a folder. A new one is written under a temporary name and renamed once it is durable, so a file
 * with a final name was complete.
 */
export class SnapshotFiles implements SnapshotStore {
  readonly #folder: string;
  readonly #clusterId: ClusterId;
  readonly #openFile: OpenWalFile;
  readonly #running = new Set<Promise<void>>();
  readonly #readers = new Set<FileHandle>();
  #latest: StoredSnapshot | undefined;
  #temporaries = 0;
  #saving = false;
  #partial: PartialSnapshot | undefined;
  /** Runs the calls of all transfers one after the other, so that none writes to a file that is being deleted. */
  #receiving: Promise<unknown> = Promise.resolve();
  /** Renames complete snapshots one after the other. */
  #publishing: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor({ folder, clusterId, openFile = openWalFile }: SnapshotFilesOptions, latest: StoredSnapshot | undefined) {
    this.#folder = folder;
    this.#clusterId = clusterId;
    this.#openFile = openFile;
    this.#latest = latest;
  }

  get latest(): SnapshotMeta | undefined {
    return this.#latest?.meta;
  }

  get latestBytes(): number {
    return this.#latest?.bytes ?? 0;
  }

  save(meta: SnapshotMeta, pieces: Iterator<Uint8Array>, done: Done<void>): void {
    invariant(!this.#saving, 'another snapshot is already being saved');
    this.#saving = true;
    this.#run(
      () => this.#save(meta, pieces),
      (outcome) => {
        this.#saving = false;
        done(outcome);
      },
    );
  }

  load(onPiece: (piece: Uint8Array) => void, done: Done<SnapshotMeta>): void {
    this.#run(async () => {
      const { handle, stored } = await this.#openLatest();
      await using file = handle;
      const whileOpen = (piece: Uint8Array): void => {
        this.#checkOpen();
        onPiece(piece);
      };
      const reading = { path: stored.path, clusterId: this.#clusterId, onPiece: whileOpen };
      return (await streamSnapshot(file, reading)).meta;
    }, done);
  }

  open(done: Done<SnapshotReader>): void {
    this.#run(async () => {
      const { handle, stored } = await this.#openLatest();
      this.#readers.add(handle);
      return this.#reader(handle, stored);
    }, done);
  }

  receive(source: SnapshotSource, done: Done<SnapshotReceipt>): void {
    this.#inTurn(async () => {
      const held = this.#partial;
      // Chunks of different leaders or snapshots are never mixed.
      if (held?.isOpen === true && isDeepStrictEqual(held.source, source)) return this.#receipt(held);
      this.#partial = undefined;
      await held?.discard();
      this.#temporaries += 1;
      const path = temporaryPath(this.#folder, this.#temporaries);
      const partial = await PartialSnapshot.begin(source, path, this.#openFile);
      this.#partial = partial;
      return this.#receipt(partial);
    }, done);
  }

  /** Aborts everything in progress, without calling back. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.allSettled(this.#running);
    const partial = this.#partial;
    this.#partial = undefined;
    const readers = [...this.#readers];
    this.#readers.clear();
    await Promise.allSettled([partial?.discard(), ...readers.map((reader) => reader.close())]);
  }

  async #save(meta: SnapshotMeta, pieces: Iterator<Uint8Array>): Promise<void> {
    if (!this.#isNewer(meta)) return;
    this.#temporaries += 1;
    const path = temporaryPath(this.#folder, this.#temporaries);
    try {
      const bytes = await this.#write(path, snapshotSlices(this.#clusterId, meta, pieces));
      await this.#publish({ meta, path, bytes });
    } catch (error) {
      await rm(path, { force: true });
      throw error;
    }
  }

  async #write(path: string, slices: Iterable<Uint8Array>): Promise<number> {
    const file = new GrowingFile(await this.#openFile(path));
    try {
      let began = performance.now();
      for (const slice of slices) {
        this.#checkOpen();
        const pauseMs = PAUSE_FACTOR * (performance.now() - began);
        await Promise.all([file.append(slice), delay(pauseMs)]);
        began = performance.now();
      }
      await file.sync();
    } finally {
      await file.close();
    }
    return file.bytes;
  }

  /** Makes a complete and synced file the latest snapshot, durably. */
  #publish(whole: StoredSnapshot): Promise<void> {
    const published = this.#publishing.then(() => this.#takeName(whole));
    this.#publishing = published.catch(() => undefined);
    return published;
  }

  async #takeName({ meta, path: temporary, bytes }: StoredSnapshot): Promise<void> {
    if (!this.#isNewer(meta)) return rm(temporary, { force: true });
    const path = snapshotPath(this.#folder, meta);
    try {
      await rename(temporary, path);
      // Otherwise a power failure could restore the old directory entry.
      await syncFolder(this.#folder);
    } catch (error) {
      await rm(temporary, { force: true });
      await rm(path, { force: true });
      throw error;
    }
    this.#latest = { meta, path, bytes };
    await removeOlder(this.#folder, meta);
  }

  #isNewer({ index }: LogPosition): boolean {
    return this.#latest === undefined || index > this.#latest.meta.index;
  }

  async #openLatest(): Promise<{ readonly handle: FileHandle; readonly stored: StoredSnapshot }> {
    for (;;) {
      const stored = this.#latest;
      if (stored === undefined) throw noSnapshotError();
      try {
        return { handle: await open(stored.path, 'r'), stored };
      } catch (error) {
        // A newer snapshot has replaced it meanwhile.
        if (stored === this.#latest) throw error;
      }
    }
  }

  #reader(handle: FileHandle, { meta, path, bytes }: StoredSnapshot): SnapshotReader {
    const read = async (offset: number, length: number): Promise<Uint8Array> => {
      const piece = Buffer.allocUnsafeSlow(length);
      for (let held = 0; held < length;) {
        const { bytesRead } = await handle.read(piece, held, length - held, offset + held);
        if (bytesRead === 0) throw new SwarmError('DATA_DAMAGED', `${path} was truncated`, { path });
        held += bytesRead;
      }
      return piece;
    };
    return {
      meta,
      totalBytes: bytes,
      read: (offset, length, done) => this.#run(() => read(offset, length), done),
      close: () => {
        // The handle waits for its pending reads.
        if (this.#readers.delete(handle))
          this.#run(
            () => handle.close(),
            () => undefined,
          );
      },
    };
  }

  #receipt(partial: PartialSnapshot): SnapshotReceipt {
    return {
      get heldBytes() {
        return partial.heldBytes;
      },
      append: (bytes, done) => this.#inTurn(() => partial.append(bytes), done),
      finish: (done) =>
        this.#inTurn(async () => {
          const whole = await partial.check(this.#clusterId);
          await this.#publish(whole);
          return whole.meta;
        }, done),
    };
  }

  #inTurn<T>(work: () => Promise<T>, done: Done<T>): void {
    this.#run(() => {
      const turn = this.#receiving.then(work);
      this.#receiving = turn.catch(() => undefined);
      return turn;
    }, done);
  }

  #checkOpen(): void {
    if (this.#isClosed) throw new SwarmError('STOPPED', 'the storage was closed');
  }

  /** Runs `work` and reports its outcome, unless the storage was closed meanwhile. */
  #run<T>(work: () => Promise<T>, done: Done<T>): void {
    if (this.#isClosed) return;
    const outcome = work().then(
      (value): Outcome<T> => ({ ok: true, value }),
      (error: unknown): Outcome<T> => ({ ok: false, error: this.#asSwarmError(error) }),
    );
    const told = outcome.then((settled) => {
      this.#running.delete(told);
      if (!this.#isClosed) done(settled);
    });
    this.#running.add(told);
  }

  /** Anything but a SwarmError or a file system error is a bug, and is thrown again. */
  #asSwarmError(error: unknown): SwarmError {
    if (error instanceof SwarmError) return error;
    if (isSystemError(error)) return diskFailed(this.#folder, error);
    throw error;
  }
}
