import { SwarmError } from '../../protocol/errors.ts';
import type { Millis } from '../../protocol/ids.ts';
import { rmSync } from '../../shell/files.ts';
import { readIfThere, writeWhole } from './files.ts';
import { type SwarmFolder, swarmFolder } from './layout.ts';
import type { Roster } from './roster.ts';

// The setting of `--compact-etcd` has a separate file, because earlier releases reject a roster with unknown keys.

/** Stores the setting; 0 means off. Undefined leaves it as it is. */
export function saveRetention(folder: SwarmFolder, retentionMs: Millis | undefined): void {
  if (retentionMs !== undefined) writeWhole(folder.etcdRetention, `${retentionMs}\n`, 0o600);
}

/** As `saveRetention`. Returns a function that restores the previous setting. */
export function replaceRetention(folder: SwarmFolder, retentionMs: Millis | undefined): () => void {
  if (retentionMs === undefined) return () => undefined;
  const path = folder.etcdRetention;
  const previous = readIfThere(path);
  saveRetention(folder, retentionMs);
  return () => (previous === undefined ? rmSync(path, { force: true }) : writeWhole(path, previous, 0o600));
}

/**
 * The age from which on instances of this folder compact etcd's history; undefined: never. An instance that has joined a
 * swarm of this machine follows that swarm, unless it has its own setting.
 *
 * @throws SwarmError DATA_DAMAGED
 */
export function loadRetention(folder: SwarmFolder, { beside }: Pick<Roster, 'beside'>): Millis | undefined {
  const path = folder.etcdRetention;
  const text = readIfThere(path)?.trim();
  if (text === undefined) return beside === undefined ? undefined : loadRetention(swarmFolder(beside), {});
  if (!/^\d{1,16}$/.test(text)) {
    throw new SwarmError(
      'DATA_DAMAGED',
      `${path} must contain a number of milliseconds; delete it, or set --compact-etcd`,
    );
  }
  return Number(text) === 0 ? undefined : Number(text);
}
