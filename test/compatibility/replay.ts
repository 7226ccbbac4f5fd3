import type { Entry } from '#base/protocol/state.ts';
import { findOfflineLog, ownerOf, readOfflineState, readSnapshot } from '#consensus/storage/offline-log.ts';
import { decodeEnvelope } from '#domain/commands/codec.ts';
import { TaskMachine } from '#domain/machine/machine.ts';
import type { Answers } from '#index.ts';
import { findDetail } from '#swarm/server/queries.ts';

interface Replay {
  readonly machine: TaskMachine;
  /** State hashes by log index, from the newest snapshot on. */
  readonly hashes: ReadonlyMap<number, string>;
  /** Kinds of command that were applied at least once. */
  readonly kinds: ReadonlySet<string>;
}

/**
 * Recovers the data in `wal` as a starting node does: loads the newest snapshot and applies the commands after it.
 * Throws if anything is missing or damaged.
 */
export async function replay(wal: string, onApplied?: (machine: TaskMachine, entry: Entry) => void): Promise<Replay> {
  const owner = ownerOf((await findOfflineLog(wal)).segments);
  if (owner === undefined) throw new Error(`${wal} does not say whose log it is`);
  const found = await readOfflineState(wal, owner);
  if (found === undefined) throw new Error(`${wal} holds no log`);
  const { damage, entries, snapshot } = found;
  if (damage !== undefined) throw damage;
  const machine = new TaskMachine();
  if (snapshot !== undefined) {
    const restoration = machine.restore();
    await readSnapshot(snapshot, owner.clusterId, (piece) => restoration.add(piece));
    restoration.finish();
  }
  const hashes = new Map([[machine.appliedIndex, machine.stateHash]]);
  const kinds = new Set<string>();
  for (const entry of entries) {
    if (entry.kind !== 'command' || entry.index <= machine.appliedIndex) continue;
    const { result } = machine.apply(entry);
    if (result.ok) kinds.add(decodeEnvelope(entry.data)?.body.kind ?? '');
    hashes.set(entry.index, machine.stateHash);
    onApplied?.(machine, entry);
  }
  return { machine, hashes, kinds };
}

/** All tasks as an instance reports them. */
export function detailsIn(machine: TaskMachine): readonly Answers['task'][] {
  return [...machine.tasks.keys()].map((id) => findDetail(machine, id));
}
