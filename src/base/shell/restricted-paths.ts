/** Finds the directories that their owner may not list, enter or change, as tests and Go's module cache leave them. */
import { constants, type Dirent, lstatSync, readdirSync, type Stats } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ifCode, orElse } from '../errors/errors.ts';

interface RestrictedPath {
  /** Bytes, because a name need not be UTF-8. */
  readonly path: Buffer;
  readonly mode: number;
  /** The permission bits that the owner needs. */
  readonly needed: number;
}

/** A path may vanish meanwhile, or belong to the user of a container. */
export const ifInaccessible = ifCode('ENOENT', 'ENOTDIR', 'EACCES', 'EPERM', 'EROFS', 'ENAMETOOLONG');

/** The node of this process must keep answering. */
const PATHS_PER_TURN = 100;
const SLASH = Buffer.from('/');

/**
 * Yields each restricted directory before it is read, so that the caller can open it, and then its unreadable files. Leaves
 * out what may be shared with a place outside `top`: symbolic links, files with several names, and other file systems.
 *
 * @param isSkipped - whether the contents of a directory are left out. Its path is relative to `top`.
 */
export async function* restrictedPaths(
  top: string,
  isSkipped: (directory: string) => boolean,
): AsyncGenerator<RestrictedPath> {
  const paths = [Buffer.from(top)];
  const device = statsOf(top)?.dev;
  for (const [at, path] of paths.entries()) {
    if ((at + 1) % PATHS_PER_TURN === 0) await nextTurn();
    const stats = statsOf(path);
    const needed = stats && neededBits(stats, device);
    if (stats === undefined || needed === undefined) continue;
    const isRestricted = (stats.mode & needed) !== needed;
    if (isRestricted) yield { path, mode: stats.mode & 0o7777, needed };
    if (!stats.isDirectory() || isSkipped(path.toString().slice(top.length + 1))) continue;
    for (const { name } of entriesOf(path).filter((entry) => isRestricted || entry.isDirectory())) {
      paths.push(Buffer.concat([path, SLASH, name]));
    }
  }
}

/** Undefined for what must not be changed. */
function neededBits(stats: Stats, device: number | undefined): number | undefined {
  if (stats.isDirectory()) return stats.dev === device ? constants.S_IRWXU : undefined;
  return stats.isFile() && stats.nlink === 1 ? constants.S_IRUSR : undefined;
}

/** Follows no link. Undefined if `path` is missing or inaccessible. */
export function statsOf(path: Buffer | string): Stats | undefined {
  return orElse(() => lstatSync(path), ifInaccessible);
}

function entriesOf(directory: Buffer): readonly Dirent<Buffer>[] {
  return orElse(() => readdirSync(directory, { encoding: 'buffer', withFileTypes: true }), ifInaccessible) ?? [];
}
