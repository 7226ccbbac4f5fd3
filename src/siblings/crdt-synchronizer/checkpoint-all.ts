import { ifCode } from '#base/errors/errors.ts';
import type { ClusterClient } from '#swarm/client/client.ts';
import { crdt } from './client.ts';

/** Writes all shared documents to the log, so that the next snapshot contains them. Returns their names. */
export async function checkpointDocuments(client: ClusterClient, timeoutMs: number): Promise<readonly string[]> {
  const documents = crdt(client);
  const names = (await documents.list({ timeoutMs })).map(({ name }) => name);
  for (const name of names) {
    // It may have been cleared since it was listed.
    const found = await documents.get(name, { strong: true, timeoutMs }).catch(ifCode('UNKNOWN_DOCUMENT'));
    if (found !== undefined) await documents.checkpoint(name, { timeoutMs }).catch(ifCode('UNKNOWN_DOCUMENT'));
  }
  return names;
}
