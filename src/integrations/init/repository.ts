import {
  accessSync,
  constants,
  existsSync,
  lstatSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  statSync,
} from 'node:fs';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { ifCode, ifSwarmError, ifSystemError, orElse, SwarmError } from '#base/errors/errors.ts';
import { encodingOf } from '#base/shell/encoding.ts';
import { isWithin, mkdirSync, refusedLink, rmdirSync, rmSync } from '#base/shell/files.ts';
import { type GitOptions, git } from '#base/shell/git.ts';
import { trustFolder } from '#base/state/user-folder.ts';
import { present } from '#base/values/present.ts';
import { writeWhole } from '#swarm/data-dir/files.ts';
import { fingerprintOf } from './manifest.ts';
import type { Change } from './plan.ts';

const FILE_MODE = 0o644;
export const SCRIPT_MODE = 0o755;

/** The root of the working tree that contains `directory`, or `directory` itself without git or a repository. */
export function repositoryRoot(directory: string): string {
  return gitOutput(['rev-parse', '--show-toplevel'], { cwd: directory }) ?? directory;
}

/**
 * The path of the repository's pre-commit hook.
 *
 * @throws SwarmError BAD_INPUT without a repository, if the hooks directory may be shared, or as `safePathIn` does.
 */
export function preCommitOf(root: string): string {
  const shared = gitOutput(['rev-parse', '--git-common-dir'], { cwd: root });
  const hooks = gitOutput(['rev-parse', '--git-path', 'hooks'], { cwd: root, hooks: 'configured' });
  if (shared === undefined || hooks === undefined) {
    throw new SwarmError('BAD_INPUT', `${root} is not a git repository; --pre-commit requires one`);
  }
  const common = realpathSync.native(resolve(root, shared));
  const directory = resolve(root, hooks);
  if (isWithin(common, directory) || isWithin(root, directory))
    return resolveHook({ common, root }, join(directory, 'pre-commit'));
  const hint = 'to use the guard in all of them, add "raft-manager guard --staged" to that hook manually';
  throw new SwarmError('BAD_INPUT', `core.hooksPath is ${directory}, which other repositories may share; ${hint}`);
}

/** Follows symbolic links inside the git directory: cloning creates none there, so the user must have created them. */
function resolveHook(location: { readonly common: string; readonly root: string }, hook: string): string {
  if (!isWithin(location.common, hook)) return safePathIn(location.root, hook);
  const link = firstSymlink(location.common, hook);
  if (link === undefined) return hook;
  // Throws on a symbolic link loop.
  statSync(link, { throwIfNoEntry: false });
  return resolveHook(location, resolve(dirname(link), readlinkSync(link), relative(link, hook)));
}

/**
 * The absolute path of a file in a working tree.
 *
 * @throws SwarmError BAD_INPUT if the path is outside the tree or contains a symbolic link, which could point anywhere.
 */
export function safePathIn(root: string, path: string): string {
  const location = resolve(root, path);
  if (!isWithin(root, location)) {
    throw new SwarmError('BAD_INPUT', `${location} is outside ${root}. Nothing was written`);
  }
  const link = firstSymlink(root, location);
  if (link === undefined) return location;
  throw refusedLink(link);
}

/** The first symbolic link among the components of `path` below `directory`; undefined if there is none. */
export function firstSymlink(directory: string, path: string): string | undefined {
  const names = relative(directory, path).split(sep);
  const prefixes = names.map((_, index) => join(directory, ...names.slice(0, index + 1)));
  return prefixes.find((location) => lstatSync(location, { throwIfNoEntry: false })?.isSymbolicLink() === true);
}

/**
 * Reads a text file with its byte order mark, which the manifest records and edits keep. Returns undefined if it
 * does not exist.
 *
 * @throws SwarmError BAD_INPUT if it is not a regular file: reading a device or a pipe might never finish.
 */
export function textOf(path: string): string | undefined {
  const kind = statSync(path, { throwIfNoEntry: false });
  if (kind === undefined) return undefined;
  if (!kind.isFile()) throw new SwarmError('BAD_INPUT', `${path} is not a regular file. Nothing was written`);
  const bytes = readFileSync(path);
  return bytes.toString(settingsEncodingOf(bytes));
}

/** The encoding of a file. Besides UTF-8, Claude Code accepts only the little-endian UTF-16 of Windows PowerShell. */
function settingsEncodingOf(bytes: Uint8Array): BufferEncoding {
  return encodingOf(bytes) === 'utf-16le' ? 'utf16le' : 'utf8';
}

/** A change whose `path` is absolute. */
export interface FileChange extends Change {
  /** Permission bits to add to those of the existing file, or to the default mode of a new one. */
  readonly mode?: number;
}

/** Applies all changes, or none. @throws the error of the file system. */
export function applyAll(changes: readonly FileChange[]): void {
  for (const { path } of changes) checkWritable(path);
  const done: FileChange[] = [];
  try {
    for (const change of changes) {
      done.push(change);
      write(change);
    }
  } catch (error) {
    for (const { path, before, mode } of done.reverse()) {
      write({ path, before: undefined, after: before, ...present({ mode }) });
    }
    throw error;
  }
}

/**
 * Records, outside the repository, the fingerprint of a text that `init --force` overwrites. Undo uses it to
 * distinguish that text from one supplied by a cloned manifest.
 */
export function rememberReplaced(path: string, text: string | undefined): void {
  if (text === undefined) return;
  // Without a writable home directory, undo requires --force.
  orElse(() => writeWhole(replacedMarkerPath(path, text), '', 0o600), ifSystemError);
}

/** Whether `init --force` on this machine has overwritten `text` in the file at `path`. */
export function wasReplacedHere(path: string, text: string): boolean {
  return existsSync(replacedMarkerPath(path, text));
}

function replacedMarkerPath(path: string, text: string): string {
  return join(trustFolder(process.env), 'replaced', fingerprintOf(`${path}\0${text}`));
}

/** Removes the directories that are empty, and ignores the others. */
export function removeEmptyDirectories(directories: readonly string[]): void {
  for (const directory of directories) {
    orElse(() => rmdirSync(directory), ifCode('ENOENT', 'ENOTEMPTY', 'ENOTDIR'));
  }
}

function write({ path, after, mode }: FileChange): void {
  if (after === undefined) return rmSync(path, { force: true });
  // Uses the default mode, unlike the directories of a swarm, which only their owner can access.
  mkdirSync(dirname(path), { recursive: true });
  const known = existsSync(path) ? statSync(path).mode & 0o777 : FILE_MODE;
  const encoded = existsSync(path) ? Buffer.from(after, settingsEncodingOf(readFileSync(path))) : after;
  writeWhole(path, encoded, mode === undefined ? known : known | mode);
}

function checkWritable(path: string): void {
  let existing = path;
  while (!existsSync(existing)) existing = dirname(existing);
  accessSync(existing, constants.W_OK);
}

/** The output of git; undefined when there is no repository, or no git. */
function gitOutput(args: readonly string[], options: GitOptions): string | undefined {
  return orElse(() => git(args, options).trim(), ifSwarmError);
}
