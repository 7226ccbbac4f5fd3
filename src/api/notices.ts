import type { Millis } from '../protocol/ids.ts';
import type { Notice, Swarm } from '../swarm/port.ts';
import type { ConnectOptions } from './connect.ts';

/**
 * What a watcher is told: what was applied, in log order, and who leads.
 *
 * `resync`: changes before this event may be missing, because the watch has just begun, its link changed, a snapshot
 * replaced the state, or the watcher was slow. Query again what you follow; the events after it are complete.
 */
export type SwarmEvent = Exclude<Notice, { readonly type: 'restored' }> | { readonly type: 'resync' };

type Listener = (event: SwarmEvent) => void;

/** Opens a link that is told of everything. */
type OpenWatch = (handlers: Required<Pick<ConnectOptions, 'onNotice' | 'onRelinked'>>) => Promise<Swarm>;

/** One watching link for all listeners in a program, opened for the first of them. */
export class Notices {
  readonly #open: OpenWatch;
  readonly #listeners = new Set<Listener>();
  readonly #queues = new Set<EventQueue>();
  #link: Promise<Swarm> | undefined;

  constructor(open: OpenWatch) {
    this.#open = open;
  }

  /** Calls `listener` for every event from now on, first with a `resync`. Returns a function that ends it. */
  async listen(listener: Listener): Promise<() => void> {
    this.#link ??= this.#begin();
    try {
      await this.#link;
    } catch (error) {
      this.#link = undefined;
      throw error;
    }
    this.#listeners.add(listener);
    listener({ type: 'resync' });
    return () => {
      this.#listeners.delete(listener);
    };
  }

  /** Resolves when the node has confirmed the watch, so that no event is missed. */
  async #begin(): Promise<Swarm> {
    let watched: () => void = () => undefined;
    const isWatched = new Promise<void>((resolve) => {
      watched = resolve;
    });
    const link = await this.#open({
      onNotice: (notice) => {
        // A `restored` is followed by a call to look again, which says the same.
        if (notice.type !== 'restored') this.#tell(notice);
      },
      onRelinked: () => {
        watched();
        this.#tell({ type: 'resync' });
      },
    });
    await isWatched;
    return link;
  }

  /** The same for a loop that takes events one by one, until `signal` is given or this is closed. */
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
    // The listeners were told that the link did not open.
    const link = await this.#link?.catch(() => undefined);
    await link?.close();
  }

  #tell(event: SwarmEvent): void {
    for (const listener of this.#listeners) listener(event);
  }
}

/** Waiting events of one watcher. A slower one gets a `resync` instead. */
const MAX_WAITING = 10_000;

/** Events that a loop has not taken yet. */
export class EventQueue {
  #events: SwarmEvent[] = [];
  #ended = false;
  #wake: () => void = () => undefined;

  readonly push = (event: SwarmEvent): void => {
    // After a resync the watcher reads everything anew, so earlier events are obsolete.
    const isFull = this.#events.length === MAX_WAITING;
    if (event.type === 'resync' || isFull) this.#events = [{ type: 'resync' }];
    else this.#events.push(event);
    this.#wake();
  };

  end(): void {
    this.#ended = true;
    this.#wake();
  }

  /** The next event; undefined at the end, or when none came within the timeout. */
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
      const late = timeoutMs === undefined ? undefined : setTimeout(resolve, timeoutMs);
      this.#wake = () => {
        clearTimeout(late);
        resolve();
      };
    });
  }
}
