import { isIPv4, isIPv6 } from 'node:net';
import { SwarmError } from '#base/errors/errors.ts';

/** An address under which a server can be dialled. */
export interface Address {
  /** Host part of a URL: lower case, IPv6 in brackets. */
  readonly name: string;
  /** Undefined: the port that the server listens on. */
  readonly port: number | undefined;
}

/** Means "listen on every address of this machine"; other machines cannot dial it. */
const WILDCARDS: ReadonlySet<string> = new Set(['', '0.0.0.0', '::']);

/**
 * All addresses under which a server that listens on `host` can be dialled; the first one is told to peers.
 *
 * `advertised`: further names or addresses, with a port where it differs from the one listened on (a container, a
 * forwarded port).
 *
 * @throws SwarmError `BAD_INPUT` for an invalid host, and for a wildcard with nothing advertised.
 */
export function addressesOf(host: string, advertised: readonly string[]): readonly [Address, ...(readonly Address[])] {
  const own = WILDCARDS.has(host) ? [] : [host];
  const [first, ...others] = [...advertised, ...own].map(addressOf);
  if (first !== undefined) return [first, ...others];
  const message = `"${host}" is a wildcard address that other nodes cannot connect to; specify an address of this machine, or the address to connect to with --advertise`;
  throw new SwarmError('BAD_INPUT', message, { host });
}

/** `host:port` for URLs and `Host` headers; `listening` is used where the address names no port. */
export function authorityOf({ name, port }: Address, listening: number): string {
  return `${name}:${port ?? listening}`;
}

/**
 * The local address that a socket is bound to before it dials.
 *
 * A node that listens on one address also dials from it, so that firewalls and peers see one address of a machine
 * that has several. Undefined (the system chooses): `host` is a name or a wildcard, or there is no route between a
 * loopback address and `target`.
 */
export function sourceFor(host: string, target: URL) {
  const family = familyOf(host);
  if (family === undefined || WILDCARDS.has(host)) return undefined;
  const there = target.hostname.replace(/^\[|\]$/g, '');
  if (isLoopbackHost(host) !== isLoopbackHost(there)) return undefined;
  // A target given by name resolves to an address that is reachable from here.
  if ((familyOf(there) ?? family) !== family) return undefined;
  return { localAddress: host, family };
}

/** Where a node also listens if its address `canBeLost`. */
export const FALLBACK_HOST = '127.0.0.1';

/** Whether `host` is an address that a machine loses when it changes its network. */
export function canBeLost(host: string): boolean {
  return familyOf(host) !== undefined && !WILDCARDS.has(host) && !isLoopbackHost(host);
}

/** The URL to dial in place of `url` after this machine has lost the address `host`. */
export function fallbackUrl(url: string, host: string): string {
  const target = new URL(url);
  if (target.hostname !== addressOf(host).name) return url;
  target.hostname = FALLBACK_HOST;
  return target.origin;
}

/** Undefined for a name. Node compiles the expression behind `isIPv6` at its first call, which takes 10 ms. */
function familyOf(host: string): 4 | 6 | undefined {
  if (isIPv4(host)) return 4;
  return host.includes(':') && isIPv6(host) ? 6 : undefined;
}

/** False for names: they are not resolved here. */
function isLoopbackHost(host: string): boolean {
  return host === '::1' || (isIPv4(host) && host.startsWith('127.'));
}

function addressOf(text: string): Address {
  // Only IPv6 addresses have two colons.
  const isIPv6Address = text.indexOf(':') !== text.lastIndexOf(':') && familyOf(text) === 6;
  const authority = isIPv6Address ? `[${text}]` : text;
  const url = URL.canParse(`ws://${authority}`) ? new URL(`ws://${authority}`) : undefined;
  // A host alone: no path, user or query.
  if (url === undefined || url.href !== `ws://${url.host}/`) {
    const message = `invalid host "${text}": expected a host name or IP address, with an optional port`;
    throw new SwarmError('BAD_INPUT', message, { host: text });
  }
  // Not `url.port`, which is empty for the default port of WebSockets.
  const port = /:(\d+)$/.exec(authority)?.[1];
  return { name: url.hostname, port: port === undefined ? undefined : Number(port) };
}

/** Unit of the limits by remote address: one IPv4 address, or the /64 prefix that one IPv6 host has to itself. */
export type RemoteAddress = string & { readonly __brand: 'RemoteAddress' };

const LOOPBACK_ADDRESS = 'loopback' as RemoteAddress;

const UNKNOWN = 'unknown' as RemoteAddress;

/** All of this machine counts as one address, and so do all sockets that closed before their address was read. */
export function remoteAddressOf(text: string | undefined): RemoteAddress {
  if (text === undefined || text === '') return UNKNOWN;
  const address = text.startsWith('::ffff:') && text.includes('.') ? text.slice('::ffff:'.length) : text;
  if (address === '::1' || address.startsWith('127.')) return LOOPBACK_ADDRESS;
  if (!address.includes(':')) return address as RemoteAddress;
  return `${prefixOf(address)}::/64` as RemoteAddress;
}

export function isLoopback(address: RemoteAddress): boolean {
  return address === LOOPBACK_ADDRESS;
}

/** A host name or address, unless it means this machine. */
export function otherMachine(host: string | undefined): string | undefined {
  return host === 'localhost' || host === '[::1]' || isLoopback(remoteAddressOf(host)) ? undefined : host;
}

/** The first four groups of an IPv6 address, with `::` expanded. */
function prefixOf(address: string): string {
  const [head = '', tail] = (address.split('%')[0] ?? '').split('::');
  const groups = head === '' ? [] : head.split(':');
  const behind = tail === undefined || tail === '' ? [] : tail.split(':');
  const missing = tail === undefined ? 0 : Math.max(0, 8 - groups.length - behind.length);
  return [...groups, ...Array<string>(missing).fill('0'), ...behind].slice(0, 4).join(':');
}
