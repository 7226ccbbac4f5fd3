import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ifMissing, invariant, orElse, SwarmError } from '#base/errors/errors.ts';
import { MAX_RECORD_WRITES } from '#base/limits/tasks.ts';
import {
  type Configuration,
  haveMajority,
  isBefore,
  isVoter,
  type LogPosition,
  members,
} from '#base/protocol/state.ts';
import { mkdirSync, rmSync, writeFileSync } from '#base/shell/files.ts';
import { type ProjectPlace, type SwarmFolder, swarmFolder } from '#base/state/state-layout.ts';
import { type ClusterId, logIndex, type NodeId } from '#base/values/ids.ts';
import { decodeConfiguration } from '#consensus/raft/membership.ts';
import { holderOf } from '#consensus/storage/folder-lock.ts';
import {
  type OfflineState,
  plantSnapshot,
  readOfflineState,
  readSnapshot,
  renameDurably,
} from '#consensus/storage/offline-log.ts';
import { encodeEnvelope } from '#domain/commands/codec.ts';
import type { Envelope } from '#domain/commands/command.ts';
import { TaskMachine } from '#domain/machine/machine.ts';
import { nameOf } from './blob-store.ts';
import { memberIdOf, QUARANTINE_POLICY } from './identity.ts';
import { bootstrapConfiguration, draftSwarm, loadRoster, type Roster, type RosterNode } from './roster.ts';
import { completeState } from './stored-state.ts';

/** All data on this machine of a swarm that cannot elect a leader any more. */
export interface SurvivingData {
  readonly clusterId: ClusterId;
  /** Roster of the swarm's own folder, or of an instance that joined from here. */
  readonly roster: Roster;
  /** Instances of the new swarm. */
  readonly nodes: readonly RosterNode[];
  /** Folders of the old swarm, which the new one replaces. */
  readonly folders: readonly SwarmFolder[];
  readonly instances: readonly SurvivingInstance[];
  /** The instance with the latest log. */
  readonly best: SurvivingInstance;
  /** Members according to the latest log. */
  readonly configuration: Configuration;
  /** Voters without usable data on this machine. */
  readonly lost: readonly NodeId[];
}

/** An instance of this machine whose log can be read. */
interface SurvivingInstance {
  readonly name: NodeId;
  readonly memberId: NodeId;
  readonly folder: SwarmFolder;
  readonly state: OfflineState;
}

/** The folders with the data of a swarm. They are only read, so another user may own them. */
export type DataPlace = Pick<ProjectPlace, 'joined' | 'standing' | 'state'>;

/**
 * Reads all data of a swarm on this machine, or that in `places`, whose first one names the swarm. Writes nothing.
 *
 * @throws SwarmError NOT_RUNNING when there is none; ALREADY_RUNNING while an instance is up; DATA_DAMAGED when nothing
 *   of it can be read.
 */
export async function findSurvivingData(
  project: DataPlace,
  places: readonly SwarmFolder[] = foldersOf(project),
): Promise<SurvivingData> {
  const [first] = places;
  if (first === undefined) {
    throw new SwarmError('NOT_RUNNING', `no swarm data found in ${project.state}`);
  }
  const roster = loadRoster(first);
  if (roster.engine !== undefined) {
    const message = `the swarm in ${first.root} stores its log in ${roster.engine}; restore etcd from a snapshot, or restore the swarm from a backup`;
    throw new SwarmError('BAD_INPUT', message);
  }
  const clusterId = roster.clusterId as ClusterId;
  const folders = places.filter((folder) => loadRoster(folder).clusterId === clusterId);
  const instances: SurvivingInstance[] = [];
  const nodes = new Map<string, RosterNode>();
  for (const folder of folders) {
    for (const node of loadRoster(folder).nodes) {
      nodes.set(node.id, node);
      const name = node.id as NodeId;
      const pid = holderOf(folder.wal(name));
      if (pid !== undefined) {
        throw new SwarmError(
          'ALREADY_RUNNING',
          `${name} is running (pid ${pid}); stop it first with "raft-manager down"`,
        );
      }
      const memberId = memberIdOf(folder, name);
      const state = await readOfflineState(folder.wal(name), { clusterId, nodeId: memberId });
      if (state !== undefined) instances.push({ name, memberId, folder, state });
    }
  }
  const best = instances.find(({ state }) => !instances.some((other) => isBefore(state.last, other.state.last)));
  if (best === undefined) {
    throw new SwarmError('DATA_DAMAGED', `no log found in ${project.state}; use "raft-manager restore" with a backup`);
  }
  const configuration = configurationOf(best.state, roster);
  const sound = soundOf(instances);
  const lost = members(configuration).filter((id) => isVoter(configuration, id) && !sound.has(id));
  return { clusterId, roster, nodes: [...nodes.values()], folders, instances, best, configuration, lost };
}

/** The standing swarm with the local instances that joined it, or instances that joined a swarm elsewhere. */
export function foldersOf(project: DataPlace): readonly SwarmFolder[] {
  const joined = existsSync(project.joined) ? readdirSync(project.joined) : [];
  return [project.standing, ...joined.map((name) => join(project.joined, name))]
    .map(swarmFolder)
    .filter(({ roster }) => existsSync(roster));
}

function configurationOf({ entries, snapshot }: OfflineState, roster: Roster): Configuration {
  const latest = entries.findLast(({ kind }) => kind === 'config');
  if (latest !== undefined) return decodeConfiguration(latest.data);
  return snapshot?.meta.configuration ?? bootstrapConfiguration(roster);
}

/** True when the remaining voters can still elect a leader, so that no recovery is needed. */
export function hasMajority({ configuration, instances }: SurvivingData): boolean {
  return haveMajority(configuration, soundOf(instances));
}

/** Members whose log is undamaged, so that they can vote. A damaged one needs the others first. */
function soundOf(instances: readonly SurvivingInstance[]): ReadonlySet<NodeId> {
  return new Set(instances.flatMap(({ memberId, state }) => (state.damage === undefined ? [memberId] : [])));
}

/** The state with which a new swarm starts. */
export interface InitialState {
  readonly machine: TaskMachine;
  /** The last entry in `machine`. The new log continues after it, so that fences and indexes keep rising. */
  readonly last: LogPosition;
  /** Blobs that `machine` names, by SHA-256. */
  readonly blobs: ReadonlyMap<string, Uint8Array>;
  /** Names the entries up to `last` that are missing, if any. */
  readonly incomplete: SwarmError | undefined;
}

/** The state after the whole log of the best instance, including entries that may be uncommitted. */
export async function initialStateFrom({ best, clusterId }: SurvivingData): Promise<InitialState> {
  const { state, folder, name } = best;
  const machine = new TaskMachine();
  if (state.snapshot !== undefined) {
    const restoration = machine.restore();
    await readSnapshot(state.snapshot, clusterId, (piece) => restoration.add(piece));
    restoration.finish();
  }
  const incomplete = completeState(machine, { ...state, snapshot: state.snapshot?.meta });
  for (const entry of state.entries) {
    if (entry.kind === 'command' && entry.index > machine.appliedIndex) machine.apply(entry);
  }
  const blobs = [...machine.namedBlobs()].flatMap((sha256) => {
    const content = readBlobFile(folder.blobs(name), sha256);
    return content === undefined ? [] : [[sha256, content] as const];
  });
  return { machine, last: state.last, blobs: new Map(blobs), incomplete };
}

/** The state of a swarm that is down, from the latest log on this machine; undefined if it has never been started. */
export async function readStoppedSwarm(folder: SwarmFolder): Promise<TaskMachine | undefined> {
  return (await readStoppedState(folder))?.machine;
}

/** The same, and whether the voters of this machine are a majority, so that no other machine can have a later state. */
export async function readStoppedState(
  folder: SwarmFolder,
): Promise<{ readonly machine: TaskMachine; readonly isLatest: boolean } | undefined> {
  const { nodes } = loadRoster(folder);
  if (!nodes.some(({ id }) => existsSync(folder.wal(id as NodeId)))) return undefined;
  const place = { state: folder.root, standing: folder.root, joined: join(folder.root, 'joined') };
  const data = await findSurvivingData(place);
  return { machine: (await initialStateFrom(data)).machine, isLatest: hasMajority(data) };
}

/** The same state, paused: no task is assigned until the user resumes the swarm. */
export function paused(state: InitialState, reason: string): InitialState {
  return withCommand(state, { kind: 'pause', reason });
}

/** The state after one more command, which must succeed. `machine` is changed in place. */
export function withCommand({ last, machine, ...rest }: InitialState, body: Envelope['body']): InitialState {
  const index = logIndex(last.index + 1);
  const data = encodeEnvelope({ at: Date.now(), body });
  const { result } = machine.apply({ index, term: last.term, kind: 'command', data });
  invariant(result.ok, `the ${body.kind} command must succeed`);
  return { ...rest, machine, last: { index, term: last.term } };
}

/**
 * Creates a swarm with a new id, whose first members all start with `initialState`. Members of the former swarm are not
 * members of it. The folder `place` appears only once everything is durable.
 *
 * @throws SwarmError ALREADY_RUNNING when `place` exists.
 */
export async function bootstrapFrom(place: string, roster: Roster, initialState: InitialState): Promise<SwarmFolder> {
  if (existsSync(place)) throw new SwarmError('ALREADY_RUNNING', `${place} already exists`);
  const draftRoot = `${place}.${process.pid}.draft`;
  rmSync(draftRoot, { recursive: true, force: true });
  try {
    const draft = draftSwarm(draftRoot, roster);
    const { index, term } = withoutAccess(initialState);
    const meta = { index, term, configuration: bootstrapConfiguration(roster) };
    for (const { id } of roster.nodes) {
      const name = id as NodeId;
      if (index > 0) {
        const owner = { clusterId: roster.clusterId as ClusterId, nodeId: name };
        await plantSnapshot({ folder: draft.wal(name), ...owner }, meta, initialState.machine.capture(index));
      }
      writeBlobs(draft.blobs(name), initialState.blobs);
    }
    await renameDurably(draftRoot, place);
  } catch (error) {
    rmSync(draftRoot, { recursive: true, force: true });
    throw error;
  }
  return swarmFolder(place);
}

/**
 * Removes the authorities, certificates, tokens and roles of the former swarm, but not the quarantine policy, with
 * ordinary commands after the last entry. Returns the new last entry.
 */
function withoutAccess({ machine, last }: InitialState): LogPosition {
  const gone = [...machine.records.values()].filter(
    ({ namespace, key }) => namespace === QUARANTINE_POLICY.namespace && key !== QUARANTINE_POLICY.key,
  );
  let { index } = last;
  for (let from = 0; from < gone.length; from += MAX_RECORD_WRITES) {
    const writes = gone.slice(from, from + MAX_RECORD_WRITES).map(({ namespace, key }) => ({ namespace, key }));
    index = logIndex(index + 1);
    const data = encodeEnvelope({ at: Date.now(), body: { kind: 'record', writes } });
    const { result } = machine.apply({ index, term: last.term, kind: 'command', data });
    invariant(result.ok, 'deleting existing records must succeed');
  }
  return { index, term: last.term };
}

function writeBlobs(folder: string, blobs: InitialState['blobs']): void {
  if (blobs.size === 0) return;
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  for (const [sha256, content] of blobs) {
    writeFileSync(join(folder, sha256), content, { mode: 0o600, flush: true });
  }
}

/** A blob from the folder of a node; undefined when it is missing or damaged. */
export function readBlobFile(folder: string, sha256: string): Uint8Array | undefined {
  const content = orElse(() => new Uint8Array(readFileSync(join(folder, sha256))), ifMissing);
  return content !== undefined && nameOf(content).sha256 === sha256 ? content : undefined;
}
