import type { ServerResponse } from 'node:http';

const HEARTBEAT_MS = 15_000;
/** A page that takes nothing for so long is gone, or on a computer that sleeps. */
const MAX_STALL_MS = 30_000;

/**
 * Lines of JSON to a page. One that reads slowly does not fill the memory: while `isReady` is false its sender has to wait, and
 * then to say at once what is true by then.
 */
export class LineStream {
  readonly #response: ServerResponse;
  readonly #heartbeat: NodeJS.Timeout;
  #stall: NodeJS.Timeout | undefined;
  /** Called when it can take more. */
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

  /** `line`: JSON. May also be called while it is not ready, for what must not be lost. */
  write(line: string): void {
    this.#write(`${line}\n`);
  }

  /** Also if the page has left already. */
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
