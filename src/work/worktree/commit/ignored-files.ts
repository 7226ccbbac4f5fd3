import type { Stats } from 'node:fs';
import { lstat, readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ifCode } from '#base/errors/errors.ts';
import { isScratch } from '../../clients/catalog.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { isDependencyPath } from '../files/dependency-folders.ts';
import { scanFiles } from '../files/path-scan.ts';
import { markGenerated, readAttribution, uncommittedWork } from '../files/provenance.ts';

type Folder = Pick<Worktree, 'path' | 'record'>;

/** The most files of one folder that are listed singly. A folder with more is listed as one entry. */
const MAX_FILES_OF_FOLDER = 10;
/** The largest file whose content is compared. Larger files are compared by size only. */
const MAX_COMPARED_BYTES = 1024 * 1024;

/** Paths that git does not track, which after a commit are the ignored ones. A folder is one entry, and ends with `/`. */
async function untrackedIn(worktree: Folder): Promise<readonly string[]> {
  const { stdout } = await gitIn(worktree, ['ls-files', '-z', '--others', '--directory']);
  return stdout.split('\0').filter((path) => path !== '');
}

/**
 * The untracked paths of a task's worktree that `clean` lacks, or has with other content: what `verify` saw in the worktree
 * only. Installed packages and caches come last.
 */
export async function missingFrom(clean: Folder, worktree: Folder): Promise<readonly string[]> {
  const attributionOf = await readAttribution(worktree);
  const isOfUser = (path: string): boolean => {
    const { isEdited, writer } = attributionOf(path);
    return writer === 'hook' || (writer === 'include' && !isEdited);
  };
  const folders = { own: worktree.path, clean: clean.path, isOfUser };
  const found: string[] = [];
  for (const entry of await untrackedIn(worktree))
    found.push(...(await differences(entry.replace(/\/$/, ''), folders)));
  return [...found.filter((path) => !isDependencyPath(path)), ...found.filter(isDependencyPath)];
}

interface Compared extends Record<'own' | 'clean', string> {
  /** True for an unchanged copy from the user's checkout, such as a git hook, or the file of a client's hook. */
  isOfUser(path: string): boolean;
}

async function differences(path: string, folders: Compared): Promise<readonly string[]> {
  const [here, there] = [join(folders.own, path), join(folders.clean, path)];
  const [own, other] = await Promise.all([statOf(here), statOf(there)]);
  if (own === undefined || folders.isOfUser(path) || isScratch(path)) return [];
  if (!own.isDirectory()) {
    // Tools rewrite their caches, so only a missing file counts there.
    const isCompared = own.isFile() && other?.isFile() === true && !isDependencyPath(path);
    return other === undefined || (isCompared && !(await haveSameContent(here, there))) ? [path] : [];
  }
  return differencesIn(`${path}/`, { ...folders, isMissing: other?.isDirectory() !== true });
}

/**
 * The paths in `folder` that the clean checkout lacks or has with other content. `isMissing` says that it lacks the
 * whole directory.
 */
async function differencesIn(
  folder: string,
  { isMissing, ...folders }: Compared & { readonly isMissing: boolean },
): Promise<readonly string[]> {
  if (isMissing && isDependencyPath(folder)) return [folder];
  const found: string[] = [];
  const names = (await readdir(join(folders.own, folder)).catch(ifUnreadable))?.sort() ?? [];
  for (const name of names) {
    found.push(...(await differences(folder + name, folders)));
    if (found.length > MAX_FILES_OF_FOLDER) return [folder];
  }
  return isMissing && names.length === 0 ? [folder] : found;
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

/**
 * Records as build output the agent's ignored files that `clean` has too after `verify`, so that they are not archived. A file
 * of `setup` or `.worktreeinclude` counts only with the same content, because the agent may have edited it.
 */
export async function markBuildOutput(worktree: Folder, clean: Folder): Promise<void> {
  const paths = await uncommittedWork(worktree);
  if (paths.length === 0) return;
  const [{ untracked }, attributionOf] = await Promise.all([scanFiles(clean), readAttribution(clean)]);
  const produced = new Set(untracked);
  const generated: string[] = [];
  for (const path of paths.filter((one) => produced.has(one))) {
    const { isEdited, writer } = attributionOf(path);
    const isOfVerify = writer !== 'include' && (writer !== 'setup' || isEdited);
    if (isOfVerify || (await haveSameContent(join(worktree.path, path), join(clean.path, path)))) generated.push(path);
  }
  await markGenerated(worktree, generated);
}
