/**
 * Puts other versions of files into a worktree for a while. The task's own versions wait in the worktree's record, and
 * survive a crash. Calls for one worktree must not overlap.
 */

import { existsSync, readFileSync, readlinkSync, statSync } from 'node:fs';
import { readlink } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { ifMissing } from '#base/errors/errors.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { cp, mkdir, rename, rm, symlink, writeFile } from '#base/shell/files.ts';
import { parentsOf } from '#base/values/relative-path.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { type Git, MERGE_FILE_EXIT_CODES } from '../../git/temporary-index.ts';
import { SYMLINK, statIn } from '../../git/versions.ts';
import { canonical, entriesIn, readFileVersion, readSettings } from '../../sandbox/paths.ts';
import { archiveEdit } from './archive.ts';

type Checkout = Pick<Worktree, 'path' | 'record'>;

/** What a path has while it is substituted. */
export type Substitute =
  /** A file. The path may also lead to it through links, if they end at `realPath`. */
  | { readonly kind: 'file'; readonly bytes: Buffer; readonly isExecutable: boolean; readonly realPath?: string }
  /** A link to `target`. A fallback applies only if the path does not exist. */
  | { readonly kind: 'link' | 'fallback'; readonly target: string }
  | { readonly kind: 'absent' };

/** The directory of a record that has one entry for each substituted path. */
const DIRECTORY = 'substituted';

/** The files of an entry. `path` is written when `own` is complete, and `given` when the worktree has the substitute. */
const entryFiles = (entry: string) => ({
  name: join(entry, 'path'),
  own: join(entry, 'own'),
  given: join(entry, 'given'),
});

const COPY = { recursive: true, preserveTimestamps: true, verbatimSymlinks: true };
const REMOVE = { recursive: true, force: true };

/** Gives each path, relative to the top of the worktree, its substitute. A path that already has it is not touched. */
export async function substituteFiles(checkout: Checkout, substitutes: ReadonlyMap<string, Substitute>): Promise<void> {
  // Replacing a link takes away the other files beyond it, so there is a second turn.
  for (const [path, substitute] of [...substitutes, ...substitutes]) {
    if (!hasSubstitute(checkout, path, substitute)) await substituteFile(checkout, path, substitute);
  }
}

async function substituteFile(checkout: Checkout, path: string, substitute: Substitute): Promise<void> {
  for (const parent of parentsOf(path)) {
    if (statIn(checkout, parent)?.isDirectory() === false) await setAside(checkout, parent);
    await mkdir(join(checkout.path, parent), { recursive: true });
  }
  const { given } = await setAside(checkout, path);
  const file = join(checkout.path, path);
  if (substitute.kind === 'file')
    await writeFile(file, substitute.bytes, { mode: substitute.isExecutable ? 0o755 : 0o644 });
  else if (substitute.kind !== 'absent') await symlink(substitute.target, file);
  await writeFile(given, substitute.kind === 'file' ? substitute.bytes : '');
}

/**
 * Puts back the task's version of each substituted path that `isSelected`. An edit of a substitute is merged into that
 * version. Returns the paths where that has failed; their edited files are archived.
 */
export async function restoreOwnFiles(
  checkout: Checkout,
  isSelected: (path: string) => boolean = () => true,
): Promise<readonly string[]> {
  // A directory that has replaced a link is emptied first.
  const entries = [...listSubstituted(checkout)].sort(([one], [other]) => other.length - one.length);
  const unmerged: string[] = [];
  for (const [path] of entries) if (isSelected(path) && !(await putBack(checkout, path))) unmerged.push(path);
  return unmerged;
}

/** The substituted paths, each with the copy of the task's version. The copy does not exist if the task has no such file. */
export function listSubstituted({ record }: Pick<Checkout, 'record'>): ReadonlyMap<string, string> {
  const entries = entriesIn(join(record, DIRECTORY)).flatMap(({ name: digest }) => {
    const { name, own } = entryFiles(join(record, DIRECTORY, digest));
    const path = readSettings(name)?.toString();
    return path !== undefined && sha256Of(path) === digest ? [[path, own] as const] : [];
  });
  return new Map(entries);
}

/** Whether any file of the worktree was ever substituted, so that a commit of its agent or a hook may have a substitute. */
export function wasSubstituted({ record }: Pick<Checkout, 'record'>): boolean {
  return existsSync(join(record, DIRECTORY));
}

/** Calls `read` again until no path was substituted or restored meanwhile. It needs no lock. */
export async function betweenSubstitutions<T>(checkout: Checkout, read: () => Promise<T>): Promise<T> {
  const changedAt = () => statSync(join(checkout.record, DIRECTORY), { bigint: true, throwIfNoEntry: false })?.mtimeNs;
  for (;;) {
    const [before, paths] = [changedAt(), listSubstituted(checkout).size];
    const result = await read();
    if (before === changedAt() && paths === listSubstituted(checkout).size) return result;
  }
}

/**
 * Gives the index of `git`, which must be a copy, the task's version of each substituted file, and makes git disregard the
 * substitute. Returns the paths of these versions, which include no ignored file.
 */
export async function stageOwnFiles(checkout: Checkout, git: Git): Promise<readonly string[]> {
  const staged: string[] = [];
  for (const [path, own] of listSubstituted(checkout)) {
    const stats = statIn({ path: dirname(own) }, 'own');
    // The copy may vanish at any moment.
    const run = { exitCodes: [1, 128] };
    const isIgnored = (await git(['check-ignore', '--quiet', '--', `./${path}`], run)).exitCode === 0;
    await git(['update-index', '--force-remove', '--', path], run);
    if (stats === undefined || stats.isDirectory() || isIgnored) continue;
    const target = stats.isFile() ? undefined : await readlink(own).catch(ifMissing);
    const source = stats.isFile() ? [`--path=${path}`, '--', own] : ['--stdin'];
    const id = (await git(['hash-object', '-w', ...source], { ...run, input: target ?? '' })).stdout.trim();
    const mode = !stats.isFile() ? SYMLINK : stats.mode & 0o100 ? '100755' : '100644';
    await git(
      ['update-index', '--add', '--replace', '--cacheinfo', mode, id, path, '--assume-unchanged', '--', path],
      run,
    );
    staged.push(path);
  }
  return staged;
}

function hasSubstitute({ path: top }: Checkout, path: string, substitute: Substitute): boolean {
  const file = join(top, path);
  if (substitute.kind === 'link')
    return statIn({ path: top }, path)?.isSymbolicLink() === true && readlinkSync(file) === substitute.target;
  if (substitute.kind !== 'file') return existsSync(file) === (substitute.kind === 'fallback');
  const found = readFileVersion(file);
  return (
    found?.isExecutable === substitute.isExecutable &&
    found.bytes.equals(substitute.bytes) &&
    [path, substitute.realPath].includes(relative(canonical(top), canonical(file)))
  );
}

function entryDirectory({ record }: Checkout, path: string): string {
  return join(record, DIRECTORY, sha256Of(path));
}

/** Moves the task's version of `path` into the record. */
async function setAside(checkout: Checkout, path: string): Promise<ReturnType<typeof entryFiles>> {
  const [entry, file] = [entryDirectory(checkout, path), join(checkout.path, path)];
  const files = entryFiles(entry);
  if (readSettings(files.name)?.toString() === path) await putBack(checkout, path);
  await rm(entry, REMOVE);
  await mkdir(entry, { recursive: true });
  if (statIn(checkout, path) !== undefined) await cp(file, files.own, COPY);
  // A partial name would stand for another path.
  await writeFile(`${files.name}.draft`, path, { flush: true });
  await rename(`${files.name}.draft`, files.name);
  await rm(file, REMOVE);
  return files;
}

/** Restores one path. False if an edit of its substitute could not be merged. */
async function putBack(checkout: Checkout, path: string): Promise<boolean> {
  const [entry, file] = [entryDirectory(checkout, path), join(checkout.path, path)];
  const { given, name, own } = entryFiles(entry);
  const [ownStats, stats] = [statIn({ path: entry }, 'own'), statIn(checkout, path)];
  const isMerged = !existsSync(given) || (await mergeEdit(checkout, path));
  if (!isMerged) await archiveEdit(checkout, path);
  await rm(given, REMOVE);
  if (stats !== undefined) await rm(file, REMOVE);
  if (ownStats !== undefined) {
    // A link or a file may have taken the place of a parent meanwhile.
    const parent = parentsOf(path).find((one) => statIn(checkout, one)?.isDirectory() === false);
    if (parent !== undefined) await rm(join(checkout.path, parent));
    await cp(own, file, COPY);
  }
  await rm(name);
  await rm(entry, REMOVE);
  return isMerged;
}

/** Merges an edit of a substitute into the task's version. False if they conflict, which leaves that version unchanged. */
async function mergeEdit(checkout: Checkout, path: string): Promise<boolean> {
  const [entry, file] = [entryDirectory(checkout, path), join(checkout.path, path)];
  const { given, own } = entryFiles(entry);
  const [stats, ownStats] = [statIn(checkout, path), statIn({ path: entry }, 'own')];
  if (!stats?.isFile()) return ownStats === undefined || statSync(given).size === 0;
  if (readFileSync(file).equals(readFileSync(given))) return true;
  if (!ownStats?.isFile()) return false;
  const merged = join(entry, 'merged');
  await cp(own, merged);
  const { exitCode } = await gitIn(checkout, ['merge-file', '--quiet', merged, given, file], {
    exitCodes: MERGE_FILE_EXIT_CODES,
  });
  if (exitCode !== 0) {
    const linesIn = (one: string) => new Set(readFileSync(one, 'latin1').split('\n'));
    const [before, after] = [linesIn(given), linesIn(file)];
    const added = [...linesIn(own)].filter((line) => !before.has(line));
    // An edit with most of the task's new lines has started from the task's version, as after `git checkout`.
    if (added.filter((line) => after.has(line)).length <= added.length / 2) return false;
    await cp(file, merged);
  }
  await rename(merged, own);
  return true;
}
