/** The addresses of this machine, and whether the one that a swarm has stored is still among them. */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer, isIPv6 } from 'node:net';
import { networkInterfaces } from 'node:os';
import { isCode, isSystemError, SwarmError } from '#base/errors/errors.ts';
import { isLoopback } from './link-credentials.ts';
import type { Roster } from './roster.ts';

/** Reserved for documentation (RFC 5737), so only the default route leads there. */
const ANYWHERE = '203.0.113.1';
const ANY_PORT = 9;

/** The address from which this machine reaches `peer`, a host name or address; without a route, all its IPv4 addresses. */
export async function ownAddresses(peer = ANYWHERE): Promise<readonly string[]> {
  // Connecting a UDP socket selects a route, and sends nothing.
  const socket = createSocket(isIPv6(peer) ? 'udp6' : 'udp4');
  try {
    socket.connect(ANY_PORT, peer);
    await once(socket, 'connect');
    return [socket.address().address];
  } catch (error) {
    if (!isSystemError(error)) throw error;
    const all = Object.values(networkInterfaces()).flatMap((infos = []) => infos);
    return all.filter(({ family, internal }) => family === 'IPv4' && !internal).map(({ address }) => address);
  } finally {
    socket.close();
  }
}

/** The host of a node's URL, as `ownAddresses` takes it. */
export function hostOfUrl(url: string): string {
  return new URL(url).hostname.replace(/^\[|\]$/g, '');
}

/** Whether `host` stands for every address of this machine, so that others need an advertised one. */
export function isWildcard(host: string): boolean {
  return ['', '0.0.0.0', '::'].includes(host);
}

/** Why nothing can listen there; undefined if it can. Takes the port for a moment. */
export function tryToListen(host: string, port: number): Promise<Error | undefined> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', resolve);
    server.listen({ host, port, exclusive: true }, () => server.close(() => resolve(undefined)));
  });
}

/** Whether the swarm's host is no address of this machine, or a name that does not resolve on this network. */
export async function hasLostAddress({ host }: Pick<Roster, 'host'>): Promise<boolean> {
  if (host === undefined || isLoopback(host)) return false;
  const error = await tryToListen(host, 0);
  return ['EADDRNOTAVAIL', 'ENOTFOUND', 'EAI_AGAIN'].some((code) => isCode(error, code));
}

/** What to do about a swarm that `hasLostAddress`. Without a network, loopback lets it work on this machine. */
export async function moveAdvice({ seeds: [seed] = [] }: Pick<Roster, 'seeds'>): Promise<string> {
  const [address = '127.0.0.1'] = await ownAddresses(seed && hostOfUrl(seed));
  return `move the swarm with "raft-manager up --host ${address}"`;
}

/** @throws SwarmError BAD_INPUT, with the command that moves the swarm, if it `hasLostAddress`. */
export async function checkAddress(roster: Pick<Roster, 'host' | 'seeds'>): Promise<void> {
  if (!(await hasLostAddress(roster))) return;
  const message = `this machine no longer has the swarm's address ${roster.host}; ${await moveAdvice(roster)}`;
  throw new SwarmError('BAD_INPUT', message, { host: roster.host });
}
