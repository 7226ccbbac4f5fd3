import type { Millis } from '#base/values/ids.ts';
import type { PeerStatus } from '#consensus/node/port.ts';
import type { ClientConnection, ClientHandlers } from '#consensus/transport/client-connection.ts';

/** A member that was heard within this time is there. */
const CONTACT_MS: Millis = 30_000;

/** What one instance sees of the use of its swarm. */
export interface Demand {
  /** A client is connected, or was since the last look. */
  readonly isCalled: boolean;
  readonly peers: readonly Pick<PeerStatus, 'id' | 'lastContactMs'>[];
  /** A task is in progress, or will start without anyone's help. */
  readonly hasWork: boolean;
  readonly reservations: number;
}

/** True while a client, a session, a member from elsewhere, a task that can progress or a reservation needs the swarm. */
export function isNeeded(
  { hasWork, isCalled, peers, reservations }: Demand,
  isOwn: (member: string) => boolean,
): boolean {
  const hasGuest = peers.some(({ id, lastContactMs }) => !isOwn(id) && (lastContactMs ?? CONTACT_MS) < CONTACT_MS);
  return isCalled || hasGuest || hasWork || reservations > 0;
}

/** Tells for how long nothing has needed a swarm. */
export class IdleTimer {
  #since: Millis | undefined;

  /** `now`: of a monotonic clock. */
  look(isStillNeeded: boolean, now: Millis): Millis {
    this.#since = isStillNeeded ? undefined : (this.#since ?? now);
    return now - (this.#since ?? now);
  }
}

/** Counts the clients of an instance. The other instances of its folder are clients too, and do not count. */
export class Callers {
  readonly #isOwn: (name: string) => boolean;
  #connected = 0;
  #hasCalled = false;

  constructor(isOwn: (name: string) => boolean) {
    this.#isOwn = isOwn;
  }

  count({ client }: ClientConnection, handlers: ClientHandlers): ClientHandlers {
    if (this.#isOwn(client)) return handlers;
    this.#connected += 1;
    this.#hasCalled = true;
    const onClosed = (): void => {
      this.#connected -= 1;
      handlers.onClosed();
    };
    return { ...handlers, onClosed };
  }

  /** True if a client is connected, or was since the last call. */
  look(): boolean {
    const isCalled = this.#hasCalled || this.#connected > 0;
    this.#hasCalled = false;
    return isCalled;
  }
}
