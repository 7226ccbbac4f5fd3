import { type Configuration, haveMajority, isVoter, members } from '#base/protocol/state.ts';
import type { NodeId } from '#base/values/ids.ts';
import { type EtcdHealth, type EtcdNodeStatus, healthOf } from '#consensus/etcd/port.ts';
import type { NodeStatus, PeerStatus } from '#consensus/node/port.ts';
import type { Endpoint } from '../data-dir/endpoints.ts';
import type { Roster } from '../data-dir/roster.ts';

// "raft-manager status" loads this file before all others: no schema library here.

/** One node as `status --json` shows it. */
export interface NodeJson {
  readonly id: string;
  readonly agent: string | null;
  readonly url: string | null;
  readonly pid: number | null;
  readonly host: string | null;
  readonly role: 'leader' | 'follower' | 'candidate' | 'learner' | 'down';
  /** Why an instance of this machine is in quarantine; null when it is not. */
  readonly quarantined: string | null;
  /** Set if it seems `down` because it runs another release; says which machine to upgrade. */
  readonly refusal?: string;
  /** Votes in the present configuration, in either half of a joint one. */
  readonly voter: boolean;
  /** False for an instance of this machine that was removed or has not joined yet. */
  readonly member: boolean;
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** Entries behind the highest known commit index. */
  readonly lag: number;
  /** Time since the last contact between the node and its leader; null when unknown. */
  readonly lastContactMs: number | null;
  /** Replication from the leader to this node; null for the leader and without one. */
  readonly progress: Pick<PeerStatus, 'mode' | 'matchIndex' | 'lag' | 'inFlight'> | null;
  /** Index of its latest snapshot; 0 without one. */
  readonly snapshotIndex: number;
  /** First index of its log; 0 while it is down. */
  readonly firstIndex: number;
  /** Progress of the repair of a damaged log, during which the node does not vote; null otherwise. */
  readonly repairing: NonNullable<NodeStatus['repairing']> | null;
}

export interface ClusterStatus {
  readonly swarm: string;
  readonly clusterId: string;
  readonly coordinator: string | null;
  readonly term: number;
  readonly elections: number;
  /** Commands are decided: the coordinator hears a majority of the voters, or the etcd that holds the log. */
  readonly quorum: boolean;
  /** Where the log is, as in the roster; null: in files of the instances. */
  readonly engine: string | null;
  /** Space and compaction of that etcd, as the coordinator saw them last. Absent without an engine. */
  readonly etcd?: EtcdHealth;
  /** The members, according to the leader. In a joint phase, `votersOutgoing` votes as well. */
  readonly configuration: Configuration;
  readonly nodes: readonly NodeJson[];
}

/** A node to ask: an instance of this folder, or a member elsewhere. */
export interface Place {
  readonly id: NodeId;
  readonly agent: string | null;
  readonly url: string | undefined;
  readonly endpoint: Endpoint | undefined;
  readonly quarantined: string | null;
}

/** What a node has answered; undefined if it has not. */
export interface Seen extends Place {
  readonly status: NodeStatus | undefined;
  readonly refusal?: string | undefined;
}

/** Two nodes may claim to lead for a moment. The later term counts. §5.1 */
export function currentLeader(seen: readonly Seen[]): NodeStatus | undefined {
  const leaders = seen.flatMap(({ status }) => (status?.role === 'leader' ? [status] : []));
  return leaders.sort((a, b) => b.term - a.term)[0];
}

export function summary(
  seen: readonly Seen[],
  {
    roster,
    configuration,
  }: { readonly roster: Pick<Roster, 'name' | 'clusterId' | 'engine'>; readonly configuration: Configuration },
): ClusterStatus {
  const leader: EtcdNodeStatus | undefined = currentLeader(seen);
  const commit = Math.max(0, ...seen.map(({ status }) => status?.commitIndex ?? 0));
  const followers = new Set(seen.flatMap(({ id, status }) => (status?.leaderId === leader?.id ? [id] : [])));
  return {
    swarm: roster.name,
    clusterId: roster.clusterId,
    coordinator: leader?.id ?? null,
    term: Math.max(0, ...seen.map(({ status }) => status?.term ?? 0)),
    elections: seen.reduce((sum, { status }) => sum + (status?.electionsWon ?? 0), 0),
    quorum: leader !== undefined && (roster.engine !== undefined || haveMajority(configuration, followers)),
    engine: roster.engine ?? null,
    ...(roster.engine !== undefined && { etcd: healthOf(leader?.etcd ?? { space: null, compaction: null }) }),
    configuration,
    nodes: seen.map((one) => nodeJson(one, { leader, commit, configuration })),
  };
}

interface View {
  readonly leader: NodeStatus | undefined;
  readonly commit: number;
  readonly configuration: Configuration;
}

function nodeJson({ id, agent, url, endpoint, quarantined, refusal, status }: Seen, view: View): NodeJson {
  const { leader, commit, configuration } = view;
  const peer = leader?.peers.find((one) => one.id === id);
  return {
    id,
    agent,
    url: url ?? null,
    pid: endpoint?.pid ?? null,
    host: endpoint?.host ?? null,
    role: status?.role ?? 'down',
    quarantined,
    ...(refusal !== undefined && { refusal }),
    voter: isVoter(configuration, id),
    member: members(configuration).includes(id),
    term: status?.term ?? 0,
    commitIndex: status?.commitIndex ?? 0,
    appliedIndex: status?.appliedIndex ?? 0,
    lag: status === undefined ? commit : commit - status.appliedIndex,
    lastContactMs: peer?.lastContactMs ?? status?.leaderContactMs ?? null,
    progress:
      peer === undefined
        ? null
        : { mode: peer.mode, matchIndex: peer.matchIndex, lag: peer.lag, inFlight: peer.inFlight },
    snapshotIndex: status?.snapshotIndex ?? 0,
    firstIndex: status?.firstIndex ?? 0,
    repairing: status?.repairing ?? null,
  };
}

/** The ids of the voters that do not respond, and are no instances of this machine. */
export function votersDownElsewhere(nodes: ClusterStatus['nodes']): readonly string[] {
  return nodes.filter(({ agent, role, voter }) => voter && role === 'down' && agent === null).map(({ id }) => id);
}
