/** Lists, copies and moves the files that `setup` has written, without blocking the event loop. */
import { randomUUID } from 'node:crypto';
import { constants, lstatSync, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ifMissing, SwarmError } from '#base/errors/errors.ts';
import { stampOf } from '#base/shell/file-stamps.ts';
import { mkdir, rename } from '#base/shell/files.ts';
import { absolutePath, failureOf, runProgram } from '#base/shell/program.ts';
import { Pauses } from '../../git/changes.ts';
import { removeAll } from '../files/remove-all.ts';

/** The `stampOf` each relative path, parents first. */
export type Stamps = ReadonlyMap<string, string>;

/** The source and the target directory of a copy or move. */
type Transfer = Readonly<Record<'from' | 'to', string>>;

const COPY_TIMEOUT_MS = 10 * 60_000;
/**
 * The flags of `cp` to try, in order. The first set clones files where the file system can. The second works with any
 * other POSIX `cp`.
 */
const COPY_FLAGS = [process.platform === 'darwin' ? ['-RPpc'] : ['-a', '--reflink=auto'], ['-RPpf']];

/** Stamps `roots` and all that is in them. Follows no link. @throws if a file is missing or inaccessible. */
export async function stampTrees(top: string, roots: readonly string[]): Promise<Stamps> {
  const stamps = new Map<string, string>();
  const pauses = new Pauses();
  const paths = [...roots];
  for (const path of paths) {
    const stamp = stampOf(`${top}/${path}`);
    if (stamp === undefined) throw new SwarmError('BAD_INPUT', `cannot read ${join(top, path)}`);
    stamps.set(path, stamp);
    const isDirectory = (Number.parseInt(stamp, 10) & constants.S_IFMT) === constants.S_IFDIR;
    if (isDirectory) for (const name of readdirSync(`${top}/${path}`)) paths.push(`${path}/${name}`);
    await pauses.take();
  }
  return stamps;
}

/**
 * The paths that differ between two sets of stamps. `added` has only the outermost new paths. `changed` includes
 * deleted ones.
 */
export function compareStamps({
  after,
  before,
}: Record<'after' | 'before', Stamps>): Record<'added' | 'changed', string[]> {
  const isNew = (path: string): boolean => after.has(path) && !before.has(path);
  return {
    added: [...after.keys()].filter((path) => isNew(path) && !isNew(dirname(path))),
    changed: [...before.keys()].filter((path) => before.get(path) !== after.get(path)),
  };
}

/**
 * Copies `roots` from one directory to another, with their modes, times and symbolic links. The copies share no inode
 * with the originals.
 */
export async function copyTrees(roots: readonly string[], { from, to }: Transfer, signal: AbortSignal): Promise<void> {
  const environment = { PATH: absolutePath(process.env.PATH) };
  const run = { program: 'cp', cwd: from, environment, signal, runsScripts: false };
  const copy = async (paths: readonly string[]): Promise<void> => {
    for (const flags of COPY_FLAGS) {
      const { end } = await runProgram({ ...run, args: [...flags, '--', ...paths], timeoutMs: COPY_TIMEOUT_MS });
      if (failureOf(end, COPY_TIMEOUT_MS) === undefined) return;
    }
    throw new SwarmError('BAD_INPUT', `cannot copy its output to ${to}`);
  };
  for (const parent of new Set(roots.map(dirname))) {
    await mkdir(join(to, parent), { recursive: true });
    await copy([...roots.filter((root) => dirname(root) === parent), join(to, parent)]);
  }
}

export async function moveTrees(roots: readonly string[], { from, to }: Transfer): Promise<void> {
  for (const root of roots) {
    await mkdir(dirname(join(to, root)), { recursive: true });
    await rename(join(from, root), join(to, root));
  }
}

/**
 * Deletes a directory tree. It is renamed first, so that another process finds all of it or nothing. The new name
 * starts with the old one.
 */
export async function discardTree(path: string): Promise<void> {
  const trash = `${path.replace(/=[\da-f-]{36}$/, '')}=${randomUUID()}`;
  await rename(path, trash).then(() => removeAll([trash]), ifMissing);
}

/** Whether anything is at `path`, even a broken link. */
export function isPresent(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false }) !== undefined;
}
