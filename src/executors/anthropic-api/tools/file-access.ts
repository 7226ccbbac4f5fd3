import { createHash, randomUUID } from 'node:crypto';
import { constants, existsSync, type Stats } from 'node:fs';
import { lstat, readlink, realpath, stat } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { ifSwarmError, orElse, SwarmError } from '../../../protocol/errors.ts';
import { mkdir, open, rename, rm, withFile } from '../../../shell/files.ts';
import { git } from '../../../shell/git.ts';
import { mayMean } from '../../../tasks/glob.ts';
import { asData } from '../../../tasks/text.ts';
import type { HeldAround, HeldPaths, SwarmTools } from '../../port.ts';
import { type Autorun, autorunByChange, autorunByName, autorunByNewName, folded, isGitHead } from './autorun.ts';
import type { Permissions } from './permissions.ts';
import { ifMissing, ifUnreadable, type Place, type Workspace } from './workspace.ts';

/** Everything that decides whether a tool may use a file. */
export interface FileAccess {
  readonly workspace: Workspace;
  readonly gitFolders: GitFolders;
  readonly permissions: Permissions;
  readonly seen: SeenFiles;
  readonly swarm: Pick<SwarmTools, 'reservationsAround'>;
  readonly instanceId: string;
}

/** @throws SwarmError BAD_INPUT */
export async function placeToRead(access: FileAccess, tool: string, path: string): Promise<Place> {
  const place = await access.workspace.toRead(path);
  checkGrant(access, tool, place);
  return place;
}

/** @throws SwarmError BAD_INPUT; RESERVED with the holder's name; the error of a swarm that does not answer. */
export async function placeToWrite(access: FileAccess, tool: string, path: string): Promise<Place> {
  const place = await access.workspace.toWrite(path);
  checkGrant(access, tool, place);
  checkAutorun(access, place, autorunByName(place.inside) ?? (await access.gitFolders.around(place)));
  // A worker without contact to the swarm may have lost its lease, so it must not write.
  const around = await access.swarm.reservationsAround(place.real, access.workspace.root);
  const inTheWay = around.map((held) => blocking(held, access.instanceId)).find((one) => one !== undefined);
  if (inTheWay === undefined) return place;
  const { holder, id, mode, paths } = inTheWay;
  throw new SwarmError(
    'RESERVED',
    `${place.inside} is reserved (${mode}) by ${holder} as ${id}: ${asData(paths)}; work on other files or retry later`,
  );
}

export interface TextFile {
  readonly text: string;
  /** Hash of the bytes, to detect changes. */
  readonly sha256: string;
}

/** Larger files are treated as data and not read. */
const MAX_TEXT_BYTES = 10 * 1024 * 1024;

/** How much of a file is searched for a NUL, which text files do not have. */
const PROBE_BYTES = 8 * 1024;

/** @throws SwarmError BAD_INPUT for directories, binary files and files that are too large. */
export async function readText(place: Place, maxBytes = MAX_TEXT_BYTES): Promise<TextFile> {
  const bytes = await readFile(place, maxBytes);
  if (bytes.subarray(0, PROBE_BYTES).includes(0)) {
    throw new SwarmError('BAD_INPUT', `${place.inside} is not a text file: it contains binary data`);
  }
  return { text: decode(bytes, place), sha256: hashOf(bytes) };
}

/** Non-blocking, because opening a named pipe would wait for its writer. */
const READ_FLAGS = constants.O_RDONLY | constants.O_NONBLOCK;

function readFile(place: Place, maxBytes: number): Promise<Buffer> {
  return withFile(place.real, READ_FLAGS | constants.O_NOFOLLOW, async (file) => {
    const fault = faultOf(await file.stat(), maxBytes);
    if (fault !== undefined) throw new SwarmError('BAD_INPUT', `${place.inside} ${fault}`);
    return file.readFile();
  });
}

function faultOf(found: Stats, maxBytes: number): string | undefined {
  if (found.isDirectory()) return 'is a directory; use Glob to list its contents';
  if (!found.isFile()) return 'is not a regular file';
  return found.size > maxBytes ? `is too large: ${found.size} bytes (limit: ${maxBytes})` : undefined;
}

/** Keeps a byte order mark, so that an edit does not remove it. */
function decode(bytes: Buffer, { inside }: Place): string {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    throw new SwarmError('BAD_INPUT', `${inside} is not UTF-8 text`);
  }
}

/**
 * Replaces a file. `before`: its present content.
 *
 * @throws SwarmError BAD_INPUT when the change affects a part that other programs execute automatically.
 */
export async function writeText(
  access: FileAccess,
  place: Place,
  { before, after }: { readonly before: TextFile | undefined; readonly after: string },
): Promise<void> {
  checkAutorun(access, place, autorunByChange(place.inside, before?.text, after));
  access.seen.note(place.inside, await replaceText(place, after));
}

/**
 * Replaces a file atomically and keeps its permissions.
 *
 * @returns the hash of the new content.
 */
async function replaceText({ real }: Place, text: string): Promise<string> {
  const folder = dirname(real);
  await mkdir(folder, { recursive: true });
  const before = await stat(real).catch(ifMissing);
  const mode = before && before.mode & 0o777;
  const beside = join(folder, `.${basename(real).slice(0, 100)}.${randomUUID()}`);
  try {
    const file = await open(beside, 'wx', mode ?? 0o666);
    try {
      await file.writeFile(text);
      // `open` applies the process's umask to the mode.
      if (mode !== undefined) await file.chmod(mode);
    } finally {
      await file.close();
    }
    await rename(beside, real);
  } finally {
    await rm(beside, { force: true });
  }
  return hashOf(Buffer.from(text));
}

function hashOf(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex');
}

/** Commands that can give a file another name, `git mv` included. */
const RENAMING = /^(.*\/)?(mv|cp|ln|link|install|rsync|rename)$/;

/**
 * Prevents renaming a harmless file to one that other programs execute automatically.
 *
 * @throws SwarmError BAD_INPUT
 */
export async function checkNewNames(access: FileAccess, words: readonly string[]): Promise<void> {
  if (!words.some((word) => RENAMING.test(word))) return;
  for (const word of words) {
    // Includes `--target-directory=x` and `-tx`.
    const path = word.replace(/^(--[^=]*=|-[a-z])/, '');
    const place = await access.workspace.find(path);
    const inside = place?.inside ?? path;
    checkAutorun(access, { inside }, autorunByNewName(path) ?? autorunByNewName(inside));
  }
}

/** @throws SwarmError BAD_INPUT unless the agent file allows the file by name. The message is for the model. */
function checkAutorun(
  { permissions }: FileAccess,
  { inside }: Pick<Place, 'inside'>,
  autorun: Autorun | undefined,
): void {
  if (autorun === undefined || permissions.allowsAutorun(autorun, inside)) return;
  throw new SwarmError(
    'BAD_INPUT',
    `cannot write ${inside}: ${autorun.why}. Because writing it could execute commands, the user must edit it or add Write(${inside}) to the tools in this agent's file. Complete the rest of the task without it, and state in your result what the file should contain`,
  );
}

function checkGrant({ permissions }: FileAccess, tool: string, { inside }: Place): void {
  if (permissions.allowsPath(tool, inside)) return;
  throw new SwarmError('BAD_INPUT', `this agent is not allowed to use ${tool} on ${inside}`);
}

/** A reservation that prevents the write. Shared ones do not if this instance has one for the file, too. */
function blocking({ isOurs, names, reservations }: HeldAround, instanceId: string): HeldPaths | undefined {
  const about = reservations.filter(({ paths }) =>
    paths.some((pattern) => names.some((name) => mayMean(pattern, name))),
  );
  const isHeldByUs = ({ holder }: HeldPaths): boolean => isOurs && holder === instanceId;
  const isShared = about.some(isHeldByUs);
  return about.find((one) => !isHeldByUs(one) && (one.mode === 'exclusive' || !isShared));
}

/** More than git reads of a `HEAD`. */
const HEAD_BYTES = 256;

/** Finds folders from which git runs commands, regardless of their names: bare repositories and `core.hooksPath`. */
export class GitFolders {
  readonly #workspace: Workspace;
  readonly #hooks: string | undefined;

  private constructor(workspace: Workspace, hooks: string | undefined) {
    this.#workspace = workspace;
    this.#hooks = hooks;
  }

  static async open(workspace: Workspace): Promise<GitFolders> {
    return new GitFolders(workspace, await hooksOf(workspace.root));
  }

  /** The git folder around a place. A `HEAD` is enough: the other files could be written at the same moment. */
  async around({ real }: Place): Promise<Autorun | undefined> {
    for (let at = dirname(real); ; at = dirname(at)) {
      const place = this.#workspace.placeOf(at);
      if (place === undefined) return undefined;
      const names = [folded(place.inside)];
      if (at === this.#hooks) return { names, why: 'git runs the hooks in this directory' };
      if (await hasHead(at)) return { names, why: 'git treats this directory as a separate repository' };
    }
  }
}

/** The folder of git's hooks; undefined outside a repository. */
async function hooksOf(root: string): Promise<string | undefined> {
  const ask = () => git(['rev-parse', '--git-path', 'hooks'], { cwd: root, hooks: 'configured' }).trim();
  const path = orElse(ask, ifSwarmError);
  if (path === undefined) return undefined;
  const folder = resolve(root, path);
  return existsSync(folder) ? realpath(folder) : folder;
}

/** Checks for a `HEAD` as git does: a file, or a link whose target is a reference. */
async function hasHead(folder: string): Promise<boolean> {
  const path = join(folder, 'HEAD');
  const found = await lstat(path).catch(ifUnreadable);
  if (found === undefined) return false;
  const isLink = found.isSymbolicLink();
  const head = await (isLink ? readlink(path) : beginningOf(path)).catch(ifUnreadable);
  return head !== undefined && (isLink ? head.startsWith('refs/') : isGitHead(head));
}

function beginningOf(path: string): Promise<string> {
  return withFile(path, READ_FLAGS, async (file) => {
    if (!(await file.stat()).isFile()) return '';
    const { buffer, bytesRead } = await file.read(Buffer.alloc(HEAD_BYTES), 0, HEAD_BYTES, 0);
    return buffer.toString('latin1', 0, bytesRead);
  });
}

/** Per task. The file that was read longest ago is forgotten, and must be read again before a change. */
const MAX_SEEN_FILES = 1_000;

/** Hashes of the files that an agent has read, by path in the workspace. */
export class SeenFiles {
  readonly #hashes: Map<string, string>;

  constructor(hashes: Readonly<Record<string, string>>) {
    this.#hashes = new Map(Object.entries(hashes));
  }

  note(path: string, sha256: string): void {
    this.#hashes.delete(path);
    this.#hashes.set(path, sha256);
    const [oldest] = this.#hashes.keys();
    if (this.#hashes.size > MAX_SEEN_FILES && oldest !== undefined) this.#hashes.delete(oldest);
  }

  /**
   * Checks that a file is as the agent read it, because other agents change files at the same time.
   *
   * @throws SwarmError BAD_INPUT when it was not read, or has changed since.
   */
  check(path: string, { sha256 }: Pick<TextFile, 'sha256'>): void {
    const known = this.#hashes.get(path);
    if (known === undefined)
      throw new SwarmError('BAD_INPUT', `${path} has not been read yet; Read it before modifying it`);
    if (known !== sha256) {
      throw new SwarmError('BAD_INPUT', `${path} has changed since you read it; Read it again`);
    }
  }

  toJSON(): Record<string, string> {
    return Object.fromEntries(this.#hashes);
  }
}
