import { SwarmError } from '#base/errors/errors.ts';
import { NO_DATA } from '#base/protocol/state.ts';
import type { Millis, NodeId } from '#base/values/ids.ts';
import {
  type ClientRequest,
  type ClientResponse,
  PUSH_ID,
  STATUS_LINK_CLOSED,
  STATUS_OK,
} from '#consensus/transport/client-codec.ts';
import type { ClientConnection, ClientHandlers } from '#consensus/transport/client-connection.ts';
import type { ClientLink } from '#consensus/transport/client-link.ts';
import type { Dialler } from '#swarm/client/client.ts';
import type { Chance } from '../../../support/simulation/chance.ts';
import type { VirtualTime } from '../../../support/simulation/virtual-time.ts';
import type { SimulatedNetwork } from '../network.ts';

/** A process at one end of a link. */
export interface End {
  /** Its machine. */
  readonly id: NodeId;
  isAlive(): boolean;
}

interface Server extends End {
  accept(connection: ClientConnection): ClientHandlers;
}

type Opening = Parameters<Dialler['open']>[0];

interface ClientNetworkOptions {
  readonly time: VirtualTime;
  readonly chance: Chance;
  readonly network: () => SimulatedNetwork;
}

const RETRANSMIT_MS: Millis = 200;
const DIAL_TIMEOUT_MS: Millis = 5_000;

/**
 * Links of clients to instances, as TCP makes them: what is sent arrives once and in order, late after a partition, or
 * the link closes.
 */
export class ClientNetwork {
  readonly #options: ClientNetworkOptions;
  readonly #servers = new Map<string, Server>();
  readonly #links = new Set<Link>();

  constructor(options: ClientNetworkOptions) {
    this.#options = options;
  }

  listen(url: string, server: Server): void {
    this.#servers.set(url, server);
  }

  /** The kernel of its machine closes all links of a process that has ended. */
  onEnded(process: End): void {
    for (const link of [...this.#links]) link.onEnded(process);
  }

  dial(client: End, how: Opening): Promise<ClientLink> {
    const { time } = this.#options;
    const { url, timeoutMs = DIAL_TIMEOUT_MS } = how;
    const server = this.#servers.get(url);
    return new Promise((resolve, reject) => {
      let isOver = false;
      const end = (settle: () => void): boolean => {
        const isFirst = !isOver;
        isOver = true;
        if (isFirst) settle();
        return isFirst;
      };
      const late = new SwarmError('TIMEOUT', `${url} does not answer within ${timeoutMs} ms`);
      this.#at(client, timeoutMs, () => end(() => reject(late)));
      if (server === undefined) return;
      const refuse = (error: SwarmError): void => this.#at(client, this.#latency(), () => end(() => reject(error)));
      time.schedule({
        at: time.now + this.#latency(),
        owner: server.id,
        run: () => {
          const { id } = server;
          if (!this.#isPassable(client.id, id) || !this.#isPassable(id, client.id)) return;
          if (!server.isAlive()) return refuse(gone(url));
          const link = this.#open(client, server, how);
          if (link instanceof SwarmError) return refuse(link);
          this.#at(client, this.#latency(), () => {
            const isBroken = link.isClosed;
            const isFirst = end(() => (isBroken ? reject(gone(url)) : resolve(link.client)));
            if (isFirst && !isBroken) link.onOpened();
            else void link.client.close();
          });
        },
      });
    });
  }

  #open(client: End, server: Server, how: Opening): Link | SwarmError {
    const { time } = this.#options;
    const parts = { time, latency: () => this.#latency(), isPassable: this.#isPassable };
    const link: Link = new Link({ ...parts, client, server, how, onClosed: () => this.#links.delete(link) });
    try {
      link.accept(server.accept(link.connection));
    } catch (error) {
      if (error instanceof SwarmError) return error;
      throw error;
    }
    this.#links.add(link);
    return link;
  }

  #at({ id, isAlive }: End, waitMs: Millis, run: () => void): void {
    const { time } = this.#options;
    time.schedule({
      at: time.now + Math.ceil(waitMs),
      owner: id,
      run: () => {
        if (isAlive()) run();
      },
    });
  }

  #latency(): Millis {
    const { latency } = this.#options.network().conditions;
    return this.#options.chance.integer(latency.min, latency.max);
  }

  readonly #isPassable = (from: NodeId, to: NodeId): boolean =>
    from === to || this.#options.network().isPassable(from, to);
}

function gone(url: string): SwarmError {
  return new SwarmError('NOT_RUNNING', `nothing answers at ${url}`);
}

interface StreamOptions<Item> {
  readonly time: VirtualTime;
  readonly from: NodeId;
  readonly to: End;
  latency(): Millis;
  isPassable(from: NodeId, to: NodeId): boolean;
  deliver(items: readonly Item[]): void;
  /** Called once, after everything that was sent before. */
  onEnd(): void;
}

/** One direction of a link. */
class Stream<Item> {
  readonly #options: StreamOptions<Item>;
  #queue: { readonly item: Item; readonly at: Millis }[] = [];
  #endsAt: Millis | undefined;
  #isWaiting = false;
  #isOver = false;

  constructor(options: StreamOptions<Item>) {
    this.#options = options;
  }

  send(item: Item): void {
    if (this.#endsAt === undefined) this.#queue.push({ item, at: this.#arrival() });
    this.#wait();
  }

  /** `lost`: what is under way is lost, because its sender has ended. */
  end(lost = false): void {
    if (lost) this.#queue = [];
    this.#endsAt ??= this.#arrival();
    this.#wait();
  }

  #arrival(): Millis {
    const { latency, time } = this.#options;
    return Math.max(time.now + latency(), this.#queue.at(-1)?.at ?? 0);
  }

  #wait(retryAt = 0): void {
    if (this.#isWaiting || this.#isOver) return;
    const next = this.#queue[0]?.at ?? this.#endsAt;
    if (next === undefined) return;
    this.#isWaiting = true;
    const { time, to } = this.#options;
    const at = Math.max(time.now, next, retryAt);
    time.schedule({ at, owner: to.id, run: () => this.#arrive() });
  }

  #arrive(): void {
    const { deliver, from, isPassable, onEnd, time, to } = this.#options;
    this.#isWaiting = false;
    if (!to.isAlive() || this.#isOver) return;
    if (!isPassable(from, to.id)) return this.#wait(time.now + RETRANSMIT_MS);
    const due = this.#queue.findIndex(({ at }) => at > time.now);
    const arrived = this.#queue.splice(0, due < 0 ? this.#queue.length : due);
    if (arrived.length > 0) deliver(arrived.map(({ item }) => item));
    if (this.#queue.length === 0 && this.#endsAt !== undefined && this.#endsAt <= time.now) {
      this.#isOver = true;
      onEnd();
    } else this.#wait();
  }
}

interface LinkOptions extends Pick<StreamOptions<never>, 'time' | 'latency' | 'isPassable'> {
  readonly client: End;
  readonly server: Server;
  readonly how: Opening;
  onClosed(): void;
}

type Answer = Parameters<ClientLink['request']>[2];

class Link {
  readonly client: ClientLink;
  readonly connection: ClientConnection;
  readonly #options: LinkOptions;
  readonly #waiting = new Map<number, Answer>();
  readonly #requests: Stream<ClientRequest>;
  readonly #responses: Stream<ClientResponse>;
  #handlers: ClientHandlers | undefined;
  #lastId = 0;
  #isOpened = false;
  isClosed = false;

  constructor(options: LinkOptions) {
    const { client, server, how } = options;
    this.#options = options;
    this.#requests = new Stream({
      ...options,
      from: client.id,
      to: server,
      deliver: (requests) => this.#handlers?.onRequests(requests),
      onEnd: () => {
        this.#handlers?.onClosed();
        this.#responses.end();
      },
    });
    this.#responses = new Stream({
      ...options,
      from: server.id,
      to: client,
      deliver: (responses) => this.#onResponses(responses),
      onEnd: () => this.#onClosed(),
    });
    this.client = {
      nodeId: server.id,
      url: how.url,
      request: (kind, body, done) => this.#request(kind, body, done),
      close: async () => {
        this.#requests.end();
        this.#onClosed();
      },
    };
    this.connection = {
      client: client.id,
      role: 'member',
      respond: (requestId, status, body) => this.#responses.send({ requestId, status, body }),
      push: (body) => this.#responses.send({ requestId: PUSH_ID, status: STATUS_OK, body }),
      close: () => this.#responses.end(),
    };
  }

  /** The client has the link now, and is told when it closes. */
  onOpened(): void {
    this.#isOpened = true;
  }

  accept(handlers: ClientHandlers): void {
    this.#handlers = handlers;
  }

  onEnded(process: End): void {
    const { client, server } = this.#options;
    if (process === client) this.#requests.end(true);
    if (process.id === server.id && !server.isAlive()) this.#responses.end(true);
    if (process === client || !server.isAlive()) this.#options.onClosed();
  }

  #request(kind: number, body: Uint8Array, done: Answer): void {
    if (this.isClosed) return queueMicrotask(() => done(STATUS_LINK_CLOSED, NO_DATA));
    this.#lastId += 1;
    this.#waiting.set(this.#lastId, done);
    this.#requests.send({ requestId: this.#lastId, kind, body });
  }

  #onResponses(responses: readonly ClientResponse[]): void {
    for (const { body, requestId, status } of responses) {
      if (requestId === PUSH_ID) {
        const fault = this.#options.how.onPush?.(body);
        if (fault !== undefined) throw fault;
        continue;
      }
      const done = this.#waiting.get(requestId);
      this.#waiting.delete(requestId);
      done?.(status, body);
    }
  }

  #onClosed(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    const { how, onClosed } = this.#options;
    for (const done of this.#waiting.values()) queueMicrotask(() => done(STATUS_LINK_CLOSED, NO_DATA));
    this.#waiting.clear();
    if (this.#isOpened) how.onClosed?.(new SwarmError('NOT_RUNNING', 'the link has closed'));
    onClosed();
  }
}
