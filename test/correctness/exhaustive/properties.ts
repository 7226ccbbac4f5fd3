import type { Message } from '#base/protocol/message.ts';
import { type Configuration, haveMajority } from '#base/protocol/state.ts';
import type { NodeId, Term } from '#base/values/ids.ts';
import { configurationAt } from './membership.ts';
import type { NodeState } from './node-state.ts';

type Log = readonly Term[];

/** The nodes after an event of one of them. */
export interface Situation {
  readonly nodes: readonly NodeState[];
  readonly before: NodeState;
  readonly after: NodeState;
  /** The longest log that any node had ever committed before, and now. */
  readonly committedBefore: Log;
  readonly committed: Log;
  /** Looks through everything that was ever sent. */
  readonly findMessage: (matches: (message: Message) => boolean) => Message | undefined;
  /** What this event sent. */
  readonly sent: readonly Message[];
}

/** The property of Figure 3, or one that it relies on, that this event has broken. */
export function brokenProperty(situation: Situation): string | undefined {
  return (
    electionSafety(situation) ??
    durableVotes(situation) ??
    logMatching(situation) ??
    stateMachineSafety(situation) ??
    leaderCompleteness(situation)
  );
}

/** A leader sends appends as soon as it is elected, so messages tell who has led a term, even before a crash. */
function electionSafety({ before, after, findMessage }: Situation): string | undefined {
  if (after.role.kind !== 'leader' || before.role.kind === 'leader') return undefined;
  const { term } = after.hardState;
  const other = findMessage((one) => one.type === 'append-request' && one.term === term && one.from !== after.id);
  return other && `Election Safety: ${other.from} and ${after.id} have both led term ${term}`;
}

/** A vote that its sender could forget in a crash might be given twice. */
function durableVotes({ after, sent }: Situation): string | undefined {
  for (const message of sent) {
    const candidate = candidateOf(message);
    const { term, votedFor } = after.disk.hardState;
    if (candidate === undefined || term > message.term || (term === message.term && votedFor === candidate)) continue;
    return `Durable votes: ${after.id} votes for ${candidate} in term ${message.term}, and its disk does not have that`;
  }
  return undefined;
}

/** For whom the sender has voted, if it says so. */
function candidateOf(message: Message): NodeId | undefined {
  if (message.type === 'vote-request') return message.from;
  return message.type === 'vote-response' && message.granted ? message.to : undefined;
}

function logMatching({ nodes, after }: Situation): string | undefined {
  for (const { id, log } of nodes) {
    const last = log.findLastIndex((term, at) => term === after.log[at]);
    const differs = log.findIndex((term, at) => at < last && term !== after.log[at]);
    if (differs < 0) continue;
    return `Log Matching: ${id} and ${after.id} hold the same entry ${last + 1}, but not the same entry ${differs + 1}`;
  }
  return undefined;
}

/** Also: what is committed is on a disk in every majority. */
function stateMachineSafety({ nodes, after, committedBefore, committed }: Situation): string | undefined {
  const { id, commitIndex, log } = after;
  const differs = committedBefore.findIndex((term, at) => at < commitIndex && term !== log[at]);
  if (differs >= 0) return `State Machine Safety: ${id} has committed another entry ${differs + 1}`;
  const durable = nodes.filter(({ disk }) => startsWith(disk.log, committed));
  const others = idsOf(nodes.filter((node) => !durable.includes(node)));
  const configuration = committedConfiguration(nodes, committed);
  if (configuration !== undefined && !haveMajority(configuration, others)) return undefined;
  return `Committed is durable: entry ${committed.length} is committed, and on the disks of ${durable.length} nodes`;
}

/** No node that lacks a committed entry can be elected, now or after any crashes. §5.4 */
function leaderCompleteness({ nodes, committed }: Situation): string | undefined {
  for (const candidate of nodes) {
    for (const { log, configurations } of [candidate, candidate.disk]) {
      if (startsWith(log, committed)) continue;
      const voters = nodes.filter((voter) => voter === candidate || isUpToDate(log, voter.disk.log));
      if (!haveMajority(configurationAt(configurations), idsOf(voters))) continue;
      const names = voters.map(({ id }) => id).join(' and ');
      return `Leader Completeness: ${names} may elect ${candidate.id}, which lacks committed entry ${committed.length}`;
    }
  }
  return undefined;
}

/** The latest configuration in `committed`; undefined if no node has those entries. */
export function committedConfiguration(nodes: readonly NodeState[], committed: Log): Configuration | undefined {
  const holder = nodes.find(({ log }) => startsWith(log, committed));
  return holder && configurationAt(holder.configurations, committed.length);
}

function idsOf(nodes: readonly NodeState[]): ReadonlySet<NodeId> {
  return new Set(nodes.map(({ id }) => id));
}

export function startsWith(log: Log, start: Log): boolean {
  return start.every((term, at) => log[at] === term);
}

function isUpToDate(log: Log, than: Log): boolean {
  const [last, other] = [log.at(-1) ?? 0, than.at(-1) ?? 0];
  return last === other ? log.length >= than.length : last > other;
}
