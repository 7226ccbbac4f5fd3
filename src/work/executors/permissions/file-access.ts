import { constants, existsSync, type Stats } from 'node:fs';
import { lstat, readlink, realpath, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { ifSwarmError, orElse, SwarmError } from '#base/errors/errors.ts';
import { sha256Of } from '#base/shell/digest.ts';
import { mkdir, withFile, writeAtomically } from '#base/shell/files.ts';
import { git } from '#base/shell/git.ts';
import { asData } from '#base/values/text.ts';
import { filesOf } from '#definitions/agents/definition.ts';
import { mayMean } from '#domain/machine/glob.ts';
import { stateSecrets } from '../../sandbox/policy.ts';
import type { Execution, HeldAround, HeldPaths, SwarmTools } from '../port.ts';
import { type Autorun, autorunByChange, autorunByName, autorunByNewName, foldPath, isGitHead } from './autorun.ts';
import { agentMasks } from './secret-masks.ts';
import { Permissions, rulesFor } from './tool-access.ts';
import { ifMissing, ifUnreadable, Workspace, type WorkspacePath } from './workspace.ts';

/** The state that determines whether a tool may use a file. */
export interface FileAccess {
  readonly workspace: Workspace;
  readonly gitDirectories: GitDirectories;
  readonly permissions: Permissions;
  readonly seen: SeenFiles;
  readonly swarm: Pick<SwarmTools, 'reservationsAround'>;
  readonly instanceId: string;
}

/** Opens the workspace with the rules of the agent file. */
export async function openFileAccess(execution: Execution, seen: SeenFiles): Promise<FileAccess> {
  const { agent, consultation, cwd, environment, instanceId, sandbox } = execution;
  // A consulted agent has a checkout of its own, and no access to the swarm.
  const swarm = consultation === undefined ? execution.swarm : { reservationsAround: async () => [] };
  const { RAFT_MANAGER_DIR: swarmRoot } = environment;
  const permissions = new Permissions(rulesFor(execution));
  const workspace = await Workspace.open({
    cwd,
    root: execution.worktree?.root,
    secrets: swarmRoot === undefined ? [] : stateSecrets(swarmRoot),
    policy: sandbox?.mode === 'strict' ? sandbox : undefined,
    hiddenFiles: new Set(agentMasks(execution).map(({ path }) => path)),
    protectedFiles: filesOf(agent),
  });
  const gitDirectories = await GitDirectories.open(workspace);
  return { workspace, gitDirectories, permissions, seen, swarm, instanceId };
}

/**
 * Resolves `path`, and checks that `tool` may read it.
 *
 * @throws SwarmError BAD_INPUT
 */
export async function authorizeRead(access: FileAccess, tool: string, path: string): Promise<WorkspacePath> {
  const target = await access.workspace.resolveForRead(path);
  checkGrant(access, tool, target);
  return target;
}

/**
 * Resolves `path`, and checks that `tool` may write it and that no reservation of another instance prevents that.
 *
 * @throws SwarmError BAD_INPUT; RESERVED with the holder's name; the swarm's error if it does not respond.
 */
export async function authorizeWrite(access: FileAccess, tool: string, path: string): Promise<WorkspacePath> {
  const target = await access.workspace.resolveForWrite(path);
  checkGrant(access, tool, target);
  checkAutorun(access, target, autorunByName(target.relativePath) ?? (await access.gitDirectories.containing(target)));
  // A worker that is disconnected from the swarm may have lost its lease, so it must not write.
  const scopes = await access.swarm.reservationsAround(target.real, access.workspace.root);
  const conflict = scopes
    .map((held) => conflictingReservation(held, access.instanceId))
    .find((one) => one !== undefined);
  if (conflict === undefined) return target;
  const { holder, id, mode, paths } = conflict;
  throw new SwarmError(
    'RESERVED',
    `${target.relativePath} is reserved (${mode}) by ${holder} as ${id}: ${asData(paths)}; work on other files or retry later`,
  );
}

export interface TextFile {
  readonly text: string;
  /** Hash of the bytes, to detect changes. */
  readonly sha256: string;
}

/** Maximum size of a text file. Larger files are treated as data and not read. */
const MAX_TEXT_BYTES = 10 * 1024 * 1024;

/** How much of a file is searched for a NUL, which text files do not have. */
const PROBE_BYTES = 8 * 1024;

/**
 * Reads a UTF-8 text file, and hashes it.
 *
 * @throws SwarmError BAD_INPUT for directories, binary files and files that are too large.
 */
export async function readText(target: WorkspacePath, maxBytes = MAX_TEXT_BYTES): Promise<TextFile> {
  const bytes = await readFile(target, maxBytes);
  if (bytes.subarray(0, PROBE_BYTES).includes(0)) {
    throw new SwarmError('BAD_INPUT', `${target.relativePath} is not a text file: it contains binary data`);
  }
  return { text: decode(bytes, target), sha256: sha256Of(bytes) };
}

/** The flags for opening a file to read. They are non-blocking, because opening a named pipe would wait for its writer. */
const READ_FLAGS = constants.O_RDONLY | constants.O_NONBLOCK;

function readFile(target: WorkspacePath, maxBytes: number): Promise<Buffer> {
  return withFile(target.real, READ_FLAGS | constants.O_NOFOLLOW, async (file) => {
    const error = validateFile(await file.stat(), maxBytes);
    if (error !== undefined) throw new SwarmError('BAD_INPUT', `${target.relativePath} ${error}`);
    return file.readFile();
  });
}

function validateFile(found: Stats, maxBytes: number): string | undefined {
  if (found.isDirectory()) return 'is a directory; use Glob to list its contents';
  if (!found.isFile()) return 'is not a regular file';
  return found.size > maxBytes ? `is too large: ${found.size} bytes (limit: ${maxBytes})` : undefined;
}

/** Decodes UTF-8. Keeps a byte order mark, so that an edit does not remove it. */
function decode(bytes: Buffer, { relativePath }: WorkspacePath): string {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    throw new SwarmError('BAD_INPUT', `${relativePath} is not UTF-8 text`);
  }
}

/**
 * Replaces a file. `before` is its current content.
 *
 * @throws SwarmError BAD_INPUT when the change affects a part that other programs execute automatically.
 */
export async function writeText(
  access: FileAccess,
  target: WorkspacePath,
  { before, after }: { readonly before: TextFile | undefined; readonly after: string },
): Promise<void> {
  checkAutorun(access, target, autorunByChange(target.relativePath, before?.text, after));
  access.seen.record(target.relativePath, await replaceText(target, after));
}

/**
 * Replaces a file atomically and keeps its permissions.
 *
 * @returns the hash of the new content.
 */
async function replaceText({ real }: WorkspacePath, text: string): Promise<string> {
  await mkdir(dirname(real), { recursive: true });
  const before = await stat(real).catch(ifMissing);
  await writeAtomically(real, text, { mode: before && before.mode & 0o777 });
  return sha256Of(text);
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
    // A path may be attached to an option, as in `--target-directory=x` and `-tx`.
    const path = word.replace(/^(--[^=]*=|-[a-z])/, '');
    const target = await access.workspace.find(path);
    const relativePath = target?.relativePath ?? path;
    checkAutorun(access, { relativePath }, autorunByNewName(path) ?? autorunByNewName(relativePath));
  }
}

/**
 * Refuses to write a file that other programs execute automatically, unless the agent file allows it by name.
 *
 * @throws SwarmError BAD_INPUT with a message for the model.
 */
function checkAutorun(
  { permissions }: FileAccess,
  { relativePath }: Pick<WorkspacePath, 'relativePath'>,
  autorun: Autorun | undefined,
): void {
  if (autorun === undefined || permissions.allowsAutorun(autorun, relativePath)) return;
  throw new SwarmError(
    'BAD_INPUT',
    `cannot write ${relativePath}: ${autorun.why}. Because writing it could execute commands, the user must edit it or add Write(${relativePath}) to the tools in this agent's file. Complete the rest of the task without it, and state in your result what the file should contain`,
  );
}

function checkGrant({ permissions }: FileAccess, tool: string, { relativePath }: WorkspacePath): void {
  if (permissions.allowsPath(tool, relativePath)) return;
  throw new SwarmError('BAD_INPUT', `this agent is not allowed to use ${tool} on ${relativePath}`);
}

/** Finds a reservation that prevents a write. A shared one is ignored if this instance has also reserved the file. */
function conflictingReservation(
  { isOurs, names, reservations }: HeldAround,
  instanceId: string,
): HeldPaths | undefined {
  const matching = reservations.filter(({ paths }) =>
    paths.some((pattern) => names.some((name) => mayMean(pattern, name))),
  );
  const isHeldByUs = ({ holder }: HeldPaths): boolean => isOurs && holder === instanceId;
  const isShared = matching.some(isHeldByUs);
  return matching.find((one) => !isHeldByUs(one) && (one.mode === 'exclusive' || !isShared));
}

/** Number of bytes read from a `HEAD` file, which is more than git reads. */
const HEAD_BYTES = 256;

/** Finds directories of any name from which git runs commands: bare repositories and `core.hooksPath`. */
class GitDirectories {
  readonly #workspace: Workspace;
  readonly #hooks: string | undefined;

  private constructor(workspace: Workspace, hooks: string | undefined) {
    this.#workspace = workspace;
    this.#hooks = hooks;
  }

  static async open(workspace: Workspace): Promise<GitDirectories> {
    return new GitDirectories(workspace, await hooksOf(workspace.root));
  }

  /** Finds the enclosing git directory. A `HEAD` is enough: the other files could be written concurrently. */
  async containing({ real }: WorkspacePath): Promise<Autorun | undefined> {
    for (let at = dirname(real); ; at = dirname(at)) {
      const target = this.#workspace.pathOf(at);
      if (target === undefined) return undefined;
      const names = [foldPath(target.relativePath)];
      if (at === this.#hooks) return { names, why: 'git runs the hooks in this directory' };
      if (await hasHead(at)) return { names, why: 'git treats this directory as a separate repository' };
    }
  }
}

/** Git's hooks directory; undefined outside a repository. */
async function hooksOf(root: string): Promise<string | undefined> {
  const queryGit = () => git(['rev-parse', '--git-path', 'hooks'], { cwd: root, hooks: 'configured' }).trim();
  const path = orElse(queryGit, ifSwarmError);
  if (path === undefined) return undefined;
  const directory = resolve(root, path);
  return existsSync(directory) ? realpath(directory) : directory;
}

/** Checks for a `HEAD` as git does: a file, or a link whose target is a reference. */
async function hasHead(directory: string): Promise<boolean> {
  const path = join(directory, 'HEAD');
  const found = await lstat(path).catch(ifUnreadable);
  if (found === undefined) return false;
  const isLink = found.isSymbolicLink();
  const head = await (isLink ? readlink(path) : readPrefix(path)).catch(ifUnreadable);
  return head !== undefined && (isLink ? head.startsWith('refs/') : isGitHead(head));
}

function readPrefix(path: string): Promise<string> {
  return withFile(path, READ_FLAGS, async (file) => {
    if (!(await file.stat()).isFile()) return '';
    const { buffer, bytesRead } = await file.read(Buffer.alloc(HEAD_BYTES), 0, HEAD_BYTES, 0);
    return buffer.toString('latin1', 0, bytesRead);
  });
}

/**
 * Maximum number of files whose hashes a task remembers. The least recently read file is evicted, and must be read
 * again before a change.
 */
const MAX_SEEN_FILES = 1_000;

/** Hashes of the files that an agent has read, by path in the workspace. */
export class SeenFiles {
  readonly #hashes: Map<string, string>;

  constructor(hashes: Readonly<Record<string, string>>) {
    this.#hashes = new Map(Object.entries(hashes));
  }

  record(path: string, sha256: string): void {
    this.#hashes.delete(path);
    this.#hashes.set(path, sha256);
    const [oldest] = this.#hashes.keys();
    if (this.#hashes.size > MAX_SEEN_FILES && oldest !== undefined) this.#hashes.delete(oldest);
  }

  /**
   * Checks that a file is unchanged since the agent read it, because other agents modify files concurrently.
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
