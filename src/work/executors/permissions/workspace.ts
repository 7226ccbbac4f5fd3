import { lstat, opendir, realpath } from 'node:fs/promises';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { ifCode, ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { isWithin } from '#base/shell/files.ts';
import { mayRead, mayWrite, type SandboxPolicy } from '../../sandbox/policy.ts';

/** A path in the workspace, with all links resolved. */
export interface WorkspacePath {
  readonly real: string;
  /** The path relative to the workspace, with `/`; `.` for the workspace itself. */
  readonly relativePath: string;
}

interface WorkspaceOptions {
  /** Where relative paths start. */
  readonly cwd: string;
  /** The directory around `cwd` that the agent is confined to, and that the paths of rules start from. Default: `cwd`. */
  readonly root?: string | undefined;
  /** Directories that agents may not access, such as a swarm's directory, which contains its token. */
  readonly secrets: readonly string[];
  /** Files that define this agent's permissions, which it may not modify. */
  readonly protectedFiles: readonly string[];
  /** The real paths of files that the sandbox hides in every mode. */
  readonly hiddenFiles?: ReadonlySet<string>;
  /** Further limits on reading and writing. */
  readonly policy?: SandboxPolicy | undefined;
}

/** Name of a swarm's directory, which is secret at any depth. Its token would allow the agent to act as the swarm. */
const SWARM_DIRECTORY = '.raft-manager';

/** The directory that an agent is confined to. Links and `..` are resolved before a path is checked. */
export class Workspace {
  readonly #root: string;
  readonly #options: WorkspaceOptions;

  private constructor(root: string, options: WorkspaceOptions) {
    this.#root = root;
    this.#options = options;
  }

  static async open(options: WorkspaceOptions): Promise<Workspace> {
    // These paths may contain symbolic links, such as /tmp on macOS.
    const secrets = await Promise.all(options.secrets.map((path) => realPathOf(resolve(path))));
    const cwd = await realpath(options.cwd);
    return new Workspace(await realpath(options.root ?? cwd), { ...options, cwd, secrets });
  }

  get root(): string {
    return this.#root;
  }

  get cwd(): string {
    return this.#options.cwd;
  }

  /** The path by which the agent names `target`. */
  nameOf({ real }: WorkspacePath): string {
    return relative(this.cwd, real).split(sep).join('/') || '.';
  }

  /** Converts the canonical path `real` to a path in the workspace. Returns undefined if it is outside. */
  pathOf(real: string): WorkspacePath | undefined {
    const relativePath = relative(this.#root, real).split(sep).join('/') || '.';
    return isWithin(this.#root, real) ? { real, relativePath } : undefined;
  }

  /**
   * Resolves a path that the agent wants to read.
   *
   * @throws SwarmError BAD_INPUT for paths outside the workspace, secret paths and broken links.
   */
  async resolveForRead(path: string): Promise<WorkspacePath> {
    const target = await this.#locate(path);
    if (this.#isHidden(target)) throw new SwarmError('BAD_INPUT', `access denied: the sandbox hides ${path}`);
    if (this.isSecret(target))
      throw new SwarmError('BAD_INPUT', `access denied: ${path} contains the swarm's internal state`);
    return target;
  }

  /**
   * Resolves a path that the agent wants to write. The file need not exist yet.
   *
   * @throws SwarmError as `resolveForRead` does, and for read-only and protected files.
   */
  async resolveForWrite(path: string): Promise<WorkspacePath> {
    const target = await this.resolveForRead(path);
    const { policy } = this.#options;
    if (policy !== undefined && !mayWrite(policy, target.real)) {
      throw new SwarmError('BAD_INPUT', `cannot write ${path}: it is read-only in the sandbox`);
    }
    if (!(await this.#isProtected(target))) return target;
    throw new SwarmError(
      'BAD_INPUT',
      `cannot write ${path}: it defines this agent's permissions, and only the user may change it`,
    );
  }

  /** Resolves `path` without checking access. Returns undefined for paths outside the workspace and broken links. */
  find(path: string): Promise<WorkspacePath | undefined> {
    return this.#locate(path).catch(ifSwarmError).catch(ifMissing);
  }

  isSecret(target: WorkspacePath): boolean {
    // The comparison is in lower case, because some file systems ignore case.
    if (target.relativePath.toLowerCase().split('/').includes(SWARM_DIRECTORY)) return true;
    return this.#isHidden(target) || this.#options.secrets.some((directory) => isWithin(directory, target.real));
  }

  #isHidden({ real }: WorkspacePath): boolean {
    const { hiddenFiles, policy } = this.#options;
    return hiddenFiles?.has(real) === true || (policy !== undefined && !mayRead(policy, real));
  }

  async #locate(path: string): Promise<WorkspacePath> {
    if (path.includes('\0')) throw new SwarmError('BAD_INPUT', 'a path cannot contain a NUL character');
    const target = this.pathOf(await realPathOf(resolve(this.cwd, path)));
    if (target !== undefined) return target;
    throw new SwarmError('BAD_INPUT', `${path} is outside the workspace ${this.#root}; use a path inside it`);
  }

  async #isProtected({ real }: WorkspacePath): Promise<boolean> {
    const protectedFiles = await Promise.all(this.#options.protectedFiles.map((path) => realPathOf(resolve(path))));
    return protectedFiles.includes(real);
  }
}

/** Resolves all links. For a missing file, resolves its nearest existing ancestor. */
async function realPathOf(path: string): Promise<string> {
  const missing: string[] = [];
  for (let at = path; ; at = dirname(at)) {
    if ((await lstat(at).catch(ifMissing)) !== undefined) return join(await resolveLinks(at), ...missing);
    missing.unshift(basename(at));
  }
}

/** @throws SwarmError BAD_INPUT for a broken link, because writing through it could create a file anywhere. */
async function resolveLinks(path: string): Promise<string> {
  const real = await realpath(path).catch(ifMissing);
  if (real === undefined) throw new SwarmError('BAD_INPUT', `${path} is a broken symbolic link`);
  return real;
}

/** A `catch` handler that returns undefined if the file is missing or a parent is not a directory. */
export const ifMissing = ifCode('ENOENT', 'ENOTDIR');

/** Like `ifMissing`, but also returns undefined if permission is denied. */
export const ifUnreadable = ifCode('ENOENT', 'ENOTDIR', 'EACCES', 'EPERM');

/** Maximum number of entries in one search, as a workspace may be a whole disk. */
const MAX_ENTRIES = 100_000;

/** Directories that are searched only when they are named, because they do not hold the project's own files. */
const SKIPPED: ReadonlySet<string> = new Set(['.git', 'node_modules']);

/** The files that `walkFiles` has found. `isComplete` is false if it stopped at `MAX_ENTRIES`. */
export interface Walk {
  readonly files: readonly WorkspacePath[];
  readonly isComplete: boolean;
}

/**
 * All regular files below `from`, or `from` itself if it is not a directory. Links are not followed: they may form
 * cycles or lead outside.
 */
export async function walkFiles(workspace: Workspace, from: WorkspacePath, signal: AbortSignal): Promise<Walk> {
  if (!(await lstat(from.real)).isDirectory()) return { files: [from], isComplete: true };
  const files: WorkspacePath[] = [];
  const open: WorkspacePath[] = [from];
  let entries = 0;
  for (let directory = open.pop(); directory !== undefined; directory = open.pop()) {
    signal.throwIfAborted();
    const found = await listEntries(directory);
    entries += found.length;
    if (entries > MAX_ENTRIES) return { files, isComplete: false };
    for (const { target, kind } of found) {
      if (workspace.isSecret(target)) continue;
      (kind === 'file' ? files : open).push(target);
    }
  }
  return { files, isComplete: true };
}

interface Entry {
  readonly target: WorkspacePath;
  readonly kind: 'file' | 'directory';
}

/**
 * Lists the files and searchable subdirectories of `directory`, sorted so that searches are reproducible. Empty for a
 * directory that is deleted or not readable.
 */
async function listEntries(directory: WorkspacePath): Promise<readonly Entry[]> {
  const found: Entry[] = [];
  try {
    for await (const entry of await opendir(directory.real)) {
      const target = childPath(directory, entry.name);
      if (entry.isFile()) found.push({ target, kind: 'file' });
      if (entry.isDirectory() && !SKIPPED.has(entry.name)) found.push({ target, kind: 'directory' });
    }
  } catch (error) {
    ifUnreadable(error);
  }
  return found.sort((a, b) => (a.target.relativePath < b.target.relativePath ? -1 : 1));
}

function childPath({ real, relativePath }: WorkspacePath, name: string): WorkspacePath {
  return { real: join(real, name), relativePath: relativePath === '.' ? name : `${relativePath}/${name}` };
}
