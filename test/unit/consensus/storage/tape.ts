import { basename, dirname, resolve } from 'node:path';

/** Identifies a file independent of its name. */
type FileId = number;

/**
 * The calls of one process to its disk, in order. A sync is recorded when it returns, and covers the steps that were
 * recorded when it started: the first `upTo` steps, from `from` on.
 */
export type Step =
  | { readonly op: 'create'; readonly name: string; readonly file: FileId }
  | { readonly op: 'write'; readonly file: FileId; readonly position: number; readonly bytes: Buffer }
  | { readonly op: 'truncate'; readonly file: FileId; readonly length: number }
  | { readonly op: 'sync'; readonly file: FileId; readonly from: number; readonly upTo: number }
  | { readonly op: 'rename'; readonly from: string; readonly to: string; readonly file: FileId }
  | { readonly op: 'remove'; readonly name: string; readonly file: FileId }
  | { readonly op: 'sync-names'; readonly upTo: number };

/** Records changes to the files of one folder. Locks are left out: their process is dead after a crash. */
export class Tape {
  readonly steps: Step[] = [];
  readonly #folder: string;
  readonly #names: Map<string, FileId>;
  readonly #opened = new Map<unknown, FileId>();
  #lastFile: FileId;

  /** `names`: the existing files. */
  constructor(folder: string, names: ReadonlyMap<string, FileId>) {
    this.#folder = resolve(folder);
    this.#names = new Map(names);
    this.#lastFile = Math.max(0, ...names.values());
  }

  /** Associates `handle` with the file at `path`. */
  opened(path: string, handle: unknown): void {
    if (!this.#isOurs(path)) return;
    const name = basename(path);
    let file = this.#names.get(name);
    if (file === undefined) {
      this.#lastFile += 1;
      file = this.#lastFile;
      this.#names.set(name, file);
      this.steps.push({ op: 'create', name, file });
    }
    this.#opened.set(handle, file);
  }

  closed(handle: unknown): void {
    this.#opened.delete(handle);
  }

  written(handle: unknown, bytes: Uint8Array, position: number): void {
    const file = this.#opened.get(handle);
    if (file !== undefined) this.steps.push({ op: 'write', file, position, bytes: Buffer.from(bytes) });
  }

  truncated(handle: unknown, length: number): void {
    const file = this.#opened.get(handle);
    if (file !== undefined) this.steps.push({ op: 'truncate', file, length });
  }

  /** Starts a sync of everything since step `from`. The returned function records that it has returned. */
  syncing(handle: unknown, from = 0): () => void {
    const file = this.#opened.get(handle);
    const upTo = this.steps.length;
    return () => {
      if (file !== undefined) this.steps.push({ op: 'sync', file, from, upTo });
    };
  }

  syncingNames(path: string): () => void {
    const upTo = this.steps.length;
    return () => {
      if (resolve(path) === this.#folder) this.steps.push({ op: 'sync-names', upTo });
    };
  }

  renamed(from: string, to: string): void {
    const file = this.#names.get(basename(from));
    if (!this.#isOurs(from) || file === undefined) return;
    this.#names.delete(basename(from));
    this.#names.set(basename(to), file);
    this.steps.push({ op: 'rename', from: basename(from), to: basename(to), file });
  }

  removed(path: string): void {
    const name = basename(path);
    const file = this.#names.get(name);
    if (!this.#isOurs(path) || file === undefined) return;
    this.#names.delete(name);
    this.steps.push({ op: 'remove', name, file });
  }

  #isOurs(path: string): boolean {
    return dirname(resolve(path)) === this.#folder && !basename(path).startsWith('lock-');
  }
}
