/** Lets calls that overlap or directly follow each other share a connection or a cache, which no caller has to close. */
export class SharedResource<Resource> {
  readonly #open: () => Resource;
  readonly #close: ((resource: Resource) => Promise<void>) | undefined;
  #resource: Resource | undefined;
  #users = 0;
  #pendingRelease: NodeJS.Immediate | undefined;

  /** `close` must not reject. */
  constructor(open: () => Resource, close?: (resource: Resource) => Promise<void>) {
    this.#open = open;
    this.#close = close;
  }

  /** Opens the resource if necessary. It is released once no call has used it for a turn of the event loop. */
  use<T>(work: (resource: Resource) => Promise<T>): Promise<T> {
    return this.keepOpen(() => {
      this.#resource ??= this.#open();
      return work(this.#resource);
    });
  }

  /** Postpones the release until `work` has ended. */
  async keepOpen<T>(work: () => Promise<T>): Promise<T> {
    clearImmediate(this.#pendingRelease);
    this.#users += 1;
    try {
      return await work();
    } finally {
      this.#users -= 1;
      if (this.#users === 0) this.#pendingRelease = setImmediate(() => void this.release());
    }
  }

  /** Releases the resource now, even if it is in use. The next call opens it again. */
  async release(): Promise<void> {
    const resource = this.#resource;
    this.#resource = undefined;
    if (resource !== undefined) await this.#close?.(resource);
  }
}
