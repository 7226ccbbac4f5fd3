import { dirname } from 'node:path';
import { ifMissing, SwarmError } from '#base/errors/errors.ts';
import { syncFolder, writeAtomically } from '#base/shell/files.ts';
import type { ClusterId } from '#base/values/ids.ts';
import { copySnapshot } from '#consensus/storage/offline-log.ts';
import { type ClientOptions, type ClusterClient, withClient } from '../client/client.ts';
import { type LocalEndpoint, localEndpoints } from '../data-dir/endpoints.ts';
import { loadRoster } from '../data-dir/roster.ts';
import { readBlobFile } from '../data-dir/surviving-data.ts';
import { type Backup, initialStateOf } from './backup-file.ts';

export interface BackupSource extends Pick<ClientOptions, 'folder' | 'name' | 'version'> {
  readonly timeoutMs: number;
  /** Writes the shared documents to the log, and returns their names. */
  checkpointDocuments(client: ClusterClient, timeoutMs: number): Promise<readonly string[]>;
}

/** A newer snapshot may replace the one that is being read. */
const MAX_ATTEMPTS = 5;

export interface CreatedBackup {
  readonly backup: Backup;
  /** Names of the shared documents in the backup. */
  readonly documents: readonly string[];
  readonly missing: readonly string[];
}

/** Takes a backup from the first local instance that responds. @throws SwarmError NOT_RUNNING, NO_QUORUM */
export async function createBackup(source: BackupSource): Promise<CreatedBackup> {
  let failure: SwarmError | undefined;
  for (const endpoint of localEndpoints(source.folder)) {
    try {
      return await createBackupAt(source, endpoint);
    } catch (error) {
      // Try the next instance.
      if (!(error instanceof SwarmError)) throw error;
      failure = error;
    }
  }
  const message = 'no instance is running on this machine; run the backup on a machine with a running instance';
  throw failure ?? new SwarmError('NOT_RUNNING', message);
}

function createBackupAt(
  { checkpointDocuments, ...target }: BackupSource,
  { name, url }: LocalEndpoint,
): Promise<CreatedBackup> {
  const { folder, timeoutMs } = target;
  const roster = loadRoster(folder);
  return withClient({ ...target, url }, async (client) => {
    // A linearizable read first, so that the snapshot contains every acknowledged command.
    await client.query({ kind: 'overview' });
    const documents = await checkpointDocuments(client, timeoutMs);
    const { index } = await client.snapshot(timeoutMs);
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
      const copy = await copySnapshot(folder.wal(name), roster.clusterId as ClusterId).catch(ifMissing);
      if (copy === undefined || copy.meta.index < index) continue;
      const bare = {
        createdAt: new Date().toISOString(),
        roster,
        last: { index: copy.meta.index, term: copy.meta.term },
        snapshot: copy.bytes,
      };
      const { machine } = initialStateOf(folder.wal(name), { ...bare, tasks: {}, blobs: new Map() });
      const named = [...machine.namedBlobs()];
      const found = named.flatMap((sha256) => {
        const content = readBlobFile(folder.blobs(name), sha256);
        return content === undefined ? [] : [[sha256, content] as const];
      });
      const blobs = new Map(found);
      const missing = named.filter((sha256) => !blobs.has(sha256));
      return { backup: { ...bare, tasks: machine.counts, blobs }, documents, missing };
    }
    throw new SwarmError('BUSY', `cannot read a snapshot of ${name}: it was replaced during every attempt`);
  });
}

/** Writes a file so that it is complete or absent, even after a power cut. */
export async function writeDurably(path: string, bytes: Uint8Array): Promise<void> {
  await writeAtomically(path, bytes, { mode: 0o600, flush: true });
  await syncFolder(dirname(path));
}
