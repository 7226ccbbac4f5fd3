import { lstatSync, mkdirSync, readdirSync, readFileSync, readlinkSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

type Entry =
  | { readonly kind: 'directory'; readonly path: string; readonly mode: number }
  | { readonly kind: 'file'; readonly path: string; readonly mode: number; readonly content: Buffer }
  | { readonly kind: 'link'; readonly path: string; readonly target: string };

/** A directory in memory. Paths are relative to it, and each directory precedes its contents. */
export type DirectoryCopy = readonly Entry[];

/** Reads the directory `root`, or its entry `path`, with all contents. */
export function readCopy(root: string, path = '.'): DirectoryCopy {
  const source = join(root, path);
  const stats = lstatSync(source);
  if (stats.isSymbolicLink()) return [{ kind: 'link', path, target: readlinkSync(source) }];
  if (!stats.isDirectory()) return [{ kind: 'file', path, mode: stats.mode, content: readFileSync(source) }];
  const contents = readdirSync(source).flatMap((name) => readCopy(root, join(path, name)));
  return [{ kind: 'directory', path, mode: stats.mode }, ...contents];
}

/** Creates the directory `root`, with new timestamps and inodes. Throws EEXIST if it exists. */
export function writeCopy(root: string, copy: DirectoryCopy): void {
  for (const entry of copy) {
    const path = join(root, entry.path);
    if (entry.kind === 'link') symlinkSync(entry.target, path);
    else if (entry.kind === 'directory') mkdirSync(path, { mode: entry.mode });
    else writeFileSync(path, entry.content, { mode: entry.mode });
  }
}
