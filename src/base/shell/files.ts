import * as fs from 'node:fs';
import { existsSync, readlinkSync, realpathSync } from 'node:fs';
import * as promises from 'node:fs/promises';
import { lstat, readdir } from 'node:fs/promises';
import { homedir, tmpdir } from 'node:os';
import { basename, dirname, isAbsolute, join, relative, resolve, sep } from 'node:path';
import { promisify } from 'node:util';
import { ifMissing, isCode, isSystemError, orElse, SwarmError } from '../errors/errors.ts';
import { processStart } from './processes.ts';
import { ifInaccessible, restrictedPaths } from './restricted-paths.ts';

// Claude Code's hooks write files at every tool call: no schema library here.

/**
 * The functions of `node:fs` that can change files, with the same arguments. They refuse a path that leads through a
 * symbolic link which a repository can hold (`refuseLinks`): it could name any file of the user.
 *
 * All of `src/` imports these functions from here; the architecture test checks that.
 */

/** Where an operation acts when the last name of its path is a link: on the file it leads to, or on the link itself. */
type LastLink = 'followed' | 'not followed';

// biome-ignore lint/suspicious/noExplicitAny: the wrapped function keeps its own type, with all overloads.
type Operation = (...args: any[]) => unknown;

function checked<F extends Operation>(operation: F, lastLink: LastLink, paths: 1 | 2 = 1): F {
  return ((...args: unknown[]) => {
    for (const path of args.slice(0, paths)) refuseLinks(String(path), lastLink);
    return operation(...args);
  }) as F;
}

/** The same for an operation whose refusals are rejected promises. */
function checkedLater<F extends Operation>(operation: F, lastLink: LastLink, paths: 1 | 2 = 1): F {
  const run = checked(operation, lastLink, paths);
  return (async (...args: unknown[]) => run(...args)) as unknown as F;
}

export const appendFileSync = checked(fs.appendFileSync, 'followed');
export const chmodSync = checked(fs.chmodSync, 'followed');
export const cpSync = checked(fs.cpSync, 'not followed', 2);
export const linkSync = checked(fs.linkSync, 'not followed', 2);
export const mkdirSync = checked(fs.mkdirSync, 'followed');
export const renameSync = checked(fs.renameSync, 'not followed', 2);
export const rmdirSync = checked(fs.rmdirSync, 'not followed');
export const rmSync = checked(fs.rmSync, 'not followed');
export const truncateSync = checked(fs.truncateSync, 'followed');
export const utimesSync = checked(fs.utimesSync, 'followed');
export const writeFileSync = checked(fs.writeFileSync, 'followed');

export const cp = checkedLater(promises.cp, 'not followed', 2);
export const mkdir = checkedLater(promises.mkdir, 'followed');
export const mkdtemp = checkedLater(promises.mkdtemp, 'not followed');
export const rename = checkedLater(promises.rename, 'not followed', 2);
export const rmdir = checkedLater(promises.rmdir, 'not followed');
export const unlink = checkedLater(promises.unlink, 'not followed');
export const writeFile = checkedLater(promises.writeFile, 'followed');

/** Removes a file or directory. With `recursive`, it also removes unreadable and read-only directories. */
export const rm: typeof promises.rm = async (path, options) => {
  refuseLinks(String(path), 'not followed');
  try {
    await promises.rm(path, options);
  } catch (error) {
    if (!options?.recursive || !isCode(error, 'EACCES', 'EPERM', 'ENOTEMPTY')) throw error;
    await grantAccess(String(path));
    await promises.rm(path, options);
  }
};

/**
 * Gives the owner access to the `restrictedPaths` in `top`. Those of other users stay as they are.
 *
 * @returns a function that restores their modes.
 */
export async function grantAccess(top: string, isSkipped = (_directory: string) => false): Promise<() => void> {
  const setMode = (path: Buffer, mode: number): void => orElse(() => chmodSync(path, mode), ifInaccessible);
  const changed: (readonly [Buffer, number])[] = [];
  for await (const { mode, needed, path } of restrictedPaths(top, isSkipped)) {
    setMode(path, mode | needed);
    changed.push([path, mode]);
  }
  return () => {
    for (const [path, mode] of changed.toReversed()) setMode(path, mode);
  };
}

/** The link may lead anywhere; only its own path is checked. */
export const symlink: typeof promises.symlink = async (target, path) => {
  refuseLinks(String(path), 'not followed');
  await promises.symlink(target, path);
};

/** Opens a file. Only what is opened for writing is checked. */
export const openSync: typeof fs.openSync = (path, flags, mode) => {
  if (isWriting(flags)) refuseLinks(String(path), 'followed');
  return fs.openSync(path, flags, mode);
};

/** Opens a file. Only what is opened for writing is checked. */
export const open: typeof promises.open = async (path, flags, mode) => {
  if (isWriting(flags)) refuseLinks(String(path), 'followed');
  return promises.open(path, flags, mode);
};

/** Opens a file with the same check as `open`, and returns a file descriptor that the caller must close. */
export async function openDescriptor(path: string, flags: number, mode: number): Promise<number> {
  if (isWriting(flags)) refuseLinks(path, 'followed');
  return promisify(fs.open)(path, flags, mode);
}

/** Opens a file, and closes it after `work`. */
export async function withFile<T>(
  path: string,
  flags: string | number,
  work: (file: promises.FileHandle) => Promise<T>,
): Promise<T> {
  await using file = await open(path, flags);
  return await work(file);
}

/**
 * Replaces a file atomically, even with several writers. A link in its place is replaced, not followed. `mode` applies
 * whatever the umask is. With `flush`, a power cut leaves the old or the new content.
 */
export async function writeAtomically(
  path: string,
  content: string | Uint8Array,
  { flush = false, mode }: { readonly flush?: boolean; readonly mode?: number | undefined },
): Promise<void> {
  const draft = join(dirname(path), `.${crypto.randomUUID()}.draft`);
  try {
    await using file = await open(draft, 'wx', mode);
    await file.writeFile(content);
    if (mode !== undefined) await file.chmod(mode);
    if (flush) await file.sync();
    await rename(draft, path);
  } catch (error) {
    // Callers try again while the disk is full, so drafts would pile up.
    await rm(draft, { force: true });
    throw error;
  }
}

/** Makes the names of new and renamed files in a folder durable. */
export async function syncFolder(folder: string): Promise<void> {
  await withFile(folder, 'r', (handle) => handle.sync());
}

function isWriting(flags: string | number | undefined = 'r'): boolean {
  const { O_CREAT, O_RDWR, O_TRUNC, O_WRONLY } = fs.constants;
  return typeof flags === 'number' ? (flags & (O_CREAT | O_RDWR | O_TRUNC | O_WRONLY)) !== 0 : !/^r?s?$/.test(flags);
}

/**
 * Checks that nothing on a path is a link that a repository can hold: one below a folder with `.git`, or below
 * `.raft-manager`, which an archive can bring as well. Other links are the user's or the system's own (`/tmp` of macOS).
 *
 * @throws SwarmError BAD_INPUT naming the link, where it leads, and what to do.
 */
function refuseLinks(path: string, lastLink: LastLink): void {
  const link = linksOn(resolve(path), lastLink).find(isInRepository);
  if (link !== undefined) throw refusedLink(link);
}

/** @returns the error for a link that is in the way of a write. */
export function refusedLink(link: string): SwarmError {
  const target = fs.readlinkSync(link);
  return new SwarmError(
    'BAD_INPUT',
    `${link} is a symbolic link to ${target}; refusing to follow it, because links in a repository can point to any file. Remove the link or use another path. Nothing was written`,
    { link, target },
  );
}

function linksOn(path: string, lastLink: LastLink): readonly string[] {
  const links: string[] = [];
  let at = lastLink === 'followed' ? path : dirname(path);
  for (; dirname(at) !== at; at = dirname(at)) {
    if (fs.lstatSync(at, { throwIfNoEntry: false })?.isSymbolicLink() === true) links.unshift(at);
  }
  return links;
}

/** A home folder under version control is the user's own repository. */
function isInRepository(link: string): boolean {
  const home = homedir();
  for (let at = dirname(link); at !== home && dirname(at) !== at; at = dirname(at)) {
    if (basename(at) === '.raft-manager' || fs.existsSync(join(at, '.git'))) return true;
  }
  return false;
}

/**
 * Resolves all symbolic links in `path`. If the path does not exist yet, its nearest existing folder is resolved.
 * `resolveReal` also gives the spelling on a disk that ignores case: `realpathSync` alone keeps that of the caller.
 */
export function realPathOf(path: string, resolveReal: (path: string) => string = realpathSync.native): string {
  try {
    return resolveReal(path);
  } catch (error) {
    if (!isSystemError(error)) throw error;
    return dirname(path) === path ? path : join(realPathOf(dirname(path), resolveReal), basename(path));
  }
}

/** True for `folder` itself and all that lies in it, by the paths alone. */
export function isWithin(folder: string, path: string): boolean {
  const inside = relative(folder, path);
  return inside !== '..' && !inside.startsWith(`..${sep}`) && !isAbsolute(inside);
}

/** `raft-manager-PID-NAMESPACE-XXXXXX`: names the process that made the folder, so that others can tell when it has ended. */
const OWNED = /^raft-manager-(\d+)-(\d+)-[^-]+$/;

/** Makes a private directory (0700) in `root`, by default the system's temporary one. The caller removes it. */
export function makeTemporaryFolder(root: string = realpathSync(tmpdir())): Promise<string> {
  return mkdtemp(join(root, `raft-manager-${process.pid}-${pidNamespace()}-`));
}

/** The path of a Unix socket has at most 103 bytes on macOS, and 107 on Linux. The sandbox runtime's names take up to 35. */
export const MAX_SOCKET_DIRECTORY_BYTES: number = 103 - 35;
/** The name of our directory takes up to 39 bytes, and `/tmp` inside it 4. */
const MAX_SOCKET_ROOT_BYTES = MAX_SOCKET_DIRECTORY_BYTES - 39 - 4;

/** The root for temporary directories that get sockets: the system's, unless it is too long and a shorter one is writable. */
export function socketRoot(): string {
  const usable = [tmpdir(), '/tmp', '/var/tmp'].filter(isWritable).map((path) => realpathSync(path));
  return usable.find((path) => Buffer.byteLength(path) <= MAX_SOCKET_ROOT_BYTES) ?? realpathSync(tmpdir());
}

function isWritable(path: string): boolean {
  try {
    fs.accessSync(path, fs.constants.W_OK);
    return true;
  } catch (error) {
    if (isSystemError(error)) return false;
    throw error;
  }
}

/** Calls `use` with a new temporary folder, and removes that afterwards. */
export async function inTemporaryFolder<T>(use: (folder: string) => Promise<T>): Promise<T> {
  const folder = await makeTemporaryFolder();
  try {
    return await use(folder);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

let ownFolder: Promise<string> | undefined;

/** The private folder of this process, which is removed when it ends. */
export function processFolder(): Promise<string> {
  // Systems remove old temporary folders.
  const intact = (path: string) => (existsSync(path) ? path : makeProcessFolder());
  ownFolder = ownFolder?.then(intact, makeProcessFolder) ?? makeProcessFolder();
  return ownFolder;
}

async function makeProcessFolder(): Promise<string> {
  const made = await makeTemporaryFolder();
  process.once('exit', () => rmSync(made, { recursive: true, force: true }));
  return made;
}

/** Removes the temporary folders of processes that were killed before they could do so. */
export async function removeAbandonedFolders(): Promise<void> {
  for (const root of new Set([realpathSync(tmpdir()), socketRoot()])) await removeAbandonedIn(root);
}

async function removeAbandonedIn(root: string): Promise<void> {
  for (const name of await readdir(root)) {
    const [, pid, namespace] = OWNED.exec(name) ?? [];
    if (pid === undefined || namespace !== pidNamespace() || processStart(Number(pid)) !== undefined) continue;
    if (await isOwnFolder(join(root, name))) await rm(join(root, name), { recursive: true, force: true });
  }
}

/** Containers can share a temporary folder and still number their processes separately. */
function pidNamespace(): string {
  const link = orElse(() => readlinkSync('/proc/self/ns/pid'), ifMissing) ?? '';
  return /\d+/.exec(link)?.[0] ?? '0';
}

/**
 * Whether `path` is a real folder that this user owns. In a shared temporary folder, other users can create folders and
 * links with names like ours.
 */
async function isOwnFolder(path: string): Promise<boolean> {
  // Missing: another instance that starts now has removed it.
  const found = await lstat(path).catch(ifMissing);
  return found?.isDirectory() === true && found.uid === process.getuid?.();
}
