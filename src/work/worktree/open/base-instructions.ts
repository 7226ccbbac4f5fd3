/** Keeps a task from changing the instructions of its second pass, reviewer or tester through a link or an import. */
import { randomUUID } from 'node:crypto';
import { existsSync, readlinkSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { ifCode, orElse } from '#base/errors/errors.ts';
import { writeFile } from '#base/shell/files.ts';
import { gitIn, type Worktree } from '../../git/place.ts';
import { readSettings } from '../../sandbox/paths.ts';
import { IMPORT, importedPath, isAtOrBelow, realPathIn } from '../checkout/instruction-files.ts';

/** Maximum number of links that are followed in one path, as in Linux. */
const MAX_LINKS = 40;

/**
 * The paths in `changed` that alter what `path` leads to. Links are followed only up to the first change, because the
 * task would otherwise choose which files count as instructions.
 */
export function changesAt({ path: top }: Worktree, path: string, changed: readonly string[]): readonly string[] {
  for (let at: string | undefined = path, links = 0; at !== undefined && links <= MAX_LINKS; links++) {
    const step = at;
    const found = changed.filter((one) => isAtOrBelow(one, step) || isAtOrBelow(step, one));
    if (found.length > 0) return found;
    at = throughFirstLink(top, step);
  }
  return [];
}

/** `path` with its first symbolic link replaced by the target; undefined if it has none. */
function throughFirstLink(top: string, path: string): string | undefined {
  const names = path.split('/');
  for (const at of names.keys()) {
    const link = join(top, ...names.slice(0, at + 1));
    const target = orElse(
      () => readlinkSync(link),
      ifCode('EINVAL', 'ENOENT', 'ENOTDIR', 'EACCES', 'ENAMETOOLONG', 'ERR_INVALID_ARG_VALUE'),
    );
    if (target !== undefined) return relative(top, resolve(dirname(link), target, ...names.slice(at + 1)));
  }
  return undefined;
}

interface Imports {
  readonly base: string;
  /** The paths that differ from `base`. */
  readonly changed: readonly string[];
  /** The files that a client loads. */
  readonly loaded: readonly string[];
  /** Writes a file of the checkout. Default: in place. */
  readonly write?: (path: string, text: string) => Promise<void>;
}

/**
 * Points each import of a changed file at a copy of its version in `base`. The file itself stays: it is often one like
 * `package.json`, whose change must be reviewed and tested.
 */
export async function redirectImports(checkout: Worktree, imports: Imports): Promise<void> {
  const top = checkout.path;
  const { base, changed, loaded, write = (path, text) => writeFile(join(top, path), text) } = imports;
  /** The file from which each path is read: that path, or its copy. */
  const files = new Map(loaded.map((path) => [realPathIn(top, path), realPathIn(top, path)]));
  const isDirectory = (path: string): boolean =>
    !changed.includes(path) && changed.some((one) => isAtOrBelow(one, path));
  const isChanged = (path: string): boolean => !isDirectory(path) && changesAt(checkout, path, changed).length > 0;
  const fileFor = (path: string, directory: string): string => {
    const key = isChanged(path) ? path : realPathIn(top, path);
    return files.getOrInsertComputed(key, () => (isChanged(path) ? join(directory, `.base-${randomUUID()}.txt`) : key));
  };
  const redirect = (importer: string, file: string) => (whole: string, written: string) => {
    const path = importedPath({ importer, written });
    if (path === undefined || !(isChanged(path) || existsSync(join(top, path)))) return whole;
    const target = relative(dirname(file), fileFor(path, dirname(file)));
    return isChanged(path) || file !== importer ? `@./${target.replaceAll(' ', '\\ ')}` : whole;
  };
  for (const [path, file] of files) {
    if (file.startsWith('../')) continue;
    const text =
      file === path ? String(readSettings(join(top, path)) ?? '') : await textAt(checkout, `${base}:${path}`);
    const redirected = text.replaceAll(IMPORT, redirect(path, file));
    if (file !== path || redirected !== text) await write(file, redirected);
  }
}

/** The text of the file `COMMIT:PATH`; empty if there is none. */
async function textAt(checkout: Worktree, name: string): Promise<string> {
  const { stdout } = await gitIn(checkout, ['cat-file', '--batch', '--follow-symlinks'], { input: `${name}\n` });
  return /^\w+ blob \d+\n(.*)\n$/s.exec(stdout)?.[1] ?? '';
}
