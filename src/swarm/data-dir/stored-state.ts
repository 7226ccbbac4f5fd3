import { SwarmError } from '#base/errors/errors.ts';
import type { LogStorage, RecoveredLog, SnapshotStore } from '#consensus/storage/port.ts';
import type { TaskMachine } from '#domain/machine/machine.ts';

/**
 * Elections and membership changes put entries into the log that are no commands. More of them in a row, without one
 * command between them, do not happen: a leader has its members compared every minute, which is a command.
 */
const MAX_ENTRIES_WITHOUT_COMMAND = 100;

/**
 * Completes a state that came from a snapshot. The first release could store one whose state ended before the log index
 * that the file names; what it lacks is taken from the entries that the log keeps behind its snapshot.
 *
 * Returns an error that names the entries which are in neither, if there must have been commands among them.
 */
export function completeState(
  machine: TaskMachine,
  { snapshot, base, entries }: Pick<RecoveredLog, 'snapshot' | 'base' | 'entries'>,
): SwarmError | undefined {
  if (snapshot === undefined) return undefined;
  const held = machine.appliedIndex;
  for (const entry of entries) {
    if (entry.index > snapshot.index) break;
    if (entry.kind === 'command' && entry.index > held) machine.apply(entry);
  }
  const from = held + 1;
  const to = Math.min(base.index, snapshot.index);
  if (to - held <= MAX_ENTRIES_WITHOUT_COMMAND) return undefined;
  return new SwarmError(
    'DATA_DAMAGED',
    `the stored state is missing log entries ${from} to ${to}, which an earlier release removed. Compare the instances with "raft-manager verify" and run "raft-manager doctor"; a backup may still contain the entries`,
    { from, to },
  );
}

/** Restores the state machine from the newest snapshot. Entries that must be missing are reported to `onTrouble`. */
export async function loadState(
  { recovered, snapshots }: LogStorage,
  machine: TaskMachine,
  onTrouble: (error: SwarmError) => void,
): Promise<void> {
  if (snapshots.latest !== undefined) await restoreSnapshot(snapshots, machine);
  const incomplete = completeState(machine, recovered);
  if (incomplete !== undefined) onTrouble(incomplete);
}

function restoreSnapshot(snapshots: SnapshotStore, machine: TaskMachine): Promise<void> {
  const restoration = machine.restore();
  return new Promise((resolve, reject) => {
    let failure: unknown;
    const add = (piece: Uint8Array): void => {
      try {
        if (failure === undefined) restoration.add(piece);
      } catch (error) {
        failure = error;
      }
    };
    snapshots.load(add, (outcome) => {
      if (failure !== undefined) return reject(failure);
      if (!outcome.ok) return reject(outcome.error);
      restoration.finish();
      resolve();
    });
  });
}
