import { accessSync, constants, existsSync, lstatSync, readFileSync, readlinkSync, statSync } from 'node:fs';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { trustFolder } from '../../hooks/user-folder.ts';
import { ifCode, ifSwarmError, isSystemError, orElse, SwarmError } from '../../protocol/errors.ts';
import { present } from '../../protocol/present.ts';
import { isWithin, mkdirSync, refusedLink, rmdirSync, rmSync } from '../../shell/files.ts';
import { type GitOptions, git } from '../../shell/git.ts';
import { writeWhole } from '../../swarm/data-dir/files.ts';
import { fingerprintOf } from './manifest.ts';
import type { Change } from './plan.ts';

const FILE_MODE = 0o644;
export const SCRIPT_MODE = 0o755;

/** The top of the working tree around `folder`; the folder itself where there is no git. */
export function topOf(folder: string): string {
  return answerOf(['rev-parse', '--show-toplevel'], { cwd: folder }) ?? folder;
}

/**
 * Where git looks for the repository's pre-commit hook.
 *
 * @throws SwarmError BAD_INPUT without a repository, when all repositories share their hooks, or as `placeIn`.
 */
export function preCommitOf(top: string): string {
  const common = answerOf(['rev-parse', '--path-format=absolute', '--git-common-dir'], { cwd: top });
  const hooks = answerOf(['rev-parse', '--git-path', 'hooks'], { cwd: top, hooks: 'configured' });
  if (common === undefined || hooks === undefined) {
    throw new SwarmError('BAD_INPUT', `${top} is not a git repository; --pre-commit requires one`);
  }
  const folder = resolve(top, hooks);
  if (isWithin(common, folder) || isWithin(top, folder)) return hookIn({ common, top }, join(folder, 'pre-commit'));
  const hint = 'to use the guard in all of them, add "raft-manager guard --staged" to that hook manually';
  throw new SwarmError('BAD_INPUT', `core.hooksPath is ${folder}, which other repositories may share; ${hint}`);
}

/** Links in git's own folder are followed: no clone brings any, so a person has made them. */
function hookIn(place: { readonly common: string; readonly top: string }, hook: string): string {
  if (!isWithin(place.common, hook)) return placeIn(place.top, hook);
  const link = linkOn(place.common, hook);
  if (link === undefined) return hook;
  // Refuses links that lead to each other.
  statSync(link, { throwIfNoEntry: false });
  return hookIn(place, resolve(dirname(link), readlinkSync(link), relative(link, hook)));
}

/**
 * The absolute path of a file in a working tree.
 *
 * @throws SwarmError BAD_INPUT when it lies elsewhere or behind a link: a repository can hold links to anything.
 */
export function placeIn(top: string, path: string): string {
  const place = resolve(top, path);
  if (!isWithin(top, place)) {
    throw new SwarmError('BAD_INPUT', `${place} is outside ${top}. Nothing was written`);
  }
  const link = linkOn(top, place);
  if (link === undefined) return place;
  throw refusedLink(link);
}

/** The first link on the way from a folder to what lies in it. */
function linkOn(folder: string, path: string): string | undefined {
  const names = relative(folder, path).split(sep);
  const places = names.map((_, index) => join(folder, ...names.slice(0, index + 1)));
  return places.find((place) => lstatSync(place, { throwIfNoEntry: false })?.isSymbolicLink() === true);
}

/**
 * The text of a file; undefined when there is none.
 *
 * @throws SwarmError BAD_INPUT for a device or a pipe, which might never end.
 */
export function textOf(path: string): string | undefined {
  const kind = statSync(path, { throwIfNoEntry: false });
  if (kind === undefined) return undefined;
  if (!kind.isFile()) throw new SwarmError('BAD_INPUT', `${path} is not a regular file. Nothing was written`);
  const bytes = readFileSync(path);
  return bytes.toString(isUtf16(bytes) ? 'utf16le' : 'utf8');
}

/** Claude Code reads UTF-16 with the byte order mark of little endian, as Windows PowerShell writes it. */
function isUtf16(bytes: Uint8Array): boolean {
  return bytes[0] === 0xff && bytes[1] === 0xfe;
}

/** A change of a file, by its absolute path. */
export interface FileChange extends Change {
  /** Of a new file; one that is there keeps its own. */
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
 * Keeps the fingerprint of a text that `init --force` writes over, outside of the repository: so undo can tell it from
 * one that came with the manifest of a clone.
 */
export function rememberReplaced(path: string, text: string | undefined): void {
  if (text === undefined) return;
  try {
    writeWhole(replacedMark(path, text), '', 0o600);
  } catch (error) {
    // Without a home to write to, undo asks for --force.
    if (!isSystemError(error)) throw error;
  }
}

/** Whether `init --force` on this machine has written over that text in that file. */
export function wasReplacedHere(path: string, text: string): boolean {
  return existsSync(replacedMark(path, text));
}

function replacedMark(path: string, text: string): string {
  return join(trustFolder(process.env), 'replaced', fingerprintOf(`${path}\0${text}`));
}

/** Folders that were made for files which are gone now. */
export function removeEmptyFolders(folders: readonly string[]): void {
  for (const folder of folders) {
    orElse(() => rmdirSync(folder), ifCode('ENOENT', 'ENOTEMPTY', 'ENOTDIR'));
  }
}

function write({ path, after, mode }: FileChange): void {
  if (after === undefined) return rmSync(path, { force: true });
  // As any folder in a repository, not as those of a swarm, which are its owner's alone.
  mkdirSync(dirname(path), { recursive: true });
  const known = existsSync(path) ? statSync(path).mode & 0o777 : FILE_MODE;
  const encoded = existsSync(path) && isUtf16(readFileSync(path)) ? Buffer.from(after, 'utf16le') : after;
  writeWhole(path, encoded, mode === undefined ? known : known | mode);
}

function checkWritable(path: string): void {
  let there = path;
  while (!existsSync(there)) there = dirname(there);
  accessSync(there, constants.W_OK);
}

/** The output of git; undefined when there is no repository, or no git. */
function answerOf(args: readonly string[], options: GitOptions): string | undefined {
  return orElse(() => git(args, options).trim(), ifSwarmError);
}
