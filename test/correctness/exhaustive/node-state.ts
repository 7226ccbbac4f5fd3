import type { Message } from '#base/protocol/message.ts';
import { type Configuration, type Entry, type HardState, type LogWrite, NO_DATA } from '#base/protocol/state.ts';
import { type LogIndex, logIndex, type NodeId, type Term, term } from '#base/values/ids.ts';
import { raftConfig } from '#consensus/raft/config.ts';
import type { Core, Leader, Role } from '#consensus/raft/core.ts';
import { decodeConfiguration, encodeConfiguration } from '#consensus/raft/membership.ts';
import type { createRaft, Raft } from '#consensus/raft/raft.ts';
import type { Random } from '#consensus/raft/random.ts';
import { type Configurations, configurationAt } from './membership.ts';

/** Small appends, so that a follower may hold any part of its leader's log. */
const CONFIG = raftConfig({ maxAppendBytes: 1 });

/** The time of every step. Times are not part of a state: each timeout may fire next, however long it is. */
export const NOW = 1_000_000;
/** When a leader sends its next heartbeats, and no other timeout has fired. */
export const HEARTBEAT_AT = NOW + CONFIG.heartbeatIntervalMs;

/** What a disk holds: term and vote, the terms of the log's entries, and the configurations among them. */
export interface DiskImage {
  readonly hardState: HardState;
  readonly log: readonly Term[];
  readonly configurations: Configurations;
}

/** Everything about one node that its next steps depend on. */
export interface NodeState extends DiskImage {
  readonly id: NodeId;
  readonly commitIndex: LogIndex;
  readonly role: Role;
  readonly durableIndex: LogIndex;
  readonly disk: DiskImage;
  /** Writes under way, oldest first: the last index that each makes durable, and the disk after it. */
  readonly writes: readonly { readonly lastIndex: LogIndex; readonly disk: DiskImage }[];
  /** Messages that leave after the first `writes` of those. */
  readonly waiting: readonly { readonly writes: number; readonly message: Message }[];
}

export function emptyDisk(bootstrap: Configuration): DiskImage {
  const configurations = [{ index: 0, configuration: bootstrap }];
  return { hardState: { term: term(0), votedFor: undefined }, log: [], configurations };
}

/** A process that has just started from `disk`. */
export function boot(create: typeof createRaft, id: NodeId, disk: DiskImage): NodeState {
  const { core } = startFollower(create, { ...disk, id, commitIndex: logIndex(0) });
  return captureState(core, { disk, writes: [], waiting: [] });
}

/** A follower without a leader, whose whole log is durable. */
export function startFollower(
  create: typeof createRaft,
  { id, hardState, log, configurations, commitIndex }: DiskImage & Pick<NodeState, 'id' | 'commitIndex'>,
  random: Random = () => 0.5,
): Raft {
  const entries = log.map((each, at): Entry => {
    const position = { index: logIndex(at + 1), term: each };
    const change = configurations.find(({ index }) => index === position.index);
    if (change !== undefined) return { ...position, kind: 'config', data: encodeConfiguration(change.configuration) };
    return { ...position, kind: each === log[at - 1] ? 'command' : 'noop', data: NO_DATA };
  });
  const bootstrap = configurationAt(configurations, 0);
  const raft = create({ id, hardState, config: CONFIG, bootstrap, now: NOW, random, entries });
  raft.core.log.commit(commitIndex);
  raft.core.out.committedFrom = commitIndex;
  return raft;
}

/** A process in exactly this state. */
export function resume(create: typeof createRaft, state: NodeState): Raft {
  const raft = startFollower(create, state);
  const { core } = raft;
  core.role = settledRole(state.role, 0);
  // Not part of a state, as every node may campaign at any time: see `LiveNode.campaign`.
  core.blocksElection = core.role.kind === 'candidate';
  const pending = state.writes.map(({ lastIndex }, at) => ({ sequence: at + 1, issuedAt: NOW, lastIndex }));
  Object.assign(core.durability, { issued: pending.length, durableIndex: state.durableIndex, pending });
  return raft;
}

/** The state between two steps, without times and without what only reads and statistics use. */
export function captureState(
  core: Core,
  { disk, writes, waiting }: Pick<NodeState, 'disk' | 'waiting'> & { readonly writes: readonly DiskImage[] },
): NodeState {
  const { pending } = core.durability;
  const entries = core.log.range(core.log.firstIndex, core.log.lastIndex);
  return {
    id: core.id,
    hardState: { term: core.term, votedFor: core.votedFor },
    log: entries.map((entry) => entry.term),
    configurations: [...disk.configurations.slice(0, 1), ...configurationsIn(entries)],
    commitIndex: core.log.commitIndex,
    role: settledRole(core.role, core.durability.completed),
    durableIndex: core.durability.durableIndex,
    disk,
    // A truncation lowers what a write that is under way makes durable.
    writes: writes.map((after, at) => ({ lastIndex: pending[at]?.lastIndex ?? logIndex(0), disk: after })),
    waiting,
  };
}

/** A copy in which no time matters: everything is due, and no leader is protected from candidates. */
function settledRole(role: Role, completed: number): Role {
  switch (role.kind) {
    case 'follower': {
      const { kind, leaderId } = role;
      return {
        kind,
        leaderId,
        leaderContactAt: undefined,
        electionTimeoutMs: 1,
        electionDeadline: NOW,
        hasDeferred: true,
        activeAt: NOW,
        isPatient: false,
      };
    }
    case 'leader':
      return settledLeader(role);
    default: {
      const ownVoteSequence = Math.max(0, role.ownVoteSequence - completed);
      return { ...role, votes: new Map(role.votes), roundDeadline: NOW, ownVoteSequence };
    }
  }
}

function settledLeader(leader: Leader): Leader {
  const timing = { round: 0, heardAt: NOW, sentAt: NOW, roundTripMs: undefined };
  const contacts = [...leader.contacts].map(([peer, { sentCommit }]) => {
    const times = { lastContactAt: NOW, answeredRound: 0, confirmedAt: Number.NEGATIVE_INFINITY, timing };
    return [peer, { ...times, standing: undefined, waitMs: 0, sentCommit }] as const;
  });
  return {
    ...leader,
    progress: new Map(leader.progress),
    contacts: new Map(contacts),
    removedPeers: new Map(),
    settledConfiguration: undefined,
    heartbeatDeadline: HEARTBEAT_AT,
    activeAt: 0,
    // All heartbeats are of this round: only reads tell them apart.
    round: 1,
    sentRounds: [],
    sentHeartbeats: [],
    reads: [],
    transferNotBefore: NOW,
  };
}

/** The disk after `write`, as storage applies it. */
export function written(disk: DiskImage, { hardState, truncateFrom, entries }: LogWrite): DiskImage {
  const kept = truncateFrom === undefined ? disk.log.length : truncateFrom - 1;
  return {
    hardState: hardState ?? disk.hardState,
    log: [...disk.log.slice(0, kept), ...entries.map((entry) => entry.term)],
    configurations: [...disk.configurations.filter(({ index }) => index <= kept), ...configurationsIn(entries)],
  };
}

function configurationsIn(entries: readonly Entry[]): Configurations {
  return entries
    .filter(({ kind }) => kind === 'config')
    .map(({ index, data }) => ({ index, configuration: decodeConfiguration(data) }));
}

/** Names the nodes in a description, so that states which differ only by names can be recognized. */
export type Rename = (id: NodeId | undefined) => string;

export const plainName: Rename = (id) => id ?? '-';

/** Equal for equal states, and only for those. */
export function describeState(state: NodeState, rename: Rename): string {
  const { id, commitIndex, role, durableIndex, disk, writes, waiting } = state;
  return [
    `${rename(id)} ${describeDisk(state, rename)} c${commitIndex} d${durableIndex} ${describeRole(role, rename)}`,
    `disk ${describeDisk(disk, rename)}`,
    ...writes.map((write) => `write ${write.lastIndex} ${describeDisk(write.disk, rename)}`),
    ...waiting.map((held) => `after ${held.writes}: ${describeMessage(held.message, rename)}`).sort(),
  ].join('; ');
}

function describeDisk(disk: DiskImage, rename: Rename): string {
  return `${rename(disk.hardState.votedFor)} ${describeLog(disk, rename)}`;
}

/** The term and the log, without the vote. */
export function describeLog({ hardState, log, configurations }: DiskImage, rename: Rename): string {
  return `t${hardState.term} [${log}] ${describeConfigurations(configurations.slice(1), rename)}`;
}

function describeConfigurations(all: Configurations, rename: Rename): string {
  const described = all.map(({ index, configuration: { voters, votersOutgoing, learners, learnersNext } }) => {
    const lists = [voters, votersOutgoing, learners, learnersNext].map((ids) => ids.map(rename).sort().join(''));
    return `${index}:${lists.join('/')}`;
  });
  return described.join();
}

function describeRole(role: Role, rename: Rename): string {
  if (role.kind === 'follower') return `follows ${rename(role.leaderId)}`;
  if (role.kind === 'leader') {
    const peers = [...role.progress].map(([peer, progress]) => {
      return `${rename(peer)} ${JSON.stringify(progress)} ${role.contacts.get(peer)?.sentCommit}`;
    });
    return `leads ${role.uncommittedBytes} ${peers.sort().join(' ')}`;
  }
  const votes = [...role.votes].map(([voter, granted]) => `${rename(voter)}${granted ? '+' : '-'}`).sort();
  return `${role.kind} ${votes.join('')} ${role.transfer} ${role.ownVoteSequence}`;
}

export function describeMessage({ from, to, type, ...content }: Message, rename: Rename): string {
  const told = JSON.stringify(content, (key, value) => {
    if (key !== 'entries') return value;
    const entries = value as readonly Entry[];
    return `${entries.map((entry) => entry.term)} ${describeConfigurations(configurationsIn(entries), rename)}`;
  });
  return `${rename(from)}→${rename(to)} ${type} ${told}`;
}

/** Heartbeats of different rounds have the same effect where no client reads. */
export function settledMessage(message: Message): Message {
  return 'round' in message ? { ...message, round: 1 } : message;
}
