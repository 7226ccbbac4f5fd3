/**
 * Keeps the ignored files that an agent wrote when its worktree is removed. Archives are in the git directory, beside the
 * records, where no tool of the project finds them and `git clean` does not delete them.
 */

import { constants, existsSync, type Stats } from 'node:fs';
import { lstat, readdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { ifCode, ifMissing, isCode, orElse, SwarmError } from '#base/errors/errors.ts';
import { ARCHIVE_DAYS, LARGE_ARCHIVE_DAYS, MAX_ARCHIVED_PATHS } from '#base/limits/local.ts';
import { MAX_LINE_CHARS } from '#base/limits/tasks.ts';
import { cp, linkSync, mkdir, rename, rm, rmdir, syncFolder, utimesSync, withFile } from '#base/shell/files.ts';
import { parentsOf, withParents } from '#base/values/relative-path.ts';
import { clip } from '#base/values/text.ts';
import type { ArchivedFiles } from '#domain/task/worktree.ts';
import { retentionDays } from '#views/archived-files.ts';
import { gitIn, idOf, refName, type Worktree } from '../../git/place.ts';
import { changeRecord, readRecord, recordsOf } from '../record/record.ts';
import { ignoredInNested } from './nested-repositories.ts';
import { uncommittedWork } from './provenance.ts';
import { removeAll } from './remove-all.ts';

type Folder = Pick<Worktree, 'path' | 'record'>;

export interface TaskArchive extends ArchivedFiles {
  /** The task's id, without its run. */
  readonly task: string;
}

/** The file in an archive with the changes of a failed second pass, or of an attempt whose task another machine has completed. */
const SUPERSEDED_PATCH = 'superseded.patch';

const DAY_MS = 24 * 3_600_000;

/**
 * Adds the agent's uncommitted files to the archive of a task's worktree, and leaves them in place. Repeatable, also after
 * a crash. The caller must hold the worktree's lock.
 *
 * @param paths the result of `uncommittedWork`, if the caller has it.
 * @returns all that is in the archive; undefined if there is nothing.
 * @throws SwarmError or a system error unless every file is durably in the archive.
 */
export async function archiveWork(worktree: Folder, paths?: readonly string[]): Promise<ArchivedFiles | undefined> {
  await store(worktree, [...(paths ?? (await uncommittedWork(worktree))), ...(await ignoredInNested(worktree))]);
  const name = (await readRecord(worktree.record))?.archive;
  return name === undefined ? undefined : describe(join(runFolderOf(worktree.record), name));
}

/** Archives the agent's files that a merge or checkout of `commits` would replace: git overwrites ignored files. */
export async function archiveOverwritten(worktree: Folder, commits: readonly string[]): Promise<void> {
  const paths = await uncommittedWork(worktree);
  if (paths.length === 0) return;
  const trees = await Promise.all(commits.map((id) => gitIn(worktree, ['ls-tree', '-r', '-z', '--name-only', id])));
  const tracked = new Set(trees.flatMap(({ stdout }) => stdout.split('\0')));
  const folders = new Set([...tracked].flatMap(parentsOf));
  const isReplaced = (path: string) => folders.has(path) || withParents(path).some((one) => tracked.has(one));
  await store(worktree, paths.filter(isReplaced));
}

/** Archives the present version of a file that is about to be replaced, as `PATH.edited`. */
export function archiveEdit(worktree: Folder, path: string): Promise<void> {
  return store(worktree, [path], '.edited');
}

async function store(worktree: Folder, paths: readonly string[], suffix = ''): Promise<void> {
  if (paths.length === 0) return;
  const archive = await openArchive(worktree.record);
  const folders = new Set([dirname(dirname(archive)), dirname(archive), archive]);
  for (const path of paths) {
    const [source, target] = [join(worktree.path, path), join(archive, path + suffix)];
    const stats = await lstat(source).catch(ifMissing);
    if (stats === undefined && path.includes('\uFFFD')) {
      throw new SwarmError('BAD_INPUT', `the name of ${source} is not valid UTF-8; rename or move the file`);
    }
    if (stats === undefined || !(stats.isFile() || stats.isSymbolicLink())) continue;
    if (!folders.has(dirname(target))) await mkdir(dirname(target), { recursive: true, mode: 0o700 });
    for (const parent of parentsOf(path)) folders.add(join(archive, parent));
    await storeFile({ source, target, draft: `${archive}=draft` }, stats);
  }
  utimesSync(archive, new Date(), new Date());
  for (const folder of folders) await syncFolder(folder);
}

/**
 * Puts one file into an archive: as a hard link, which takes neither time nor space, or else as a copy, for example on
 * another file system.
 */
async function storeFile(
  { draft, source, target }: Readonly<Record<'source' | 'target' | 'draft', string>>,
  stats: Stats,
): Promise<void> {
  const earlier = await lstat(target).catch(ifMissing);
  if (earlier?.ino === stats.ino && earlier.dev === stats.dev) return;
  if (earlier === undefined && stats.isFile() && tryLink(source, target)) return;
  await rm(draft, { force: true });
  await cp(source, draft, { verbatimSymlinks: true, preserveTimestamps: true, mode: constants.COPYFILE_FICLONE });
  if (stats.isFile()) await withFile(draft, 'r', (file) => file.sync());
  await rename(draft, target);
}

function tryLink(source: string, target: string): boolean {
  const link = (): true => {
    linkSync(source, target);
    return true;
  };
  return orElse(link, ifCode('EXDEV', 'EPERM', 'EMLINK', 'ENOTSUP', 'EACCES')) === true;
}

async function openArchive(record: string): Promise<string> {
  const known = (await readRecord(record))?.archive;
  const archive = known === undefined ? await createArchive(record) : join(runFolderOf(record), known);
  if (known === undefined) await changeRecord(record, { archive: basename(archive) });
  else await mkdir(archive, { recursive: true, mode: 0o700 });
  return archive;
}

/** Where to write the patch of a superseded attempt: beside the files of its worktree, and never over an earlier patch. */
export async function supersededPatchPath(record: string): Promise<string> {
  const own = (await readRecord(record)) === undefined ? undefined : join(await openArchive(record), SUPERSEDED_PATCH);
  return own !== undefined && !existsSync(own) ? own : join(await createArchive(record), SUPERSEDED_PATCH);
}

/** Returns a new, empty archive for the task of `record`: `TASK`, then `TASK=2`, so that no earlier file is replaced. */
async function createArchive(record: string): Promise<string> {
  const run = runFolderOf(record);
  await mkdir(run, { recursive: true, mode: 0o700 });
  for (let number = 1; ; number += 1) {
    const archive = number === 1 ? basename(record) : `${basename(record)}=${number}`;
    try {
      await mkdir(join(run, archive), { mode: 0o700 });
    } catch (error) {
      if (isCode(error, 'EEXIST')) continue;
      throw error;
    }
    return join(run, archive);
  }
}

/** The archives of a run on this machine, sorted by task. */
export async function listArchives(repository: string, run: string): Promise<readonly TaskArchive[]> {
  const folder = join(archivesOf(repository), refName(run));
  const archives: TaskArchive[] = [];
  for (const name of await foldersIn(folder)) {
    const files = await describe(join(folder, name));
    if (files !== undefined) archives.push({ task: idOf(name.replace(/=\d+$/, '')), ...files });
  }
  return archives;
}

/** The sum of the archives of one run. */
export interface RunArchives extends Omit<ArchivedFiles, 'paths'> {
  readonly run: string;
}

/** The archive totals of the run `only`, or else of every run that has archived files on this machine. Sorted by run. */
export async function totalArchives(repository: string, only?: string): Promise<readonly RunArchives[]> {
  const totals: RunArchives[] = [];
  for (const run of only === undefined ? await runsWithArchives(repository) : [only]) {
    const all = await describe(join(archivesOf(repository), refName(run)));
    if (all !== undefined) totals.push({ run, location: all.location, files: all.files, bytes: all.bytes });
  }
  return totals;
}

export async function runsWithArchives(repository: string): Promise<readonly string[]> {
  return (await foldersIn(archivesOf(repository))).map(idOf);
}

export async function removeArchives(repository: string, run: string): Promise<void> {
  const folder = join(archivesOf(repository), refName(run));
  if ((await foldersIn(archivesOf(repository))).includes(refName(run))) await removeAll([folder]);
}

/** Removes the archives of all runs whose retention has expired. `now` is the wall clock in ms. */
export async function pruneArchives(repository: string, now = Date.now()): Promise<void> {
  const root = archivesOf(repository);
  for (const run of await foldersIn(root)) {
    const expired: string[] = [];
    for (const name of await foldersIn(join(root, run))) {
      if (await hasExpired(join(root, run, name), now)) expired.push(join(root, run, name));
    }
    if (expired.length === 0) continue;
    await removeAll(expired);
    await rmdir(join(root, run)).catch(ifCode('ENOENT', 'ENOTEMPTY', 'EEXIST'));
  }
}

async function hasExpired(archive: string, now: number): Promise<boolean> {
  const days = (now - ((await lstat(archive).catch(ifMissing))?.mtimeMs ?? now)) / DAY_MS;
  if (days <= LARGE_ARCHIVE_DAYS) return false;
  return days > ARCHIVE_DAYS || days > retentionDays((await describe(archive))?.bytes ?? 0);
}

/**
 * Counts the files and bytes of an archive; undefined if it is empty or missing. Lists the least nested files, so that
 * a directory of build output does not hide the others.
 */
async function describe(archive: string): Promise<ArchivedFiles | undefined> {
  if (!existsSync(archive)) return undefined;
  const paths: string[] = [];
  let [files, bytes] = [0, 0];
  const folders = [''];
  for (const folder of folders) {
    for (const name of ((await readdir(join(archive, folder)).catch(ifMissing)) ?? []).sort()) {
      const path = join(folder, name);
      const stats = await lstat(join(archive, path)).catch(ifMissing);
      if (stats?.isDirectory()) folders.push(path);
      if (stats?.isDirectory() !== false) continue;
      [files, bytes] = [files + 1, bytes + stats.size];
      if (files <= MAX_ARCHIVED_PATHS) paths.push(clip(path, MAX_LINE_CHARS));
    }
  }
  return files === 0 ? undefined : { location: clip(archive, MAX_LINE_CHARS), files, bytes, paths };
}

/** The sorted names of the directories in `folder`. Links are never followed, because callers may delete what is listed. */
async function foldersIn(folder: string): Promise<readonly string[]> {
  if ((await lstat(folder).catch(ifCode('ENOENT', 'ENOTDIR')))?.isDirectory() !== true) return [];
  const entries = (await readdir(folder, { withFileTypes: true }).catch(ifMissing)) ?? [];
  return entries.flatMap((entry) => (entry.isDirectory() ? [entry.name] : [])).sort();
}

function archivesOf(repository: string): string {
  return join(recordsOf(repository), '..', 'archive');
}

/** Maps a record's directory, `worktrees/RUN/TASK`, to the directory of its run's archives, `archive/RUN`. */
function runFolderOf(record: string): string {
  return join(record, '..', '..', '..', 'archive', basename(dirname(record)));
}
