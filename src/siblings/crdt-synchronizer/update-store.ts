import { type FileHandle, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { ifCode, SwarmError } from '#base/errors/errors.ts';
import { type PlaceCheck, placeCheckOf } from '#base/shell/file-identity.ts';
import { mkdir, open, rename, syncFolder, unlink } from '#base/shell/files.ts';
import {
  diskError,
  encodeRecord,
  FILE_HEADER,
  isUpdateFile,
  nameOf,
  numberOf,
  type Reading,
  readFiles,
  type UpdateRecord,
  type WriterId,
} from './update-files.ts';

type Flushed = (failure: SwarmError | undefined) => void;

type States = Iterable<readonly [name: string, update: Uint8Array]>;

interface StoreOptions extends Reading {
  /** Returns a name that no process ever used. */
  newWriterId(): WriterId;
}

/** Every process that writes starts a new log; more logs than this are compacted. */
const MAX_LOGS = 8;

/**
 * Opens the documents of one instance on its disk. `N.state` has everything known when it was started, and `N.log`
 * the later updates. Updates may be applied twice and in any order, so every existing file is read, and a crash
 * between two files is harmless.
 *
 * A log without a `sealed` record at its end may lack updates that other instances have, so the next process writes
 * under a new name: replicas with different updates of one clock would never converge.
 *
 * @throws SwarmError DISK_FAILED, DISK_FULL
 */
export async function openUpdateStore(
  options: StoreOptions,
): Promise<{ readonly store: UpdateStore; readonly writerId: WriterId }> {
  const { folder, newWriterId } = options;
  try {
    // Without its parents, because the state directory may have been deleted since the instance started.
    await mkdir(folder, { mode: 0o700 }).catch(ifCode('EEXIST'));
    const found = await readFiles(options);
    for (const name of await readdir(folder)) if (name.endsWith('.draft')) await unlink(join(folder, name));
    for (const name of found.damaged) await rename(join(folder, name), join(folder, `${name}.damaged`));
    const last = found.files.at(-1);
    const number = last === undefined ? 1 : numberOf(last) + 1;
    const writerId = (found.isSealed ? found.writerId : undefined) ?? newWriterId();
    const logs = found.files.filter((name) => name.endsWith('.log'));
    const isOverdue = found.damaged.length > 0 || logs.length > MAX_LOGS;
    return { writerId, store: new UpdateStore({ folder, number, writerId, isOverdue }) };
  } catch (error) {
    throw diskError(folder, error);
  }
}

interface FileStoreOptions {
  readonly folder: string;
  /** The number of the next file. */
  readonly number: number;
  readonly writerId: WriterId;
  readonly isOverdue: boolean;
}

export type Updates = Pick<UpdateStore, keyof UpdateStore>;

export type OpenUpdates = (options: StoreOptions) => Promise<{ readonly store: Updates; readonly writerId: WriterId }>;

export class UpdateStore {
  readonly #options: FileStoreOptions;
  #number: number;
  #log: FileHandle | undefined;
  #checkPlace: PlaceCheck = () => null;
  #queue: Buffer[] = [];
  #waiting: Flushed[] = [];
  #isAbandoned = false;
  #writing: Promise<void> | undefined;
  /** Runs writes and changes of the log file one after the other. */
  #turn: Promise<unknown> = Promise.resolve();
  /** The error of a failed write or sync. The file's content is then unknown, so it is never written again. */
  #failure: SwarmError | undefined;
  #appendedBytes: number;

  constructor(options: FileStoreOptions) {
    this.#options = options;
    this.#number = options.number;
    this.#appendedBytes = options.isOverdue ? Number.MAX_SAFE_INTEGER : 0;
  }

  /** Bytes appended since the last compaction. */
  get appendedBytes(): number {
    return this.#appendedBytes;
  }

  /** Why nothing can be written; undefined while it can. */
  get failure(): SwarmError | undefined {
    return this.#failure;
  }

  append(name: string, update: Uint8Array): void {
    const bytes = encodeRecord({ type: 'update', name, update });
    this.#appendedBytes += bytes.length;
    this.#queue.push(bytes);
    this.#write();
  }

  /** Calls back, never synchronously, when everything appended so far is durable, or with the error. */
  flush(done: Flushed): void {
    this.#waiting.push(done);
    this.#write();
  }

  /** The writer's name is used elsewhere: the next process must choose a new one. */
  abandonWriter(): void {
    this.#isAbandoned = true;
  }

  /** Appends in progress are written and synced together. */
  #write(): void {
    this.#writing ??= this.#writeAll();
  }

  async #writeAll(): Promise<void> {
    // Includes everything appended in this turn of the event loop.
    await Promise.resolve();
    while (this.#queue.length > 0 || this.#waiting.length > 0) {
      const [records, waiting] = [this.#queue, this.#waiting];
      this.#queue = [];
      this.#waiting = [];
      const failure = await this.#alone(() => this.#put(records));
      for (const done of waiting) done(failure);
    }
    // Set in the same turn as the check above, so that no later append is missed.
    this.#writing = undefined;
  }

  #alone<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#turn.then(work);
    this.#turn = done.catch(() => undefined);
    return done;
  }

  async #put(records: readonly Buffer[]): Promise<SwarmError | undefined> {
    if (this.#failure !== undefined || records.length === 0) return this.#failure;
    try {
      const log = this.#log ?? (await this.#begin());
      await log.appendFile(Buffer.concat(records));
      await log.datasync();
      this.#failure ??= this.#checkPlace() ?? undefined;
    } catch (error) {
      this.#failure = diskError(this.#options.folder, error);
    }
    return this.#failure;
  }

  async #begin(): Promise<FileHandle> {
    const { folder, writerId } = this.#options;
    const path = join(folder, nameOf(this.#number, 'log'));
    const log = await open(path, 'ax', 0o600);
    // At once, so that it is closed even if its header cannot be written.
    this.#log = log;
    this.#checkPlace = placeCheckOf(path);
    await log.appendFile(Buffer.concat([FILE_HEADER, encodeRecord({ type: 'writer', ...writerId })]));
    await syncFolder(folder);
    return log;
  }

  /** Replaces all files by one with the given states. One call at a time. */
  async compact(states: States): Promise<void> {
    try {
      // Later updates go to the next log. Those in earlier logs are in the states, which are read now.
      await using _former = await this.#alone(async () => {
        if (this.#failure !== undefined) throw this.#failure;
        this.#appendedBytes = 0;
        return this.#endLog();
      });
      const number = this.#number;
      await this.#writeState(number, states);
      await this.#removeBefore(number);
    } catch (error) {
      this.#failure ??= diskError(this.#options.folder, error);
      throw this.#failure;
    }
  }

  /** Recovers from `DISK_FULL`: writes the given states to new files, and resumes if there is space. */
  async recoverFromFullDisk(states: States): Promise<void> {
    // Updates appended meanwhile are queued, and written to the next log unless the states have them.
    await this.#alone(async () => {
      if (this.#failure?.code !== 'DISK_FULL') return;
      const log = this.#endLog();
      try {
        // The failed log is not reused, as its content is unknown. The new file has everything.
        await this.#writeState(this.#number, states);
        await this.#removeBefore(this.#number);
        this.#appendedBytes = 0;
        this.#failure = undefined;
      } catch (error) {
        this.#failure = diskError(this.#options.folder, error);
      }
      await log?.close().catch(() => undefined);
    });
  }

  /** Later updates go to a new log. Returns the former one, which is still open. */
  #endLog(): FileHandle | undefined {
    const log = this.#log;
    this.#log = undefined;
    this.#number += 1;
    return log;
  }

  async #removeBefore(number: number): Promise<void> {
    const { folder } = this.#options;
    for (const name of await readdir(folder)) {
      if (isUpdateFile(name) && numberOf(name) < number) await unlink(join(folder, name));
    }
    await syncFolder(folder);
  }

  async #writeState(number: number, states: States): Promise<void> {
    const { folder, writerId } = this.#options;
    const draft = join(folder, `${nameOf(number, 'state')}.draft`);
    const file = await open(draft, 'w', 0o600);
    let isWritten = false;
    try {
      const write = (record: UpdateRecord): Promise<void> => file.appendFile(encodeRecord(record));
      await file.appendFile(FILE_HEADER);
      await write({ type: 'writer', ...writerId });
      let records = 1;
      for (const [name, update] of states) {
        await write({ type: 'update', name, update });
        records += 1;
      }
      await write({ type: 'end', records });
      await file.sync();
      isWritten = true;
    } finally {
      await file.close();
      if (!isWritten) await unlink(draft);
    }
    await rename(draft, join(folder, nameOf(number, 'state')));
    await syncFolder(folder);
  }

  async close(): Promise<void> {
    while (this.#writing !== undefined) await this.#writing;
    const log = this.#log;
    this.#log = undefined;
    if (log === undefined) return;
    try {
      if (this.#failure === undefined && !this.#isAbandoned) {
        await log.appendFile(encodeRecord({ type: 'sealed' }));
        await log.datasync();
      }
    } catch {
      // Without a `sealed` record the next process chooses a new name, which is the only effect.
      this.#failure ??= new SwarmError('STOPPED', 'closed');
    } finally {
      await log.close();
    }
  }
}
