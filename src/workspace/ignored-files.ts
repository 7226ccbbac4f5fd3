import type { Stats } from 'node:fs';
import { lstat, readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ifCode } from '../protocol/errors.ts';
import { gitIn, type Worktree } from './place.ts';
import { changeRecord, readRecord } from './record.ts';
import { isNeverCommitted } from './worktree.ts';

type Folder = Pick<Worktree, 'path' | 'record'>;

/** A folder with more files is listed as one entry. */
const MAX_FILES_OF_FOLDER = 10;
/** Larger files are compared by size only. */
const MAX_COMPARED_BYTES = 1024 * 1024;

/** Paths that git does not track, which after a commit are the ignored ones. A folder is one entry, and ends with `/`. */
export async function untrackedIn(worktree: Folder): Promise<readonly string[]> {
  const { stdout } = await gitIn(worktree, ['ls-files', '-z', '--others', '--directory']);
  return stdout.split('\0').filter((path) => path !== '');
}

/**
 * The untracked paths of a task's worktree that `clean` lacks, or has with other content: what `verify` saw in the worktree
 * only. Installed packages and caches come last.
 */
export async function missingFrom(clean: Folder, worktree: Folder): Promise<readonly string[]> {
  const folders = { own: worktree.path, clean: clean.path };
  const found: string[] = [];
  for (const entry of await untrackedIn(worktree))
    found.push(...(await differences(entry.replace(/\/$/, ''), folders)));
  return [...found.filter((path) => !isNeverCommitted(path)), ...found.filter(isNeverCommitted)];
}

async function differences(path: string, folders: Record<'own' | 'clean', string>): Promise<readonly string[]> {
  const [here, there] = [join(folders.own, path), join(folders.clean, path)];
  const [own, other] = await Promise.all([statOf(here), statOf(there)]);
  if (own === undefined) return [];
  if (!own.isDirectory()) {
    // Tools rewrite their caches, so only a missing file counts there.
    const isCompared = own.isFile() && other?.isFile() === true && !isNeverCommitted(path);
    return other === undefined || (isCompared && !(await haveSameContent(here, there))) ? [path] : [];
  }
  const folder = `${path}/`;
  const isMissing = other?.isDirectory() !== true;
  if (isMissing && isNeverCommitted(folder)) return [folder];
  const found: string[] = [];
  for (const name of (await readdir(here).catch(ifUnreadable))?.sort() ?? []) {
    found.push(...(await differences(folder + name, folders)));
    if (found.length > MAX_FILES_OF_FOLDER) return [folder];
  }
  return isMissing && found.length === 0 ? [folder] : found;
}

const ifUnreadable = ifCode('ENOENT', 'ENOTDIR', 'EACCES');

function statOf(path: string): Promise<Stats | undefined> {
  return lstat(path).catch(ifUnreadable);
}

async function haveSameContent(...paths: readonly [string, string]): Promise<boolean> {
  const [size, otherSize] = (await Promise.all(paths.map(statOf))).map((stats) => stats?.size ?? 0);
  if (size !== otherSize || (size ?? 0) > MAX_COMPARED_BYTES) return size === otherSize;
  const [one, other] = await Promise.all(paths.map((path) => readFile(path).catch(ifUnreadable)));
  return one !== undefined && other !== undefined && one.equals(other);
}

/** The ignored paths for which a worktree is kept. */
export async function keptPaths({ record }: Pick<Worktree, 'record'>): Promise<readonly string[]> {
  return (await readRecord(record))?.kept ?? [];
}

/**
 * Keeps a worktree from being removed while one of these ignored paths is in it. Replaces the earlier paths. Installed
 * packages and caches do not count.
 */
export async function keepFor({ record }: Pick<Worktree, 'record'>, paths: readonly string[]): Promise<void> {
  await changeRecord(record, { kept: [...new Set(paths)].filter((path) => !isNeverCommitted(path)) });
}

/** What a clean checkout has after `verify` has passed is committed or generated, so it is no reason to keep a worktree. */
export async function narrowKept(worktree: Folder, clean: Folder): Promise<void> {
  const kept = await keptPaths(worktree);
  if (kept.length === 0) return;
  const isRelated = (path: string): boolean => kept.some((one) => one.startsWith(path) || path.startsWith(one));
  await keepFor(worktree, (await missingFrom(clean, worktree)).filter(isRelated));
}

/** Those of `keptPaths` that still hold a file which is not committed. */
export async function onlyCopiesIn(worktree: Pick<Worktree, 'path' | 'record'>): Promise<readonly string[]> {
  const kept = await keptPaths(worktree);
  if (kept.length === 0) return [];
  const { stdout } = await gitIn(worktree, ['ls-files', '-z', '--others']);
  const files = stdout.split('\0');
  return kept.filter((path) => files.some((file) => (path.endsWith('/') ? file.startsWith(path) : file === path)));
}
