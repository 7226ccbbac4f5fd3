/** Connects the port of the replicated log to its engine: Raft over a write-ahead log, or etcd. */
import { randomInt } from 'node:crypto';
import { SwarmError } from '#base/errors/errors.ts';
import { mkdirSync } from '#base/shell/files.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { systemClock } from '#base/time/clock.ts';
import type { ClusterId, NodeId } from '#base/values/ids.ts';
import { accessTo } from '#consensus/etcd/engine.ts';
import { createNode } from '#consensus/node/node.ts';
import type { NodeListener } from '#consensus/node/port.ts';
import type { ReplicatedLog } from '#consensus/node/replicated-log.ts';
import { raftConfig } from '#consensus/raft/config.ts';
import { lockFolder } from '#consensus/storage/folder-lock.ts';
import type { SnapshotStore } from '#consensus/storage/port.ts';
import { searchSnapshots } from '#consensus/storage/snapshot-folder.ts';
import { SnapshotFiles } from '#consensus/storage/snapshot-store.ts';
import { openWal, type WalOptions } from '#consensus/storage/wal.ts';
import { withoutRemedy } from '#consensus/storage/wal-damage.ts';
import type { Transport } from '#consensus/transport/port.ts';
import type { ApplyResult, TaskMachine } from '#domain/machine/machine.ts';
import { RELEASE } from '#swarm/client/release.ts';
import { loadRetention } from '#swarm/data-dir/etcd-retention.ts';
import { readIfThere, writeWhole } from '#swarm/data-dir/files.ts';
import { confirmIdentity } from '#swarm/data-dir/identity.ts';
import { bootstrapConfiguration, type Roster, type RosterNode } from '#swarm/data-dir/roster.ts';
import { loadState } from '#swarm/data-dir/stored-state.ts';

interface LogPlace {
  readonly folder: SwarmFolder;
  readonly name: NodeId;
  readonly clusterId: ClusterId;
  readonly machine: TaskMachine;
  readonly member: RosterNode;
  readonly memberId: NodeId;
  readonly roster: Roster;
  onTrouble(error: unknown): void;
}

/** What the log needs of the other parts. */
interface LogParts {
  readonly transport: Transport;
  readonly listener: NodeListener<ApplyResult>;
  readonly life: string;
}

export interface OpenLog {
  readonly snapshots: SnapshotStore;
  start(parts: LogParts): ReplicatedLog<ApplyResult>;
}

/** Opens the log of an instance with the engine that the roster names, and loads its state into the machine. */
export function openLog(place: LogPlace): Promise<OpenLog> {
  return place.roster.engine === undefined ? openOwnLog(place) : openLogInEtcd(place);
}

/** The log on this disk, replicated by the members. */
async function openOwnLog(place: LogPlace): Promise<OpenLog> {
  const { clusterId, folder, machine, member, memberId, name, onTrouble, roster } = place;
  const storage = await openWal({
    folder: folder.wal(name),
    clusterId,
    nodeId: memberId,
    hasPeers: hasPeers(roster),
    ...repairReports(name, onTrouble),
  });
  confirmIdentity(folder, name, memberId);
  await loadState(storage, machine, onTrouble);
  const settings = { ...raftSettings(roster, member), id: memberId, clusterId, storage, machine };
  return {
    snapshots: storage.snapshots,
    start: ({ listener, transport }) => createNode({ ...settings, listener, transport }),
  };
}

/** The log in the etcd that the roster names. On this disk are the lock of the instance, and copies for backups. */
async function openLogInEtcd({
  clusterId,
  folder,
  machine,
  member,
  memberId,
  name,
  roster,
}: LogPlace): Promise<OpenLog> {
  // Most swarms keep their log themselves, and start sooner without this.
  const { openEtcdLog, readCopy } = await import('#consensus/etcd/open.ts');
  const { EtcdNode } = await import('#consensus/etcd/node.ts');
  const retentionMs = loadRetention(folder, roster);
  const place = folder.wal(name);
  mkdirSync(place, { recursive: true, mode: 0o700 });
  const unlock = lockFolder(place);
  try {
    const copies = new SnapshotFiles(
      { folder: place, clusterId },
      (await searchSnapshots({ folder: place, clusterId })).whole,
    );
    const opened = await openEtcdLog({
      access: accessTo(roster.engine ?? '', process.env),
      bootstrap: bootstrapConfiguration(roster),
      clusterId,
      machine,
      member: { ...RELEASE, id: memberId },
      origin: readIfThere(folder.origin(name))?.trim(),
      isFounder: roster.seeds === undefined,
      initialState: () => readCopy(copies),
    });
    writeWhole(folder.origin(name), `${opened.origin}\n`, 0o600);
    const { rank, standing } = member;
    const settings = { ...opened, ...RELEASE, id: memberId, clusterId, machine, rank, standing, copies };
    const close = async (): Promise<void> => {
      await copies.close();
      unlock();
    };
    return {
      snapshots: copies,
      start: ({ life, listener }) => new EtcdNode<ApplyResult>({ ...settings, life, listener, retentionMs, close }),
    };
  } catch (error) {
    unlock();
    throw error;
  }
}

/** Deletes what a swarm that is over has left outside its folder. */
export async function removeLog({ clusterId, engine }: Pick<Roster, 'clusterId' | 'engine'>): Promise<void> {
  if (engine === undefined) return;
  const { removeEtcdLog } = await import('#consensus/etcd/open.ts');
  await removeEtcdLog(accessTo(engine, process.env), clusterId);
}

/** A single voter has no other member that could send it a damaged part of the log again. */
function hasPeers({ nodes, seeds }: Roster): boolean {
  return seeds !== undefined || nodes.filter(({ voter }) => voter).length > 1;
}

function repairReports(name: NodeId, report: (error: unknown) => void): Pick<WalOptions, 'onSalvaged' | 'onRepaired'> {
  return {
    onSalvaged: ({ damage, floor, kept }) => {
      const message = `${withoutRemedy(damage)}. ${name} will not vote until it has received the log up to entry ${floor.index} from its peers; the corrupt files are preserved next to ${kept[0]}`;
      report(new SwarmError('DATA_DAMAGED', message));
    },
    onRepaired: () => report(new Error(`${name} has recovered its log and is voting again`)),
  };
}

function raftSettings(roster: Roster, { rank, standing }: RosterNode) {
  return {
    bootstrap: bootstrapConfiguration(roster),
    config: raftConfig({ rank, standing }),
    seed: randomInt(2 ** 32),
    clock: systemClock,
  };
}
