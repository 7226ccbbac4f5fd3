import type { NodeId } from '#base/values/ids.ts';
import type { VirtualTime } from '../../support/simulation/virtual-time.ts';

/** The events that a process receives about its links. */
export interface Endpoint {
  readonly id: NodeId;
  /** False once the process has ended. */
  readonly isAlive: () => boolean;
  readonly onOpened: (peer: NodeId) => void;
  readonly onClosed: (peer: NodeId) => void;
}

export interface LinkWorld {
  readonly time: VirtualTime;
  /** The current process with this id, if it accepts a link to `peer`. */
  endpoint(id: NodeId, peer: NodeId): Endpoint | undefined;
  /** Whether messages pass in this direction. */
  isPassable(from: NodeId, to: NodeId): boolean;
  delay(): number;
}

/** Time until an end closes a link over which nothing arrives. */
const KEEP_ALIVE_MS = 4000;

/**
 * The connection of two nodes. Each end is notified of opening and closing at its own time; a new connection starts
 * only after both ends have closed the old one.
 */
export class Link {
  readonly #world: LinkWorld;
  readonly #names: readonly [NodeId, NodeId];
  /** The ends that consider the link open. */
  readonly #open = new Map<NodeId, Endpoint>();
  #phase: 'closed' | 'connecting' | 'open' | 'closing' = 'closed';
  #epoch = 0;

  constructor(world: LinkWorld, names: readonly [NodeId, NodeId]) {
    this.#world = world;
    this.#names = names;
  }

  /** Number of openings: a frame belongs to the opening in which it was sent. */
  get epoch(): number {
    return this.#epoch;
  }

  /** Whether the process `id` considers the link open. */
  isOpenAt(id: NodeId): boolean {
    return this.#open.get(id)?.isAlive() === true;
  }

  /** Starts to connect when both ends and the network allow it. */
  reconsider(): void {
    this.#forgetTheDead();
    // Accepting the link at one end may have started it already.
    if (this.#endpoints() === undefined || this.#phase !== 'closed') return;
    this.#phase = 'connecting';
    this.#later(undefined, this.#world.delay() + this.#world.delay(), () => this.#connected());
  }

  /** Closes the connection. Each end learns of it from the other, or from its own keep-alive. */
  close(): void {
    if (this.#phase !== 'open') return;
    this.#phase = 'closing';
    for (const endpoint of this.#open.values()) this.#tellClosed(endpoint);
    this.reconsider();
  }

  /** The network between the ends has changed: an end that missed the close may learn of it now. */
  onPassable(): void {
    if (this.#phase === 'closing') for (const endpoint of this.#open.values()) this.#tellClosed(endpoint);
    this.reconsider();
  }

  #connected(): void {
    const ends = this.#endpoints();
    this.#phase = 'closed';
    if (ends === undefined) return;
    this.#phase = 'open';
    this.#epoch += 1;
    const epoch = this.#epoch;
    for (const endpoint of ends) {
      const peer = this.#peerOf(endpoint.id);
      this.#later(endpoint.id, this.#world.delay(), () => {
        if (!endpoint.isAlive() || this.#epoch !== epoch || this.#phase !== 'open') return this.reconsider();
        this.#open.set(endpoint.id, endpoint);
        endpoint.onOpened(peer);
      });
    }
  }

  #tellClosed(endpoint: Endpoint): void {
    const epoch = this.#epoch;
    const peer = this.#peerOf(endpoint.id);
    const wait = this.#world.isPassable(peer, endpoint.id) ? this.#world.delay() : KEEP_ALIVE_MS;
    this.#later(endpoint.id, wait, () => {
      if (this.#epoch !== epoch || this.#open.get(endpoint.id) !== endpoint) return;
      this.#open.delete(endpoint.id);
      if (endpoint.isAlive()) endpoint.onClosed(peer);
      this.reconsider();
    });
  }

  /** A link is closed once no running process considers it open. */
  #forgetTheDead(): void {
    if (this.#phase !== 'closing') return;
    for (const [id, endpoint] of this.#open) if (!endpoint.isAlive()) this.#open.delete(id);
    if (this.#open.size === 0) this.#phase = 'closed';
  }

  #endpoints(): readonly [Endpoint, Endpoint] | undefined {
    const [left, right] = this.#names;
    const world = this.#world;
    if (world.time.isPaused(left) || world.time.isPaused(right)) return undefined;
    if (!world.isPassable(left, right) || !world.isPassable(right, left)) return undefined;
    const ends = [world.endpoint(left, right), world.endpoint(right, left)] as const;
    return ends[0] === undefined || ends[1] === undefined ? undefined : [ends[0], ends[1]];
  }

  #peerOf(id: NodeId): NodeId {
    return this.#names[0] === id ? this.#names[1] : this.#names[0];
  }

  #later(owner: NodeId | undefined, delay: number, run: () => void): void {
    const { time } = this.#world;
    time.schedule({ at: time.now + delay, owner, run });
  }
}
