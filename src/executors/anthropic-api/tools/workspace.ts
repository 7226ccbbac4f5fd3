import { lstat, opendir, realpath } from 'node:fs/promises';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { ifCode, ifSwarmError, SwarmError } from '../../../protocol/errors.ts';
import { isWithin } from '../../../shell/files.ts';

/** A path in the workspace, with all links resolved. */
export interface Place {
  readonly real: string;
  /** Relative to the workspace, with `/`; `.` for the workspace itself. */
  readonly inside: string;
}

interface WorkspaceOptions {
  readonly cwd: string;
  /** Folders that agents may not see, such as a swarm's, which has its token. */
  readonly secrets: readonly string[];
  /** Files that decide what this agent may do. */
  readonly fixed: readonly string[];
}

/** A swarm's folder, wherever it is. Its token would allow the agent to act as the swarm. */
const SWARM_FOLDER = '.raft-manager';

/** The folder that an agent is confined to. Links and `..` are resolved before a path is checked. */
export class Workspace {
  readonly #root: string;
  readonly #options: WorkspaceOptions;

  private constructor(root: string, options: WorkspaceOptions) {
    this.#root = root;
    this.#options = options;
  }

  static async open(options: WorkspaceOptions): Promise<Workspace> {
    // Links may lead to them, as /tmp does on macOS.
    const secrets = await Promise.all(options.secrets.map((path) => realPathOf(resolve(path))));
    return new Workspace(await realpath(options.cwd), { ...options, secrets });
  }

  get root(): string {
    return this.#root;
  }

  /** `real`: a path without links. Undefined outside the workspace. */
  placeOf(real: string): Place | undefined {
    const inside = relative(this.#root, real).split(sep).join('/') || '.';
    return isWithin(this.#root, real) ? { real, inside } : undefined;
  }

  /** @throws SwarmError BAD_INPUT for paths outside the workspace, secret paths and broken links. */
  async toRead(path: string): Promise<Place> {
    const place = await this.#locate(path);
    if (this.isSecret(place))
      throw new SwarmError('BAD_INPUT', `access denied: ${path} contains the swarm's internal state`);
    return place;
  }

  /** Also accepts files that do not exist yet. @throws as `toRead`. */
  async toWrite(path: string): Promise<Place> {
    const place = await this.toRead(path);
    if (!(await this.#isFixed(place))) return place;
    throw new SwarmError(
      'BAD_INPUT',
      `cannot write ${path}: it defines this agent's permissions, and only the user may change it`,
    );
  }

  /** Undefined for paths outside the workspace and broken links. */
  find(path: string): Promise<Place | undefined> {
    return this.#locate(path).catch(ifSwarmError).catch(ifMissing);
  }

  isSecret(place: Place): boolean {
    // Lower case, because some file systems treat `.GIT` as `.git`.
    if (place.inside.toLowerCase().split('/').includes(SWARM_FOLDER)) return true;
    return this.#options.secrets.some((folder) => isWithin(folder, place.real));
  }

  async #locate(path: string): Promise<Place> {
    if (path.includes('\0')) throw new SwarmError('BAD_INPUT', 'a path cannot contain a NUL character');
    const place = this.placeOf(await realPathOf(resolve(this.#root, path)));
    if (place !== undefined) return place;
    throw new SwarmError('BAD_INPUT', `${path} is outside the workspace ${this.#root}; use a path inside it`);
  }

  async #isFixed({ real }: Place): Promise<boolean> {
    const fixed = await Promise.all(this.#options.fixed.map((path) => realPathOf(resolve(path))));
    return fixed.includes(real);
  }
}

/** Resolves all links. For a missing file, those of its nearest existing folder. */
async function realPathOf(path: string): Promise<string> {
  const missing: string[] = [];
  for (let at = path; ; at = dirname(at)) {
    if ((await lstat(at).catch(ifMissing)) !== undefined) return join(await followed(at), ...missing);
    missing.unshift(basename(at));
  }
}

/** @throws SwarmError BAD_INPUT for a broken link, because writing through it could create a file anywhere. */
async function followed(path: string): Promise<string> {
  const real = await realpath(path).catch(ifMissing);
  if (real === undefined) throw new SwarmError('BAD_INPUT', `${path} is a broken symbolic link`);
  return real;
}

/** For `catch`: a missing file is undefined, also where a part of the path is a file. Throws every other error. */
export const ifMissing = ifCode('ENOENT', 'ENOTDIR');

/** The same for files that this process may not read, too. */
export const ifUnreadable = ifCode('ENOENT', 'ENOTDIR', 'EACCES', 'EPERM');

/** Maximum number of entries in one search, as a workspace may be a whole disk. */
const MAX_ENTRIES = 100_000;

/** Folders that are searched only when they are named, because they do not hold the project's own files. */
const SKIPPED: ReadonlySet<string> = new Set(['.git', 'node_modules']);

/** `isComplete` is false when the limit was reached. */
export interface Walk {
  readonly files: readonly Place[];
  readonly isComplete: boolean;
}

/** All regular files below a place, or the place itself. Links are not followed: they may form cycles or lead outside. */
export async function filesBelow(workspace: Workspace, from: Place, signal: AbortSignal): Promise<Walk> {
  if (!(await lstat(from.real)).isDirectory()) return { files: [from], isComplete: true };
  const files: Place[] = [];
  const open: Place[] = [from];
  let entries = 0;
  for (let folder = open.pop(); folder !== undefined; folder = open.pop()) {
    signal.throwIfAborted();
    const found = await listOf(folder);
    entries += found.length;
    if (entries > MAX_ENTRIES) return { files, isComplete: false };
    for (const { place, kind } of found) {
      if (workspace.isSecret(place)) continue;
      (kind === 'file' ? files : open).push(place);
    }
  }
  return { files, isComplete: true };
}

interface Entry {
  readonly place: Place;
  readonly kind: 'file' | 'folder';
}

/** Sorted, so that searches are reproducible. Empty for a folder that is deleted or not readable. */
async function listOf(folder: Place): Promise<readonly Entry[]> {
  const found: Entry[] = [];
  try {
    for await (const entry of await opendir(folder.real)) {
      const place = placeIn(folder, entry.name);
      if (entry.isFile()) found.push({ place, kind: 'file' });
      if (entry.isDirectory() && !SKIPPED.has(entry.name)) found.push({ place, kind: 'folder' });
    }
  } catch (error) {
    ifUnreadable(error);
  }
  return found.sort((a, b) => (a.place.inside < b.place.inside ? -1 : 1));
}

function placeIn({ real, inside }: Place, name: string): Place {
  return { real: join(real, name), inside: inside === '.' ? name : `${inside}/${name}` };
}
