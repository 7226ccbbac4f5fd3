import { existsSync, readdirSync, realpathSync } from 'node:fs';
import { constants, readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import * as z from 'zod';
import { trustFolder } from '../hooks/user-folder.ts';
import { checked } from '../protocol/checked.ts';
import { hasCode, ifMissing, isCode, SwarmError } from '../protocol/errors.ts';
import type { Millis } from '../protocol/ids.ts';
import { parseStored } from '../protocol/stored-format.ts';
import { cp, isWithin, mkdirSync, rename, rm, rmdir, writeFile } from '../shell/files.ts';
import { type GitRun, gitFolderOf, runGit } from '../shell/git.ts';
import { lockFolder } from '../storage/folder-lock.ts';
import {
  commitOf,
  excludeFile,
  gitAt,
  gitFolder,
  gitIn,
  type RunPlace,
  refName,
  resultBranch,
  startOf,
  taskBranch,
  type Worktree,
} from './place.ts';

/** The worktree of one task, on a branch of its own. */
export interface TaskWorktree extends Worktree {
  readonly branch: string;
  /** Commit at which the branch has left `result`. */
  readonly start: string;
  /** True if its files were checked out just now; false if an earlier attempt worked in it. */
  readonly isNew: boolean;
  /** Patterns of `.worktreeinclude` for which the checkout has no file that git ignores. */
  readonly missing: readonly string[];
}

export interface OpenOptions {
  readonly signal?: AbortSignal | undefined;
}

/** An attempt whose lease is lost needs seconds to end. */
const BUSY_TIMEOUT_MS = 60_000;
/** All files of a very large repository on a slow disk. */
const CHECKOUT_TIMEOUT_MS = 30 * 60_000;

/** Folder in which tasks are merged. No id has this name, because none ends with `+`. */
export const MERGE_FOLDER = 'merge+';

/** Never committed unless the repository tracks them: some repositories forget to ignore them. */
const NEVER_COMMITTED = ['node_modules/', '.venv/', '__pycache__/', '*.pyc', '.pytest_cache/', '.DS_Store'];

/** True for installed packages and caches, and for what is in them. The path of a folder ends with `/`. */
export function isNeverCommitted(path: string): boolean {
  return NEVER_COMMITTED.some((pattern) => {
    if (pattern.endsWith('/')) return `/${path}`.includes(`/${pattern}`);
    return `/${path}`.endsWith(pattern.startsWith('*') ? pattern.slice(1) : `/${pattern}`);
  });
}

/**
 * Opens the worktree of a task: a new one from the tip of `result`, or the one that an earlier attempt left, with all
 * that is in it. A folder that was deleted, or that git has forgotten, is restored from the branch. A merge of ours that
 * was interrupted is undone.
 *
 * Waits for another attempt that still uses it. The caller must `release` it.
 *
 * @throws SwarmError DATA_LOCKED when another process keeps using it; BAD_INPUT when another folder is in its place, or as
 *   `runGit`; DISK_FULL; STOPPED.
 */
export async function openWorktree(
  place: RunPlace,
  taskId: string,
  { signal }: OpenOptions = {},
): Promise<TaskWorktree> {
  const branch = taskBranch(place.run, taskId);
  const worktree = await openFolder(place, { name: refName(taskId), branch, signal });
  try {
    const head = (await gitIn(worktree, ['rev-parse', 'HEAD'], { signal })).stdout.trim();
    return { ...worktree, branch, start: await startOf(place, head) };
  } catch (error) {
    worktree.release();
    throw error;
  }
}

interface Target {
  /** Of its folder. */
  readonly name: string;
  /** Undefined: a detached one. */
  readonly branch: string | undefined;
  readonly signal: AbortSignal | undefined;
}

type Opened = Worktree & Pick<TaskWorktree, 'isNew' | 'missing'>;

/** As `openWorktree`, for any branch or none. */
export async function openFolder(place: RunPlace, target: Target): Promise<Opened> {
  const record = recordFolder(place, target.name);
  const release = await lockOneOf([record], { signal: target.signal, timeoutMs: BUSY_TIMEOUT_MS });
  try {
    const known = await readRecord(record);
    const isOwn = known !== undefined && (await isRegistered(record, known));
    const { path, state } = await locate(place, target.name, isOwn ? known.path : undefined);
    if (state === 'cut-off') await reconnect(place, target, path);
    const isReadyThere = state !== 'missing' && known?.isReady !== false;
    const { slot, isReady, isMerging } =
      isOwn && state !== 'missing'
        ? known
        : await register(place, target, { path, record, isThere: state !== 'missing', isReady: isReadyThere });
    const worktree = { place, path, slot, record, release };
    if (!isReady) return { ...worktree, isNew: true, missing: await populate(worktree, target.signal) };
    await removeStaleLocks(place, path, target.branch);
    if (isMerging) await gitIn(worktree, ['reset', '--quiet', '--hard'], { signal: target.signal });
    await changeRecord(record, { openedAt: Date.now(), isMerging: false });
    return { ...worktree, isNew: false, missing: [] };
  } catch (error) {
    release();
    throw error;
  }
}

/**
 * `linked`: a worktree of this repository. `cut-off`: it was one, and git has forgotten it, or its `.git` is gone.
 * `foreign`: something else is there.
 */
type FolderState = 'missing' | 'linked' | 'cut-off' | 'foreign';

async function locate(
  place: RunPlace,
  name: string,
  known: string | undefined,
): Promise<{ readonly path: string; readonly state: FolderState }> {
  const usual = join(place.root, refName(place.run), name);
  for (const path of new Set([known ?? usual, usual])) {
    await finishMove(path);
    const state = stateOf(path, gitFolder(place.repository), known === path);
    if (state !== 'foreign') return { path, state };
  }
  throw new SwarmError('BAD_INPUT', `${usual} is in the way: it is no worktree of ${place.repository}. Move it away`);
}

/** `isKnown`: this machine has a record of it. */
export function stateOf(path: string, shared: string, isKnown: boolean): FolderState {
  if (!existsSync(path) || readdirSync(path).length === 0) return 'missing';
  const own = gitFolderOf(path);
  if (own === join(path, '.git')) return 'foreign';
  const worktrees = join(shared, 'worktrees');
  if (own !== undefined && existsSync(own)) {
    // Not the folder of the user's checkout, whose index we would change.
    return isWithin(worktrees, realpathSync.native(own)) ? 'linked' : 'foreign';
  }
  return isKnown || (own !== undefined && isWithin(worktrees, own)) ? 'cut-off' : 'foreign';
}

/** Makes git know a new folder, or one whose record is lost, and gives it a slot. */
async function register(
  place: RunPlace,
  { branch, signal }: Target,
  {
    path,
    record,
    isReady,
    isThere,
  }: Omit<Worktree, 'place' | 'slot' | 'release'> & Record<'isReady' | 'isThere', boolean>,
): Promise<WorktreeRecord> {
  // Calls at the same time would fail for the lock of git's configuration, and slots are for the whole machine.
  const unlock = await lockOneOf([machineFolder('slots')], { signal });
  try {
    const slot = await takeSlot(record);
    const registered = { path, slot, openedAt: Date.now(), isReady };
    await writeRecord(record, registered);
    if (!isThere) await addWorktree(place, { path, branch, signal });
    await writeExcludes(place, record);
    return registered;
  } finally {
    unlock();
  }
}

/** Without files: a checkout takes long, and needs no lock. */
async function addWorktree(
  place: RunPlace,
  { path, branch, signal }: { readonly path: string } & Pick<Target, 'branch' | 'signal'>,
): Promise<void> {
  // Git keeps the entry of a deleted folder. Not `prune`, which forgets those of disks that are not mounted, too.
  await gitAt(place, ['worktree', 'remove', '--force', path], { exitCodes: [128], signal });
  const result = `refs/heads/${resultBranch(place.run)}`;
  const add = ['worktree', 'add', '--no-checkout'];
  if (branch === undefined) await gitAt(place, [...add, '--detach', path, result], { signal });
  else if ((await commitOf(place, `refs/heads/${branch}`)) !== undefined) {
    await gitAt(place, [...add, path, branch], { signal });
  } else await gitAt(place, [...add, '--no-track', '-b', branch, path, result], { signal });
}

/** Checks out all files, and copies those that `.worktreeinclude` names. Repeatable. */
export async function populate(worktree: Worktree, signal: AbortSignal | undefined): Promise<readonly string[]> {
  const { place, path, record } = worktree;
  await removeStaleLocks(place, path, undefined);
  await gitIn(worktree, ['reset', '--quiet', '--hard'], { signal, timeoutMs: CHECKOUT_TIMEOUT_MS });
  const isBare = gitFolderOf(place.repository) === undefined;
  const missing = isBare ? [] : await copyIncluded(place.repository, path, signal);
  await changeRecord(record, { isReady: true });
  return missing;
}

/** Left by a git that was killed. No other process uses this worktree. */
export async function removeStaleLocks(place: RunPlace, path: string, branch: string | undefined): Promise<void> {
  const own = gitFolderOf(path) ?? path;
  const locks = [join(own, 'index.lock'), join(own, 'HEAD.lock')];
  if (branch !== undefined) locks.push(join(gitFolder(place.repository), 'refs', 'heads', `${branch}.lock`));
  for (const lock of locks) await rm(lock, { force: true });
}

/**
 * Makes git know a folder again that it has forgotten, with all files as they are. A new worktree is made for the branch,
 * and its `.git` moved to the old folder.
 */
async function reconnect(place: RunPlace, { branch, signal }: Target, path: string): Promise<void> {
  const aside = asideOf(path);
  await rename(path, aside);
  const unlock = await lockOneOf([machineFolder('slots')], { signal });
  try {
    await addWorktree(place, { path, branch, signal });
  } finally {
    unlock();
  }
  await rename(join(path, '.git'), join(aside, '.git'));
  await finishMove(path);
  await runGit(['reset', '--quiet'], { cwd: path, signal, environment: { GIT_CEILING_DIRECTORIES: dirname(path) } });
}

/** Names with `=` are never those of a worktree. */
function asideOf(path: string): string {
  return `${path}=aside`;
}

/** Moves a folder back that `reconnect` has put aside. */
async function finishMove(path: string): Promise<void> {
  const aside = asideOf(path);
  if (!existsSync(aside)) return;
  // At most an empty worktree, after a crash. Anything else stays, and is reported.
  await rm(join(path, '.git'), { force: true });
  await rmdir(path).catch(ifMissing);
  await rename(aside, path);
}

/** Writes `excludeFile`: the user's own patterns, which it stands in for, and what is never committed. */
export async function writeExcludes(place: RunPlace, record: string): Promise<void> {
  const asked = ['config', '--type=path', '--get', 'core.excludesFile'];
  const { stdout } = await gitAt(place, asked, { exitCodes: [1] });
  const { XDG_CONFIG_HOME: configuration = join(homedir(), '.config') } = process.env;
  const file = stdout === '' ? join(configuration, 'git', 'ignore') : stdout.replace(/\n$/, '');
  const own = await readFile(file, 'utf8').catch(ifMissing);
  await writeFile(excludeFile(record), [own ?? '', ...NEVER_COMMITTED, ''].join('\n'), { mode: 0o600 });
}

/** Names the files that git ignores and that new worktrees get. Has the syntax of `.gitignore`. */
const INCLUDE_FILE = '.worktreeinclude';

/** Beyond this, patterns are not checked one by one: they cannot all have matched nothing. */
const MAX_CHECKED_FILES = 500;

/**
 * Copies the files that `.worktreeinclude` names from a checkout to a worktree, if git ignores them: tracked files are
 * there already, and others would be committed. Links stay links. Files that are there already stay as they are.
 *
 * @returns the patterns for which the checkout has no such file.
 */
async function copyIncluded(
  checkout: string,
  worktree: string,
  signal: AbortSignal | undefined,
): Promise<readonly string[]> {
  const file = join(checkout, INCLUDE_FILE);
  if (!existsSync(file)) return [];
  const list = async (args: readonly string[], run: Partial<GitRun> = {}): Promise<readonly string[]> => {
    const { stdout } = await runGit(args, { cwd: checkout, signal, exitCodes: [1], ...run });
    return stdout.split('\0').filter((path) => path !== '');
  };
  const others = ['ls-files', '-z', '--others', '--ignored'];
  const named = await list([...others, `--exclude-from=${file}`]);
  const ignored = named.length === 0 ? [] : await list(['check-ignore', '-z', '--stdin'], { input: named.join('\0') });
  for (const path of ignored) {
    await cp(join(checkout, path), join(worktree, path), {
      recursive: true,
      force: false,
      verbatimSymlinks: true,
      preserveTimestamps: true,
      mode: constants.COPYFILE_FICLONE,
    }).catch((error: unknown) => {
      // Deleted in the meantime, or a socket.
      if (!isCode(error, 'ENOENT', 'ERR_FS_CP_SOCKET', 'ERR_FS_CP_FIFO_PIPE')) throw error;
    });
  }
  if (ignored.length > MAX_CHECKED_FILES) return [];
  const missing: string[] = [];
  for (const pattern of patternsOf(await readFile(file, 'utf8'))) {
    const exclude = `--exclude=${pattern}`;
    const copied =
      ignored.length > 0 && (await list(['--literal-pathspecs', ...others, exclude, '--', ...ignored])).length > 0;
    if (!copied && (await list(['ls-files', '-z', '--cached', '--ignored', exclude])).length === 0) {
      missing.push(pattern);
    }
  }
  return missing;
}

function patternsOf(text: string): readonly string[] {
  const lines = text.replace(/^\uFEFF/, '').split(/\r?\n/);
  return lines.map((line) => line.trimEnd()).filter((line) => line !== '' && !/^[#!]/.test(line));
}

const recordSchema = z.object({
  path: z.string(),
  slot: z.number().int().positive(),
  /** Wall clock in ms. */
  openedAt: z.number(),
  /** False until all files are there. Nothing was done in it before. */
  isReady: z.boolean(),
  /** True while we merge `result` into it. A crash then leaves nothing but a part of that merge. */
  isMerging: z.boolean().optional(),
  /** Names the `setup` that has succeeded in it, and the dependencies that it has installed. */
  prepared: z.string().optional(),
  /** Ignored paths of which it may have the only copy. See `keepFor`. */
  kept: z.array(z.string()).optional(),
});

/** What is stored about a worktree, in the folder of its record. */
type WorktreeRecord = z.infer<typeof recordSchema>;

/** Folder of all records of a repository. In git's folder, because that stays when people delete worktrees by hand. */
export function recordsOf(repository: string): string {
  return join(gitFolder(repository), 'raft-manager', 'worktrees');
}

/** `name`: of the worktree's folder. */
export function recordFolder({ repository, run }: RunPlace, name: string): string {
  return join(recordsOf(repository), refName(run), name);
}

export function recordFile(folder: string): string {
  return join(folder, 'worktree.json');
}

/** @throws SwarmError DATA_FOREIGN when a later release wrote it; DATA_DAMAGED. */
export async function readRecord(folder: string): Promise<WorktreeRecord | undefined> {
  const path = recordFile(folder);
  const text = await readFile(path, 'utf8').catch(ifMissing);
  if (text === undefined) return undefined;
  return checked(recordSchema, parseStored(path, text), `${path} is damaged; delete it`, 'DATA_DAMAGED');
}

/** Replaces the file as a whole. The caller has locked the folder. */
async function writeRecord(folder: string, record: WorktreeRecord): Promise<void> {
  const draft = join(folder, 'draft');
  await writeFile(draft, JSON.stringify({ format: 1, ...record }), { mode: 0o600, flush: true });
  await rename(draft, recordFile(folder));
}

export async function changeRecord(folder: string, changes: Partial<WorktreeRecord>): Promise<void> {
  const record = await readRecord(folder);
  if (record !== undefined) await writeRecord(folder, { ...record, ...changes });
}

/**
 * False for a record that came with the repository, as a copy or in an archive: this machine has given its slot to another
 * folder, or to none. Such a record may name any path.
 */
export async function isRegistered(folder: string, { slot }: WorktreeRecord): Promise<boolean> {
  return (await readFile(slotFile(slot), 'utf8').catch(ifMissing)) === folder;
}

/** Contains the folder of the record that has the slot. */
function slotFile(slot: number): string {
  return join(machineFolder('slots'), `slot-${slot}`);
}

/** The lowest number that no worktree of this machine has. The caller has locked `machineFolder('slots')`. */
async function takeSlot(folder: string): Promise<number> {
  for (let slot = 1; ; slot += 1) {
    const holder = await readFile(slotFile(slot), 'utf8').catch(ifMissing);
    if (holder !== undefined && holder !== folder && existsSync(recordFile(holder))) continue;
    await writeFile(slotFile(slot), folder, { mode: 0o600 });
    return slot;
  }
}

const FIRST_WAIT_MS = 20;
const LONGEST_WAIT_MS = 250;

interface Waiting {
  readonly signal?: AbortSignal | undefined;
  /** Default: as long as it takes. */
  readonly timeoutMs?: Millis;
  /** Called once if no folder is free. */
  onWait?(): void;
}

/**
 * Locks the first free one of `folders` for this process, and waits until there is one. The lock of a process that has
 * died counts as free.
 *
 * @returns a function that releases the lock.
 * @throws SwarmError STOPPED after `signal`; DATA_LOCKED with the pid of the other process after `timeoutMs`.
 */
export async function lockOneOf(folders: readonly string[], waiting: Waiting = {}): Promise<() => void> {
  const { signal, timeoutMs = Number.POSITIVE_INFINITY } = waiting;
  const begun = performance.now();
  for (let waitMs = FIRST_WAIT_MS; ; waitMs = Math.min(waitMs * 2, LONGEST_WAIT_MS)) {
    if (signal?.aborted) throw new SwarmError('STOPPED', 'stopped while waiting for another process');
    const isLate = performance.now() - begun >= timeoutMs;
    const release = lockFirst(folders, isLate);
    if (release !== undefined) return release;
    if (waitMs === FIRST_WAIT_MS) waiting.onWait?.();
    // An aborted wait ends at the check above.
    await delay(waitMs, undefined, signal === undefined ? {} : { signal }).catch(() => undefined);
  }
}

/** Undefined if all are in use; with `isLast`, throws instead. */
function lockFirst(folders: readonly string[], isLast: boolean): (() => void) | undefined {
  for (const [at, folder] of folders.entries()) {
    try {
      mkdirSync(folder, { recursive: true, mode: 0o700 });
      return lockFolder(folder);
    } catch (error) {
      if (!hasCode(error, 'DATA_LOCKED') || (isLast && at === folders.length - 1)) throw error;
    }
  }
  return undefined;
}

/** A folder that all processes of this user on this machine share. */
export function machineFolder(name: string): string {
  return join(trustFolder(process.env), 'worktrees', name);
}
