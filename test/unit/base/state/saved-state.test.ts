import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import {
  findSavedState,
  savedStatePath,
  saveState,
  startSavingState,
  updateSavedState,
} from '#base/state/saved-state.ts';
import type { ClusterId, NodeId } from '#base/values/ids.ts';
import { openWal } from '#consensus/storage/wal.ts';
import { BlobStore } from '#swarm/data-dir/blob-store.ts';
import { writeWhole } from '#swarm/data-dir/files.ts';
import { stateSecrets } from '#work/sandbox/policy.ts';
import { TestRepository } from '../../../support/worktree/repository.ts';

function openState(...files: readonly string[]) {
  const { git, top } = new TestRepository();
  const state = join(top, '.raft-manager');
  const saved = savedStatePath(state) ?? '';
  mkdirSync(join(state, 'swarm', 'supervisor'), { recursive: true });
  for (const file of ['log', ...files]) {
    mkdirSync(dirname(join(state, file)), { recursive: true });
    writeFileSync(join(state, file), 'first');
  }
  saveState(state);
  const isSaved = (file: string) => existsSync(join(saved, file));
  return { clean: () => git('clean', '-fdx'), git, isSaved, saved, state };
}

test('a deletion loses no write, and a copy in its place changes nothing that is saved', () => {
  const { clean, saved, state } = openState();
  const copy = join(dirname(state), '.git', 'copy');
  cpSync(state, copy, { recursive: true });
  appendFileSync(join(state, 'log'), ' second');
  expect(findSavedState(state)).toBeUndefined();
  clean();
  renameSync(copy, state);
  updateSavedState(state);
  expect(findSavedState(state)).toBe(saved);
  expect(readFileSync(join(saved, 'log'), 'utf8')).toBe('first second');
});

test('new files are saved before their writers return', async () => {
  const { isSaved, state } = openState();
  writeWhole(join(state, 'runs/one/order.json'), '{}', 0o600);
  const { sha256 } = await new BlobStore(join(state, 'blobs')).put(new Uint8Array(1));
  const wal = await openWal({ folder: join(state, 'wal'), clusterId: 'c' as ClusterId, nodeId: 'n' as NodeId });
  await wal.close();
  expect(['runs/one/order.json', `blobs/${sha256}`, 'wal/00000001.wal'].filter((file) => !isSaved(file))).toEqual([]);
});

test('a link outlives its original for the grace period, as git may be deleting the directory', () => {
  const { isSaved, state } = openState('runs/one/order.json');
  rmSync(join(state, 'runs'), { recursive: true });
  updateSavedState(state, 3_600_000);
  expect(isSaved('runs/one/order.json')).toBe(true);
  updateSavedState(state);
  expect(isSaved('runs')).toBe(false);
});

test('only the transcripts of runs with a directory are saved', () => {
  const { isSaved } = openState('runs/open/order.json', 'transcripts/open/a', 'transcripts/ended/a');
  expect([isSaved('transcripts/open/a'), isSaved('transcripts/ended')]).toEqual([true, false]);
});

test.each([
  { why: 'the swarm had stopped', before: (state: string) => startSavingState(state)('stopped') },
  {
    why: 'the directory was moved',
    before: (state: string) => renameSync(state, join(dirname(state), '.git', 'moved')),
  },
  {
    why: 'a file could not be linked',
    before(state: string) {
      mkdirSync(join(savedStatePath(state) ?? '', 'new', 'in-the-way'), { recursive: true });
      writeWhole(join(state, 'new'), '', 0o600);
    },
  },
])('nothing is restored if $why', ({ before }) => {
  const { clean, state } = openState();
  before(state);
  clean();
  expect(findSavedState(state)).toBeUndefined();
});

test('a sandbox hides the links, which include the token', () => {
  const { saved, state } = openState();
  expect(stateSecrets(join(state, 'swarm'))).toContain(saved);
});

test('a state directory in a linked worktree does not replace the saved state of the main checkout', () => {
  const { clean, git, saved, state } = openState();
  const linked = join(dirname(state), '..', 'linked');
  git('commit', '--allow-empty', '--message=first');
  git('worktree', 'add', '--detach', linked);
  mkdirSync(join(linked, '.raft-manager', 'swarm', 'supervisor'), { recursive: true });
  saveState(join(linked, '.raft-manager'));
  clean();
  expect(findSavedState(state)).toBe(saved);
  expect(readFileSync(join(saved, 'log'), 'utf8')).toBe('first');
  expect(findSavedState(join(linked, '.raft-manager'))).toBeUndefined();
});
