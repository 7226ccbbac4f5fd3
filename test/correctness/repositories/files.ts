/** Reads directories and commits into one form, without the product's code. */
import { createHash } from 'node:crypto';
import {
  chmodSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';

/** A regular file, an executable, or a symbolic link. */
export type Content = string | Buffer | { readonly executable: string } | { readonly link: string };

/** `MODE OBJECT` by path, as `git ls-tree` prints them. */
export type Tree = Map<string, string>;

export type Git = (...args: readonly string[]) => string;

export function entryOf(content: Content): string {
  if (typeof content === 'string' || Buffer.isBuffer(content)) return `100644 ${blobId(content)}`;
  return 'link' in content ? `120000 ${blobId(content.link)}` : `100755 ${blobId(content.executable)}`;
}

function blobId(data: string | Buffer): string {
  return createHash('sha1')
    .update(`blob ${Buffer.byteLength(data)}\0`)
    .update(data)
    .digest('hex');
}

/** Writes a regular file in place, as editors do, and replaces anything else. */
export function put(path: string, content: Content): void {
  mkdirSync(dirname(path), { recursive: true });
  if (typeof content === 'string' || Buffer.isBuffer(content)) writeFileSync(path, content);
  else if ('link' in content) {
    rmSync(path, { force: true });
    symlinkSync(content.link, path);
  } else {
    writeFileSync(path, content.executable);
    chmodSync(path, 0o755);
  }
}

/** The files and links below `top`, relative to it. Leaves out everything named `.git`, unless it is `top`. */
export function listFiles(top: string, directory = ''): readonly string[] {
  return readdirSync(join(top, directory), { withFileTypes: true }).flatMap((entry) => {
    const path = join(directory, entry.name);
    if (entry.name === '.git') return [];
    if (entry.isDirectory()) return listFiles(top, path);
    return entry.isFile() || entry.isSymbolicLink() ? path : [];
  });
}

export function readDirectory(top: string): Tree {
  const read = (path: string): string => {
    const stats = lstatSync(path);
    if (stats.isSymbolicLink()) return entryOf({ link: readlinkSync(path) });
    return `${stats.mode & 0o100 ? '100755' : '100644'} ${blobId(readFileSync(path))}`;
  };
  return new Map(listFiles(top).map((path) => [path, read(join(top, path))]));
}

export function readCommit(git: Git, commit: string): Tree {
  return parseEntries(git('ls-tree', '-r', '-z', '--full-tree', commit));
}

export function readIndex(git: Git): Tree {
  return parseEntries(git('ls-files', '--stage', '-z'));
}

function parseEntries(listing: string): Tree {
  const entries = [...listing.matchAll(/(\d{6}) (?:\w+ )?([\da-f]{40})(?: \d)?\t([^\0]+)\0/g)];
  return new Map(entries.map(([, mode, id, path = '']) => [path, `${mode} ${id}`]));
}

/** The keys whose values differ. */
export function differences(one: Tree, other: Tree): readonly string[] {
  return [...new Set([...one.keys(), ...other.keys()])].filter((key) => one.get(key) !== other.get(key));
}

/** Sets a value, or deletes the key for `undefined`. */
export function assign(tree: Tree, key: string, value: string | undefined): void {
  if (value === undefined) tree.delete(key);
  else tree.set(key, value);
}
