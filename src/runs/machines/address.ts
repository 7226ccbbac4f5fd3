/** Chooses where the instances of this machine listen for other machines. */
import { isCode, SwarmError } from '#base/errors/errors.ts';
import { present } from '#base/values/present.ts';
import { isWildcard, ownAddresses, tryToListen } from '#swarm/data-dir/own-address.ts';
import type { Roster } from '#swarm/data-dir/roster.ts';
import { advertisedAt } from '#swarm/hosting/plan-swarm.ts';

/** Each option has the name of its command-line flag. */
export interface AddressOptions {
  readonly host?: string;
  /** The first of consecutive ports; 0 selects free ones at each start. */
  readonly port?: number;
  readonly advertise?: string;
}

export type InviteAddress = Required<Pick<AddressOptions, 'host' | 'port'>> & Pick<AddressOptions, 'advertise'>;

/**
 * The start of the default port range. The range lies below the ports that systems hand out, so that its ports are
 * still free after a restart.
 */
const FIRST_PORT = 7101;
const LAST_PORT = 8100;

/**
 * Chooses an address with `count` free ports. The default host is the address from which this machine reaches `peer`, a
 * host name or address.
 *
 * @throws SwarmError BAD_INPUT if there is none, or it is not of this machine; PORT_IN_USE.
 */
export async function chooseAddress(
  options: AddressOptions,
  { count, peer }: { readonly count: number; readonly peer?: string },
): Promise<InviteAddress> {
  const { advertise, port: given } = options;
  const host = options.host ?? onlyAddress(await ownAddresses(peer));
  if (advertise === undefined && isWildcard(host)) {
    throw new SwarmError('BAD_INPUT', `other machines cannot connect to --host ${host}; add --advertise HOST`);
  }
  for (let port = given ?? FIRST_PORT; port <= (given ?? LAST_PORT); port += 1) {
    if (await areFree({ host, port }, port === 0 ? 1 : count)) return { host, port, ...present({ advertise }) };
  }
  throw new SwarmError(
    'PORT_IN_USE',
    `${host} lacks ${count} free ports from ${given ?? FIRST_PORT}; specify others with --port`,
  );
}

/** The roster with its instances at that address. */
export function withAddress(roster: Roster, { advertise: text, host, port }: InviteAddress): Roster {
  const nodes = roster.nodes.map(({ advertised: _former, ...node }, at) => {
    const advertised = text === undefined ? undefined : advertisedAt(at, { text, instances: roster.nodes.length });
    return { ...node, port: port === 0 ? 0 : port + at, ...present({ advertised }) };
  });
  return { ...roster, host, nodes };
}

function onlyAddress(addresses: readonly string[]): string {
  const [first] = addresses;
  if (first !== undefined && addresses.length === 1) return first;
  const found =
    first === undefined
      ? 'this machine has no network address'
      : `this machine has the addresses ${addresses.join(', ')}`;
  throw new SwarmError('BAD_INPUT', `${found}; specify the one that the other machines reach with --host`);
}

async function areFree({ host, port }: InviteAddress, count: number): Promise<boolean> {
  for (let at = 0; at < count; at += 1) {
    const error = await tryToListen(host, port + at);
    if (error === undefined) continue;
    const { message } = error;
    if (isCode(error, 'EADDRINUSE')) return false;
    throw new SwarmError(
      'BAD_INPUT',
      `cannot listen on ${host}: ${message}; specify an address of this machine with --host`,
    );
  }
  return true;
}
