/** Where a run keeps the output of `setup` on this machine, and for how long. */
import { existsSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import * as z from 'zod';
import { ifSwarmError, isSystemError } from '#base/errors/errors.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { mkdir, rm } from '#base/shell/files.ts';
import { holderOf } from '#consensus/storage/folder-lock.ts';
import { gitFolder, type Worktree } from '../../git/place.ts';
import { entriesIn } from '../../sandbox/paths.ts';
import { removeEmptyParents } from '../checkout/remove-checkout.ts';
import { readStored, writeStored } from '../record/record.ts';
import { discardTree } from './file-trees.ts';

const MAX_ENTRIES = 8;

/** The record of where a run's store is. `parent` is the directory of the run's worktrees. */
const locationSchema = z.object({ parent: z.string(), run: z.string() });

/**
 * Ignores a system error or a `SwarmError`, and rethrows any other. The store and the spare checkouts are only caches,
 * so their failures must not fail a task.
 */
export function ifStoreFails(error: unknown): undefined {
  return isSystemError(error) ? undefined : ifSwarmError(error);
}

/** The directory of the entry with this key. It may not exist. */
export function entryDirectory({ path, place }: Worktree, key: string): string {
  return join(dirname(path), storeName(place.repository), key);
}

/** Creates the directory of an entry, and removes the least recently used ones. */
export async function createEntryDirectory(worktree: Worktree, key: string): Promise<string> {
  const directory = entryDirectory(worktree, key);
  if (existsSync(directory)) return directory;
  const { repository, run } = worktree.place;
  const parent = dirname(worktree.path);
  await mkdir(locationsOf(repository), { recursive: true, mode: 0o700 });
  await writeStored(join(locationsOf(repository), `${sha256Of(parent)}.json`), { parent, run });
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const entries = pathsIn(dirname(directory)).sort((one, other) => statSync(other).mtimeMs - statSync(one).mtimeMs);
  for (const entry of entries.slice(MAX_ENTRIES)) if (holderOf(entry) === undefined) await discardTree(entry);
  return directory;
}

/** Removes the stores of the selected runs. A checkout that is reading one runs `setup` instead. */
export async function removeSetupStores(repository: string, isSelected: (run: string) => boolean): Promise<void> {
  const remove = async (file: string): Promise<void> => {
    const location = await readStored(file, locationSchema);
    if (location === undefined || !isSelected(location.run)) return;
    const store = join(location.parent, storeName(repository));
    for (const path of pathsIn(location.parent).filter((one) => basename(one).startsWith(basename(store)))) {
      await discardTree(path);
      await removeEmptyParents(path);
    }
    if (!existsSync(store)) await rm(file);
  };
  for (const file of pathsIn(locationsOf(repository))) await remove(file).catch(ifStoreFails);
}

export function pathsIn(directory: string): string[] {
  return entriesIn(directory).map(({ name }) => join(directory, name));
}

/**
 * The directory name of a repository's store. No worktree has `=` in its name. With the hash, a location that was
 * copied with the repository names no store.
 */
function storeName(repository: string): string {
  return `setup=${sha256Of(gitFolder(repository)).slice(0, 12)}`;
}

function locationsOf(repository: string): string {
  return join(gitFolder(repository), 'raft-manager', 'setup');
}
