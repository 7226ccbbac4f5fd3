/**
 * Where the output of `setup` is kept on this machine, and for how long. The runs of a repository share one store, so
 * that a run finds the output of the trial before it. The store is removed with the last of its users.
 */
import { existsSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import * as z from 'zod';
import { ifCode, ifSwarmError, isSystemError } from '#base/errors/errors.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { mkdir, rm, rmdir } from '#base/shell/files.ts';
import { holderOf } from '#consensus/storage/folder-lock.ts';
import { gitFolder, type RunPlace, type Worktree } from '../../git/place.ts';
import { entriesIn } from '../../sandbox/paths.ts';
import { readStored, writeStored } from '../record/record.ts';
import { discardTree } from './file-trees.ts';

const MAX_ENTRIES = 8;

/**
 * The name under which trials leave their output and their checkout to the run that follows, whose name is not yet
 * known. No run has this name, as no id ends with `+`.
 */
export const TRIALS = 'trials+';

/** The record that `run` uses the store in the directory `parent`. */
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
  return join(dirname(dirname(path)), storeName(place.repository), key);
}

/** The run of a place, or `TRIALS` for a disposable place. */
export function storeUserOf({ run }: Pick<RunPlace, 'run'>): string {
  return run.endsWith('+') ? TRIALS : run;
}

/** Records that the run of a worktree uses the store, which then stays until that run is cleaned up. */
export async function useStore({ path, place }: Worktree): Promise<void> {
  const location = { parent: dirname(dirname(path)), run: storeUserOf(place) };
  const file = join(locationsOf(place.repository), `${sha256Of(JSON.stringify(location))}.json`);
  if (existsSync(file)) return;
  await mkdir(dirname(file), { recursive: true, mode: 0o700 });
  await writeStored(file, location);
}

/** Creates the directory of an entry, and removes the least recently used ones. */
export async function createEntryDirectory(worktree: Worktree, key: string): Promise<string> {
  const directory = entryDirectory(worktree, key);
  if (existsSync(directory)) return directory;
  await useStore(worktree);
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const entries = pathsIn(dirname(directory)).sort((one, other) => statSync(other).mtimeMs - statSync(one).mtimeMs);
  for (const entry of entries.slice(MAX_ENTRIES)) if (holderOf(entry) === undefined) await discardTree(entry);
  return directory;
}

/** Removes the stores that only the selected runs use. A checkout that is reading one runs `setup` instead. */
export async function removeSetupStores(repository: string, isSelected: (run: string) => boolean): Promise<void> {
  const read = async (file: string) => ({ file, ...(await readStored(file, locationSchema).catch(ifStoreFails)) });
  const locations = await Promise.all(pathsIn(locationsOf(repository)).map(read));
  const remove = async ({ file, parent, run }: (typeof locations)[number]): Promise<void> => {
    if (parent === undefined || run === undefined || !isSelected(run)) return;
    if (locations.some((other) => other.parent === parent && !isSelected(other.run ?? run))) return rm(file);
    const store = join(parent, storeName(repository));
    for (const path of pathsIn(parent).filter((one) => basename(one).startsWith(basename(store)))) {
      await discardTree(path);
      await rmdir(parent).catch(ifCode('ENOENT', 'ENOTEMPTY', 'EEXIST'));
    }
    if (!existsSync(store)) await rm(file);
  };
  for (const location of locations) await remove(location).catch(ifStoreFails);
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
