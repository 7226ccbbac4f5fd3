import { randomUUID } from 'node:crypto';
import { SwarmError } from '#base/errors/errors.ts';
import type { Configuration, SnapshotMeta } from '#base/protocol/state.ts';
import { type ClusterId, INDEX_ZERO, TERM_ZERO } from '#base/values/ids.ts';
import type { StateMachine } from '../node/port.ts';
import type { SnapshotStore } from '../storage/port.ts';
import { refuseOtherReleases, type StartingMember } from './election.ts';
import type { EtcdAccess } from './engine.ts';
import { EtcdGateway, REASON, unless } from './gateway.ts';
import { EtcdStore, type LogState } from './store.ts';

export interface OpenOptions {
  readonly access: EtcdAccess;
  readonly clusterId: ClusterId;
  /** Used until the log holds a configuration. */
  readonly bootstrap: Configuration;
  /** Restored from the latest snapshot, if there is one. */
  readonly machine: StateMachine;
  /** The member that will follow the log. Absent for a mere reader. */
  readonly member?: StartingMember;
  /** The id of the log that this member has followed before; undefined for a new member. */
  readonly origin: string | undefined;
  /** It may begin the log. Others join one that exists. */
  readonly isFounder: boolean;
  /** Provides the snapshot with which a new log begins. Default: the log begins empty. */
  initialState?(): Promise<{ readonly meta: SnapshotMeta; readonly pieces: Iterator<Uint8Array> } | undefined>;
  readonly random?: () => number;
}

/** The log of a swarm in etcd, before this member follows it. */
export interface OpenedLog {
  readonly gateway: EtcdGateway;
  readonly store: EtcdStore;
  readonly state: LogState;
  readonly origin: string;
}

/**
 * Connects to etcd, makes the log if it is new, and restores the state machine.
 *
 * @throws SwarmError as `EtcdGateway` does; DATA_FOREIGN if etcd holds no log of this swarm, or another one than
 *   before; WRONG_PROTOCOL if a member of another release is running
 */
export async function openEtcdLog(options: OpenOptions): Promise<OpenedLog> {
  const { access, clusterId, random } = options;
  const gateway = new EtcdGateway(access, random);
  try {
    const store = new EtcdStore(gateway, clusterId);
    const origin = await findLog(store, gateway, options);
    if (options.member !== undefined) await refuseOtherReleases(store, options.member);
    let state: LogState | undefined;
    // Anyone may compact the revision that is being read. The next try reads a later one.
    while (state === undefined) state = await restore(store, options).catch(unless(REASON.compacted));
    return { gateway, store, state, origin };
  } catch (error) {
    gateway.close();
    throw error;
  }
}

async function restore(store: EtcdStore, { bootstrap, machine }: OpenOptions): Promise<LogState> {
  const { revision, snapshot } = await store.look(-1);
  if (snapshot === undefined) return { revision: 0, index: INDEX_ZERO, term: TERM_ZERO, configuration: bootstrap };
  const restoration = machine.restore();
  const state = await store.readSnapshot(snapshot, { at: revision, onPiece: (piece) => restoration.add(piece) });
  restoration.finish();
  return state;
}

/** Deletes the log of a swarm that is over. */
export async function removeEtcdLog(access: EtcdAccess, clusterId: string): Promise<void> {
  const gateway = new EtcdGateway(access);
  try {
    await new EtcdStore(gateway, clusterId).remove();
  } finally {
    gateway.close();
  }
}

/** A copy of the state on this disk, with which a restored swarm begins. */
export async function readCopy(
  copies: Pick<SnapshotStore, 'latest' | 'load'>,
): Promise<{ readonly meta: SnapshotMeta; readonly pieces: Iterator<Uint8Array> } | undefined> {
  if (copies.latest === undefined) return undefined;
  const pieces: Uint8Array[] = [];
  const meta = await new Promise<SnapshotMeta>((resolve, reject) => {
    const keep = (piece: Uint8Array): void => void pieces.push(piece.slice());
    copies.load(keep, (outcome) => (outcome.ok ? resolve(outcome.value) : reject(outcome.error)));
  });
  return { meta, pieces: pieces.values() };
}

async function findLog(
  store: EtcdStore,
  { place }: EtcdGateway,
  { initialState, isFounder, origin }: OpenOptions,
): Promise<string> {
  const found = await store.origin();
  if (found !== undefined && (origin ?? found) === found) return found;
  if (found === undefined && origin === undefined && isFounder) {
    return store.found(randomUUID(), await initialState?.());
  }
  const what = found === undefined ? 'does not contain the log of this swarm' : 'contains a different log than before';
  const advice =
    'It may be a different cluster, or its data was deleted. Restore it from an etcd snapshot, or create a new swarm';
  throw new SwarmError('DATA_FOREIGN', `${place} ${what}. ${advice}`);
}
