import type { Millis } from '#base/values/ids.ts';
import type { RunChange } from '#runs/read/watch.ts';
import type { Notice, Swarm } from '#swarm/port.ts';

/**
 * An event that a watcher receives: an applied entry, in log order, or a change of leader.
 *
 * `resync`: changes before this event may have been missed, because the watch just started, the client reconnected, a
 * snapshot replaced the state, or the watcher fell behind. Query the state again; no later events are missing.
 */
export type SwarmEvent = Exclude<Notice, { readonly type: 'restored' }> | { readonly type: 'resync' };

type Listener = (event: SwarmEvent) => void;

/** Opens a connection that receives all notices. */
type OpenWatch = (listener: (change: RunChange) => void) => Promise<Pick<Swarm, 'close'>>;

/** Shares one watch connection among all listeners of a client. The first listener opens it. */
export class Notices {
  readonly #open: OpenWatch;
  readonly #listeners = new Set<Listener>();
  readonly #queues = new Set<EventQueue>();
  #connection: Promise<Pick<Swarm, 'close'>> | undefined;

  constructor(open: OpenWatch) {
    this.#open = open;
  }

  /** Calls `listener` for every event, starting with a `resync`. Returns a function that unsubscribes it. */
  async listen(listener: Listener): Promise<() => void> {
    this.#connection ??= this.#connect();
    try {
      await this.#connection;
    } catch (error) {
      this.#connection = undefined;
      throw error;
    }
    this.#listeners.add(listener);
    listener({ type: 'resync' });
    return () => {
      this.#listeners.delete(listener);
    };
  }

  /** Resolves when the node has confirmed the watch, so that no event is missed. */
  async #connect(): Promise<Pick<Swarm, 'close'>> {
    const watched = Promise.withResolvers<void>();
    const connection = await this.#open((change) => {
      if (change.type === 'resync') watched.resolve();
      // A `resync` follows it.
      if (change.type !== 'restored') this.#emit(change);
    });
    await watched.promise;
    return connection;
  }

  /** Subscribes to the events like `listen`, but queues them for a loop, until `signal` is aborted or this object is closed. */
  async follow(signal: AbortSignal | undefined) {
    const queue = new EventQueue();
    const end = (): void => queue.end();
    const unlisten = await this.listen(queue.push);
    this.#queues.add(queue);
    signal?.addEventListener('abort', end, { once: true });
    if (signal?.aborted) end();
    return {
      queue,
      leave: () => {
        unlisten();
        this.#queues.delete(queue);
        signal?.removeEventListener('abort', end);
      },
    };
  }

  async close(): Promise<void> {
    for (const queue of this.#queues) queue.end();
    // A failure to connect was already reported to the listeners.
    const connection = await this.#connection?.catch(() => undefined);
    await connection?.close();
  }

  #emit(event: SwarmEvent): void {
    for (const listener of this.#listeners) listener(event);
  }
}

/** Maximum number of queued events per watcher. On overflow they are replaced by a `resync`. */
const MAX_QUEUED = 10_000;

/** Events that a watcher has not consumed yet. */
export class EventQueue {
  #events: SwarmEvent[] = [];
  #ended = false;
  #wake: () => void = () => undefined;

  readonly push = (event: SwarmEvent): void => {
    // After a resync the watcher reads the whole state again, so earlier events are obsolete.
    const isFull = this.#events.length === MAX_QUEUED;
    if (event.type === 'resync' || isFull) this.#events = [{ type: 'resync' }];
    else this.#events.push(event);
    this.#wake();
  };

  end(): void {
    this.#ended = true;
    this.#wake();
  }

  /** The next event; undefined if the queue has ended or the timeout expires. */
  async take(timeoutMs?: Millis): Promise<SwarmEvent | undefined> {
    if (this.#events.length === 0 && !this.#ended) await this.#woken(timeoutMs);
    return this.#ended ? undefined : this.#events.shift();
  }

  /** Discards the waiting events. */
  clear(): void {
    this.#events = [];
  }

  #woken(timeoutMs: Millis | undefined): Promise<void> {
    return new Promise((resolve) => {
      const timer = timeoutMs === undefined ? undefined : setTimeout(resolve, timeoutMs);
      this.#wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }
}
