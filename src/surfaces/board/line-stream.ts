import type { ServerResponse } from 'node:http';

const HEARTBEAT_MS = 15_000;
/** A client that reads nothing for this long is assumed to be disconnected or suspended. */
const MAX_STALL_MS = 30_000;

/**
 * A stream of JSON lines with backpressure. To bound memory, the sender must pause while `isReady` is false, and then
 * send the current state instead of every missed update.
 */
export class LineStream {
  readonly #response: ServerResponse;
  readonly #heartbeat: NodeJS.Timeout;
  #stall: NodeJS.Timeout | undefined;
  /** Called when the write buffer has drained. */
  onReady: () => void = () => undefined;

  constructor(response: ServerResponse) {
    this.#response = response;
    this.#heartbeat = setInterval(() => {
      if (this.isReady) this.#write('\n');
    }, HEARTBEAT_MS);
    response.on('drain', () => {
      clearTimeout(this.#stall);
      this.#stall = undefined;
      this.onReady();
    });
    this.onClosed(() => {
      clearInterval(this.#heartbeat);
      clearTimeout(this.#stall);
    });
  }

  get isReady(): boolean {
    return this.#stall === undefined && !this.#response.destroyed;
  }

  /** Writes one line of JSON. A message that must not be lost may be written while `isReady` is false. */
  write(line: string): void {
    this.#write(`${line}\n`);
  }

  /** Calls `callback` when the connection closes, or immediately if it is already closed. */
  onClosed(callback: () => void): void {
    if (this.#response.closed) callback();
    else this.#response.once('close', callback);
  }

  end(): void {
    this.#response.end();
  }

  #write(text: string): void {
    if (this.#response.destroyed || this.#response.write(text)) return;
    this.#stall ??= setTimeout(() => this.#response.destroy(), MAX_STALL_MS);
  }
}
