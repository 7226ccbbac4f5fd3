/**
 * Puts other versions of files into a worktree for a while. The task's own versions wait in the worktree's record, and
 * survive a crash. Calls for one worktree must not overlap.
 */

import { existsSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { sha256Of } from '#base/shell/digest.ts';
import { cp, mkdir, rm, symlink, writeFile } from '#base/shell/files.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { MERGE_FILE_EXIT_CODES } from '../../git/temporary-index.ts';
import { statIn } from '../../git/versions.ts';
import { canonical, entriesIn, readFileVersion } from '../../sandbox/paths.ts';
import { parentsOf } from './dependency-folders.ts';

type Checkout = Pick<Worktree, 'path' | 'record'>;

/** What a path has while it is substituted. */
export type Substitute =
  /** A file. The path may also lead to it through links, if they end at `realPath`. */
  | { readonly kind: 'file'; readonly bytes: Buffer; readonly isExecutable: boolean; readonly realPath?: string }
  /** A link to `target`, unless the path exists. */
  | { readonly kind: 'fallback'; readonly target: string }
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
    if (hasSubstitute(checkout, path, substitute)) continue;
    for (const parent of parentsOf(path)) {
      if (statIn(checkout, parent)?.isDirectory() === false) await setAside(checkout, parent);
      await mkdir(join(checkout.path, parent), { recursive: true });
    }
    const { given } = await setAside(checkout, path);
    if (substitute.kind === 'fallback') await symlink(substitute.target, join(checkout.path, path));
    if (substitute.kind !== 'file') continue;
    await writeFile(join(checkout.path, path), substitute.bytes, { mode: substitute.isExecutable ? 0o755 : 0o644 });
    await writeFile(given, substitute.bytes);
  }
}

/**
 * Puts back the task's version of each substituted path that `isSelected`. An edit of a substitute is merged into that
 * version, which wins where they conflict.
 */
export async function restoreOwnFiles(
  checkout: Checkout,
  isSelected: (path: string) => boolean = () => true,
): Promise<void> {
  // A directory that has replaced a link is emptied first.
  const entries = [...listSubstituted(checkout)].sort(([one], [other]) => other.length - one.length);
  for (const [path] of entries) if (isSelected(path)) await putBack(checkout, path);
}

/** The substituted paths, each with the copy of the task's version. The copy does not exist if the task has no such file. */
export function listSubstituted({ record }: Pick<Checkout, 'record'>): ReadonlyMap<string, string> {
  const entries = entriesIn(join(record, DIRECTORY)).map(({ name }) => entryFiles(join(record, DIRECTORY, name)));
  return new Map(entries.flatMap(({ name, own }) => (existsSync(name) ? [[readFileSync(name, 'utf8'), own]] : [])));
}

function hasSubstitute({ path: top }: Checkout, path: string, substitute: Substitute): boolean {
  const file = join(top, path);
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
  if (existsSync(files.name)) await putBack(checkout, path);
  await rm(entry, REMOVE);
  await mkdir(entry, { recursive: true });
  if (statIn(checkout, path) !== undefined) await cp(file, files.own, COPY);
  await writeFile(files.name, path, { flush: true });
  await rm(file, REMOVE);
  return files;
}

async function putBack(checkout: Checkout, path: string): Promise<void> {
  const [entry, file] = [entryDirectory(checkout, path), join(checkout.path, path)];
  const { given, name, own } = entryFiles(entry);
  const [ownStats, stats] = [statIn({ path: entry }, 'own'), statIn(checkout, path)];
  if (existsSync(given) && ownStats?.isFile() && stats?.isFile() && !readFileSync(given).equals(readFileSync(file)))
    await gitIn(checkout, ['merge-file', '--quiet', '--ours', own, given, file], { exitCodes: MERGE_FILE_EXIT_CODES });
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
}
