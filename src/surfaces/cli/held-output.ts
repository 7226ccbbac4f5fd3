import { writeSync } from 'node:fs';
import { isSystemError } from '#base/errors/errors.ts';

/** Limit for output that is buffered while the disk is full; further lines are dropped. */
const MAX_HELD_BYTES = 1024 * 1024;

/**
 * Writes lines to a file synchronously and in order. On a full disk it buffers them until the next write: a logger
 * that retried immediately would block the process for as long as the disk is full.
 */
export class HeldOutput {
  readonly #fd: number;
  readonly #write: typeof writeSync;
  #held: Buffer = Buffer.alloc(0);

  constructor(fd: number, write: typeof writeSync = writeSync) {
    this.#fd = fd;
    this.#write = write;
  }

  write(line: string): void {
    const bytes = Buffer.from(line);
    if (this.#held.length + bytes.length <= MAX_HELD_BYTES) this.#held = Buffer.concat([this.#held, bytes]);
    try {
      while (this.#held.length > 0) this.#held = this.#held.subarray(this.#write(this.#fd, this.#held));
    } catch (error) {
      if (!isSystemError(error)) throw error;
    }
  }
}
