import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';

/**
 * What happens to bytes on their way from one machine to another. `silent`: they are held back, and neither side is told.
 * `closed`: connections are reset and refused, whichever end opened them.
 */
export type Condition = 'open' | 'silent' | 'closed' | { readonly delayMs: number };

interface Place {
  /** Where the machine's instance listens. */
  readonly host: string;
  readonly port: number;
  /** Its relay, which the other machines are told. */
  readonly advertised: string;
}

/** Held back for each connection; beyond it the sender has to wait. */
const MAX_HELD_BYTES = 256 * 1024;

/** A relay in front of each machine. Machines are loopback addresses: they dial from the one that they listen on. */
export class Network {
  readonly #places = new Map<string, Place>();
  readonly #names = new Map<string, string>();
  readonly #conditions = new Map<string, Condition>();
  readonly #streams = new Set<Stream>();
  readonly #servers: Server[] = [];

  /** The network of the current test. */
  static async between(names: readonly string[]): Promise<Network> {
    const network = new Network();
    onTestFinished(() => network.#close());
    for (const [at, name] of names.entries()) await network.#addMachine(name, `127.0.0.${21 + at}`);
    return network;
  }

  placeOf(name: string): Place {
    const place = this.#places.get(name);
    if (place === undefined) throw new Error(`there is no machine ${name}`);
    return place;
  }

  /** Applies to open connections and to new ones. */
  set(from: string, to: string, condition: Condition): void {
    this.#conditions.set(`${from}→${to}`, condition);
    for (const stream of this.#streams) stream.update();
  }

  async #addMachine(name: string, host: string): Promise<void> {
    const server = createServer((near) => {
      const from = this.#names.get(near.remoteAddress ?? '') ?? '';
      const far = connect({ host, port });
      this.#relay([near, far], () => this.#conditionOf(from, name));
      this.#relay([far, near], () => this.#conditionOf(name, from));
    });
    this.#servers.push(server);
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    // The same port is free at the machine's own address.
    const { port } = server.address() as AddressInfo;
    this.#names.set(host, name);
    this.#places.set(name, { host, port, advertised: `127.0.0.1:${port}` });
  }

  #relay(ends: readonly [Socket, Socket], condition: () => Condition): void {
    const stream = new Stream(ends, condition);
    this.#streams.add(stream);
    ends[0].once('close', () => this.#streams.delete(stream));
    stream.update();
  }

  #conditionOf(from: string, to: string): Condition {
    const [there, back] = [this.#conditions.get(`${from}→${to}`), this.#conditions.get(`${to}→${from}`)];
    return back === 'closed' ? back : (there ?? 'open');
  }

  #close(): void {
    for (const server of this.#servers) server.close();
    for (const stream of this.#streams) stream.reset();
  }
}

/** One direction of a relayed connection. */
class Stream {
  readonly #source: Socket;
  readonly #sink: Socket;
  readonly #condition: () => Condition;
  readonly #held: { readonly bytes: Buffer; readonly dueAt: number }[] = [];
  #timer: NodeJS.Timeout | undefined;
  #hasEnded = false;

  constructor([source, sink]: readonly [Socket, Socket], condition: () => Condition) {
    this.#source = source;
    this.#sink = sink;
    this.#condition = condition;
    source.setNoDelay();
    source.on('error', () => undefined);
    source.on('data', (bytes) => this.#take(bytes));
    source.on('close', () => {
      this.#hasEnded = true;
      this.update();
    });
  }

  reset(): void {
    this.#source.resetAndDestroy();
    this.#sink.resetAndDestroy();
  }

  /** Passes on what is due. */
  update(): void {
    clearTimeout(this.#timer);
    const condition = this.#condition();
    if (condition === 'closed') return this.reset();
    if (condition === 'silent') return;
    const now = performance.now();
    for (let next = this.#held[0]; next !== undefined && next.dueAt <= now; next = this.#held[0]) {
      this.#held.shift();
      this.#sink.write(next.bytes);
    }
    const [next] = this.#held;
    if (next !== undefined) this.#timer = setTimeout(() => this.update(), next.dueAt - now);
    else if (this.#hasEnded) this.#sink.destroy();
    else this.#source.resume();
  }

  #take(bytes: Buffer): void {
    const condition = this.#condition();
    const delayMs = typeof condition === 'object' ? condition.delayMs : 0;
    this.#held.push({ bytes, dueAt: performance.now() + delayMs });
    const heldBytes = this.#held.reduce((sum, one) => sum + one.bytes.length, 0);
    if (heldBytes > MAX_HELD_BYTES) this.#source.pause();
    this.update();
  }
}
