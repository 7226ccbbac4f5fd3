/** Says which machines must stay on for the swarm to have a quorum, and how to change that. */
import { ifSwarmError } from '#base/errors/errors.ts';
import { majority } from '#base/protocol/state.ts';
import { machineName } from '#base/shell/machine-name.ts';
import { plain } from '#base/shell/plain-text.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { quorumManager } from '#siblings/quorum-manager/client.ts';
import { localEndpoints } from '#swarm/data-dir/endpoints.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import type { Swarm } from '#swarm/port.ts';

export interface PlacedMember {
  readonly id: string;
  /** The name of the member's machine. Undefined while the member is down. */
  readonly machine: string | undefined;
  readonly voter: boolean;
  /** Whether the member outlives runs and sessions, and can be elected. */
  readonly mayVote: boolean;
}

/** The most voters to suggest for one machine. On one machine, further voters tolerate no further failure that matters. */
const VOTERS_PER_MACHINE = 3;

/** The lines of `describeVotes` for the swarm as it is. None if the log is in etcd, or the coordinator does not answer. */
export async function voteNotices(
  client: Pick<Swarm, 'ask' | 'query'>,
  folder: SwarmFolder,
): Promise<readonly string[]> {
  if (loadRoster(folder).engine !== undefined) return [];
  const answers = await Promise.all([quorumManager(client).status(), client.query({ kind: 'overview' })]).catch(
    ifSwarmError,
  );
  if (answers === undefined) return [];
  const [{ members, policy }, { instances }] = answers;
  const machines = new Map(instances.map(({ id, machine }) => [id, machine]));
  // Instances that have just started are not registered yet.
  for (const { memberId } of localEndpoints(folder)) machines.set(memberId, machineName());
  const placed = members.map(({ id, reachable, standing, transient, voter }) => {
    return { id, machine: machines.get(id), voter, mayVote: reachable && !transient && standing !== 'never' };
  });
  return describeVotes(placed, policy).map(plain);
}

/**
 * Returns lines that say which machines must stay on, and how to move the votes. With `auto` they suggest no move,
 * because the quorum manager chooses the voters and would undo a change by hand.
 */
export function describeVotes(
  members: readonly PlacedMember[],
  { auto }: { readonly auto: boolean },
): readonly string[] {
  const voters = members.filter(({ voter }) => voter);
  const machines = [...new Set(members.flatMap(({ machine }) => machine ?? []))];
  const votesWithout = (lost: string): number => voters.filter(({ machine = lost }) => machine !== lost).length;
  const needed = machines.filter((machine) => votesWithout(machine) < majority(voters.length));
  const [holder] = needed;
  if (holder === undefined) return ['any one machine may sleep or fail: the others keep a majority of the votes'];
  const notice = `${needed.join(' and ')} must stay on: without ${needed.length > 1 ? 'the votes of each' : 'its votes'}, all other machines wait`;
  if (auto || needed.length > 1) return [notice];
  const candidates = members.filter(({ machine = holder, mayVote }) => mayVote && machine !== holder);
  const target = candidates[0]?.machine;
  const ids = candidates.filter(({ machine }) => machine === target).map(({ id }) => id);
  const promoted = ids.slice(0, ids.length < VOTERS_PER_MACHINE ? 1 : VOTERS_PER_MACHINE);
  const demoted = voters.map(({ id }) => id).filter((id) => !promoted.includes(id));
  const commands = `raft-manager members promote ${promoted.join(' ') || 'ID'} && raft-manager members demote ${demoted.join(' ')}`;
  const where = target ?? 'a machine that has joined ("raft-manager members list" shows its IDs)';
  return [notice, `if ${holder} may sleep, move the votes to ${where}: ${commands}`];
}
