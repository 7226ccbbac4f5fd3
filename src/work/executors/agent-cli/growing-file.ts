import { constants } from 'node:fs';
import { ifSystemError } from '#base/errors/errors.ts';
import { open } from '#base/shell/files.ts';
import { Lines } from './lines.ts';

/** Maximum size of one read, which limits its time. Of more new content, only the end is read. */
const MAX_READ_BYTES = 64 * 1024 * 1024;

/**
 * A file to which a client appends lines. A confined agent can replace it, so anything but a readable regular file counts
 * as empty.
 */
export class GrowingFile {
  readonly #path: string;
  readonly #lines = new Lines();
  readonly #decoder = new TextDecoder();
  #offset = 0;

  constructor(path: string) {
    this.#path = path;
  }

  /** Yields the lines that were completed since the last call. */
  async *newLines(): AsyncGenerator<string> {
    const flags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
    await using file = await open(this.#path, flags).catch(ifSystemError);
    if (file === undefined) return;
    const stats = await file.stat();
    if (!stats.isFile() || stats.size <= this.#offset) return;
    const start = Math.max(this.#offset, stats.size - MAX_READ_BYTES);
    this.#offset = stats.size;
    for await (const chunk of file.createReadStream({ start, end: stats.size - 1, autoClose: false }))
      yield* this.#lines.add(this.#decoder.decode(chunk, { stream: true }));
  }
}
