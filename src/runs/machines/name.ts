/** Gives a joining machine a name that no other machine of the swarm has. */
import { hostOfUrl } from '#swarm/data-dir/own-address.ts';
import { idStem } from '#swarm/hosting/plan-swarm.ts';
import type { MemberJson, Swarm } from '#swarm/port.ts';
import type { InviteAddress } from './address.ts';

/** A member of the swarm, with the name of its machine while it is up. */
export interface KnownMember extends MemberJson {
  readonly machine: string | undefined;
}

/** The machine that is joining. */
interface Newcomer {
  /** The name that its clone has stored, or else its host name. */
  readonly wanted: string;
  /** The host at which the other members will reach it. */
  readonly address: string;
  /** The id of its first member, which ends with a log index. */
  readonly memberId: string;
}

/** The longest stem of an instance name. It leaves room for the number that follows. */
const MAX_STEM_CHARS = 40;

/** What `chooseMachineName` adds to a name that is taken. */
const NUMBER = /\.\d+$/;

/** What the names of a machine's instances start with, before a dash and a number. */
export function instanceStem(name: string): string {
  return idStem(name.split('.')[0] ?? '').slice(0, MAX_STEM_CHARS);
}

/**
 * Returns the wanted name, unless a machine at another address may have it; the log index of the member id, which is
 * unique, is then appended. A further clone at the same address is on the same machine, with which it shares its
 * failures and its logins.
 */
export function chooseMachineName({ address, memberId, wanted }: Newcomer, members: readonly KnownMember[]): string {
  // Instances are named without the number, so they say nothing about a name that an earlier join has made unique.
  const isNamesake = ({ machine, name }: KnownMember): boolean =>
    machine === undefined
      ? !NUMBER.test(wanted) && name.replace(/-\d+$/, '') === instanceStem(wanted)
      : [machine, machine.replace(NUMBER, '')].includes(wanted);
  // A member without an address has not started yet, and may be joining from another machine at this moment.
  const namesakes = members.filter((one) => one.id !== memberId && isNamesake(one));
  const here = namesakes.filter(({ url }) => url !== null && hostOfUrl(url) === address);
  const known = here.find(({ machine }) => machine !== undefined)?.machine;
  return known ?? (here.length === namesakes.length ? wanted : `${wanted}.${memberId.split('.').at(-1)}`);
}

/** Chooses the name of this machine with `chooseMachineName`, from the members that the swarm has now. */
export async function nameInSwarm(
  swarm: Pick<Swarm, 'query'>,
  { advertise, host, memberId, wanted }: InviteAddress & Omit<Newcomer, 'address'>,
): Promise<string> {
  const [members, { instances }] = await Promise.all([
    swarm.query({ kind: 'members' }),
    swarm.query({ kind: 'overview' }),
  ]);
  const known = members.map((one) => ({ ...one, machine: instances.find(({ id }) => id === one.id)?.machine }));
  const address = advertise === undefined ? host : hostOfUrl(`wss://${advertise}`);
  return chooseMachineName({ address, memberId, wanted }, known);
}
