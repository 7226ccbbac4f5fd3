import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import {
  MAX_CONNECTIONS_PER_ADDRESS,
  MAX_LOOPBACK_REQUEST_BURST,
  MAX_LOOPBACK_REQUESTS_PER_SECOND,
  MAX_PENDING_CONNECTIONS,
  MAX_PENDING_CONNECTIONS_PER_ADDRESS,
  MAX_REFUSED_HELLO_BURST,
  MAX_REFUSED_HELLOS_PER_SECOND,
  MAX_REMEMBERED_ADDRESSES,
  MAX_REQUEST_BURST,
  MAX_REQUESTS_PER_SECOND,
} from '#base/limits/connections.ts';
import type { Millis } from '#base/values/ids.ts';
import { isLoopback, type RemoteAddress, remoteAddressOf } from './address.ts';

type RemoteEnd = Pick<Socket, 'remoteAddress' | 'remotePort'>;

interface ConnectionGateOptions {
  readonly limits: Pick<AddressLimits, 'checkRequest'>;
  readonly pending: Pick<PendingConnections, 'admit'>;
  /** The port uses TLS. */
  readonly isSecured: boolean;
}

/**
 * Applies the limits of an address to its connections and requests. With TLS each connection counts, including its
 * first request: the handshake costs more than everything else before a hello. Without TLS a connection costs next to
 * nothing, and only requests count.
 */
export function createConnectionGate({ limits, pending, isSecured }: ConnectionGateOptions) {
  /** Counted connections whose first request has not arrived. */
  const prepaid = new Set<string>();
  return {
    /** Called before anything is read. False: the address is over its limits, and the connection was closed. */
    admit(socket: Socket): boolean {
      const address = remoteAddressOf(socket.remoteAddress);
      if (isSecured && limits.checkRequest(address) !== undefined) {
        socket.destroy();
        return false;
      }
      if (!pending.admit(socket)) return false;
      if (!isSecured) return true;
      const key = keyOf(socket);
      prepaid.add(key);
      socket.once('close', () => prepaid.delete(key));
      return true;
    },
    /** Why a request on this connection is refused; undefined: it is accepted. */
    checkRequest: (ends: RemoteEnd): string | undefined =>
      prepaid.delete(keyOf(ends)) ? undefined : limits.checkRequest(remoteAddressOf(ends.remoteAddress)),
  };
}

/** Calls `admit` for each connection before the server handles it. */
export function guardConnections(port: Server, admit: (socket: Socket) => boolean): void {
  const serve = port.listeners('connection');
  port.removeAllListeners('connection');
  port.on('connection', (socket: Socket) => {
    if (!admit(socket)) return;
    for (const begin of serve) begin.call(port, socket);
  });
}

function keyOf({ remoteAddress = '', remotePort = 0 }: RemoteEnd): string {
  return `${remoteAddress} ${remotePort}`;
}

/** A token bucket's size and refill rate. */
interface Allowance {
  readonly burst: number;
  readonly perSecond: number;
}

interface Bucket {
  tokens: number;
  at: Millis;
}

const REQUESTS: Allowance = { burst: MAX_REQUEST_BURST, perSecond: MAX_REQUESTS_PER_SECOND };
const LOOPBACK_REQUESTS: Allowance = {
  burst: MAX_LOOPBACK_REQUEST_BURST,
  perSecond: MAX_LOOPBACK_REQUESTS_PER_SECOND,
};
const REFUSED_HELLOS: Allowance = { burst: MAX_REFUSED_HELLO_BURST, perSecond: MAX_REFUSED_HELLOS_PER_SECOND };

export type AddressLimits = ReturnType<typeof createAddressLimits>;

interface AddressLimitsOptions {
  /** Returns the current time in milliseconds. */
  readonly now: () => Millis;
  /** An address is over a limit; `why` is the reason it is told. */
  readonly onFlood: (address: RemoteAddress, why: string) => void;
}

/**
 * Token buckets by address.
 *
 * Refused hellos use up an address's allowance, so that secrets cannot be guessed. Loopback is exempt: all processes
 * of the machine share that address, and another user of the machine could lock the swarm out.
 */
export function createAddressLimits({ now, onFlood }: AddressLimitsOptions) {
  const requests = new Map<RemoteAddress, Bucket>();
  const refusals = new Map<RemoteAddress, Bucket>();
  const refuse = (address: RemoteAddress, why: string): string => {
    onFlood(address, why);
    return why;
  };
  return {
    /** Why a request from `address` is refused; undefined: it is accepted. */
    checkRequest(address: RemoteAddress): string | undefined {
      const time = now();
      const refused = refusals.get(address);
      if (refused !== undefined && filled(refused, REFUSED_HELLOS, time) < 1) {
        return refuse(address, 'too many failed handshakes from this address; try again in a minute');
      }
      const allowance = isLoopback(address) ? LOOPBACK_REQUESTS : REQUESTS;
      if (spend(requests, address, { allowance, time })) return undefined;
      return refuse(address, 'too many requests from this address');
    },
    /** Counts a hello that was refused for its content. */
    countRefusedHello(address: RemoteAddress): void {
      if (!isLoopback(address)) spend(refusals, address, { allowance: REFUSED_HELLOS, time: now() });
    },
  };
}

/** Takes one token; false when the bucket is empty. */
function spend(
  buckets: Map<RemoteAddress, Bucket>,
  address: RemoteAddress,
  { allowance, time }: { readonly allowance: Allowance; readonly time: Millis },
): boolean {
  const bucket = buckets.get(address) ?? { tokens: allowance.burst, at: time };
  const tokens = filled(bucket, allowance, time);
  // Inserted anew, so that the address idle longest is forgotten first.
  buckets.delete(address);
  const isEnough = tokens >= 1;
  buckets.set(address, { tokens: isEnough ? tokens - 1 : tokens, at: time });
  if (buckets.size > MAX_REMEMBERED_ADDRESSES) {
    const [oldest] = buckets.keys();
    if (oldest !== undefined) buckets.delete(oldest);
  }
  return isEnough;
}

function filled({ tokens, at }: Bucket, { burst, perSecond }: Allowance, time: Millis): number {
  return Math.min(burst, tokens + ((time - at) / 1_000) * perSecond);
}

export type PendingConnections = ReturnType<typeof createPendingConnections>;

/**
 * Connections without a valid hello. Beyond `MAX_PENDING_CONNECTIONS` the oldest ones of the address that has most
 * are closed. A valid hello arrives within milliseconds, so a client that opens thousands of idle connections loses
 * only its own. `onExcess`: an address has more connections than it may.
 */
export function createPendingConnections(onExcess: (address: RemoteAddress) => void) {
  /** The sockets that have not yet sent a valid hello, by address and remote port, oldest first. */
  const waiting = new Map<RemoteAddress, Map<number, Socket>>();
  const open = new Map<RemoteAddress, number>();
  let size = 0;

  const forget = (address: RemoteAddress, port: number): void => {
    const sockets = waiting.get(address);
    if (sockets?.delete(port) !== true) return;
    size -= 1;
    if (sockets.size === 0) waiting.delete(address);
  };
  const dropOldest = (address: RemoteAddress): void => {
    const [first] = waiting.get(address) ?? [];
    if (first === undefined) return;
    forget(address, first[0]);
    first[1].destroy();
    onExcess(address);
  };
  const makeRoom = (address: RemoteAddress): void => {
    const isFull = !isLoopback(address) && (waiting.get(address)?.size ?? 0) > MAX_PENDING_CONNECTIONS_PER_ADDRESS;
    if (isFull) dropOldest(address);
    if (size > MAX_PENDING_CONNECTIONS) dropOldest(busiestOf(waiting) ?? address);
  };

  return {
    /** False: the address has too many connections, and this one was closed. */
    admit(socket: Socket): boolean {
      const address = remoteAddressOf(socket.remoteAddress);
      const port = socket.remotePort ?? 0;
      const count = (open.get(address) ?? 0) + 1;
      if (!isLoopback(address) && count > MAX_CONNECTIONS_PER_ADDRESS) {
        socket.destroy();
        onExcess(address);
        return false;
      }
      open.set(address, count);
      const sockets = waiting.getOrInsert(address, new Map());
      sockets.set(port, socket);
      size += 1;
      socket.once('close', () => {
        forget(address, port);
        const remaining = (open.get(address) ?? 1) - 1;
        if (remaining === 0) open.delete(address);
        else open.set(address, remaining);
      });
      makeRoom(address);
      return true;
    },
    /** A valid hello arrived on this connection. */
    markGreeted({ remoteAddress, remotePort = 0 }: RemoteEnd): void {
      forget(remoteAddressOf(remoteAddress), remotePort);
    },
    /** Closes all connections without a valid hello. */
    destroyAll(): void {
      for (const sockets of [...waiting.values()]) for (const socket of [...sockets.values()]) socket.destroy();
    },
  };
}

function busiestOf(waiting: ReadonlyMap<RemoteAddress, ReadonlyMap<number, Socket>>): RemoteAddress | undefined {
  let busiest: RemoteAddress | undefined;
  let count = 0;
  for (const [address, { size }] of waiting) {
    if (size <= count) continue;
    busiest = address;
    count = size;
  }
  return busiest;
}
