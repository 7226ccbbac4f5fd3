import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { openUpdateStore } from '#siblings/crdt-synchronizer/update-store.ts';
import { BlobStore } from '#swarm/data-dir/blob-store.ts';

/** Names of the synced files and folders, in order. */
const synced: string[] = [];

// Records the calls to the file system: there is no other way to see what it was asked to make durable.
vi.mock('node:fs/promises', async (importOriginal) => {
  const original = await importOriginal<typeof import('node:fs/promises')>();
  const open: typeof original.open = async (path, ...rest) => {
    const handle = await original.open(path, ...rest);
    for (const call of ['sync', 'datasync'] as const) {
      const before = handle[call].bind(handle);
      handle[call] = () => {
        synced.push(basename(String(path)));
        return before();
      };
    }
    return handle;
  };
  return { ...original, open };
});

let root = '';
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'raft-manager-durable-'));
  const made = root;
  onTestFinished(() => rmSync(made, { recursive: true, force: true }));
  synced.length = 0;
});

test('the state of a task is durable before the log names it', async () => {
  const { sha256 } = await new BlobStore(join(root, 'blobs')).put(new Uint8Array([1, 2, 3]));
  expect(synced).toEqual([expect.stringMatching(`^${sha256}.*draft$`), 'blobs']);
});

test('a change of a shared document is durable before it is acknowledged', async () => {
  const { store } = await openUpdateStore({
    folder: join(root, 'documents'),
    newWriterId: () => ({ client: 1, actor: 'a' }),
    onUpdate: () => undefined,
    onDamage: () => undefined,
  });
  store.append('notes', new Uint8Array([1]));
  expect(await new Promise((resolve) => store.flush(resolve))).toBeUndefined();
  expect(synced).toEqual(['documents', '00000001.log']);
  await store.close();
});
